// Package thumbnail makes thumbnails and screen-sized copies of pictures, and reads the dates on which they were taken.
//
// It decides no rights: a file comes from the caller's [Tree] at each request, and only then is a copy looked up.
// Copies are JPEG, except for [Embedded]. They are upright, and have no metadata but a colour profile. They are derived
// data: kept in a system bucket by the original's content, made again when they are missing, and deleted by
// [Service.Sweep]. See docs/formats/thumbnails.md.
//
// A picture is decoded only after its header has shown that it fits the pixel limit and the memory budget.
package thumbnail

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path"
	"runtime"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"grange/internal/lib/id"
	"grange/internal/lib/lru"
	"grange/internal/lib/seal"
	"grange/internal/store"
)

// ErrNoPreview reports a file that is damaged, of an unknown format, or past a limit. Asking again does not help.
var ErrNoPreview = errors.New("thumbnail: no preview of this file")

// Size is the kind of a copy. Its value is part of URLs and of stored keys.
type Size string

// The sizes. No picture is enlarged.
const (
	// Small is the middle square of a picture, at 288 pixels.
	Small Size = "small"
	// Screen is the whole picture, at 2048 pixels on its longer side.
	Screen Size = "screen"
	// Embedded is the thumbnail that a HEIC file contains, as a HEIC file. Of other formats it is the same as Small,
	// since phones' apps often convert a photograph and keep its name.
	Embedded Size = "embedded"
)

const (
	// DefaultMemory is the budget of a node with the default memory setting, in bytes.
	DefaultMemory = 144 << 20
	// maxFileBytes bounds an original, which is held in memory while it is decoded.
	maxFileBytes = 64 << 20
	// maxDecoders bounds the pictures that are decoded at a time, as does the number of cores.
	maxDecoders = 4
	// maxFailures is how many pictures without a preview a node remembers.
	maxFailures = 10_000
	// maxRenderTime bounds the reading of one original, and again its decoding.
	maxRenderTime = 30 * time.Second
)

// Supports tells whether a file's name is that of a format which can be decoded.
func Supports(name string) bool {
	switch strings.ToLower(path.Ext(name)) {
	case ".jpg", ".jpeg", ".jpe", ".jfif", ".png", ".gif", ".webp", ".bmp", ".tif", ".tiff":
		return true
	}
	return false
}

// Options are the parts and settings of a Service.
type Options struct {
	// Store keeps copies and dates. nil: they are only cached in memory.
	Store *store.Store
	// Memory bounds decoding and caches together, in bytes. Default: DefaultMemory.
	Memory int64
	// Logger gets failures to store derived data, which fail no request. Default: none.
	Logger *slog.Logger
}

// Service makes and keeps the copies of one node. All methods may be called concurrently.
type Service struct {
	store  *store.Store
	logger *slog.Logger

	decodeBytes int64 // the size of memory
	memory      *semaphore.Weighted
	queue       *fairQueue
	rendering   keyedSemaphore // by Source.Key, so that simultaneous requests share one decode

	recent   lru.Cache[string, *Copy]    // by Source.Key and Size
	failures lru.Cache[string, struct{}] // the same
	dates    lru.Cache[id.Bucket, *dateIndex]
	swept    lru.Cache[id.Bucket, sweepMark]
}

// New returns a Service. It starts nothing, and allocates none of its budget.
func New(o Options) *Service {
	if o.Memory == 0 {
		o.Memory = DefaultMemory
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	cacheBytes := o.Memory / 32
	s := &Service{
		store: o.Store, logger: o.Logger, decodeBytes: o.Memory - 2*cacheBytes,
		queue: newFairQueue(min(runtime.GOMAXPROCS(0), maxDecoders)),
	}
	s.memory = semaphore.NewWeighted(s.decodeBytes)
	s.recent.MaxCost = cacheBytes
	s.recent.Cost = func(key string, c *Copy) int64 { return int64(len(key) + cap(c.Data)) }
	s.failures.MaxCost = maxFailures
	s.dates.MaxCost = cacheBytes
	s.dates.Cost = func(_ id.Bucket, d *dateIndex) int64 { return d.bytes() }
	s.swept.MaxCost = maxSweepMarks
	return s
}

// Copy is a smaller picture. It is shared: the caller changes nothing in it.
type Copy struct {
	Data []byte
	// ETag is without quotes.
	ETag string
}

func newCopy(data []byte) *Copy {
	sum := sha256.Sum256(data)
	return &Copy{Data: data, ETag: hex.EncodeToString(sum[:12])}
}

// IsHEIC tells whether the copy is a HEIC file, and not a JPEG.
func (c *Copy) IsHEIC() bool { return isHEIF(c.Data) }

// Source is an original that the caller has found the requester may read.
type Source struct {
	// Key names the content: two sources with the same key have the same bytes.
	Key string
	// Requester is whose turn the work counts against: a person's id, or the result of Visitor.
	Requester string
	// Size is the length of the content in bytes, or an estimate of it.
	Size int64
	// Open may be called more than once.
	Open func(context.Context) (io.ReadCloser, error)
}

// Tree opens files with the rights of a requester. *files.Tree is one.
type Tree interface {
	File(ctx context.Context, path string, version *id.Version) (*store.Object, error)
}

// File returns a copy of a file's present version. The errors are those of the tree and of Render.
func (s *Service) File(ctx context.Context, tree Tree, path string, size Size, requester string) (*Copy, error) {
	o, err := tree.File(ctx, path, nil)
	if err != nil {
		return nil, err
	}
	defer o.Close()
	return s.Object(ctx, o, size, requester)
}

// Object is File for an object that the caller has opened and unlocked.
func (s *Service) Object(ctx context.Context, o *store.Object, size Size, requester string) (*Copy, error) {
	content := contentIDOf(o.ETag, o.Size)
	source := Source{
		Key: "file " + partitionKey(o.Bucket) + "/" + content.String(), Requester: requester, Size: o.Size,
		Open: func(ctx context.Context) (io.ReadCloser, error) { return o.Open(ctx, 0, o.Size) },
	}
	if c, err := s.remembered(source, size); c != nil || err != nil {
		return c, err
	}
	if !mayStore(o) {
		return s.Render(ctx, source, size)
	}
	if c := s.loadCopy(ctx, o.Bucket, content, size); c != nil {
		return c, nil
	}
	c, fresh, err := s.renderOnce(ctx, source, size)
	if fresh && int64(len(c.Data)) <= o.Size { // so that tiny files cannot fill the disks outside any quota
		s.storeCopy(ctx, o.Bucket, content, size, c)
	}
	return c, err
}

// mayStore tells whether the system bucket protects derived data as well as its original is protected. It does not for
// an original under a KMS key or a client's key, whose end has to make everything unreadable.
func mayStore(o *store.Object) bool {
	mode, err := o.Encryption()
	return err == nil && (mode == seal.None || mode == seal.ByCluster)
}

// Render returns a copy that is cached in memory and never stored, as that of sealed mail must be. The errors are
// ErrNoPreview, admission.ErrBusy, and those of the source.
func (s *Service) Render(ctx context.Context, source Source, size Size) (*Copy, error) {
	if c, err := s.remembered(source, size); c != nil || err != nil {
		return c, err
	}
	c, _, err := s.renderOnce(ctx, source, size)
	return c, err
}

func cacheKey(source Source, size Size) string { return source.Key + " " + string(size) }

// remembered returns the outcome of an earlier request, or nil and nil.
func (s *Service) remembered(source Source, size Size) (*Copy, error) {
	if _, ok := profiles[size]; !ok {
		return nil, fmt.Errorf("%w: unknown size %q", ErrNoPreview, size)
	}
	if source.Size > min(maxFileBytes, s.decodeBytes/2) {
		return nil, fmt.Errorf("%w: %d bytes", ErrNoPreview, source.Size)
	}
	if _, ok := s.failures.Get(cacheKey(source, size)); ok {
		return nil, ErrNoPreview
	}
	c, _ := s.recent.Get(cacheKey(source, size))
	return c, nil
}

// renderOnce waits for the requester's turn and makes a copy. fresh is false if another request made it meanwhile.
func (s *Service) renderOnce(ctx context.Context, source Source, size Size) (c *Copy, fresh bool, err error) {
	// The turn comes before the lock. Otherwise a member could wait behind a visitor who is last in the queue.
	leave, err := s.queue.enter(ctx, source.Requester, size)
	if err != nil {
		return nil, false, err
	}
	defer leave()
	unlock, err := s.rendering.acquire(ctx, source.Key, 1)
	if err != nil {
		return nil, false, err
	}
	defer unlock()
	if c, err := s.remembered(source, size); c != nil || err != nil {
		return c, false, err
	}
	data, err := s.renderWithinBudget(ctx, source, size)
	if errors.Is(err, ErrNoPreview) {
		s.failures.Put(cacheKey(source, size), struct{}{})
	}
	if err != nil {
		return nil, false, err
	}
	c = newCopy(data)
	s.recent.Put(cacheKey(source, size), c)
	return c, true, nil
}

// renderWithinBudget reserves memory for the file, reads it, and reserves the rest that its header calls for.
func (s *Service) renderWithinBudget(ctx context.Context, source Source, size Size) ([]byte, error) {
	held := readLimit(source.Size)
	if err := s.memory.Acquire(ctx, held); err != nil {
		return nil, err
	}
	defer func() { s.memory.Release(held) }()
	data, err := readSource(ctx, source)
	if err != nil {
		return nil, err
	}
	if size == Embedded && isHEIF(data) {
		return extractThumbnail(data)
	}
	header, err := inspect(data)
	if err != nil {
		return nil, err
	}
	total := held + header.memory(size)
	if total > s.decodeBytes {
		return nil, fmt.Errorf("%w: decoding takes %d bytes of memory", ErrNoPreview, total)
	}
	if s.memory.TryAcquire(total - held) {
		held = total
		return render(data, header, size)
	}
	// Two requests that wait while they hold their files could wait for each other. So let go, and read it again.
	s.memory.Release(held)
	held = 0
	if err := s.memory.Acquire(ctx, total); err != nil {
		return nil, err
	}
	held = total
	if data, err = readSource(ctx, source); err != nil {
		return nil, err
	}
	return render(data, header, size)
}

// readLimit is how many bytes are read of a source. It leaves room for a size that was estimated from base64.
func readLimit(size int64) int64 { return size + size/16 + 1024 }

func readSource(ctx context.Context, source Source) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, maxRenderTime)
	defer cancel()
	body, err := source.Open(ctx)
	if err != nil {
		return nil, fmt.Errorf("open the original: %w", err)
	}
	defer func() { _ = body.Close() }()
	data := make([]byte, readLimit(source.Size))
	for n := 0; n < len(data); { // not io.ReadFull, which hides whether the source itself ended unexpectedly
		read, err := body.Read(data[n:])
		n += read
		if err == io.EOF { // only the bare value is a clean end
			return data[:n], nil
		}
		if err != nil {
			return nil, fmt.Errorf("read the original: %w", err)
		}
	}
	return nil, fmt.Errorf("%w: longer than %d bytes", ErrNoPreview, source.Size)
}

// contentID names a content within its bucket. It stays when the file is moved or renamed.
type contentID [16]byte

func contentIDOf(etag string, size int64) contentID {
	sum := sha256.Sum256([]byte(etag + " " + strconv.FormatInt(size, 10)))
	return contentID(sum[:])
}

// String returns the ID as it stands in stored keys.
func (c contentID) String() string { return hex.EncodeToString(c[:]) }

func parseContentID(text string) (contentID, bool) {
	raw, err := hex.DecodeString(text)
	if err != nil || len(raw) != len(contentID{}) {
		return contentID{}, false
	}
	return contentID(raw), true
}
