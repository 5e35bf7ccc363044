package files

import (
	"strings"
	"testing"

	"grange/internal/cluster/catalog"
	"grange/internal/store"
)

// s3Client writes to "adas" as the S3 frontend does. Each call is a request of its own.
type s3Client struct{ *world }

func (c s3Client) begin() (GuardedStore, *catalog.Bucket) {
	request := c.o.Store.Begin(c.Context(), store.RequestOptions{})
	c.Cleanup(request.End)
	b, err := request.Bucket(c.Context(), "adas")
	c.is(err, nil)
	return c.Guard(request), b
}

func (c s3Client) put(key, text string) {
	s, b := c.begin()
	o := store.PutOptions{Key: key, Body: strings.NewReader(text), Size: int64(len(text))}
	c.is(second(s.PutObject(c.Context(), b, o)), nil)
}

func (c s3Client) copy(from, to string) {
	s, b := c.begin()
	source, err := s.Head(c.Context(), b, from, nil)
	c.is(err, nil)
	defer source.Close()
	c.is(second(s.CopyObject(c.Context(), b, store.CopyOptions{Source: source, Key: to})), nil)
}

func (c s3Client) upload(key string) {
	s, b := c.begin()
	u, err := s.CreateUpload(c.Context(), b, store.UploadOptions{Key: key})
	c.is(err, nil)
	part, err := s.PutPart(c.Context(), b,
		store.PartOptions{Key: key, Upload: u.ID, Number: 1, Body: strings.NewReader("x"), Size: 1})
	c.is(err, nil)
	s, b = c.begin()
	c.is(second(s.CompleteUpload(c.Context(), b, store.CompleteOptions{
		Key: key, Upload: u.ID, Parts: []store.CompletePart{{Number: 1, ETag: part.ETag}}, Size: 1,
	})), nil)
}

func (c s3Client) delete(key string) store.DeleteResult {
	s, b := c.begin()
	result, err := s.DeleteObject(c.Context(), b, store.DeleteOptions{Key: key})
	c.is(err, nil)
	return result
}

func TestNewFileWithoutIDsDoesNotInheritTheShareOfADeletedOne(t *testing.T) {
	w := newFlatWorld(t, "secret")
	bob, s3 := w.person("bob"), s3Client{w}
	var marker store.DeleteOptions
	for way, write := range map[string]func(){
		"PutObject":               func() { s3.put("a/x", "secret") },
		"CopyObject":              func() { s3.copy("secret", "a/x") },
		"CompleteMultipartUpload": func() { s3.upload("a/x") },
		"DeleteObject of the marker": func() {
			s, b := s3.begin()
			w.is(second(s.DeleteObject(t.Context(), b, marker)), nil)
		},
		"DeleteObjects of the marker": func() {
			s, b := s3.begin()
			w.is(second(s.DeleteObjects(t.Context(), b, []store.DeleteOptions{{Key: "other"}, marker})), nil)
		},
		"the trash": func() { w.is(w.tree().Undelete(t.Context(), "a/", 0), nil) },
		"a move of the folder above": func() {
			s3.put("b/x", "secret")
			w.is(w.tree().Move(t.Context(), "b/", "a/"), nil)
		},
	} {
		s3.put("a/x", "public")
		w.shareWith(bob, "a/x", ReadAccess)
		w.shareWith(bob, "a/", ReadAccess)
		s3.delete("a/")
		marker = store.DeleteOptions{Key: "a/x", VersionID: s3.delete("a/x").VersionID}
		write()
		if left, err := w.TopFolders(t.Context(), bob); len(left) > 0 || err != nil {
			t.Errorf("after %s, bob has %d shares (%v)", way, len(left), err)
		}
	}
}

func TestShareOutlivesOverwritesAndSavesByS3(t *testing.T) {
	onBothKinds(t, testShareOutlivesOverwritesAndSavesByS3, "doc", "a/x")
}

func testShareOutlivesOverwritesAndSavesByS3(w *world) {
	bob, s3 := w.person("bob"), s3Client{w}
	file, folder := w.shareWith(bob, "doc", ReadAccess), w.shareWith(bob, "a/", ReadAccess)
	s3.delete("a/x")
	s3.put("a/y", "y")
	w.holds(w.openAs(bob, folder), "y=y")

	s3.put("doc", "overwritten")
	w.holds(w.openAs(bob, file), "doc=overwritten")

	s3.put("doc.tmp", "renamed over")
	s3.copy("doc.tmp", "doc")
	s3.delete("doc.tmp")
	w.holds(w.openAs(bob, file), "doc=renamed over")

	s3.copy("doc", "doc~")
	s3.delete("doc")
	s3.put("doc", "set aside")
	w.passed += 2 * saveLasts
	w.holds(w.openAs(bob, file), "doc=set aside")

	s3.copy("doc", "doc.bak")
	w.passed += 2 * saveLasts
	s3.delete("doc")
	s3.put("doc", "secret")
	w.hasFolders(bob, "a")
}
