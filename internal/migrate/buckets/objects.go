package buckets

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/migrate"
)

// maxStreamAttempts is how often the content of an object is read when it breaks off.
const maxStreamAttempts = 3

// objectRow is one key as the three listings have it.
type objectRow struct {
	key    string
	source *sourceObject      // nil: the source lacks it
	here   *admin.ObjectEntry // nil: the cluster lacks it
	// recorded is the stamp of what an earlier run copied, or empty. newStamp is what the ledger is to say.
	recorded, newStamp string
}

// stamp identifies a version of an object. It is empty for nil. The cluster stores the date 0 as 1.
func stamp(e *admin.ObjectEntry) string {
	if e == nil {
		return ""
	}
	millis := e.Modified.UnixMilli()
	if millis == 0 {
		millis = 1
	}
	return fmt.Sprint(e.ETag, " ", e.Size, " ", millis)
}

// syncObjects merges the listings, and works on a batch of keys at a time.
func (b *bucketSync) syncObjects(ctx context.Context) error {
	source := b.from.contents.objects(ctx)
	var here *cursor[admin.ObjectEntry]
	var ledger *cursor[admin.Item]
	if b.here.Name != "" {
		here = clusterObjects(ctx, b.run.Target, b.here.Name)
		ledger = clusterItems(ctx, b.run.Target, admin.ImportLedger, b.ledgerPartition("objects"))
	}
	var batch []objectRow
	err := mergeKeys(func(key string) error {
		recorded := ledgerValue(ledger.take(key))
		batch = append(batch, objectRow{key, source.take(key), here.take(key), recorded, recorded})
		if len(batch) < maxLedgerBatch {
			return nil
		}
		full := batch
		batch = nil
		return b.syncObjectBatch(ctx, full)
	}, source, here, ledger)
	if err != nil {
		return err
	}
	return b.syncObjectBatch(ctx, batch)
}

func (b *bucketSync) syncObjectBatch(ctx context.Context, batch []objectRow) error {
	err := forEachTransfer(ctx, b.transfers, batch, func(ctx context.Context, row *objectRow) error {
		item := fmt.Sprintf("%s: object %q", b.item, row.key)
		work := b.syncObject
		if b.run.Mode == migrate.Verify {
			work = b.verifyObject
		}
		err := work(ctx, item, row)
		if errors.Is(err, errVanished) {
			return nil // since it was listed
		}
		return b.reportFailure(item, err)
	})
	if err != nil {
		return err
	}
	var entries []admin.Item
	for _, row := range batch {
		if row.newStamp != row.recorded {
			entries = append(entries, ledgerEntry(row.key, row.newStamp))
		}
	}
	return b.writeLedger(ctx, b.ledgerPartition("objects"), entries)
}

func (b *bucketSync) syncObject(ctx context.Context, item string, row *objectRow) error {
	if row.source == nil {
		return b.removeObject(ctx, row)
	}
	listed := stamp(&row.source.ObjectEntry)
	switch {
	case listed == stamp(row.here):
		row.newStamp = listed
		b.run.Count("objects", migrate.Unchanged, 1, 0)
	case row.here == nil && row.recorded == "":
		return b.copyObject(ctx, item, row, migrate.Created)
	case row.here != nil && row.here.Imported:
		return b.copyObject(ctx, item, row, migrate.Updated)
	case row.here == nil && row.recorded == listed:
		b.keepLocalChange(item, "deleted")
	case row.here == nil:
		b.run.Conflict(item, "it was deleted here, and has changed at the source")
	case row.recorded == listed:
		b.keepLocalChange(item, "changed")
	case row.here.ETag == row.source.ETag && row.here.Size == row.source.Size: // a client wrote to both sides
		row.newStamp = listed
		b.run.Count("objects", migrate.Unchanged, 1, 0)
	default:
		b.run.Conflict(item, "it was written here, and the source has another content")
	}
	return nil
}

// isLeftOver reports whether the cluster has the very version that an earlier run copied.
func (row *objectRow) isLeftOver() bool {
	return row.here != nil && row.here.Imported && stamp(row.here) == row.recorded
}

// removeObject deletes what an earlier run copied and the source has deleted since.
func (b *bucketSync) removeObject(ctx context.Context, row *objectRow) error {
	if row.isLeftOver() {
		if isGone, err := b.from.contents.isGone(ctx, row.key); err != nil || !isGone {
			return err
		}
		if b.run.Mode == migrate.Apply {
			err := b.run.Target.Do(ctx, func(c *adminclient.Client) error {
				return c.DeleteImportedObject(ctx, b.here.Name, row.key)
			})
			if err != nil {
				return err
			}
		}
		b.run.Count("objects", migrate.Removed, 1, 0)
	}
	row.newStamp = ""
	return nil
}

// brokenStreamError is a content that could not be read to its end.
type brokenStreamError struct{ cause error }

func (e *brokenStreamError) Error() string { return "its content broke off: " + e.cause.Error() }

// watchedReader remembers the failure of a content, which its consumer would blame on the other end.
type watchedReader struct {
	content io.Reader
	failure atomic.Pointer[brokenStreamError]
}

// Read implements io.Reader.
func (r *watchedReader) Read(p []byte) (int, error) {
	n, err := r.content.Read(p)
	if err != nil && err != io.EOF {
		r.failure.CompareAndSwap(nil, &brokenStreamError{err})
	}
	return n, err
}

// consume passes a content to use and closes it. A failure to read it is a *brokenStreamError, whatever use returns.
func consume(content io.ReadCloser, use func(io.Reader) error) error {
	defer func() { _ = content.Close() }() // it was only read
	watched := &watchedReader{content: content}
	err := use(watched)
	if failure := watched.failure.Load(); err != nil && failure != nil {
		return failure
	}
	return err
}

// retryBroken repeats a transfer whose content broke off.
func retryBroken(ctx context.Context, transfer func() error) (err error) {
	for range maxStreamAttempts {
		err = transfer()
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if _, isBroken := errors.AsType[*brokenStreamError](err); !isBroken {
			break
		}
	}
	return err
}

const aclOmission = "its access control list does not move: give the same access by a bucket policy"

func (b *bucketSync) copyObject(ctx context.Context, item string, row *objectRow, outcome migrate.Outcome) error {
	if b.run.Mode == migrate.Preview {
		err := b.from.contents.probe(ctx, row.source)
		if err == nil {
			b.run.Count("objects", outcome, 1, row.source.Size)
		}
		return err
	}
	if row.source.ACL != nil && b.refusesACLs {
		return errUnrestrictedACL
	}
	list := b.mapObjectACL(item, row.source.ACL)
	var info admin.ObjectInfo
	transfer := func(c *adminclient.Client) (err error) {
		var content io.ReadCloser
		if info, content, err = b.from.contents.open(ctx, row.source); err != nil {
			return err
		}
		info.ACL = list
		return consume(content, func(r io.Reader) error { return c.ImportObject(ctx, b.here.Name, info, r) })
	}
	if err := retryBroken(ctx, func() error { return b.run.Target.Do(ctx, transfer) }); err != nil {
		return err
	}
	row.newStamp = stamp(&info.ObjectEntry)
	b.run.Count("objects", outcome, 1, info.Size)
	if info.HasACL && list == nil {
		b.run.Omit(item, aclOmission)
	}
	return nil
}

func (b *bucketSync) verifyObject(ctx context.Context, item string, row *objectRow) error {
	switch {
	case row.source == nil && row.isLeftOver():
		b.run.Differ(item, "the source no longer has it")
		return nil
	case row.source == nil:
		return nil
	case row.here == nil:
		b.run.Differ(item, "it is missing")
		return nil
	}
	var want admin.ObjectInfo
	err := retryBroken(ctx, func() (err error) {
		var content io.ReadCloser
		if want, content, err = b.from.contents.open(ctx, row.source); err != nil {
			return err
		}
		return consume(content, func(r io.Reader) error {
			sum := sha256.New()
			_, err := io.Copy(sum, r)
			want.SHA256 = hex.EncodeToString(sum.Sum(nil))
			return err
		})
	})
	if err != nil {
		return err
	}
	got, err := migrate.Call(ctx, b.run.Target, func(c *adminclient.Client) (admin.ObjectInfo, error) {
		return c.DigestObject(ctx, b.here.Name, row.key)
	})
	if err != nil {
		return err
	}
	want.ACL = b.mapObjectACL(item, want.ACL)
	if unequal := unequalProperties(&want, &got); len(unequal) > 0 {
		b.run.Differ(item, "not as at the source: "+strings.Join(unequal, ", "))
	} else {
		b.run.Count("objects", migrate.Unchanged, 1, want.Size)
	}
	return nil
}

// unequalProperties names what differs. The cluster may add parts to a huge object, and a default retention to any.
func unequalProperties(want, got *admin.ObjectInfo) (names []string) {
	for name, isEqual := range map[string]bool{
		"content":             want.SHA256 == got.SHA256,
		"ETag":                want.ETag == got.ETag,
		"date":                want.Modified.Unix() == got.Modified.Unix(),
		"parts":               len(want.Parts) == 0 || slices.Equal(want.Parts, got.Parts),
		"headers":             maps.Equal(want.Headers, got.Headers),
		"metadata":            maps.Equal(want.Metadata, got.Metadata),
		"tags":                maps.Equal(want.Tags, got.Tags),
		"WebDAV properties":   maps.Equal(want.Properties, got.Properties),
		"storage class":       want.StorageClass == got.StorageClass,
		"legal hold":          want.LegalHold == got.LegalHold,
		"access control list": isSameACL(want, got),
		"retention": want.Retention == "" ||
			want.Retention == got.Retention && want.RetainUntil.Unix() == got.RetainUntil.Unix(),
	} {
		if !isEqual {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
