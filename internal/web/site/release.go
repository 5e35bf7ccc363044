package site

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/panics"
	"grange/internal/store"
	"grange/internal/store/db"
)

// releases is the partition of the items that note the releases of a site, each under its number.
const releases = ReleasePartition

// ReleasesShown is how many releases are told at most, the newest ones.
const ReleasesShown = 1000

// Release is a state of a site that has a number, and an address of its own.
type Release struct {
	Version int       `json:"version"` // of this form
	Number  uint64    `json:"number"`  // from 1 on
	Seq     uint64    `json:"seq"`     // the last write of the bucket that it has
	Time    time.Time `json:"time"`
	Message string    `json:"message,omitempty"`
	Changed int       `json:"changed,omitempty"` // files that came or changed with it
	Deleted int       `json:"deleted,omitempty"`
	Files   int64     `json:"files"` // that it has
	Secret  string    `json:"secret"`
}

// Label is the release's part of its address.
func (r *Release) Label() string { return fmt.Sprintf("%d-%s", r.Number, r.Secret) }

// Is tells whether somebody who knows the label asks.
func (r *Release) Is(secret string) bool {
	return subtle.ConstantTimeCompare([]byte(r.Secret), []byte(secret)) == 1
}

func releaseKey(number uint64) string { return fmt.Sprintf("%012d", number) }

var releaseTable = db.Table[Release]{Codec: db.PlainJSON[Release]{}}

func releasesOf(from *store.Store, b *catalog.Bucket) db.Partition {
	return db.Partition{Store: from, Bucket: b, Key: releases}
}

// Releases tells the releases of a site, the newest first.
func (s *Sites) Releases(ctx context.Context, one *Site) (all []Release, err error) {
	newest := db.Query{Reverse: true, Limit: ReleasesShown}
	err = releaseTable.ScanRows(ctx, releasesOf(s.o.Store, one.Bucket), newest, func(row db.Row[Release]) error {
		all = append(all, *row.Value)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("list releases: %w", err)
	}
	return all, nil
}

// Release looks a release up. ErrNoRelease reports that there is none.
func (*Sites) Release(ctx context.Context, from *store.Store, b *catalog.Bucket, number uint64) (*Release, error) {
	r, err := releaseTable.Get(ctx, releasesOf(from, b), releaseKey(number))
	if errors.Is(err, db.ErrNotFound) {
		return nil, ErrNoRelease
	}
	return r, err
}

// ErrNoRelease reports a number that no release of the site has.
var ErrNoRelease = errors.New("there is no such release")

// note writes a release down, with the next number.
func (s *Sites) note(ctx context.Context, b *catalog.Bucket, r Release) (*Release, error) {
	r.Version, r.Time, r.Secret = 1, time.Now().UTC().Truncate(time.Second), strings.ToLower(rand.Text()[:12])
	err := db.Retry(ctx, func() error {
		last, _, err := s.last(ctx, b)
		if err != nil {
			return err
		}
		r.Number = last.Number + 1
		return releasesOf(s.o.Store, b).Commit(ctx, releaseTable.Write(releaseKey(r.Number), &r, db.IfRevision(0)))
	})
	if err != nil {
		return nil, fmt.Errorf("record the release: %w", err)
	}
	return &r, nil
}

// last is the newest release, and the place of the write that noted it; zero: there is none.
func (s *Sites) last(ctx context.Context, b *catalog.Bucket) (r Release, noted uint64, err error) {
	newest := db.Query{Reverse: true, Limit: 1}
	err = releaseTable.ScanRows(ctx, releasesOf(s.o.Store, b), newest, func(row db.Row[Release]) error {
		r = *row.Value
		noted = row.Revision
		return nil
	})
	return r, noted, err
}

// noteOthers makes a release of what other programs have changed since the last one, so that there is a way back to it,
// too.
func (s *Sites) noteOthers(ctx context.Context, b *catalog.Bucket) error {
	state, err := s.o.Store.State(ctx, b)
	if err != nil || state.Objects == 0 {
		return err
	}
	_, noted, err := s.last(ctx, b)
	if err != nil || noted == state.Seq {
		return err
	}
	_, err = s.note(ctx, b, Release{Seq: state.Seq, Files: state.Objects, Message: "what other programs had changed"})
	return err
}

// difference is how a file was at a moment, and how it is.
type difference struct {
	key       string
	then, now *object.ListEntry // nil: it is not there
}

// compare finds the files that are not as they were after a write of the bucket, and tells how many there were then.
func (s *Sites) compare(
	ctx context.Context, from *store.Store, b *catalog.Bucket, seq uint64,
) (all []difference, files int64, err error) {
	var d difference
	decided := false // the version that counted then was met
	end := func() {
		if d.then != nil {
			files++
		}
		if d.then != nil && d.now != nil && d.then.ID == d.now.ID || d.then == nil && d.now == nil {
			return
		}
		all = append(all, d)
	}
	for q := (object.VersionsQuery{Max: object.ListMax}); ; {
		page, err := from.ListVersions(ctx, b, q)
		if err != nil {
			return nil, 0, err
		}
		for i := range page.Entries {
			e := &page.Entries[i]
			if e.Key != d.key {
				end()
				d, decided = difference{key: e.Key}, false
			}
			if e.Latest && !e.DeleteMarker {
				d.now = e
			}
			if !decided && e.ID.Seq() <= seq { // null versions are older than all releases
				if decided = true; !e.DeleteMarker {
					d.then = e
				}
			}
		}
		if !page.Truncated {
			end()
			return all, files, nil
		}
		q.KeyMarker, q.VersionMarker = page.NextKey, page.NextVersion
	}
}

// filesAt is how many files there were after a write. Mostly it was the last one.
func (s *Sites) filesAt(ctx context.Context, b *catalog.Bucket, seq uint64) (int64, error) {
	state, err := s.o.Store.State(ctx, b)
	if err != nil || state.Seq == seq {
		return state.Objects, err
	}
	_, files, err := s.compare(ctx, s.o.Store, b, seq)
	return files, err
}

// before is the release before the present one.
func (s *Sites) before(ctx context.Context, b *catalog.Bucket) (uint64, error) {
	last, _, err := s.last(ctx, b)
	if err == nil && last.Number < 2 {
		err = refuse("there is no earlier release")
	}
	return last.Number - 1, err
}

// atATime is how many files are looked up or stored at a time: those may be in another town.
const atATime = 32

// BackTo begins the message of a release that Rollback made. The number of the earlier one follows.
const BackTo = "back to release "

// Rollback makes a site what it was in an earlier release, in one step. That is a new release. The
// number 0 stands for the one before the present one.
func (s *Sites) Rollback(ctx context.Context, name string, number uint64) (*Release, error) {
	one, err := s.Site(ctx, name)
	if err != nil {
		return nil, err
	}
	if err := s.noteOthers(ctx, one.Bucket); err != nil {
		return nil, err
	}
	if number == 0 {
		if number, err = s.before(ctx, one.Bucket); err != nil {
			return nil, err
		}
	}
	to, err := s.Release(ctx, s.o.Store, one.Bucket, number)
	if errors.Is(err, ErrNoRelease) {
		return nil, refuse("the site %s has no release %d: \"grange site versions %s\" lists them", name, number, name)
	}
	if err != nil {
		return nil, err
	}
	var made *Release
	err = db.Retry(ctx, func() (err error) { // a conflict: somebody changed a file meanwhile
		made, err = s.goBack(ctx, one.Bucket, to)
		return err
	})
	return made, err
}

func (s *Sites) goBack(ctx context.Context, b *catalog.Bucket, to *Release) (*Release, error) {
	from := s.o.Store.Begin(ctx, store.RequestOptions{Bucket: b.Name, Reads: true}) // which asks the group once
	defer from.End()
	different, files, err := s.compare(ctx, from, b, to.Seq)
	if err != nil {
		return nil, err
	}
	if files < to.Files {
		return nil, ReleaseGone.refuse(
			"release %d is too old: %d of its %d files are not kept any more", to.Number, to.Files-files,
			to.Files)
	}
	r := Release{Message: fmt.Sprint(BackTo, to.Number), Files: files}
	batch := s.o.Store.NewBatch(b)
	defer batch.Close()
	together, gctx := errgroup.WithContext(ctx)
	together.SetLimit(atATime)
	for _, d := range different {
		is := object.Condition{IfNoneMatch: []string{"*"}}
		if d.now != nil {
			is = object.Condition{IfMatch: []string{d.now.ETag}}
		}
		if d.then == nil {
			r.Deleted++
			if err := batch.Delete(store.DeleteOptions{Key: d.key, Owner: b.Account, Condition: is}); err != nil {
				return nil, err
			}
			continue
		}
		r.Changed++
		together.Go(func() (err error) {
			defer panics.Recover("site rollback", &err)
			o, err := from.Head(gctx, b, d.key, &d.then.ID)
			if err != nil {
				return err
			}
			defer o.Close()
			return batch.Restore(gctx, o, is)
		})
	}
	if err := together.Wait(); err != nil {
		return nil, err
	}
	if r.Seq, err = batch.Commit(ctx); errors.Is(err, store.ErrFileLocked) {
		return nil, errFileLocked
	} else if err != nil {
		return nil, err
	}
	return s.note(ctx, b, r)
}
