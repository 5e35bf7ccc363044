package seal_test

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/iotest"

	"grange/internal/lib/seal"
)

// content is size bytes that look like nothing in particular, the same for the same size.
func content(size int) []byte {
	b := make([]byte, size)
	r := rand.NewChaCha8([32]byte{byte(size), byte(size >> 8), byte(size >> 16)})
	_, _ = r.Read(b)
	return b
}

// encrypt seals content as one run.
func encrypt(t testing.TB, data *seal.Key, salt *seal.Salt, plain []byte) []byte {
	t.Helper()
	e := seal.NewEncrypter(data, salt, bytes.NewReader(plain))
	defer e.Close()
	sealed, err := io.ReadAll(e)
	if err != nil {
		t.Fatal(err)
	}
	return sealed
}

// decrypt opens a range of a run of size bytes.
func decrypt(data *seal.Key, salt *seal.Salt, sealed []byte, size, off, length int64) ([]byte, error) {
	span := seal.SpanOf(size, off, length)
	from, to := min(span.Offset, int64(len(sealed))), min(span.Offset+span.Length, int64(len(sealed)))
	d := seal.NewDecrypter(data, salt, size, off, length, bytes.NewReader(sealed[from:to]))
	defer d.Close()
	var out []byte
	for {
		piece, err := d.Next()
		if errors.Is(err, io.EOF) {
			return out, nil
		}
		if err != nil {
			return out, err
		}
		out = append(out, piece...)
	}
}

// borders are sizes about which an off-by-one would show.
var borders = []int{
	0, 1, 15, 16, 17, seal.ChunkSize - 1, seal.ChunkSize, seal.ChunkSize + 1, seal.ChunkSize + 16,
	2*seal.ChunkSize - 1, 2 * seal.ChunkSize, 2*seal.ChunkSize + 1, 5*seal.ChunkSize + 77,
}

func TestSealedContentIsOpenedAsItWas(t *testing.T) {
	for _, size := range borders {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			data, salt, plain := seal.NewKey(), seal.NewSalt(), content(size)
			sealed := encrypt(t, &data, &salt, plain)
			if int64(len(sealed)) != seal.SealedSize(int64(size)) {
				t.Fatalf("sealed to %d bytes, SealedSize says %d", len(sealed), seal.SealedSize(int64(size)))
			}
			if size >= 16 && bytes.Contains(sealed, plain[:16]) {
				t.Fatal("the content stands in what was sealed")
			}
			if size == 0 {
				return
			}
			got, err := decrypt(&data, &salt, sealed, int64(size), 0, int64(size))
			if err != nil || !bytes.Equal(got, plain) {
				t.Fatalf("got %d bytes, %v", len(got), err)
			}
		})
	}
}

func TestSealingDoesNotDependOnHowTheSourceIsRead(t *testing.T) {
	data, salt, plain := seal.NewKey(), seal.NewSalt(), content(2*seal.ChunkSize)
	want := encrypt(t, &data, &salt, plain)
	for name, wrap := range map[string]func(io.Reader) io.Reader{
		"one byte at a time":         iotest.OneByteReader,
		"half of what is asked for":  iotest.HalfReader,
		"the end with the last byte": iotest.DataErrReader,
	} {
		t.Run(name, func(t *testing.T) {
			e := seal.NewEncrypter(&data, &salt, wrap(bytes.NewReader(plain)))
			defer e.Close()
			got, err := io.ReadAll(iotest.HalfReader(e))
			if err != nil || !bytes.Equal(got, want) {
				t.Fatalf("got %d bytes, %v", len(got), err)
			}
		})
	}
}

func TestSourceThatBreaksOffIsNeverSealedAsWhole(t *testing.T) {
	broken := errors.New("broken off")
	for _, size := range borders {
		data, salt, plain := seal.NewKey(), seal.NewSalt(), content(size)
		e := seal.NewEncrypter(&data, &salt, io.MultiReader(bytes.NewReader(plain), iotest.ErrReader(broken)))
		sealed, err := io.ReadAll(e)
		e.Close()
		if !errors.Is(err, broken) {
			t.Fatalf("%d bytes: got %v", size, err)
		}
		if size == 0 || len(sealed) == 0 {
			continue
		}
		whole := int64(len(sealed)) / (seal.ChunkSize + 16) * seal.ChunkSize
		if _, err := decrypt(&data, &salt, sealed, whole, 0, whole); !errors.Is(err, seal.ErrChanged) {
			t.Errorf("%d bytes: what was sealed before it broke off opens as whole: %v", size, err)
		}
	}
}

func TestChangeOfAnyChunkIsNoticed(t *testing.T) {
	const size = 3*seal.ChunkSize + 100
	const chunk = seal.ChunkSize + 16
	data, salt, plain := seal.NewKey(), seal.NewSalt(), content(size)
	sealed := encrypt(t, &data, &salt, plain)
	for at := 0; at < len(sealed); at += 4099 {
		changed := bytes.Clone(sealed)
		changed[at] ^= 1
		got, err := decrypt(&data, &salt, changed, size, 0, size)
		if !errors.Is(err, seal.ErrChanged) || len(got) != at/chunk*seal.ChunkSize {
			t.Fatalf("byte %d: %d bytes were given, %v", at, len(got), err)
		}
	}
	swapped := bytes.Clone(sealed)
	copy(swapped, sealed[chunk:2*chunk])
	copy(swapped[chunk:], sealed[:chunk])
	for name, c := range map[string]struct {
		sealed []byte
		size   int64
	}{
		"two chunks swapped":                        {swapped, size},
		"the last chunk missing":                    {sealed[:3*chunk], size},
		"the last chunk missing, and the size told": {sealed[:3*chunk], 3 * seal.ChunkSize},
		"the last chunk shorter":                    {sealed[:len(sealed)-1], size - 1},
		"a chunk behind the last": {
			append(bytes.Clone(sealed[:3*chunk]), sealed[:chunk]...),
			4 * seal.ChunkSize,
		},
		"nothing": {nil, size},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := decrypt(&data, &salt, c.sealed, c.size, 0, c.size); !errors.Is(err, seal.ErrChanged) {
				t.Errorf("got %v", err)
			}
		})
	}
	other, otherSalt := seal.NewKey(), seal.NewSalt()
	if _, err := decrypt(&other, &salt, sealed, size, 0, size); !errors.Is(err, seal.ErrChanged) {
		t.Errorf("with another key: %v", err)
	}
	if _, err := decrypt(&data, &otherSalt, sealed, size, 0, size); !errors.Is(err, seal.ErrChanged) {
		t.Errorf("with another salt: %v", err)
	}
}

func FuzzRangeOfSealedContent(f *testing.F) {
	for _, size := range borders {
		f.Add(uint32(size), uint32(0), uint32(size))
		f.Add(uint32(size), uint32(size/2), uint32(1))
		f.Add(uint32(size), uint32(seal.ChunkSize-1), uint32(2))
	}
	data, salt := seal.NewKey(), seal.NewSalt()
	f.Fuzz(func(t *testing.T, size, off, length uint32) {
		size %= 4 * seal.ChunkSize
		if size == 0 {
			return
		}
		off %= size
		length = 1 + length%(size-off)
		plain := content(int(size))
		sealed := encrypt(t, &data, &salt, plain)
		span := seal.SpanOf(int64(size), int64(off), int64(length))
		if span.Offset < 0 || span.Offset+span.Length > int64(len(sealed)) || span.Length > int64(length)+
			2*(seal.ChunkSize+16) {
			t.Fatalf("range %d+%d of %d: span %+v", off, length, size, span)
		}
		got, err := decrypt(&data, &salt, sealed, int64(size), int64(off), int64(length))
		if err != nil || !bytes.Equal(got, plain[off:off+length]) {
			t.Fatalf("range %d+%d of %d: %d bytes, %v", off, length, size, len(got), err)
		}
	})
}

func TestEnvelopeOpensWithItsKeyInItsPlaceOnly(t *testing.T) {
	data, master, other := seal.NewKey(), seal.NewKey(), seal.NewKey()
	here, there := []byte("here"), []byte("there")
	e := seal.Wrap(&data, &master, here)
	if m, err := e.Mode(); m != seal.ByCustomer || err != nil {
		t.Fatalf("mode %d, %v", m, err)
	}
	if got, err := e.OpenKey(&master, here); got != data || err != nil {
		t.Fatalf("the right key: %v", err)
	}
	if _, err := e.OpenKey(&other, here); !errors.Is(err, seal.ErrWrongKey) {
		t.Errorf("another key: %v", err)
	}
	if _, err := e.OpenKey(&master, there); !errors.Is(err, seal.ErrWrongKey) {
		t.Errorf("another place: %v", err)
	}
	if bytes.Contains(e, data[:]) || bytes.Contains(e, master[:8]) {
		t.Error("a key stands in the envelope")
	}
	for at := range e {
		changed := bytes.Clone(e)
		changed[at] ^= 0x10
		if _, err := seal.Envelope(changed).OpenKey(&master, here); err == nil {
			t.Fatalf("opens with byte %d changed", at)
		}
	}
	if again := seal.Wrap(&data, &master, here); bytes.Equal(again, e) {
		t.Error("two envelopes of a key are the same")
	}
}

func TestAnEnvelopeTellsTheNameOfItsKeyAndVouchesForIt(t *testing.T) {
	data, older, newer := seal.NewKey(), seal.NewKey(), seal.NewKey()
	place := []byte("\x00\x00\x00\x00\x00\x00\x00\x07cat.jpg")
	ring := seal.NewRing(newer, older)
	e := seal.NewRing(older).WrapNamed("letters", &data, place)
	for what, e := range map[string]seal.Envelope{"as made": e, "moved": e.Move([8]byte(place))} {
		if m, err := e.Mode(); m != seal.ByName || err != nil || e.Name() != "letters" || e.KeyID() != older.ID() {
			t.Errorf("%s: got mode %d, %v, name %q, key %s", what, m, err, e.Name(), e.KeyID())
		}
		if got, err := ring.OpenKey(e, place); got != data || err != nil {
			t.Errorf("%s: got %v", what, err)
		}
	}
	for at := range e {
		changed := bytes.Clone(e)
		changed[at] ^= 0x10
		if _, err := ring.OpenKey(changed, place); err == nil {
			t.Errorf("opens with byte %d changed", at)
		}
	}
	for n := range e {
		if m, err := e[:n].Mode(); err == nil && n > 0 {
			t.Errorf("cut to %d bytes: got mode %d", n, m)
		}
	}
	if _, err := seal.NewRing(newer).OpenKey(e, place); !errors.Is(err, seal.ErrUnknownKey) {
		t.Errorf("without its version: got %v", err)
	}
}

func TestRingReadsWhatEarlierKeysSealed(t *testing.T) {
	data, older, newer := seal.NewKey(), seal.NewKey(), seal.NewKey()
	place := []byte("place")
	e := seal.NewRing(older).Wrap(&data, place)
	for name, c := range map[string]struct {
		ring *seal.Ring
		want error
	}{
		"the key alone":       {seal.NewRing(older), nil},
		"behind a newer key":  {seal.NewRing(newer, older), nil},
		"without it any more": {seal.NewRing(newer), seal.ErrUnknownKey},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := c.ring.OpenKey(e, place)
			if !errors.Is(err, c.want) || err == nil && got != data {
				t.Errorf("got %v, want %v", err, c.want)
			}
		})
	}
	rotated := seal.NewRing(newer, older).Wrap(&data, place)
	if rotated.KeyID() != newer.ID() || e.KeyID() != older.ID() {
		t.Errorf("sealed with %s and %s", e.KeyID(), rotated.KeyID())
	}
	if _, err := seal.NewRing(older).OpenKey(seal.Wrap(&data, &older, place), place); !errors.Is(err, seal.ErrEnvelope) {
		t.Errorf("an envelope of a client's key: %v", err)
	}
}

func TestParseRing(t *testing.T) {
	first, second := seal.NewKey(), seal.NewKey()
	line := func(k seal.Key) string { return base64.StdEncoding.EncodeToString(k[:]) }
	many := new(strings.Builder)
	for range seal.RingMax + 1 {
		fmt.Fprintln(many, line(seal.NewKey()))
	}
	for name, c := range map[string]struct {
		text string
		want []seal.KeyID // nil: refused
	}{
		"one key":                  {line(first) + "\n", []seal.KeyID{first.ID()}},
		"without the last newline": {line(first), []seal.KeyID{first.ID()}},
		"two keys, the first writes": {
			line(second) + "\r\n\r\n# older\n  " + line(first),
			[]seal.KeyID{second.ID(), first.ID()},
		},
		"nothing":        {"", nil},
		"a comment only": {"# none\n", nil},
		"no base64":      {"secret!\n", nil},
		"a short key":    {base64.StdEncoding.EncodeToString(first[:31]), nil},
		"a long key":     {base64.StdEncoding.EncodeToString(append(first[:], 1)), nil},
		"zeros":          {line(seal.Key{}), nil},
		"a key twice":    {line(first) + "\n" + line(first), nil},
		"too many":       {many.String(), nil},
	} {
		t.Run(name, func(t *testing.T) {
			r, err := seal.ParseRing([]byte(c.text))
			if c.want == nil {
				if !errors.Is(err, seal.ErrKeyFile) {
					t.Fatalf("got %v", err)
				}
				if strings.Contains(err.Error(), "secret") || strings.Contains(err.Error(), line(first)) {
					t.Errorf("the error tells what is in the file: %v", err)
				}
				return
			}
			if err != nil || fmt.Sprint(r.IDs()) != fmt.Sprint(c.want) {
				t.Errorf("got %v, %v", r, err)
			}
		})
	}
}

func TestKeyIsNotPrinted(t *testing.T) {
	k := seal.NewKey()
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%x"} {
		if text := fmt.Sprintf(verb, struct{ K seal.Key }{k}); strings.Contains(text, fmt.Sprint(k[0], " ", k[1])) ||
			strings.Contains(text, fmt.Sprintf("%x", k[:4])) {
			t.Errorf("%s prints %s", verb, text)
		}
	}
}

func FuzzEnvelope(f *testing.F) {
	data, master := seal.NewKey(), seal.NewKey()
	f.Add([]byte(seal.Wrap(&data, &master, nil)))
	f.Add([]byte(seal.NewRing(master).Wrap(&data, nil)))
	f.Add([]byte(seal.NewRing(master).WrapNamed("n", &data, nil)))
	f.Add([]byte{1})
	f.Add([]byte{})
	ring := seal.NewRing(master)
	f.Fuzz(func(t *testing.T, raw []byte) {
		e := seal.Envelope(raw)
		m, err := e.Mode()
		if err == nil && m == seal.ByName {
			_ = e.Name()
		}
		if err == nil && (m == seal.None) != (len(raw) == 0) {
			t.Fatalf("mode %d of %d bytes", m, len(raw))
		}
		if k, err := e.OpenKey(&master, nil); err == nil && k != data {
			t.Fatal("opened as another key")
		}
		if k, err := ring.OpenKey(e, nil); err == nil && k != data {
			t.Fatal("opened as another key")
		}
	})
}

func FuzzParseRing(f *testing.F) {
	k := seal.NewKey()
	f.Add([]byte(base64.StdEncoding.EncodeToString(k[:])))
	f.Add([]byte("# nothing\n\nAAAA"))
	f.Fuzz(func(t *testing.T, text []byte) {
		r, err := seal.ParseRing(text)
		if err == nil && len(r.IDs()) == 0 {
			t.Fatal("a ring without a key")
		}
	})
}

func BenchmarkEncrypt(b *testing.B) {
	data, salt, plain := seal.NewKey(), seal.NewSalt(), content(1<<20)
	b.SetBytes(1 << 20)
	for b.Loop() {
		e := seal.NewEncrypter(&data, &salt, bytes.NewReader(plain))
		if _, err := io.Copy(io.Discard, e); err != nil {
			b.Fatal(err)
		}
		e.Close()
	}
}
