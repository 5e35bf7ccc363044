package target_test

import (
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/ops/backup/target"
	"grange/internal/ops/backup/target/targettest"
	"grange/internal/s3"
	"grange/internal/store/storetest"
)

func open(t testing.TB, o target.Options) target.Target {
	t.Helper()
	at, err := target.Open(o)
	if err != nil {
		t.Fatal(err)
	}
	return at
}

func TestADirectoryIsATarget(t *testing.T) {
	targettest.Run(t, open(t, target.Options{URL: filepath.Join(t.TempDir(), "new", "folders"), New: true}))
}

// bucket is a bucket of a real S3 API, which before may answer instead of.
func bucket(t testing.TB, before func(w http.ResponseWriter, r *http.Request) (answered bool)) target.Options {
	t.Helper()
	p := storetest.New(t)
	p.Bucket(t, "backups")
	api := s3.New(s3.Options{
		Begin: s3.On(p.Store), Region: "home", StrictRegion: true, Logger: slog.New(slog.DiscardHandler),
		RequestsMax: 10,
	})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if before == nil || !before(w, r) {
			api.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return target.Options{
		URL: "s3://backups/of/ours", Endpoint: server.URL, Region: "home", AccessKey: p.Key.ID, SecretKey: p.Key.Secret,
		Patience: 5 * time.Second,
	}
}

func TestABucketIsATarget(t *testing.T) {
	targettest.Run(t, open(t, bucket(t, nil)))
}

func TestWhatAStoreRefusesForAWhileIsTriedAgain(t *testing.T) {
	var n atomic.Int64
	at := open(t, bucket(t, func(w http.ResponseWriter, r *http.Request) bool {
		switch n.Add(1) % 3 {
		case 1:
			w.WriteHeader(http.StatusServiceUnavailable)
			_, _ = io.WriteString(w, "<Error><Code>SlowDown</Code></Error>")
		case 2: // the line is cut
			c, _, err := http.NewResponseController(w).Hijack()
			if err != nil {
				t.Error(err)
				return true
			}
			_ = c.Close()
		default:
			return false
		}
		return true
	}))
	if err := at.Put(t.Context(), "a", []byte("content")); err != nil {
		t.Fatal(err)
	}
	if got, err := at.Get(t.Context(), "a", 0, -1); err != nil || string(got) != "content" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestWhatAStoreRefusesForGoodIsSaidAtOnce(t *testing.T) {
	o := bucket(t, nil)
	for what, change := range map[string]func(*target.Options){
		"AccessDenied|InvalidAccessKeyId|SignatureDoesNotMatch": func(o *target.Options) { o.SecretKey = "wrong" },
		"NoSuchBucket": func(o *target.Options) { o.URL = "s3://none" },
	} {
		wrong := o
		change(&wrong)
		begun := time.Now()
		err := open(t, wrong).Put(t.Context(), "a", []byte("x"))
		said := false
		for code := range strings.SplitSeq(what, "|") {
			said = said || err != nil && strings.Contains(err.Error(), code)
		}
		if !said || time.Since(begun) > o.Patience {
			t.Errorf("%s: got %v after %v", what, err, time.Since(begun))
		}
		if _, err := open(t, wrong).Get(t.Context(), "a", 0, -1); err == nil || errors.Is(err, target.ErrNotFound) {
			t.Errorf("%s: a file is taken for missing: %v", what, err)
		}
	}
}

func TestADiskThatIsNotMountedIsNoEmptyTarget(t *testing.T) {
	mount := filepath.Join(t.TempDir(), "usb")
	if _, err := target.Open(target.Options{URL: mount}); !errors.Is(err, target.ErrInvalid) {
		t.Errorf("without a directory: got %v", err)
	}
	at := open(t, target.Options{URL: mount, New: true})
	if err := os.Rename(mount, mount+".out"); err != nil { // the disk is taken out, and its mount point stays
		t.Fatal(err)
	}
	if err := os.Mkdir(mount, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := at.Put(t.Context(), "packs/00/x", []byte("x")); !errors.Is(err, target.ErrInvalid) {
		t.Errorf("put: got %v", err)
	}
	if err := at.List(t.Context(), "packs/", func(target.File) error { return nil }); !errors.Is(err, target.ErrInvalid) {
		t.Errorf("list: got %v", err)
	}
	if left, err := os.ReadDir(mount); err != nil || len(left) > 0 {
		t.Errorf("something was written under the mount point: %v, %v", left, err)
	}
}

func TestTargetsThatCannotBeOnesAreRefused(t *testing.T) {
	for _, o := range []target.Options{
		{URL: "relative"},
		{URL: "https://somewhere"},
		{URL: "s3://"},
		{URL: "s3://bucket"},
		{URL: ""},
		{URL: "s3://bucket", AccessKey: "a", SecretKey: "b", Endpoint: "localhost:9000"},
	} {
		if at, err := target.Open(o); !errors.Is(err, target.ErrInvalid) {
			t.Errorf("%+v: got %v, %v", o, at, err)
		}
	}
}
