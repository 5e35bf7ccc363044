package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"grange/internal/store"
)

// maxNameNumber is the highest number that FreePath gives a name.
const maxNameNumber = 200

// FreePath returns a path that no file or folder has: the wanted one, or else "name (2).ext", "name (3).ext" and so
// on. It is ErrExists if all are taken. The caller still writes on the condition that the path is absent.
func (t *Tree) FreePath(ctx context.Context, wanted string) (string, error) {
	return t.freePath(ctx, wanted, nil)
}

// freePath also avoids the reserved paths, which are without a final slash.
func (t *Tree) freePath(ctx context.Context, wanted string, reserved map[string]bool) (string, error) {
	for n := 1; n <= maxNameNumber; n++ {
		candidate := numberedPath(wanted, n)
		bare := strings.TrimSuffix(candidate, "/")
		if reserved[bare] {
			continue
		}
		found, err := t.statAnySpelling(ctx, bare)
		if err != nil {
			return "", fmt.Errorf("look for a free name: %w", err)
		}
		if found == nil {
			return candidate, nil
		}
	}
	return "", ErrExists
}

func numberedPath(p string, n int) string {
	if n == 1 {
		return p
	}
	folder, name := Split(p)
	if IsFolder(p) {
		return fmt.Sprintf("%s%s (%d)/", folder, name, n)
	}
	extension := path.Ext(name)
	if strings.HasSuffix(name, ".tar"+extension) {
		extension = ".tar" + extension
	}
	if extension == name {
		extension = ""
	}
	return fmt.Sprintf("%s%s (%d)%s", folder, strings.TrimSuffix(name, extension), n, extension)
}

// UploadCheck tells what an upload would meet at its path.
type UploadCheck struct {
	// Stored says that the same file is there already, as in Has.
	Stored bool
	// FreePath is set if a different file has the path. Under this one the upload would replace nothing.
	FreePath string
}

// CheckUploads compares files with what is at their paths. The visitor of a link is told of no other file: her
// uploads never replace one.
func (t *Tree) CheckUploads(ctx context.Context, sources []Source) ([]UploadCheck, error) {
	checks := make([]UploadCheck, len(sources))
	taken := make([]bool, len(sources))
	err := together(ctx, len(sources), func(ctx context.Context, i int) error {
		s := sources[i]
		if t.mayWrite(s.Path) != nil {
			return nil // Put names the cause
		}
		o, err := t.headAnySpelling(ctx, s.Path)
		if o != nil {
			defer o.Close()
		}
		if errors.Is(err, store.ErrNoObject) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("look for an uploaded file: %w", err)
		}
		checks[i].Stored = o.Size == s.Size && Changed(&o.Version).Equal(s.Modified)
		taken[i] = !checks[i].Stored && !IsFolder(s.Path) && t.link == nil
		return nil
	})
	if err != nil {
		return nil, err
	}
	reserved := make(map[string]bool, len(sources))
	for _, s := range sources {
		reserved[strings.TrimSuffix(s.Path, "/")] = true
	}
	err = together(ctx, len(sources), func(ctx context.Context, i int) (err error) {
		if taken[i] {
			checks[i].FreePath, err = t.freePath(ctx, sources[i].Path, reserved)
		}
		return err
	})
	return checks, err
}

// CreateFile stores a new file of size bytes, also in a folder that does not exist yet.
// It replaces nothing: that is ErrExists.
func (t *Tree) CreateFile(ctx context.Context, path string, body io.Reader, size int64) error {
	if found, err := t.statAnySpelling(ctx, path); found != nil || err != nil {
		return cmp.Or(err, ErrExists)
	}
	saving := &Saving{Source: Source{Path: path, Size: size}, Condition: absent}
	if IsFolder(path) {
		return ErrPath
	}
	if err := t.mayWrite(path); err != nil {
		return err
	}
	if err := t.endOrphanedShares(ctx, path); err != nil {
		return err
	}
	_, err := t.Save(ctx, saving, body)
	if errors.Is(err, store.ErrPrecondition) {
		return ErrExists
	}
	return err
}
