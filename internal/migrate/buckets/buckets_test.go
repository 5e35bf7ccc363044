package buckets

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"grange/internal/admin"
	"grange/internal/migrate"
)

// pagesOf is a listing of the pages, whose keys are letters.
func pagesOf(pages ...string) *cursor[string] {
	fetch := func() ([]string, bool, error) {
		page := pages[0]
		pages = pages[1:]
		return strings.Split(page, ""), len(pages) > 0, nil
	}
	return &cursor[string]{fetch: fetch, keyOf: func(key *string) string { return *key }}
}

func TestListingsMergeInOrderOrNotAtAll(t *testing.T) {
	merge := func(left, right *cursor[string]) (string, error) {
		var seen string
		err := mergeKeys(func(key string) error {
			if left.take(key) != nil {
				seen += key
			}
			if right.take(key) != nil {
				seen += strings.ToUpper(key)
			}
			return nil
		}, left, right)
		return seen, err
	}
	if got, err := merge(pagesOf("a", "", "cd"), pagesOf("bc", "e")); got != "aBcCdE" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	for _, pages := range [][]string{{"ba"}, {"ab", "b"}} {
		if got, err := merge(pagesOf(pages...), nil); err == nil {
			t.Errorf("pages %q: got %q, want an error", pages, got)
		}
	}
}

func FuzzAnyKeyIsAFileInsideTheExport(f *testing.F) {
	for _, key := range []string{"a/b", "../../x", "/etc/x", "a/./b", "a\x00b", "taken/x", strings.Repeat("é", 200)} {
		f.Add(key)
	}
	f.Fuzz(func(t *testing.T, key string) {
		e := &bucketExport{dir: t.TempDir()}
		for _, key := range []string{"taken", "x" + key, key + "x"} {
			info := admin.ObjectInfo{ObjectEntry: admin.ObjectEntry{Key: key, Size: int64(len(key))}}
			name, err := e.writeContent(&info, strings.NewReader(key))
			if os.IsExist(err) {
				continue // the same key twice
			}
			got, _ := os.ReadFile(filepath.Join(e.dir, name))
			if err != nil || !filepath.IsLocal(name) || string(got) != key {
				t.Fatalf("key %q: file %q has %q: %v", key, name, got, err)
			}
		}
	})
}

func readExportedObjects(t *testing.T, list string, count int64) error {
	contents := &exportedContents{dir: filepath.Join(t.TempDir(), "bucket"), objectCount: count}
	for name, text := range map[string]string{"bucket/" + objectsFile: list, "outside": "secret"} {
		path := filepath.Join(filepath.Dir(contents.dir), name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	objects := contents.objects(t.Context())
	return mergeKeys(func(key string) error {
		_, content, err := contents.open(t.Context(), objects.take(key))
		if err != nil {
			return err
		}
		defer content.Close()
		if text, _ := io.ReadAll(content); string(text) == "secret" {
			t.Error("a file outside the bucket's folder was read")
		}
		return nil
	}, objects)
}

func TestDamagedListsOfAnExportAreRefused(t *testing.T) {
	const folder = `{"key":"a/"}` + "\r\n"
	if err := readExportedObjects(t, folder+"\n"+`{"key":"b/"}`, 2); err != nil {
		t.Errorf("an intact list: %v", err)
	}
	for list, cause := range map[string]string{
		folder:               "has 1 lines, and the manifest says 2",
		folder + `{"key":"b`: "after byte 12",
		folder + folder:      "not in the byte order",
		folder + `{"key":"b","size":6,"file":"../outside"}`: "escapes",
	} {
		if err := readExportedObjects(t, list, 2); err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("%s: got %v, want %q", list, err, cause)
		}
	}
}

func FuzzListOfAnExport(f *testing.F) {
	f.Add(`{"key":"b","size":6,"file":"../outside"}`)
	f.Fuzz(func(t *testing.T, list string) { readExportedObjects(t, list, 1) })
}

func TestEntriesThatMixKindsOrExposeCredentialsAreRefused(t *testing.T) {
	const local = "http://127.0.0.1:9"
	for cause, config := range map[string]Config{
		"name the S3 endpoint":   {},
		"takes no other setting": {Directory: "buckets", URL: local},
		"need garage_admin":      {URL: local, K2VURL: local},
		"do not go with":         {URL: local, GarageAdmin: local, AccessKey: "key"},
		"name the access_key":    {URL: local},
		"without a login":        {URL: "http://me:hunter2@127.0.0.1:9", AccessKey: "key", Account: "a"},
		"would not be encrypted": {URL: "http://s3.invalid", AccessKey: "key", Account: "a"},
		"rename: bucket name":    {Directory: "buckets", Rename: map[string]string{"a": "Not Valid"}},
	} {
		_, err := New(config, migrate.Base(t.TempDir()))
		if err == nil || !strings.Contains(err.Error(), cause) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("got %v, want %q", err, cause)
		}
	}
}

func TestDocumentsAreComparedByTheirElements(t *testing.T) {
	const document = `<C><R><A>1</A><B>2</B></R><R><A>3</A></R></C>`
	for other, want := range map[string]bool{
		`<?xml version="1.0"?><C xmlns="s3"> <R><B>2</B><A>1</A><ID/></R> <R><A>3</A></R> </C>`: true,

		`<C><R><A>3</A></R><R><A>1</A><B>2</B></R></C>`: false,
		`<C><R><A>1</A></R><R><A>3</A><B>2</B></R></C>`: false,
		``: false,
	} {
		if got := isSameValue(document, other); got != want {
			t.Errorf("%s: got %t, want %t", other, got, want)
		}
	}
}
