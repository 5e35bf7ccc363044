package buckets

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"path/filepath"
	"strings"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/lib/textfile"
	"grange/internal/migrate"
)

const (
	// maxLineBytes bounds one value of an export's lists. The largest K2V item fits.
	maxLineBytes = 16 << 20
	// A page of a list ends after so many lines, or bytes.
	maxPageLines = 1000
	maxPageBytes = 4 << 20
)

// exportSource reads what Export wrote.
type exportSource struct{ dir string }

func (s *exportSource) readInventory(context.Context, *migrate.Report) (*inventory, error) {
	name := filepath.Join(s.dir, manifestFile)
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, fmt.Errorf("read the export: %w", err)
	}
	listed := new(inventory)
	if err := json.Unmarshal([]byte(strings.TrimPrefix(string(text), textfile.ByteOrderMark)), listed); err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	if listed.Version != exportVersion {
		return nil, fmt.Errorf("%s has version %d, and this program reads version %d", name, listed.Version, exportVersion)
	}
	for i, b := range listed.Buckets {
		if b == nil || b.ID == "" || catalog.ValidBucketName(b.Name) != nil {
			return nil, fmt.Errorf("%s: bucket %d lacks an id or a valid name", name, i+1)
		}
		b.contents = &exportedContents{
			dir: filepath.Join(s.dir, b.Name), objectCount: b.ObjectCount, itemCount: b.ItemCount,
		}
	}
	return listed, nil
}

// exportedContents reads the folder of one bucket.
type exportedContents struct {
	dir                    string
	objectCount, itemCount int64
}

// linePager reads a file of JSON values page by page, and keeps it open only meanwhile.
type linePager[T any] struct {
	path   string
	offset int64
	lines  int64
}

// nextPage passes values with their offsets to take, until that returns false or the page is full. more is false at the
// end of the file, and when take ended the page.
func (p *linePager[T]) nextPage(take func(value T, offset int64) bool) (more bool, err error) {
	file, err := os.Open(p.path)
	if err != nil {
		return false, err
	}
	defer func() { _ = file.Close() }() // it was only read
	start := p.offset
	values := json.NewDecoder(io.NewSectionReader(file, start, maxPageBytes+maxLineBytes))
	for range maxPageLines {
		var value T
		err := values.Decode(&value)
		if err == io.EOF { // a value that is cut short is io.ErrUnexpectedEOF
			return false, nil
		}
		if err != nil {
			return false, fmt.Errorf("read %s after byte %d: %w", p.path, p.offset, err)
		}
		if !take(value, p.offset) {
			return false, nil
		}
		p.offset = start + values.InputOffset()
		p.lines++
		if p.offset-start > maxPageBytes {
			break
		}
	}
	return true, nil
}

// checkEnd refuses a list that was cut short or extended.
func (p *linePager[T]) checkEnd(want int64) error {
	if p.lines != want {
		return fmt.Errorf("%s has %d lines, and the manifest says %d", p.path, p.lines, want)
	}
	return nil
}

func (c *exportedContents) objects(context.Context) *cursor[sourceObject] {
	pager := &linePager[sourceObject]{path: filepath.Join(c.dir, objectsFile)}
	fetch := func() (page []sourceObject, more bool, err error) {
		more, err = pager.nextPage(func(o sourceObject, _ int64) bool {
			page = append(page, o)
			return true
		})
		if err == nil && !more {
			err = pager.checkEnd(c.objectCount)
		}
		return page, more, err
	}
	return &cursor[sourceObject]{fetch: fetch, keyOf: objectKey}
}

// open never leaves the bucket's folder, whatever the list says.
func (c *exportedContents) open(_ context.Context, listed *sourceObject) (admin.ObjectInfo, io.ReadCloser, error) {
	if listed.File == "" {
		return listed.ObjectInfo, io.NopCloser(strings.NewReader("")), nil
	}
	file, err := os.OpenInRoot(c.dir, filepath.FromSlash(listed.File))
	if err != nil {
		return listed.ObjectInfo, nil, err
	}
	if stat, err := file.Stat(); err != nil || !stat.Mode().IsRegular() || stat.Size() != listed.Size {
		return listed.ObjectInfo, nil, errors.Join(fmt.Errorf("%s is not a file of %d bytes", listed.File, listed.Size),
			file.Close())
	}
	return listed.ObjectInfo, &checkedFile{file, sha256.New(), listed.SHA256}, nil
}

// checkedFile fails in place of its end if the content is not the exported one.
type checkedFile struct {
	io.ReadCloser
	sum  hash.Hash
	want string
}

// Read implements io.Reader.
func (f *checkedFile) Read(p []byte) (int, error) {
	n, err := f.ReadCloser.Read(p)
	_, _ = f.sum.Write(p[:n]) // a hash never fails
	if err == io.EOF && hex.EncodeToString(f.sum.Sum(nil)) != f.want {
		return n, errors.New("the file has changed since the export")
	}
	return n, err
}

func (c *exportedContents) probe(ctx context.Context, listed *sourceObject) error {
	_, content, err := c.open(ctx, listed)
	if err != nil {
		return err
	}
	return content.Close()
}

// isGone trusts the list, whose length is checked.
func (*exportedContents) isGone(context.Context, string) (bool, error) { return true, nil }

func (c *exportedContents) partitions(context.Context) *cursor[sourcePartition] {
	pager := &linePager[struct{ Partition string }]{path: filepath.Join(c.dir, itemsFile)}
	last := ""
	fetch := func() (page []sourcePartition, more bool, err error) {
		for more = true; more && err == nil && len(page) == 0; { // a partition may fill many pages
			more, err = pager.nextPage(func(line struct{ Partition string }, offset int64) bool {
				if line.Partition != last {
					page = append(page, sourcePartition{line.Partition, offset})
				}
				last = line.Partition
				return true
			})
		}
		if err == nil && !more {
			err = pager.checkEnd(c.itemCount)
		}
		return page, more, err
	}
	return &cursor[sourcePartition]{fetch: fetch, keyOf: partitionKey}
}

func (c *exportedContents) items(_ context.Context, partition sourcePartition) *cursor[admin.Item] {
	if partition.offset < 0 {
		return nil
	}
	pager := &linePager[exportedItem]{path: filepath.Join(c.dir, itemsFile), offset: partition.offset}
	fetch := func() (page []admin.Item, more bool, err error) {
		more, err = pager.nextPage(func(line exportedItem, _ int64) bool {
			if line.Partition == partition.key {
				page = append(page, admin.Item{Key: line.Key, Values: line.Values})
			}
			return line.Partition == partition.key
		})
		return page, more, err
	}
	return &cursor[admin.Item]{fetch: fetch, keyOf: itemKey}
}

func (*exportedContents) reportLeftovers(context.Context, *migrate.Report, string) error { return nil }
