package register

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"

	"grange/internal/admin/adminclient"
	"grange/internal/association/archive"
	"grange/internal/migrate"
)

// exportFolder is where an export has the association's affairs.
const exportFolder = "association"

// Export writes the settings, the register, the dues, the books, the results of votes and all their documents. It
// writes nothing for a cluster that has none of these.
func Export(ctx context.Context, run *migrate.Run, dir string) ([]Config, error) {
	dir = filepath.Join(dir, exportFolder)
	sizes, err := migrate.Call(ctx, run.Target, func(c *adminclient.Client) (map[string]int64, error) {
		if err := os.RemoveAll(dir); err != nil { // what an earlier attempt has left
			return nil, err
		}
		stream, err := c.ExportAffairs(ctx)
		if err != nil {
			return nil, err
		}
		defer func() { _ = stream.Close() }()
		return unpack(tar.NewReader(nodeReader{stream}), dir)
	})
	if err != nil {
		return nil, fmt.Errorf("export the association's affairs: %w", err)
	}
	for name, size := range sizes {
		kind := "tables and records"
		if strings.HasPrefix(name, "documents/") {
			kind = "documents"
		}
		run.Count(kind, migrate.Created, 1, size)
	}
	omitted, err := os.ReadFile(filepath.Join(dir, archive.OmittedFile))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	for line := range strings.Lines(string(omitted)) {
		item, reason, _ := strings.Cut(strings.TrimSpace(line), "\t")
		run.Omit(item, reason)
	}
	if sizes[archive.RecordsFile] == 0 {
		return nil, nil
	}
	return []Config{{Export: exportFolder}}, nil
}

// nodeReader marks a stream that breaks off, so that the export is repeated on another node.
type nodeReader struct{ io.Reader }

func (r nodeReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = fmt.Errorf("%w: %w", adminclient.ErrUnreachable, err)
	}
	return n, err
}

// unpack returns the size of each file. Parts with the same name are joined.
func unpack(files *tar.Reader, dir string) (map[string]int64, error) {
	sizes := map[string]int64{}
	for {
		header, err := files.Next()
		if errors.Is(err, io.EOF) {
			return sizes, nil
		} else if err != nil {
			return nil, err
		}
		if !filepath.IsLocal(header.Name) {
			return nil, fmt.Errorf("the node sent a file named %q", header.Name)
		}
		if err := os.MkdirAll(filepath.Join(dir, path.Dir(header.Name)), 0o700); err != nil {
			return nil, err
		}
		f, err := os.OpenFile(filepath.Join(dir, header.Name), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
		if err != nil {
			return nil, err
		}
		size, err := io.Copy(f, files)
		if err := errors.Join(err, f.Close()); err != nil {
			return nil, err
		}
		sizes[header.Name] += size
	}
}
