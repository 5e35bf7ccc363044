package store

import (
	"bytes"
	"context"
	"crypto/md5" //nolint:gosec // its length is that of an ETag
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/checksum"
	"grange/internal/lib/seal"
)

// largeBody is the length from which a body is hashed together with others, in bytes.
const largeBody = 1 << 20

// keyHolds is how long a put relies on the key by name that it began with, before it asks whether that is still there.
const keyHolds = time.Second

// PutObject stores a version of an object. See PutOptions for what can be refused.
func (s *Store) PutObject(ctx context.Context, b *catalog.Bucket, o PutOptions) (object.Version, error) {
	defer s.replicas.BeginUpload(b.Group(o.Key), b.ID)()
	put, placed, err := s.takeIn(ctx, b, o, object.InlineMax)
	if err != nil {
		return object.Version{}, err
	}
	var done func()
	put.Limits, done = s.reserveQuota(ctx, b, put.Version.Size)
	defer done()
	if s.isFileSystem(o.Key) { // it enforces the quota itself, and must be able to store what it has accepted
		put.Limits = engine.Limits{}
	}
	return s.commitPut(ctx, b, &put, placed)
}

// takeIn stores the content of an object and makes the command that shows it. Up to inlineMax bytes stay in that.
func (s *Store) takeIn(
	ctx context.Context, b *catalog.Bucket, o PutOptions, inlineMax int,
) (put object.Put, placed Layout, err error) {
	if err := s.hasRoom(); err != nil {
		return put, nil, err
	}
	if o.Size > PutSizeMax {
		return put, nil, ErrTooLarge
	}
	begun := time.Now()
	key, err := s.newSealing(b, o.Key, o.Encryption)
	if err != nil {
		return put, nil, err
	}
	storable := s.storableSums(ctx, o.Sums)
	in := s.newIntake(b, o.Key, storable, key, o.Size)
	in.inlineMax = inlineMax
	defer in.release()
	if err := in.readAll(ctx, o.Body, o.Size); err != nil {
		return put, nil, err
	}
	if time.Since(begun) > keyHolds {
		if err := s.stillUsable(ctx, key.envelope, o.Encryption.Account); err != nil {
			return put, nil, err
		}
	}
	var sum checksum.Value
	if o.Verify != nil {
		if sum, err = o.Verify(in.hasher); err != nil {
			return put, nil, err
		}
	}
	if storable != o.Sums && !sum.IsZero() {
		sum = in.hasher.Sum(checksum.CRC64NVME)
	}
	v := object.Version{
		Bucket:   b.ID,
		Key:      o.Key,
		Size:     in.hasher.Size(),
		ETag:     in.etag(),
		Modified: s.now(),
		Checksum: sum,
		Lock:     o.Lock,
		Meta:     o.Meta,
	}
	v.Meta.Envelope = key.envelope
	o.Imported.apply(&v)
	return object.Put{
		Version:   v,
		Payload:   in.payload(),
		Random:    random8(),
		Condition: o.Condition,
		Epoch:     in.epoch,
	}, in.placed, nil
}

// storableSums are the given algorithms, with S3's default besides when the record may not have all of them yet: see
// package format. The client's checksum is verified then, and the default one is kept.
func (s *Store) storableSums(ctx context.Context, sums checksum.Set) checksum.Set {
	for a := range sums.All() {
		if s.catalog.Allow(ctx, object.ChecksumNeeds(a)) != nil {
			return sums.With(checksum.CRC64NVME)
		}
	}
	return sums
}

// commitPut proposes the put. Of the version's Meta only the envelope is returned.
func (s *Store) commitPut(
	ctx context.Context, b *catalog.Bucket, put *object.Put, placed Layout,
) (object.Version, error) {
	put.ChargeProperties = s.chargesProperties(ctx, put.Version.Meta.Properties)
	r, err := s.commit(ctx, b, put.Version.Key, written{put.Payload.Extents, put.Epoch, placed},
		func(w written) index.Command {
			put.Epoch, put.Layout = w.epoch, w.placed.Epoch()
			return *put
		})
	r.Version.Meta.Envelope = put.Version.Meta.Envelope
	return r.Version, err
}

// intake takes in one body: it hashes it, encrypts it if it is to be, and keeps it inline or cuts it into blocks.
type intake struct {
	store  *Store
	bucket *catalog.Bucket
	// inlineMax is the largest content that stays in the index. It is 0 for parts: those of one object are all in blocks,
	// so that a copy can always name them.
	inlineMax int
	key       string
	sealing   sealing
	salt      seal.Salt
	hasher    *checksum.Hasher // of the content as the client sends it
	taken     int64            // bytes to be stored
	epoch     block.Epoch
	placed    Layout // by which the blocks were placed, or an older one
	inline    []byte
	extents   []engine.Extent
	writer    *blockWriter
}

func (s *Store) newIntake(b *catalog.Bucket, key string, sums checksum.Set, sealing sealing, size int64) *intake {
	newHasher := checksum.NewHasher
	if size >= largeBody {
		newHasher = checksum.NewLargeHasher
	}
	return &intake{
		store: s, bucket: b, key: key, sealing: sealing, hasher: newHasher(sums.With(checksum.MD5)), placed: noLayout{},
	}
}

// readAll reads the body to its end. When it returns nil every block is durable.
func (in *intake) readAll(ctx context.Context, body io.Reader, size int64) error {
	if body == nil {
		body = bytes.NewReader(nil)
	}
	if in.sealing.mode == seal.None {
		return in.keep(ctx, body, size)
	}
	in.salt = seal.NewSalt()
	sealed := seal.NewEncrypter(&in.sealing.data, &in.salt, &announcedBody{body, in.hasher, size})
	defer sealed.Close()
	if size >= 0 {
		size = seal.SealedSize(size)
	}
	return in.keep(ctx, sealed, size)
}

// announcedBody hashes a body before it is encrypted, and holds it against its announced length.
type announcedBody struct {
	src    io.Reader
	hasher *checksum.Hasher
	size   int64 // -1: not known
}

// Read implements io.Reader.
func (a *announcedBody) Read(p []byte) (int, error) {
	n, err := a.src.Read(p)
	_, _ = a.hasher.Write(p[:n]) // a Hasher never fails
	switch got := a.hasher.Size(); {
	case a.size >= 0 && got > a.size:
		return 0, ErrSizeMismatch
	case got > PutSizeMax:
		return 0, ErrTooLarge
	case err == io.EOF:
		if short := checkAnnounced(got, a.size); short != nil {
			return n, short
		}
	}
	return n, err
}

// take counts what is to be stored, and hashes what was not hashed before it was encrypted. Until hashed returns, p
// must stay as it is.
func (in *intake) take(p []byte) (hashed func()) {
	in.taken += int64(len(p))
	if in.sealing.mode == seal.None {
		return in.hasher.Add(p)
	}
	return func() {}
}

// keep stores what body gives, which is size bytes.
func (in *intake) keep(ctx context.Context, body io.Reader, size int64) error {
	head, err := readHead(body, size, in.inlineMax)
	if err != nil {
		return err
	}
	if size >= 0 && int64(len(head)) > size {
		return ErrSizeMismatch
	}
	if len(head) <= in.inlineMax {
		in.inline = head
		in.take(head)()
		return nil
	}
	in.placed = in.store.layouts.Newest()
	epoch, err := in.store.replicas.Epoch(ctx, in.bucket.Group(in.key))
	if err != nil {
		return err
	}
	in.epoch = epoch
	in.writer = in.store.newBlockWriter(ctx, in.bucket.ID, epoch, size)
	err = in.copyBlocks(io.MultiReader(bytes.NewReader(head), body), size)
	extents, werr := in.writer.finish()
	if err = firstCause(err, werr); err != nil {
		return err
	}
	in.extents = extents
	return nil
}

// readHead reads what is needed to tell whether the content goes inline: at most one byte more than fits.
func readHead(body io.Reader, size int64, inlineMax int) ([]byte, error) {
	limit := int64(inlineMax + 1)
	if size >= 0 && size < limit {
		limit = size + 1 // one more, to see the end and any excess
	}
	head := make([]byte, limit)
	n, err := fill(body, head)
	if err == io.EOF { //nolint:errorlint // fill returns the plain end as itself
		return head[:n], checkAnnounced(int64(n), size)
	}
	return head[:n], err
}

// fill reads until buf is full. Unlike io.ReadFull it keeps the end of the body (io.EOF) apart from a body that broke
// off (io.ErrUnexpectedEOF, as net/http reports it).
func fill(r io.Reader, buf []byte) (n int, err error) {
	for n < len(buf) && err == nil {
		var m int
		m, err = r.Read(buf[n:])
		n += m
	}
	if n == len(buf) && err == io.EOF {
		err = nil // seen again by the next read
	}
	return n, err
}

// copyBlocks reads the body block by block. Hashing for the client and encryption run here, storing in the writer, and
// MD5 beside both.
func (in *intake) copyBlocks(body io.Reader, size int64) error {
	for in.taken != size {
		buf, err := in.writer.buffer()
		if err != nil {
			return err
		}
		n, err := fill(body, buf.data)
		if n == 0 {
			in.writer.drop(buf)
		} else {
			in.writer.put(buf, n, in.take(buf.data[:n]))
		}
		switch {
		case err == io.EOF: //nolint:errorlint // fill returns the plain end as itself
			return checkAnnounced(in.taken, size)
		case err != nil:
			return err
		case in.hasher.Size() > PutSizeMax:
			return ErrTooLarge
		}
	}
	return expectEnd(body)
}

// expectEnd reads to the end of a body whose announced bytes all arrived, so that what a body checks at its end is
// checked.
func expectEnd(body io.Reader) error {
	var one [1]byte
	n, err := fill(body, one[:])
	if n > 0 {
		return ErrSizeMismatch
	}
	if err == io.EOF { //nolint:errorlint // fill returns the plain end as itself
		return nil
	}
	return err
}

// etag is the MD5 of the content. For content under a client's key, or a key by name, it is random as on AWS, since the
// MD5 would tell others of it, also when the key is gone.
func (in *intake) etag() string {
	if in.sealing.mode == seal.ByCustomer || in.sealing.mode == seal.ByName {
		salt := seal.NewSalt()
		return hex.EncodeToString(salt[:md5.Size])
	}
	return hex.EncodeToString(in.hasher.Sum(checksum.MD5).Sum)
}

func (in *intake) payload() object.Payload {
	p := object.Payload{Inline: in.inline, Extents: in.extents}
	if in.sealing.mode != seal.None {
		p.Runs = []object.Run{{Salt: in.salt, Size: in.hasher.Size(), Stored: in.taken}}
	}
	return p
}

// release gives back what an intake that failed half-way still holds.
func (in *intake) release() {
	if in.writer != nil {
		in.writer.close()
	}
	in.hasher.Close()
}

func checkAnnounced(got, announced int64) error {
	if announced >= 0 && got != announced {
		return ErrSizeMismatch
	}
	return nil
}

// firstCause prefers the error that explains the other: a reader that was stopped because the writer failed says less.
func firstCause(read, write error) error {
	if write != nil && (read == nil || errors.Is(read, context.Canceled)) {
		return write
	}
	return read
}

func random8() (r [8]byte) {
	_, _ = rand.Read(r[:]) // never fails
	return r
}

// refuse is the error for a refused command. A bucket found sealed is one whose deletion was interrupted: it is
// finished.
func (s *Store) refuse(ctx context.Context, b *catalog.Bucket, c engine.Code) error {
	if c == engine.BucketSealed {
		if err := s.finishDelete(ctx, b); err != nil {
			return err
		}
	}
	return refusal(c)
}

// blockError says what could not be done to which block, as an error of this package.
func blockError(verb string, addr block.Address, err error) error {
	kind := ErrUnavailable
	switch {
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return err
	case errors.Is(err, block.ErrNoSpace):
		kind = ErrNoSpace
	case errors.Is(err, block.ErrCorrupt), errors.Is(err, block.ErrNotFound):
		kind = ErrCorrupt
	}
	return fmt.Errorf("%w: %s block %s of bucket %d: %w", kind, verb, addr.Hash, addr.Bucket, err)
}
