package thumbnail

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"grange/internal/cluster/index/item"
	"grange/internal/lib/id"
	"grange/internal/lib/panics"
	"grange/internal/store"
	"grange/internal/store/db"
)

const (
	// headBytes is how much of a file is read at a time for its date. A JPEG's Exif has 64 KiB at most.
	headBytes = 96 << 10
	// maxExtraWindows is how many such ranges are read besides the first.
	maxExtraWindows = 3
	// dateReaders is how many files of one request are read side by side.
	dateReaders = 8
	// ReadDatesMemory is what a call of ReadDates takes outside the service's budget, in bytes.
	ReadDatesMemory = dateReaders * 2 * headBytes
	// maxIndexedDates bounds the dates of one bucket in memory.
	maxIndexedDates = 200_000
	// dateEntryBytes is about what one of them takes.
	dateEntryBytes = 48
)

// dateTable has the dates of taking by contentID: seconds since 1970 by the camera's clock, 0 for none, in 8 bytes.
var dateTable = db.Table[[]byte]{Prefix: "date/", Codec: db.Bytes{}}

// IsPhotograph tells whether a file's name is that of a format which cameras, phones and scanners write.
func IsPhotograph(name string) bool {
	return Supports(name) || IsHEIC(name) || strings.EqualFold(path.Ext(name), ".avif")
}

// DatedFile is a file of a listing, whose date of taking is wanted.
type DatedFile struct {
	Path string
	ETag string
	Size int64
	// Taken is the camera's wall clock, in the location UTC. It stays zero if the file tells none, or was not read.
	Taken time.Time
}

// ReadDates fills in the dates of files in one bucket. The caller has checked that the requester may read them. A file
// is read only the first time, and none after the deadline: pending is how many are left for a later call.
func (s *Service) ReadDates(
	ctx context.Context, tree Tree, bucket id.Bucket, files []DatedFile, deadline time.Time,
) (pending int, err error) {
	index, err := s.dateIndexOf(ctx, bucket)
	if err != nil {
		return 0, err
	}
	var (
		work   errgroup.Group
		mu     sync.Mutex // guards writes
		writes []store.ItemWrite
	)
	work.SetLimit(dateReaders)
	for i := range files {
		file := &files[i]
		content := contentIDOf(file.ETag, file.Size)
		if seconds, ok := index.get(content); ok {
			file.Taken = timeOf(seconds)
			continue
		}
		if !time.Now().Before(deadline) {
			pending++
			continue
		}
		work.Go(func() (err error) {
			defer panics.Recover("date of a picture", &err)
			seconds, storable, err := s.readDate(ctx, tree, file)
			if errors.Is(err, store.ErrUnavailable) {
				return err
			}
			if err != nil { // gone, replaced, or under a key that we lack
				return ctx.Err()
			}
			file.Taken = timeOf(seconds)
			index.put(content, seconds)
			if storable {
				value := binary.BigEndian.AppendUint64(nil, uint64(seconds))
				mu.Lock()
				defer mu.Unlock()
				writes = append(writes, dateTable.Write(content.String(), &value, item.Condition{}))
			}
			return nil
		})
	}
	err = work.Wait()
	s.dates.Put(bucket, index) // at its new cost
	s.save(ctx, bucket, writes...)
	return pending, err
}

func timeOf(seconds int64) time.Time {
	if seconds == 0 {
		return time.Time{}
	}
	return time.Unix(seconds, 0).UTC()
}

// readDate reads the metadata of a file. seconds is 0 if they have no date.
func (s *Service) readDate(ctx context.Context, tree Tree, file *DatedFile) (seconds int64, storable bool, err error) {
	o, err := tree.File(ctx, file.Path, nil)
	if err != nil {
		return 0, false, err
	}
	defer o.Close()
	if o.ETag != file.ETag {
		return 0, false, errors.New("the file was replaced")
	}
	seconds, err = s.readTaken(ctx, o)
	return seconds, mayStore(o), err
}

func (s *Service) readTaken(ctx context.Context, o *store.Object) (seconds int64, _ error) {
	content := &windowReader{size: o.Size, open: func(offset, length int64) (io.ReadCloser, error) {
		return o.Open(ctx, offset, length)
	}}
	if err := content.load(0); err != nil {
		return 0, err
	}
	format := formatOf(content.window)
	if format != nil && format.metadataBytes() > 0 {
		content.loadsLeft = maxExtraWindows // in these formats, Exif may follow the pixels
		// Crafted files of these formats keep the parser busy, so it takes turns as a decoder does.
		leave, err := s.queue.enter(ctx, "dates "+partitionKey(o.Bucket), Small)
		if err != nil {
			return 0, err
		}
		defer leave()
		if err := s.memory.Acquire(ctx, format.metadataBytes()); err != nil {
			return 0, err
		}
		defer s.memory.Release(format.metadataBytes())
	}
	taken := format.readMetadata(io.NewSectionReader(content, 0, o.Size)).taken
	if content.failure != nil { // so that "no date" is not remembered
		return 0, content.failure
	}
	if !taken.IsZero() {
		seconds = taken.Unix()
	}
	return seconds, nil
}

// dateIndexOf returns the known dates of a bucket. They follow from the contents, so a cached one is never wrong.
func (s *Service) dateIndexOf(ctx context.Context, bucket id.Bucket) (*dateIndex, error) {
	if index, ok := s.dates.Get(bucket); ok {
		return index, nil
	}
	index := &dateIndex{seconds: map[contentID]int64{}}
	p, ok := s.partition(bucket)
	if !ok {
		return index, nil
	}
	err := dateTable.Scan(ctx, p, "", func(key string, value *[]byte) error {
		if content, ok := parseContentID(key); ok && len(*value) == 8 {
			index.put(content, int64(binary.BigEndian.Uint64(*value)))
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read the dates of pictures: %w", err)
	}
	return index, nil
}

// dateIndex has the dates of one bucket, in the form of dateTable.
type dateIndex struct {
	mu      sync.Mutex
	seconds map[contentID]int64
}

func (d *dateIndex) get(content contentID) (seconds int64, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	seconds, ok = d.seconds[content]
	return seconds, ok
}

func (d *dateIndex) put(content contentID, seconds int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.seconds) >= maxIndexedDates {
		for evicted := range d.seconds {
			delete(d.seconds, evicted)
			break
		}
	}
	d.seconds[content] = seconds
}

func (d *dateIndex) bytes() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return int64(len(d.seconds)+8) * dateEntryBytes
}
