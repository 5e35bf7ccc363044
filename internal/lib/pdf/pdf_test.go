package pdf

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"time"

	"grange/internal/lib/pdf/pdftest"
)

func sample(t *testing.T) []byte {
	d := New("Reçu de Łucja", time.Unix(1e9, 0))
	d.Heading("Ελληνικά (и) \\")
	d.Text("e\u0301te\u0301 😀\r\n" + strings.Repeat("word ", 300))
	rows := []Row{{Cells: []string{"Total", "−37\u202f891,79 €"}, Strong: true}}
	for range 100 {
		rows = append(rows, Row{Cells: []string{strings.Repeat("long ", 30), "1.00"}})
	}
	d.Table(rows...)
	var b bytes.Buffer
	if err := d.Write(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestAnotherReaderFindsEveryWordOnEveryPage(t *testing.T) {
	text := pdftest.Text(t, sample(t))
	for part, want := range map[string]int{
		"Reçu de Łucja": 1, "Ελληνικά (и) \\": 1, "été □": 1, "Total −37 891,79 €": 1, "word": 300, "long": 3000, "1.00": 100,
	} {
		if got := strings.Count(text, part); got != want {
			t.Errorf("%q is there %d times, want %d", part, got, want)
		}
	}
}

func TestTheSameInputGivesTheSameBytes(t *testing.T) {
	first := sample(t)
	for range 5 {
		if !bytes.Equal(first, sample(t)) {
			t.Fatal("the bytes differ")
		}
	}
}

func FuzzAnyTextIsPrinted(f *testing.F) {
	for _, text := range []string{"", "\xff\x00\uffff", "漢字 مرحبا", strings.Repeat("m", 500), "\n\n"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		d := New(text, time.Unix(1e9, 0))
		d.Text(text)
		d.Table(Row{}, Row{Cells: []string{text, text, "1", text}})
		if err := d.Write(io.Discard); err != nil {
			t.Fatal(err)
		}
	})
}
