package lease

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/engine"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/netx/route"
	"grange/internal/store"
	"grange/internal/store/lifecycle"
	"grange/internal/store/storetest"
)

const firstSegment = "directory/log/0000000000000001"

// as begins a request with an access key, or with none.
func (s *site) as(keyID string) (*store.Store, *catalog.Bucket) {
	s.t.Helper()
	s.view()
	request := s.node.Store.Begin(s.t.Context(), store.RequestOptions{})
	s.t.Cleanup(request.End)
	if keyID != "" {
		_, err := request.Identity(s.t.Context(), keyID, "")
		must(s.t, err)
	}
	bucket, err := request.Bucket(s.t.Context(), BucketName(pads))
	must(s.t, err)
	return request, bucket
}

func put(t *testing.T, s *store.Store, b *catalog.Bucket, key string) error {
	_, err := s.PutObject(t.Context(), b, store.PutOptions{Key: key, Body: strings.NewReader("xx"), Size: 2})
	return err
}

func remove(t *testing.T, s *store.Store, b *catalog.Bucket, key string) error {
	_, err := s.DeleteObject(t.Context(), b, store.DeleteOptions{Key: key})
	return err
}

// withDirectory is withSites for runners with --dir, of which a holds the lease and has created the directory.
func withDirectory(t *testing.T, test func(t *testing.T, a, b *site, grant *HolderGrant)) {
	withSites(t, func(t *testing.T, a, b, _ *site) {
		a.request.Directory = new(true)
		b.request.Directory = new(true)
		grant := a.acquire()
		fs, bucket := a.as(grant.DirectoryKeyID)
		must(t, put(t, fs, bucket, firstSegment))
		must(t, remove(t, fs, bucket, NewDirectoryObject))
		test(t, a, b, grant)
	})
}

func (s *site) wantRefused(text string) {
	s.t.Helper()
	_, err := s.Acquire(s.t.Context(), pads, s.request)
	wantError(s.t, err, text)
}

func TestOnlyTheHoldersFileSystemChangesADirectory(t *testing.T) {
	withDirectory(t, func(t *testing.T, a, b *site, grant *HolderGrant) {
		ctx := t.Context()
		for _, keyID := range []string{grant.AccessKeyID, "tester", ""} {
			s, bucket := b.as(keyID)
			must(t, put(t, s, bucket, "own"))
			_, upload := s.CreateUpload(ctx, bucket, store.UploadOptions{Key: firstSegment})
			_, tags := s.SetTags(ctx, bucket, firstSegment, nil, nil)
			_, tree := s.ConvertStep(ctx, bucket)
			many, err := s.DeleteObjects(ctx, bucket, []store.DeleteOptions{{Key: firstSegment}, {Key: "own"}})
			must(t, errors.Join(err, many[1].Err))
			batch := s.NewBatch(bucket)
			must(t, batch.Delete(store.DeleteOptions{Key: firstSegment}))
			_, batched := batch.Commit(ctx)
			batch.Close()
			for i, err := range []error{
				put(t, s, bucket, firstSegment), put(t, s, bucket, "directory/notes"), remove(t, s, bucket, firstSegment),
				upload, tags, tree, many[0].Err, batched, s.EraseBucket(ctx, bucket),
				s.SetObjectLock(ctx, bucket, engine.LockRule{Enabled: true}),
			} {
				if !errors.Is(err, store.ErrDirectory) {
					t.Errorf("key %q, change %d: got %v", keyID, i, err)
				}
			}
		}
		late, bucket := a.as(grant.DirectoryKeyID)
		b.standBy()
		time.Sleep(testTTL)
		b.acquire()
		if err := remove(t, late, bucket, firstSegment); !errors.Is(err, store.ErrKeyRevoked) {
			t.Errorf("the former holder's file system got %v", err)
		}
		b.release(nil, "")
		b.wantKeys()

		wantError(t, b.DeleteData(ctx, pads), "still exists")
		must(t, b.Remove(ctx, pads))
		must(t, b.DeleteData(ctx, pads))
		if _, err := b.node.Store.Bucket(ctx, BucketName(pads)); !errors.Is(err, store.ErrNoBucket) {
			t.Errorf("after the removal: got %v", err)
		}
	})
}

func TestNeitherQuotaNorVersioningNorLifecycleHindersTheFileSystem(t *testing.T) {
	withDirectory(t, func(t *testing.T, a, _ *site, grant *HolderGrant) {
		ctx := t.Context()
		operator, bucket := a.as("")
		must(t, put(t, operator, bucket, "own"))
		rules := lifecycle.Configuration{Rules: []lifecycle.Rule{
			{ID: "old", Enabled: true, Expiration: &lifecycle.Expiration{Days: 1}},
		}}
		must(t, operator.SetDocument(ctx, bucket, lifecycle.Document, rules.Encode()))
		time.Sleep(72 * time.Hour)
		worker := a.node.Store.NewLifecycle(store.LifecycleOptions{
			Groups: func() []id.Group { return []id.Group{bucket.Group("")} }, Places: a.node.DB,
		})
		for progress := (store.LifecycleProgress{}); !progress.Idle; {
			var err error
			progress, err = worker.Step(ctx)
			must(t, err)
		}

		must(t, a.node.Store.SetVersioning(ctx, bucket, engine.Enabled))
		must(t, a.node.Catalog.SetLimits(ctx, bucket.ID, catalog.Limits{Bytes: 1}))
		fs, bucket := a.as(grant.DirectoryKeyID)
		must(t, put(t, fs, bucket, "directory/log/0000000000000002"))
		must(t, remove(t, fs, bucket, "directory/log/0000000000000002"))
		page, err := a.node.Store.List(ctx, bucket, store.ListOptions{Max: 10})
		must(t, err)
		free, _, err := a.node.Store.FreeBytes(ctx, bucket)
		if err != nil || free != -1 || len(page.Entries) != 1 || page.Entries[0].Key != firstSegment {
			t.Errorf("got %d free bytes, %+v, %v; want only the first segment", free, page.Entries, err)
		}
	})
}

func TestNoRunnerStartsWithoutTheState(t *testing.T) {
	withDirectory(t, func(t *testing.T, a, b *site, grant *HolderGrant) {
		b.request.Directory = nil
		b.wantRefused("too old")
		b.request.Directory = new(false)
		b.wantRefused("add --dir")
		a.release(nil, "")
		must(t, a.Remove(t.Context(), pads))
		b.wantRefused("add --dir")

		fs, bucket := a.as(a.acquire().DirectoryKeyID)
		must(t, remove(t, fs, bucket, firstSegment))
		a.release(nil, "")
		a.wantRefused("has lost its directory")
		if err := a.node.Store.DeleteBucket(t.Context(), bucket); !errors.Is(err, store.ErrLeased) {
			t.Errorf("delete the bucket: got %v", err)
		}
		must(t, a.node.Catalog.RenameBucket(t.Context(), bucket.ID, "elsewhere"))
		a.wantRefused("app-pads is missing")
		must(t, a.Remove(t.Context(), pads))
		a.acquire()
	})
}

func TestDirectoryIsAsBeforeUntilTheUpgradeIsFinished(t *testing.T) {
	parts := storetest.NewAtFormat(t, format.Five)
	s := serviceOn(parts, "a")
	result, err := s.Acquire(t.Context(), pads, AcquireRequest{Runner: "r", TTLMillis: 5000, Directory: new(true)})
	must(t, err)
	bucket, err := parts.Store.Bucket(t.Context(), BucketName(pads))
	must(t, err)
	stats, err := parts.Stats(t.Context(), bucket)
	if err != nil || stats.Objects > 0 || result.Grant.DirectoryKeyID != "" {
		t.Errorf("got %+v, %+v, %v", result.Grant, stats, err)
	}
	must(t, put(t, parts.Store, bucket, firstSegment))
	if err := s.RequestSnapshot(t.Context(), pads, TakeSnapshot, "s", func() {}); !errors.Is(err, format.ErrNotYet) {
		t.Errorf("a snapshot: got %v", err)
	}
}

func (s *site) requestSnapshot(action SnapshotAction, name string) <-chan error {
	done := make(chan error, 1)
	go func() { done <- s.RequestSnapshot(s.t.Context(), pads, action, name, func() {}) }()
	synctest.Wait()
	return done
}

func (s *site) answer(r RenewalRequest) RenewalResult {
	s.t.Helper()
	result, err := s.Renew(s.t.Context(), pads, r)
	must(s.t, err)
	return result
}

func TestSnapshotRequestsReachAHolderInOrder(t *testing.T) {
	withDirectory(t, func(t *testing.T, a, b *site, grant *HolderGrant) {
		wantError(t, <-b.requestSnapshot(TakeSnapshot, "daily-1"), "reserved")
		wantError(t, <-b.requestSnapshot(TakeSnapshot, "a/b"), "must have")
		wantError(t, <-b.requestSnapshot(RevertToSnapshot, "s"), "there is no snapshot")
		done := b.requestSnapshot(TakeSnapshot, "s")
		a.answer(RenewalRequest{Token: grant.Token, Snapshot: &SnapshotResult{a.renew(grant).Snapshot.ID, "no luck"}})
		wantError(t, <-done, "no luck")

		stored := Snapshot{Number: 1, Name: "v1.2", Time: time.Unix(-5, 0).UTC()}
		fs, bucket := a.as(grant.DirectoryKeyID)
		must(t, put(t, fs, bucket, stored.Key()))
		if all, err := b.Snapshots(t.Context(), pads); err != nil || len(all) != 1 || all[0] != stored {
			t.Errorf("got %v, %v", all, err)
		}
		done = b.requestSnapshot(RevertToSnapshot, stored.Name)
		if a.renew(grant).Stop == "" {
			t.Error("the running program is not stopped for a revert")
		}
		a.release(grant, "")
		must(t, <-b.requestSnapshot(DeleteSnapshot, stored.Name)) // without a holder, it does not wait
		next := RenewalRequest{Token: b.poll().Token}
		for _, action := range []SnapshotAction{RevertToSnapshot, DeleteSnapshot} {
			result := b.answer(next)
			if result.Stop != "" || result.Snapshot.Action != action {
				t.Fatalf("got %+v, want %s", result, action)
			}
			next.Snapshot = &SnapshotResult{ID: result.Snapshot.ID}
			a.answer(RenewalRequest{Token: grant.Token, Snapshot: next.Snapshot}) // a former holder has no say
		}
		b.answer(next)
		must(t, <-done)
	})
}

func TestHandoverFailsIfTheHolderDeclinesOrFallsSilent(t *testing.T) {
	withSites(t, func(t *testing.T, a, b, _ *site) {
		grant := a.acquire()
		b.standBy()
		done := a.startHandover("")
		b.standBy()
		if result := a.answer(RenewalRequest{Token: grant.Token, Declined: a.renew(grant).Handover}); result.Stop != "" {
			t.Errorf("got %+v", result)
		}
		wantError(t, <-done, "stays in zone a")

		done = a.startHandover("")
		b.standBy()
		time.Sleep(testTTL)
		b.acquire()
		wantError(t, <-done, "may be lost")
	})
}

func TestHungProgramIsRestartedOnceAndThenMoved(t *testing.T) {
	withSites(t, func(t *testing.T, a, b, _ *site) {
		grant := a.acquire()
		r := route.Route{
			Host: "pads.example.org", Lease: pads, Health: "/up", Backends: []route.Backend{{URL: "http://127.0.0.1:1"}},
		}
		_, err := a.node.Catalog.SetSetting(t.Context(),
			catalog.SettingChange{Name: route.Setting(r.Name()), Value: r.Encode()})
		must(t, err)
		if got := fmt.Sprint(a.renew(grant).HealthChecks); got != "[{http://127.0.0.1:1/up pads.example.org false}]" {
			t.Errorf("got the health checks %s", got)
		}
		a.release(grant, "health probe failed")
		b.standBy()
		a.release(a.acquire(), "health probe failed")
		a.standBy()
		b.standBy()
		time.Sleep(backoff(2))
		a.standBy()
		b.acquire()
	})
}
