package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/identity/people"
	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/lifecycle"
)

const (
	// chunksBucket holds the chunks of all members, as PERSON/UPLOAD/CHUNK, behind an empty object PERSON/UPLOAD/.
	chunksBucket = catalog.SystemBucket + "chunks"
	// uploadDays is for how long a chunked upload can be resumed. A lifecycle rule deletes chunks a day later, so that
	// none goes from an upload that can still be finished.
	uploadDays = 3
	// uploadIdle is after how long without a chunk an upload gives way to another one that needs the space.
	uploadIdle = time.Hour
	// maxChunks is how many chunks and uploads a person can have at a time.
	maxChunks = 20_000
	// maxChunkName is the longest name of an upload or a chunk, in bytes.
	maxChunkName = 128
)

// ChunkedUpload is a file that a sync app sends in chunks, to any nodes, before it says where the file goes.
//
// If the app names the file at the start, the chunks are the parts of a multipart upload there: see chunk_parts.go.
// Other chunks count for no quota, or a file would need its size twice. PutChunk bounds them instead.
type ChunkedUpload struct {
	files        *Files
	bucket       *catalog.Bucket
	person       *people.Person
	request      Request
	target       *uploadTarget // set by checkOpen; nil: the app has named none
	personPrefix string
	prefix       string // of the chunks' keys, and the key of the upload's marker
}

// Chunk is a stored part of a ChunkedUpload.
type Chunk struct {
	Name     string
	Size     int64
	Modified time.Time
	etag     string
	part     *object.Part // nil: it is an object of chunksBucket
}

func isChunkName(name string) bool {
	return name != "" && len(name) <= maxChunkName && !strings.ContainsAny(name, "/\x00")
}

// ChunkedUpload names an upload of a person, which need not exist. An impossible name is ErrPath.
func (f *Files) ChunkedUpload(ctx context.Context, p *people.Person, name string, r Request) (*ChunkedUpload, error) {
	if !isChunkName(name) {
		return nil, ErrPath
	}
	b, err := f.o.Store.SystemBucket(ctx, chunksBucket)
	if err == nil && b.Config[lifecycle.Document] == nil {
		rules := lifecycle.Configuration{Rules: []lifecycle.Rule{{
			ID: "abandoned uploads", Enabled: true, Expiration: &lifecycle.Expiration{Days: uploadDays + 1},
		}}}
		err = f.o.Store.SetDocument(ctx, b, lifecycle.Document, rules.Encode())
	}
	if err != nil {
		return nil, fmt.Errorf("open the bucket of chunks: %w", err)
	}
	return &ChunkedUpload{
		files: f, bucket: b, person: p, request: r, personPrefix: p.ID + "/", prefix: p.ID + "/" + name + "/",
	}, nil
}

// scan visits the objects below a prefix.
func (u *ChunkedUpload) scan(ctx context.Context, prefix string, visit func(*object.ListEntry)) error {
	for o := (store.ListOptions{Prefix: prefix, Max: listMax}); ; {
		page, err := u.files.o.Store.List(ctx, u.bucket, o)
		if err != nil {
			return fmt.Errorf("list chunks: %w", err)
		}
		for i := range page.Entries {
			visit(&page.Entries[i])
		}
		if !page.Truncated {
			return nil
		}
		o.After = page.Next
	}
}

// checkOpen is ErrNotFound unless the upload was created, and has not expired.
func (u *ChunkedUpload) checkOpen(ctx context.Context) error {
	marker, err := u.marker(ctx, u.prefix)
	if err != nil {
		return err
	}
	if u.files.o.Now().Sub(marker.Modified) > uploadDays*24*time.Hour {
		return ErrNotFound
	}
	u.target, err = u.files.findTarget(ctx, marker)
	return err
}

// marker finds the empty object of an upload, or is ErrNotFound.
func (u *ChunkedUpload) marker(ctx context.Context, prefix string) (*object.ListEntry, error) {
	page, err := u.files.o.Store.List(ctx, u.bucket, store.ListOptions{Prefix: prefix, Max: 1, Meta: true})
	if err != nil {
		return nil, fmt.Errorf("find a chunked upload: %w", err)
	}
	if len(page.Entries) == 0 || page.Entries[0].Key != prefix {
		return nil, ErrNotFound
	}
	return &page.Entries[0], nil
}

// Create begins the upload. into and path are where the app says that the file will go; into is nil if it does not say.
// The errors are ErrExists if the upload can be resumed, and store.ErrQuota.
func (u *ChunkedUpload) Create(ctx context.Context, into *Tree, path string) error {
	if err := u.checkOpen(ctx); !errors.Is(err, ErrNotFound) {
		return cmp.Or(err, ErrExists)
	}
	if err := u.Delete(ctx); err != nil { // what an expired upload of this name has left
		return err
	}
	if err := u.makeRoom(ctx, u.prefix, 0, -1); err != nil {
		return err
	}
	target, err := beginTarget(ctx, into, path)
	if err != nil {
		return err
	}
	return u.put(ctx, store.PutOptions{Key: u.prefix, Meta: object.Meta{User: target}})
}

func (u *ChunkedUpload) put(ctx context.Context, o store.PutOptions) error {
	o.Meta.Owner = u.bucket.Account
	o.Encryption.Account = u.bucket.Account
	_, err := u.files.o.Store.PutObject(ctx, u.bucket, o)
	return err
}

// PutChunk stores or replaces a chunk of size bytes. All chunks of the person together may take room bytes (-1: any
// number), else it is store.ErrQuota. It is ErrNotFound if the upload is not open.
func (u *ChunkedUpload) PutChunk(ctx context.Context, name string, body io.Reader, size, room int64) error {
	if !isChunkName(name) {
		return ErrPath
	}
	if err := u.checkOpen(ctx); err != nil {
		return err
	}
	if number := u.partNumber(name); number > 0 {
		return u.putPart(ctx, number, body, size)
	}
	key := u.prefix + name
	if err := u.makeRoom(ctx, key, size, room); err != nil {
		return err
	}
	if err := u.put(ctx, store.PutOptions{Key: key, Body: body, Size: size}); err != nil || room < 0 {
		return err
	}
	err := u.makeRoom(ctx, key, size, room) // other chunks may have come meanwhile
	if errors.Is(err, store.ErrQuota) {
		return cmp.Or(u.DeleteChunk(ctx, name), err)
	}
	return err
}

// makeRoom checks that an object fits in with the person's others, and deletes her idle uploads if that helps.
func (u *ChunkedUpload) makeRoom(ctx context.Context, key string, size, room int64) error {
	type usage struct {
		objects, bytes int64
		lastWrite      time.Time
	}
	total := usage{objects: 1, bytes: size}
	uploads := map[string]usage{}
	err := u.scan(ctx, u.personPrefix, func(e *object.ListEntry) {
		if e.Key == key {
			return
		}
		prefix := e.Key[:strings.LastIndexByte(e.Key, '/')+1]
		one := uploads[prefix]
		one.objects++
		one.bytes += e.Size
		if e.Modified.After(one.lastWrite) {
			one.lastWrite = e.Modified
		}
		uploads[prefix] = one
		total.objects++
		total.bytes += e.Size
	})
	if err != nil {
		return err
	}
	fits := func() bool { return total.objects <= maxChunks && (room < 0 || total.bytes <= room) }
	for prefix, one := range uploads {
		if fits() {
			break
		}
		deleted, err := u.deleteIfIdle(ctx, prefix, one.lastWrite)
		if err != nil {
			return err
		}
		if deleted {
			total.objects -= one.objects
			total.bytes -= one.bytes
		}
	}
	if !fits() {
		return store.ErrQuota
	}
	return nil
}

// DeleteIdle deletes the person's other uploads that are idle, since their parts count for quotas.
func (u *ChunkedUpload) DeleteIdle(ctx context.Context) error {
	if err := u.makeRoom(ctx, u.prefix, 1, 0); !errors.Is(err, store.ErrQuota) { // that byte never fits
		return err
	}
	return nil
}

// deleteIfIdle deletes another upload if no chunk has come for a while. lastWrite is that of its objects.
func (u *ChunkedUpload) deleteIfIdle(ctx context.Context, prefix string, lastWrite time.Time) (deleted bool, _ error) {
	isRecent := func(at time.Time) bool { return u.files.o.Now().Sub(at) < uploadIdle }
	if prefix == u.prefix || isRecent(lastWrite) || !u.files.o.Store.TimeConfirmed() {
		return false, nil
	}
	target, err := u.targetOf(ctx, prefix)
	if err != nil || slices.ContainsFunc(target.chunks(), func(c Chunk) bool { return isRecent(c.Modified) }) {
		return false, err
	}
	return true, u.deleteAll(ctx, prefix)
}

// Chunks lists the chunks in the order of the numbers with which their names begin, then by name. It is ErrNotFound
// if the upload is not open.
func (u *ChunkedUpload) Chunks(ctx context.Context) (all []Chunk, err error) {
	err = u.scan(ctx, u.prefix, func(e *object.ListEntry) {
		if e.Key != u.prefix {
			all = append(all, Chunk{Name: e.Key[len(u.prefix):], Size: e.Size, Modified: e.Modified, etag: e.ETag})
		}
	})
	if err == nil {
		err = u.checkOpen(ctx) // last: a deletion begins with the marker, so none had begun during the scan
	}
	if err != nil {
		return nil, err
	}
	all = append(all, u.target.chunks()...)
	slices.SortFunc(all, func(a, b Chunk) int {
		x, y := leadingNumber(a.Name), leadingNumber(b.Name)
		return cmp.Or(cmp.Compare(len(x), len(y)), cmp.Compare(x, y), cmp.Compare(a.Name, b.Name))
	})
	return all, nil
}

// leadingNumber returns the digits with which a name begins, without leading zeros.
func leadingNumber(name string) string {
	digits := name[:len(name)-len(strings.TrimLeft(name, "0123456789"))]
	return strings.TrimLeft(digits, "0")
}

// DeleteChunk deletes a chunk, if it is there.
func (u *ChunkedUpload) DeleteChunk(ctx context.Context, name string) error {
	if !isChunkName(name) {
		return ErrPath
	}
	if err := u.checkOpen(ctx); err != nil && !errors.Is(err, ErrNotFound) {
		return err
	}
	if number := u.partNumber(name); number > 0 {
		return u.putPart(ctx, number, nil, 0)
	}
	_, err := u.files.o.Store.DeleteObject(ctx, u.bucket, store.DeleteOptions{Key: u.prefix + name})
	return err
}

// Delete deletes the upload with its chunks, if it is there.
func (u *ChunkedUpload) Delete(ctx context.Context) error { return u.deleteAll(ctx, u.prefix) }

// deleteAll deletes an upload. Its marker sorts first, so one that is half deleted is not open.
func (u *ChunkedUpload) deleteAll(ctx context.Context, prefix string) error {
	if err := u.abortTarget(ctx, prefix); err != nil {
		return err
	}
	var deletes []store.DeleteOptions
	err := u.scan(ctx, prefix, func(e *object.ListEntry) { deletes = append(deletes, store.DeleteOptions{Key: e.Key}) })
	if err != nil {
		return err
	}
	for some := range slices.Chunk(deletes, listMax) {
		if _, err := u.files.o.Store.DeleteObjects(ctx, u.bucket, some); err != nil {
			return fmt.Errorf("delete chunks: %w", err)
		}
	}
	return nil
}

// Open reads chunks one after the other. A chunk that has changed since it was listed is store.ErrPrecondition.
func (u *ChunkedUpload) Open(ctx context.Context, chunks []Chunk) io.ReadCloser {
	return &chunkReader{rest: chunks, open: func(c Chunk) (*store.Object, io.ReadCloser, error) {
		o, owner, err := u.head(ctx, c)
		if err != nil {
			return nil, nil, fmt.Errorf("open a chunk: %w", err)
		}
		var body io.ReadCloser
		if o.ETag != c.etag {
			err = store.ErrPrecondition
		} else if err = o.Unlock(store.Opener{Account: owner}); err == nil {
			body, err = o.Open(ctx, 0, o.Size)
		}
		if err != nil {
			o.Close()
			return nil, nil, fmt.Errorf("open a chunk: %w", err)
		}
		return o, body, nil
	}}
}

func (u *ChunkedUpload) head(ctx context.Context, c Chunk) (_ *store.Object, owner id.Account, _ error) {
	if c.part != nil {
		o, err := u.files.o.Store.HeadPart(ctx, u.target.bucket, &u.target.stored.Upload, c.part)
		return o, u.target.bucket.Account, err
	}
	o, err := u.files.o.Store.Head(ctx, u.bucket, u.prefix+c.Name, nil)
	return o, u.bucket.Account, err
}

// chunkReader keeps one chunk open at a time.
type chunkReader struct {
	rest   []Chunk
	open   func(Chunk) (*store.Object, io.ReadCloser, error)
	object *store.Object
	body   io.ReadCloser // nil between two chunks
}

// Read implements io.Reader.
func (r *chunkReader) Read(p []byte) (n int, err error) {
	for n == 0 && err == nil && len(p) > 0 {
		if r.body == nil {
			if len(r.rest) == 0 {
				return 0, io.EOF
			}
			if r.object, r.body, err = r.open(r.rest[0]); err != nil {
				return 0, err
			}
			r.rest = r.rest[1:]
		}
		n, err = r.body.Read(p)
		if errors.Is(err, io.EOF) {
			err = r.Close()
		}
	}
	return n, err
}

// Close implements io.Closer.
func (r *chunkReader) Close() error {
	if r.body == nil {
		return nil
	}
	err := r.body.Close()
	r.object.Close()
	r.body = nil
	return err
}
