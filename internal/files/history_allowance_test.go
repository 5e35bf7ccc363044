package files_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/files"
	"grange/internal/files/filestest"
	"grange/internal/store"
)

const (
	quota    = 10_000
	fileSize = quota / 5
)

type quotaWorld struct{ *filestest.World }

func newQuotaWorld(t *testing.T) quotaWorld {
	t.Parallel()
	w := quotaWorld{filestest.New(t)}
	w.setQuota(quota)
	w.Passed.Add(int64(time.Until(time.Now().Truncate(24 * time.Hour).Add(36 * time.Hour)))) // to noon
	return w
}

func (w quotaWorld) setQuota(bytes int64) {
	_, err := w.Parts.Catalog.UpdateAccount(w.Context(), w.Ada.Account, catalog.AccountUpdate{BytesMax: &bytes})
	w.Must(err)
}

func (w quotaWorld) save(folder, path string) error {
	t, err := w.Files.Open(w.Context(), w.Ada, folder, files.Request{})
	w.Must(err)
	defer t.Close()
	return t.Put(w.Context(), files.Source{Path: path, Size: fileSize}, strings.NewReader(strings.Repeat("x", fileSize)))
}

func (w quotaWorld) saveAll(count int) {
	w.Helper()
	for i := range count {
		w.Must(w.save("adas", fmt.Sprint(i)))
	}
}

func (w quotaWorld) historyBytes() int64 {
	stats, err := w.Parts.Stats(w.Context(), w.Tree().Bucket)
	w.Must(err)
	return stats.HistoryBytes
}

func TestFrequentSavesLeaveRoomForOtherWrites(t *testing.T) {
	w := newQuotaWorld(t)
	for range 30 {
		w.Must(w.save("adas", "thesis"))
	}
	if got := w.historyBytes(); got < quota || got > quota+quota/4+fileSize {
		t.Errorf("the history has %d bytes", got)
	}
	if used, left, err := w.Tree().Room(t.Context()); used != fileSize || left != quota-fileSize || err != nil {
		t.Errorf("%d bytes are used and %d left: %v", used, left, err)
	}
	for i := range 4 {
		w.Must(w.save("more", fmt.Sprint(i)))
	}
	if err := w.save("more", "too much"); !errors.Is(err, store.ErrQuota) {
		t.Errorf("current files past the quota: %v", err)
	}
}

func TestOverwritingEverythingKeepsTheDayBefore(t *testing.T) {
	w := newQuotaWorld(t)
	w.saveAll(5)
	w.Passed.Add(int64(24 * time.Hour))
	w.saveAll(5)
	good, err := w.Tree().Stat(t.Context(), "0")
	w.Must(err)
	w.Passed.Add(int64(24 * time.Hour))
	for range 4 {
		w.saveAll(5)
	}
	for i := range 5 {
		versions, err := w.Tree().Versions(t.Context(), fmt.Sprint(i))
		w.Must(err)
		isKept := false
		for _, v := range versions {
			isKept = isKept || v.Modified.Sub(good.Stored).Abs() < time.Hour
		}
		if !isKept {
			t.Errorf("file %d has lost its version of %s: %+v", i, good.Stored, versions)
		}
	}
}

func TestLoweredQuotaDeletesNoHistory(t *testing.T) {
	w := newQuotaWorld(t)
	w.saveAll(4)
	w.saveAll(4)
	w.setQuota(1)
	if err := w.save("more", "new"); !errors.Is(err, store.ErrQuota) || w.historyBytes() != 4*fileSize {
		t.Errorf("got %v, and %d bytes of history", err, w.historyBytes())
	}
}

func TestHistoryCountsForABucketsOwnQuota(t *testing.T) {
	w := newQuotaWorld(t)
	w.Must(w.Parts.Catalog.SetLimits(t.Context(), w.Tree().Bucket.ID, catalog.Limits{Bytes: 2 * fileSize}))
	w.saveAll(1)
	w.saveAll(1)
	if err := w.save("adas", "0"); !errors.Is(err, store.ErrQuota) {
		t.Errorf("got %v", err)
	}
}
