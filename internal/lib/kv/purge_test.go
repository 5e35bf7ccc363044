package kv_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"grange/internal/lib/kv"
)

func TestPurgeLeavesNoOverwrittenValueInAnyFile(t *testing.T) {
	const old, kept = "QZXJVKWPYG", "HMBTRFCNDL"
	dir, space := t.TempDir(), kv.GroupSpace(1)
	db, err := kv.Open(dir, kv.Options{})
	if err != nil {
		t.Fatal(err)
	}
	key := string(space.Sub('s'))
	for range 3 { // into tables, and into the tails of recycled logs
		err = errors.Join(err, set(db, key, strings.Repeat(" ", 5000)+old, true), db.Flush())
	}
	err = errors.Join(err, set(db, key, kept, true), db.PurgeTables(t.Context(), space), db.PurgeLogs(), db.Close())
	if err != nil {
		t.Fatal(err)
	}
	var all []byte
	files, _ := filepath.Glob(filepath.Join(dir, "*"))
	for _, name := range files {
		content, _ := os.ReadFile(name) // fails for directories
		all = append(all, content...)
	}
	if hasOld, hasKept := bytes.Contains(all, []byte(old)), bytes.Contains(all, []byte(kept)); hasOld || !hasKept {
		t.Errorf("the files have the old value: %v, the present one: %v", hasOld, hasKept)
	}
}
