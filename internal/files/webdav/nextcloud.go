package webdav

import (
	"context"
	"strings"

	"grange/internal/files"
	"grange/internal/files/dav"
)

// pathAlias is a path under which a request sees one bucket. A nil alias changes no path.
type pathAlias struct {
	base   string // ends with a slash
	bucket string
}

// ownPath translates a path below the alias.
func (a *pathAlias) ownPath(urlPath string) string {
	if a == nil || !strings.HasPrefix(urlPath+"/", a.base) {
		return urlPath
	}
	return Prefix + a.bucket + urlPath[len(a.base)-1:]
}

func (a *pathAlias) baseOf(bucket string) string {
	if a != nil && a.bucket == bucket {
		return a.base
	}
	return Prefix + bucket + "/"
}

// NextcloudMounts serve the bucket that a person's files were migrated to under Nextcloud's paths, so that drives and
// sync programs keep their address. They are served in place, since such programs do not follow a redirect of a PUT.
func NextcloudMounts(f *files.Files, region string) (mounts []dav.Mount) {
	for _, folder := range []string{"", dav.NextcloudFolder} {
		mounts = append(mounts,
			nextcloudMount(f, region, folder+"/remote.php/webdav/", false),
			nextcloudMount(f, region, folder+"/remote.php/dav/files/", true))
	}
	return mounts
}

// nextcloudMount serves one prefix. If hasLogin is set, the name of who asks follows it.
func nextcloudMount(f *files.Files, region, prefix string, hasLogin bool) dav.Mount {
	mount := Mount(f, region)
	mount.Prefix, mount.Prefetch = prefix, nil
	mount.Serve = func(ctx context.Context, q *dav.Request) (err error) {
		c := newCall(q, f, region)
		defer c.close()
		c.alias = &pathAlias{base: prefix}
		login := q.Person.Name
		if hasLogin {
			login, _, _ = strings.Cut(strings.TrimPrefix(q.URL.Path+"/", prefix), "/")
			c.alias.base += login + "/"
		}
		if c.alias.bucket, err = f.MigratedBucket(ctx, q.Person, login); err != nil {
			return c.explain(err)
		}
		return c.explain(c.serve(ctx))
	}
	return mount
}
