package people_test

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/files"
	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/store"
	"grange/internal/store/access"
)

// write puts an object into a new bucket of ada's.
func (w *world) write(bucket, key, text string) {
	w.Helper()
	b, err := w.parts.Store.CreateBucket(w.Context(), store.BucketOptions{
		Name: bucket, Who: &access.Principal{Account: w.ada.Account},
	})
	if errors.Is(err, store.ErrBucketOwned) {
		b, err = w.parts.Store.Bucket(w.Context(), bucket)
	}
	if err != nil {
		w.Fatal(err)
	}
	_, err = w.parts.Store.PutObject(w.Context(), b, store.PutOptions{
		Key: key, Body: strings.NewReader(text), Size: int64(len(text)),
	})
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) kindsWithFiles() userdata.Kinds {
	folders := files.New(files.Options{Store: w.parts.Store, Catalog: w.parts.Catalog, People: w.People, Now: time.Now})
	return append(w.Kinds(), folders.Kinds()...)
}

func TestAnExportThatFailsDoesNotLookWhole(t *testing.T) {
	w := newWorld(t)
	w.write("photos", "cat.txt", strings.Repeat("a cat", 10_000))
	var raw bytes.Buffer
	fail := func(context.Context, *userdata.Archive) error { return io.ErrClosedPipe }
	w.SetKinds(append(w.kindsWithFiles(), userdata.Kind{Download: userdata.DownloadFunc(fail)}))
	err := w.Export(t.Context(), w.ada.ID, &raw, nil)
	if !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("got %v, want the error of the service", err)
	}
	if _, err := zip.NewReader(bytes.NewReader(raw.Bytes()), int64(raw.Len())); err == nil {
		t.Error("what was written is an archive that opens")
	}
}

func TestExportHasEverythingAboutAPerson(t *testing.T) {
	w := newWorld(t)
	w.write("photos", "2026/cat.txt", "a cat")
	w.write("photos", "../escape.txt", "nowhere else")
	w.logIn()
	w.SetKinds(w.kindsWithFiles())
	var raw bytes.Buffer
	if err := w.Export(t.Context(), w.ada.ID, &raw, nil); err != nil {
		t.Fatal(err)
	}
	archive, err := zip.NewReader(bytes.NewReader(raw.Bytes()), int64(raw.Len()))
	if err != nil {
		t.Fatal(err)
	}
	files := make(map[string]string)
	for _, f := range archive.File {
		r, err := f.Open()
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		files[f.Name] = string(text)
	}
	if files["buckets/photos/2026/cat.txt"] != "a cat" || files["buckets/photos/%2E%2E_/escape.txt"] != "nowhere else" {
		t.Errorf("files: %q", files)
	}
	about := files["person.json"]
	if !strings.Contains(about, `"name": "ada"`) || !strings.Contains(about, string(audit.PersonCreated)) {
		t.Errorf("person.json: %s", about)
	}
	for _, secret := range []string{`password":`, `check":`, `"seal`, `box":`} {
		if strings.Contains(about, secret) {
			t.Errorf("person.json has %q: %s", secret, about)
		}
	}
}

func TestWhoLeavesIsErasedInTime(t *testing.T) {
	w := newWorld(t)
	w.write("photos", "cat.txt", "a cat")
	one := w.logIn()
	has, err := w.Belongings(t.Context(), w.ada)
	if want := (people.Belonging{Name: "photos", Bytes: 5}); err != nil || len(has) != 1 || has[0] != want {
		t.Errorf("what is hers: %+v, %v; want %+v", has, err, want)
	}
	letter, err := one.Person.SealTo([]byte("dear ada"), "letter")
	if err != nil {
		t.Fatal(err)
	}
	w.refused("somebody who is here", w.Erase(t.Context(), operator, w.ada.ID), people.NotNow)
	if _, err := w.SetState(t.Context(), operator, w.ada.ID, people.Leaving); err != nil {
		t.Fatal(err)
	}
	w.pass(29 * 24 * time.Hour)
	if err := w.Tidy(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := w.parts.Store.Bucket(t.Context(), "photos"); err != nil {
		t.Errorf("her photographs after 29 days: %v", err)
	}
	w.pass(2 * 24 * time.Hour)
	if err := w.Tidy(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := w.parts.Store.Bucket(t.Context(), "photos"); !errors.Is(err, store.ErrNoBucket) {
		t.Errorf("her photographs after 31 days: %v, want ErrNoBucket", err)
	}
	if _, err := w.parts.Catalog.View().Account(w.ada.Account); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("her account: %v, want ErrNotFound", err)
	}
	gone, err := w.Person(t.Context(), w.ada.ID)
	if err != nil || gone.State != people.Erased || gone.Key != nil || gone.Password != nil {
		t.Errorf("what is left of her: %+v, %v", gone, err)
	}
	if _, err := gone.SealTo(letter, "letter"); err == nil {
		t.Error("something can be sealed to somebody who is erased")
	}
	_, _, err = w.Create(t.Context(), operator, people.NewPerson{Name: "ada"})
	w.refused("her name", err, people.NameUsed)
}
