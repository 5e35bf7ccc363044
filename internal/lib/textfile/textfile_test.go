package textfile_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"

	"grange/internal/lib/textfile"
)

var encodings = map[string]encoding.Encoding{
	"UTF-8":           unicode.UTF8,
	"UTF-8 with BOM":  unicode.UTF8BOM,
	"UTF-16LE":        unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
	"UTF-16BE":        unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	"UTF-16LE no BOM": unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM),
	"UTF-16BE no BOM": unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM),
	"UTF-32LE":        utf32.UTF32(utf32.LittleEndian, utf32.UseBOM),
	"UTF-32BE":        utf32.UTF32(utf32.BigEndian, utf32.UseBOM),
}

func TestEveryWayToSaveATextReadsTheSame(t *testing.T) {
	const want = "# clés\nsecret words\n"
	for name, e := range encodings {
		for _, ending := range []string{"\n", "\r\n", "\r"} {
			saved, err := e.NewEncoder().String(strings.ReplaceAll(want, "\n", ending))
			if err != nil {
				t.Fatal(err)
			}
			if got, err := textfile.ReadAll(strings.NewReader(saved)); err != nil || string(got) != want {
				t.Errorf("%s with %q: got %q, %v", name, ending, got, err)
			}
		}
	}
}

func TestConcatenatedFilesLoseBothByteOrderMarks(t *testing.T) {
	if got, err := textfile.Decode([]byte("\ufeffnew\r\n\ufeffold\r\n")); err != nil || string(got) != "new\nold\n" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestBrokenInputIsRefused(t *testing.T) {
	if _, err := textfile.Decode([]byte("\xff\xfea\x00b")); !errors.Is(err, textfile.ErrEncoding) {
		t.Errorf("truncated UTF-16: %v", err)
	}
	if _, err := textfile.ReadAll(strings.NewReader(strings.Repeat("x", 5<<20))); !errors.Is(err, textfile.ErrTooLarge) {
		t.Errorf("5 MiB: %v", err)
	}
	for _, secret := range []string{"caf\xe9", "a\x00b"} {
		if textfile.CheckSecret(secret) == nil {
			t.Errorf("the secret %q is accepted", secret)
		}
	}
}

func TestASecretInPlaceOfItsFileNameIsNotRepeated(t *testing.T) {
	working, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"hunter2", "ab/hunter2=", "/hunter2", filepath.Join(working, "hunter2")} {
		_, err := textfile.ReadSecret(path)
		if !errors.Is(err, fs.ErrNotExist) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", path, err)
		}
	}
	missing := filepath.Join(t.TempDir(), "keys")
	if _, err := textfile.ReadSecret(missing); err == nil || !strings.Contains(err.Error(), missing) {
		t.Errorf("a missing file is not named: %v", err)
	}
}

func FuzzDecode(f *testing.F) {
	for _, seed := range []string{"a\r\n", "\xff\xfea\x00", "\x00a", "\ufeff", "\x00\x00\xfe\xff"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		text, err := textfile.Decode(raw)
		if err == nil && (strings.Contains(string(text), "\r") || utf8.Valid(raw) && !utf8.Valid(text)) {
			t.Errorf("%q became %q", raw, text)
		}
	})
}
