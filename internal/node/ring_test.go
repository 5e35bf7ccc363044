package node

import (
	"bytes"
	"encoding/base64"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"grange/internal/lib/seal"
)

// writeKeys writes a key file.
func writeKeys(t *testing.T, path string, keys ...seal.Key) string {
	t.Helper()
	var text strings.Builder
	for _, k := range keys {
		text.WriteString(base64.StdEncoding.EncodeToString(k[:]) + "\n")
	}
	if err := os.WriteFile(path, []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// onDisk tells which files under a directory hold the text.
func onDisk(t *testing.T, dir string, text []byte) (found []string, files int) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		raw, err := os.ReadFile(path)
		files++
		if bytes.Contains(raw, text) {
			found = append(found, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found, files
}

// TestWhatLiesOnTheDisksIsCiphertext writes through the S3 API of a whole node and looks through all its files.
func TestWhatLiesOnTheDisksIsCiphertext(t *testing.T) {
	t.Parallel()
	secret := "the quick brown fox jumps over the lazy dog. "
	older, newer := seal.NewKey(), seal.NewKey()
	for name, sealed := range map[string]bool{"with a key": true, "without a key, so that the test would notice": false} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			data, keys := filepath.Join(dir, "data"), filepath.Join(dir, "keys")
			more := []string{"GRANGE_COMPRESSION=none"}
			if sealed {
				more = append(more, "GRANGE_ENCRYPTION_KEY_FILE="+writeKeys(t, keys, older))
			}
			node := start(t, settings(t, data, more...))
			bodies := map[string]string{"/first/small": secret, "/first/large": strings.Repeat(secret, 50_000)}
			for path, body := range bodies {
				if status, answer := node.do(t, http.MethodPut, path, strings.NewReader(body)); status != http.StatusOK {
					t.Fatalf("put %s: %d %s", path, status, answer)
				}
			}
			if err := node.stop(); err != nil {
				t.Fatal(err)
			}
			found, files := onDisk(t, data, []byte(secret[:20]))
			if files < 5 || (len(found) == 0) != sealed {
				t.Errorf("%d of %d files hold the content: %v", len(found), files, found)
			}
			if !sealed {
				return
			}
			for _, key := range [][]byte{older[:], []byte(base64.StdEncoding.EncodeToString(older[:]))} {
				if found, _ := onDisk(t, data, key); len(found) > 0 {
					t.Errorf("the key lies in %v", found)
				}
			}
			if strings.Contains(node.log.String(), base64.StdEncoding.EncodeToString(older[:])) {
				t.Error("the key stands in the log")
			}
			writeKeys(t, keys, newer, older)
			node = start(t, settings(t, data, more...))
			for path, body := range bodies {
				if status, answer := node.do(t, http.MethodGet, path, nil); status != http.StatusOK || answer != body {
					t.Errorf("get %s after the rotation: %d, %d bytes", path, status, len(answer))
				}
			}
			if err := node.stop(); err != nil {
				t.Fatal(err)
			}
		})
	}
}

func TestNodeRefusesKeyFilesThatAreNone(t *testing.T) {
	dir := t.TempDir()
	data := filepath.Join(dir, "data")
	if err := os.MkdirAll(data, 0o700); err != nil {
		t.Fatal(err)
	}
	inside := writeKeys(t, filepath.Join(data, "keys"), seal.NewKey())
	link := filepath.Join(dir, "link")
	if err := os.Symlink(inside, link); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ path, want string }{
		"in the data directory by way of a link": {link, "keep it outside"},
		"not there":                              {filepath.Join(dir, "none"), "check encryption_key_file"},
		"empty":                                  {writeKeys(t, filepath.Join(dir, "empty")), "no key in it"},
	} {
		t.Run(name, func(t *testing.T) {
			err := refused(t, settings(t, filepath.Join(t.TempDir(), "data"), "GRANGE_ENCRYPTION_KEY_FILE="+c.path,
				"GRANGE_BLOCK_DIRS="+filepath.Join(data)))
			if !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v", err)
			}
		})
	}
}
