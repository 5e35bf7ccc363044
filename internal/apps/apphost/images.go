package apphost

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"

	"grange/internal/apps/application"
)

// ownRepository has a tag for each image that applications need here. Only these tags are ever removed.
const ownRepository = "localhost/grange-app"

// archiveDir is on disk, unlike /tmp on many machines.
const archiveDir = "/var/tmp"

// errAwaitImage means that another machine has to provide a local image first.
var errAwaitImage = errors.New("another machine has the image")

func ownTag(digest string) string { return ownRepository + ":" + strings.TrimPrefix(digest, "sha256:") }

func hasImage(ctx context.Context, name string) bool {
	return run(ctx, "podman", "image", "exists", name) == nil
}

// hasImages reports whether this machine can run a release.
func hasImages(ctx context.Context, release application.Release) bool {
	for _, image := range release.Images {
		if image.Digest == "" || !hasImage(ctx, ownTag(image.Digest)) {
			return false
		}
	}
	return true
}

// resolveImage finds the digest of an image that has none yet. A local image is put into the store.
func (a *Agent) resolveImage(ctx context.Context, app string, image application.Image) (string, error) {
	if image.Node == "" {
		return resolveInRegistry(ctx, image.Name)
	}
	return a.uploadImage(ctx, app, image.Name)
}

// fetchImage gets an image that has a digest.
func (a *Agent) fetchImage(ctx context.Context, app string, image application.Image) error {
	switch {
	case hasImage(ctx, ownTag(image.Digest)):
		return nil
	case image.Node != "":
		return a.downloadImage(ctx, app, image.Digest)
	}
	return pull(ctx, repositoryOf(image.Name)+"@"+image.Digest, func(string) (string, error) { return image.Digest, nil })
}

// repositoryOf returns the name of an image without its tag or digest.
func repositoryOf(name string) string {
	name, _, _ = strings.Cut(name, "@")
	if colon := strings.LastIndexByte(name, ':'); colon > strings.LastIndexByte(name, '/') {
		return name[:colon]
	}
	return name
}

// pull gets an image from its registry, and gives it the tag of the digest that digestOf returns for its ID. It keeps
// the registry's name only if the machine had that before, so that pruning frees the image.
func pull(ctx context.Context, name string, digestOf func(id string) (string, error)) error {
	wasThere := hasImage(ctx, name)
	id, err := output(ctx, "podman", "pull", "--quiet", name)
	if err != nil {
		return err
	}
	digest, err := digestOf(id)
	if err != nil {
		return err
	}
	if err := run(ctx, "podman", "tag", id, ownTag(digest)); err != nil || wasThere {
		return err
	}
	_ = run(ctx, "podman", "rmi", name) // removes a name only; at worst the image outlives its use
	return nil
}

// resolveInRegistry prefers the digest of a list of manifests, by which machines of any architecture find their image.
func resolveInRegistry(ctx context.Context, name string) (digest string, err error) {
	err = pull(ctx, name, func(id string) (string, error) {
		if _, given, found := strings.Cut(name, "@"); found {
			digest = given
			return digest, nil
		}
		known, err := output(ctx, "podman", "image", "inspect", "--format",
			"{{.Digest}}{{range .RepoDigests}} {{.}}{{end}}", id)
		candidates := strings.Fields(known)
		if err != nil || len(candidates) == 0 {
			return "", fmt.Errorf("find the digest of %s: %w", name, err)
		}
		digest = candidates[0]
		for _, candidate := range candidates[1:] {
			other, found := strings.CutPrefix(candidate, repositoryOf(name)+"@")
			if !found {
				continue
			}
			manifest, _ := output(ctx, "podman", "manifest", "inspect", candidate) // some versions fail for a single image
			if strings.Contains(manifest, `"manifests": [`) {
				digest = other
			}
		}
		return digest, nil
	})
	return digest, err
}

// withArchive lends a temporary file.
func withArchive(use func(*os.File) error) error {
	file, err := os.CreateTemp(archiveDir, "grange-image-")
	if err != nil {
		return err
	}
	defer func() { _ = errors.Join(file.Close(), os.Remove(file.Name())) }() // systemd-tmpfiles takes what stays
	return use(file)
}

// loadArchive returns the image's digest, which is its ID.
func loadArchive(ctx context.Context, path string) (string, error) {
	id, err := output(ctx, "podman", "pull", "--quiet", "oci-archive:"+path)
	if err != nil {
		return "", err
	}
	digest := "sha256:" + id
	return digest, run(ctx, "podman", "tag", id, ownTag(digest))
}

// uploadImage loads the archive here too, because saving may convert an image, and so change its ID.
func (a *Agent) uploadImage(ctx context.Context, app, name string) (digest string, err error) {
	id, err := output(ctx, "podman", "image", "inspect", "--format", "{{.Id}}", name)
	if err != nil {
		return "", fmt.Errorf(`root has no image %s on this machine: see "sudo podman images"`, name)
	}
	err = withArchive(func(file *os.File) error {
		if err := run(ctx, "podman", "save", "--quiet", "--format", "oci-archive", "--output", file.Name(), id); err != nil {
			return err
		}
		if digest, err = loadArchive(ctx, file.Name()); err != nil {
			return err
		}
		archive, err := os.Open(file.Name()) // Podman may have replaced the file
		if err != nil {
			return err
		}
		defer func() { _ = archive.Close() }() // it was only read
		info, err := archive.Stat()
		if err != nil {
			return err
		}
		node, err := a.Connect()
		if err != nil {
			return err
		}
		return node.PutAppImage(ctx, app, digest, archive, info.Size())
	})
	return digest, err
}

func (a *Agent) downloadImage(ctx context.Context, app, digest string) error {
	node, err := a.Connect()
	if err != nil {
		return err
	}
	return withArchive(func(file *os.File) error {
		if err := node.GetAppImage(ctx, app, digest, file); err != nil {
			return err
		}
		loaded, err := loadArchive(ctx, file.Name())
		if err == nil && loaded != digest {
			err = fmt.Errorf("the stored archive has the image %s, not %s", loaded, digest)
		}
		return err
	})
}

// checkArchitecture refuses an image that this machine cannot execute, so that it never becomes a standby with it.
func checkArchitecture(ctx context.Context, image application.Image) error {
	machine := runtime.GOOS + "/" + runtime.GOARCH
	needed, err := output(ctx, "podman", "image", "inspect", "--format", "{{.Os}}/{{.Architecture}}", ownTag(image.Digest))
	if err == nil && needed != machine {
		return errors.Join(fmt.Errorf("%s is for %s, and this machine is %s", image.Name, needed, machine),
			run(ctx, "podman", "rmi", ownTag(image.Digest)))
	}
	return err
}

// pruneImages removes the tags of all images but those with the digests.
func pruneImages(ctx context.Context, kept []string) error {
	listed, err := output(ctx, "podman", "images", "--format", "{{.Repository}}:{{.Tag}}")
	for name := range strings.FieldsSeq(listed) {
		isKept := slices.ContainsFunc(kept, func(digest string) bool { return ownTag(digest) == name })
		if strings.HasPrefix(name, ownRepository+":") && !isKept {
			err = errors.Join(err, run(ctx, "podman", "rmi", name))
		}
	}
	return err
}
