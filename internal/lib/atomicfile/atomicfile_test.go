package atomicfile

import (
	"os"
	"path/filepath"
	"testing"
)

func TestAFileIsWrittenWholeOrNotAtAll(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	must(t, Write(path, []byte("first"), 0o600))
	must(t, os.Chmod(filepath.Dir(path), 0o500))
	if os.Getuid() != 0 { // root may write anywhere
		if err := Write(path, []byte("second"), 0o600); err == nil {
			t.Error("a directory that cannot be written to was written to")
		}
	}
	must(t, os.Chmod(filepath.Dir(path), 0o700))
	must(t, Write(path, []byte("third"), 0o640))
	entries, err := os.ReadDir(filepath.Dir(path))
	must(t, err)
	raw, err := os.ReadFile(path)
	if err != nil || string(raw) != "third" || len(entries) != 1 {
		t.Errorf("got %q, %v, %d files", raw, err, len(entries))
	}
	if err := MakeDir(path); err == nil {
		t.Error("a file was taken for a directory")
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
