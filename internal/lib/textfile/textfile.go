// Package textfile reads the small files that operators write by hand: settings, keys, tokens and passwords.
//
// Editors and shells save the same visible text in different ways. Windows PowerShell 5 writes UTF-16, Notepad may add
// a byte order mark, and both end lines with CRLF. Every function here returns what the operator sees: UTF-8 without
// byte order marks, with LF line endings.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// maxBytes bounds a file, so that a wrong path such as /dev/zero cannot fill the memory.
const maxBytes = 4 << 20

// ByteOrderMark is U+FEFF in UTF-8.
const ByteOrderMark = "\ufeff"

var (
	// ErrEncoding reports bytes that are not text in a Unicode encoding.
	ErrEncoding = errors.New("not UTF-8 or UTF-16 text: save it as UTF-8")
	// ErrTooLarge reports input that is too large to be settings or a secret.
	ErrTooLarge = fmt.Errorf("larger than %d MiB", maxBytes>>20)
)

// Read returns the decoded text of a file.
func Read(path string) ([]byte, error) {
	raw, err := readRaw(path)
	if err != nil {
		return nil, err
	}
	return decodeFile(path, raw)
}

// ReadSecret is Read for a file that holds a secret. See ReadSecretBytes for its errors.
func ReadSecret(path string) ([]byte, error) {
	raw, err := ReadSecretBytes(path)
	if err != nil {
		return nil, err
	}
	return decodeFile(path, raw)
}

// ReadSecretBytes returns the undecoded content of a file that holds a secret. People put the secret itself where its
// file name belongs, so the error for a missing file repeats the path only if that leads into an existing directory
// other than the working directory.
func ReadSecretBytes(path string) ([]byte, error) {
	raw, err := readRaw(path)
	if failure, ok := errors.AsType[*fs.PathError](err); ok && !isPlausiblePath(path) {
		return nil, fmt.Errorf("%w (give the name of a file, not the secret itself)", failure.Err)
	}
	return raw, err
}

func isPlausiblePath(path string) bool {
	if _, err := os.Lstat(path); err == nil {
		return true
	}
	parent, err := os.Stat(filepath.Dir(path))
	if err != nil {
		return errors.Is(err, fs.ErrPermission)
	}
	working, err := os.Stat(".")
	return err == nil && !os.SameFile(parent, working) && filepath.Dir(path) != "/"
}

// ReadAll returns the decoded text of a stream, such as standard input.
func ReadAll(r io.Reader) ([]byte, error) {
	raw, err := readBounded(r)
	if err != nil {
		return nil, err
	}
	return Decode(raw)
}

func readRaw(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	raw, err := readBounded(f)
	if errors.Is(err, ErrTooLarge) {
		return nil, fmt.Errorf("%s is %w", path, err)
	}
	return raw, err
}

func readBounded(r io.Reader) ([]byte, error) {
	raw, err := io.ReadAll(io.LimitReader(r, maxBytes+1))
	if len(raw) > maxBytes {
		return nil, ErrTooLarge
	}
	return raw, err
}

func decodeFile(path string, raw []byte) ([]byte, error) {
	text, err := Decode(raw)
	if err != nil {
		return nil, fmt.Errorf("%s is %w", path, err)
	}
	return text, nil
}

// lineEndings also drops a byte order mark that starts a line, which is what concatenating two files leaves.
var lineEndings = strings.NewReplacer(
	"\r\n"+ByteOrderMark, "\n", "\n"+ByteOrderMark, "\n", "\r\r\n", "\n", "\r\n", "\n", "\r", "\n")

// Decode normalizes the encoding and the line endings of a text. Bytes of a legacy 8-bit encoding stay as they are,
// because they do no harm in a comment; CheckSecret refuses them in a secret.
func Decode(raw []byte) ([]byte, error) {
	if wide := wideEncoding(raw); wide != nil {
		decoded, err := wide.NewDecoder().Bytes(raw)
		if err != nil || bytes.ContainsRune(decoded, utf8.RuneError) {
			return nil, ErrEncoding
		}
		raw = decoded
	}
	return []byte(lineEndings.Replace(strings.TrimLeft(string(raw), ByteOrderMark))), nil
}

// wideEncoding recognizes UTF-16 and UTF-32 by the byte order mark (Unicode Standard, 23.8), and UTF-16 without one by
// the zero byte in each of its Latin characters. It returns nil for everything else.
func wideEncoding(raw []byte) encoding.Encoding {
	switch {
	case bytes.HasPrefix(raw, []byte("\xff\xfe\x00\x00")):
		return utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM)
	case bytes.HasPrefix(raw, []byte("\x00\x00\xfe\xff")):
		return utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)
	case bytes.HasPrefix(raw, []byte("\xff\xfe")), everySecondByteIsZero(raw, 1):
		return unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	case bytes.HasPrefix(raw, []byte("\xfe\xff")), everySecondByteIsZero(raw, 0):
		return unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)
	default:
		return nil
	}
}

func everySecondByteIsZero(raw []byte, first int) bool {
	for i := first; i < len(raw); i += 2 {
		if raw[i] != 0 {
			return false
		}
	}
	return len(raw) >= 2
}

// CheckSecret returns ErrEncoding for a new secret that nobody could type again: one with invalid UTF-8 or zero bytes.
func CheckSecret(secret string) error {
	if !utf8.ValidString(secret) || strings.ContainsRune(secret, 0) {
		return ErrEncoding
	}
	return nil
}
