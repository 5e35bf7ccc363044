package backup

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/lib/panics"
	"grange/internal/lib/seal"
	"grange/internal/ops/backup/backuppb"
	"grange/internal/ops/backup/repo"
	"grange/internal/store"
)

const (
	// importVersions and importBytes bound what one command makes.
	importVersions = 250
	importBytes    = 1 << 20
	// fetchedAtOnce and fetchMemory bound the blocks that are on their way from the target, in number and in bytes.
	fetchedAtOnce = 16
	fetchMemory   = 32 << 20
	// lostNamesMax is how many lost versions are told by name.
	lostNamesMax = 20
)

// filling is a bucket that gets its versions back.
type filling struct {
	*restore
	bucket *catalog.Bucket
	from   id.Bucket // its number in the backup
	into   *store.Import
	memory *semaphore.Weighted
	there  *presence
	batch  *batch // nil: none was begun
}

// batch is some versions whose content is on its way.
type batch struct {
	*filling
	into   *store.ImportBatch
	all    []*coming
	weight int
	work   *errgroup.Group
	mu     sync.Mutex
	stored map[id.Hash]bool // blocks
}

// coming is a version whose content is on its way.
type coming struct {
	object.Imported
	lost error // its content is missing
}

// content brings back the versions of a bucket, but for those that an interrupted restore brought already, and its
// items.
func (r *restore) content(ctx context.Context, b *catalog.Bucket, m *backuppb.Bucket) error {
	rules := engine.BucketRules{Versioning: engine.Versioning(m.GetVersioning())}
	if l := m.GetLock(); l != nil {
		rules.Lock = engine.LockRule{
			Enabled: true, Mode: engine.LockMode(l.GetMode()), Days: int(l.GetDays()),
			Years: int(l.GetYears()),
		}
	}
	into, err := r.o.Store.Import(ctx, b, store.ImportRules{
		LastSeq: m.GetLastSeq() + store.RestoreGap, Rules: rules, LastNumber: m.GetLastNumber(),
	})
	if err != nil {
		return err
	}
	if err := into.AbortUploads(ctx); err != nil {
		return err
	}
	export, err := r.o.Store.Export(ctx, b)
	if err != nil {
		return err
	}
	f := &filling{
		restore: r, bucket: b, from: id.Bucket(m.GetId()), into: into, memory: semaphore.NewWeighted(fetchMemory),
		there: &presence{export: export, more: true},
	}
	defer f.there.close()
	if err := f.folders(ctx, m.GetFolders()); err != nil {
		return err
	}
	var page backuppb.SegmentPage
	err = eachPage(ctx, r.repo, m.GetSegments(), &page, func() error {
		for _, s := range page.GetSegments() {
			if err := f.segment(ctx, s); err != nil {
				return err
			}
		}
		return nil
	})
	if err := errors.Join(err, f.commit(ctx)); err != nil {
		return err
	}
	return f.items(ctx, m.GetItems())
}

// presence tells which versions are there already. It is asked in the order of the versions.
type presence struct {
	export *store.Export // nil: there are no more
	page   []object.Exported
	more   bool
	key    string
	seq    uint64
}

func (p *presence) close() {
	if p.export != nil {
		p.export.Close()
	}
	p.export = nil
}

func (p *presence) has(ctx context.Context, key string, seq uint64) (bool, error) {
	for {
		for len(p.page) > 0 && (p.page[0].Key < key || p.page[0].Key == key && p.page[0].Seq > seq) {
			p.page = p.page[1:]
		}
		if len(p.page) > 0 {
			return p.page[0].Key == key && p.page[0].Seq == seq, nil
		}
		if !p.more {
			p.close()
			return false, nil
		}
		page, err := p.export.Page(ctx, p.key, p.seq, rowsPage, false)
		if err != nil {
			return false, err
		}
		if p.page, p.more = page.Versions, page.More; len(p.page) > 0 {
			last := &p.page[len(p.page)-1]
			p.key, p.seq = last.Key, last.Seq
		}
	}
}

func (f *filling) segment(ctx context.Context, s *backuppb.Segment) error {
	var page backuppb.VersionPage
	err := eachPage(ctx, f.repo, [][]byte{s.GetContent()}, &page, func() error {
		for _, v := range page.GetVersions() {
			if err := f.version(ctx, v); err != nil {
				return fmt.Errorf("%s: %w", v.GetKey(), err)
			}
		}
		return nil
	})
	if gone(err) {
		f.lost(ctx, fmt.Sprintf("%d versions in a row", s.GetCounts().GetVersions()), int64(s.GetCounts().GetVersions()), err)
		return nil
	}
	return err
}

// gone tells that something is not at the target any more, or not as it was.
func gone(err error) bool { return errors.Is(err, repo.ErrMissing) || errors.Is(err, repo.ErrDamaged) }

func (f *filling) lost(ctx context.Context, what string, n int64, err error) {
	f.out.Lost += n
	if name := f.bucket.Name + "/" + what; len(f.out.LostNames) < lostNamesMax {
		f.out.LostNames = append(f.out.LostNames, name)
	}
	f.o.Logger.LogAttrs(ctx, slog.LevelError, "content is missing in the backup", slog.String("bucket", f.bucket.Name),
		slog.String("what", what),
		slog.Any("error", err))
	f.advance(n, 0)
}

// version brings back a version with the next batch.
func (f *filling) version(ctx context.Context, m *backuppb.Version) error {
	e := object.Exported{Key: string(m.GetKey()), Record: m.GetRecord()}
	v, err := e.Version(f.bucket.ID)
	if err != nil {
		return err
	}
	if there, err := f.there.has(ctx, v.Key, v.Seq); there || err != nil {
		if err == nil {
			f.counted(&v)
		}
		return err
	}
	if f.batch == nil {
		into, err := f.into.Batch(ctx)
		if err != nil {
			return err
		}
		f.batch = &batch{filling: f, into: into, work: new(errgroup.Group), stored: map[id.Hash]bool{}}
		f.batch.work.SetLimit(fetchedAtOnce)
	}
	b, one := f.batch, &coming{Imported: object.Imported{Version: v}}
	b.all = append(b.all, one)
	if !v.DeleteMarker {
		b.work.Go(func() (err error) {
			defer panics.Recover("backup", &err)
			err = b.content(ctx, m, &one.Imported)
			if gone(err) {
				one.lost, err = err, nil
			}
			return err
		})
	}
	b.weight += len(m.GetRecord()) + len(m.GetPayload())
	if len(m.GetInline()) > 0 {
		b.weight += int(v.Size)
	}
	if len(b.all) < importVersions && b.weight < importBytes {
		return nil
	}
	return f.commit(ctx)
}

func (f *filling) counted(v *object.Version) {
	f.out.Versions++
	f.out.Bytes += v.Size
	f.advance(1, v.Size)
}

// commit makes the versions of the batch, when their content is there.
func (f *filling) commit(ctx context.Context) error {
	b := f.batch
	if b == nil {
		return nil
	}
	f.batch = nil
	if err := b.work.Wait(); err != nil {
		return err
	}
	versions := make([]object.Imported, 0, len(b.all))
	for _, one := range b.all {
		if one.lost != nil {
			f.lost(ctx, one.Version.Key, 1, one.lost)
			continue
		}
		versions = append(versions, one.Imported)
	}
	if err := b.into.Versions(ctx, versions); err != nil {
		return err
	}
	for i := range versions {
		f.counted(&versions[i].Version)
	}
	return nil
}

// content brings back the content of a version.
func (b *batch) content(ctx context.Context, m *backuppb.Version, one *object.Imported) (err error) {
	v := &one.Version
	v.Meta.Envelope, err = envelope(m.GetDataKey(), func(data *seal.Key) ([]byte, error) {
		return b.into.Envelope(v.Meta.Envelope, v.ContentKey(), b.from, data)
	})
	if err != nil {
		return err
	}
	b.noteMissingKey(v.Meta.Envelope)
	if one.Payload, err = object.DecodePayload(m.GetPayload()); err != nil {
		return err
	}
	if len(m.GetInline()) > 0 {
		h, err := hashOf(m.GetInline())
		if err != nil {
			return err
		}
		if one.Payload.Inline, err = b.repo.Get(ctx, h); err != nil {
			return err
		}
	}
	if err := b.restoreBlocks(ctx, v.Meta.Envelope, one.Payload.Extents); err != nil || v.Parts == 0 {
		return err
	}
	// The parts were sealed like the rest; an upload is the way in which parts come into a bucket.
	if one.Upload, err = b.into.Upload(ctx, v.ContentKey()); err != nil {
		return err
	}
	n := 0
	var page payload
	return eachPage(ctx, b.repo, m.GetParts(), &page, func() error {
		for _, raw := range page.GetPayloads() {
			if n == len(one.Payload.Parts) {
				return fmt.Errorf("%w: more parts than the object has", repo.ErrDamaged)
			}
			part, err := object.DecodePayload(raw)
			if err != nil {
				return err
			}
			if err := b.restoreBlocks(ctx, v.Meta.Envelope, part.Extents); err != nil {
				return err
			}
			ref := &one.Payload.Parts[n]
			if ref.Seq, err = b.into.Part(ctx, v.ContentKey(), one.Upload, *ref, part); err != nil {
				return err
			}
			n++
		}
		return nil
	})
}

// envelope seals a data key of the backup, if there is one, as wrap does.
func envelope(raw []byte, wrap func(data *seal.Key) ([]byte, error)) ([]byte, error) {
	var data *seal.Key
	if len(raw) > 0 {
		if len(raw) != seal.KeySize {
			return nil, fmt.Errorf("%w: a key of %d bytes", repo.ErrDamaged, len(raw))
		}
		data = new(seal.Key(raw))
	}
	e, err := wrap(data)
	if errors.Is(err, store.ErrNoClusterKey) {
		err = fmt.Errorf("%w: the backup has encrypted objects: give all nodes an encryption_key_file, which may be a new "+
			"one, and run the command again", err)
	}
	return e, err
}

// blocks fetches the blocks of a payload and stores them.
func (b *batch) blocks(ctx context.Context, extents []engine.Extent) error {
	work, together := errgroup.WithContext(ctx)
	work.SetLimit(fetchedAtOnce)
	for i := range extents {
		h, size := extents[i].Hash, min(int64(extents[i].Size), fetchMemory)
		if b.isStored(h) {
			continue
		}
		if b.memory.Acquire(together, size) != nil {
			break // the group has the reason, or whoever ended the context
		}
		work.Go(func() (err error) {
			defer b.memory.Release(size)
			defer panics.Recover("backup", &err)
			data, err := b.repo.Get(together, h)
			if err == nil {
				err = b.into.Block(together, h, data)
			}
			if err == nil {
				b.mu.Lock()
				b.stored[h] = true
				b.mu.Unlock()
			}
			return err
		})
	}
	if err := work.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

func (b *batch) isStored(h id.Hash) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.stored[h]
}
