package spool

import (
	"bytes"
	"errors"
	"io"
	"os"
	"testing"
	"testing/iotest"
)

func TestContentComesBackAndIsNoiseOnTheDisk(t *testing.T) {
	dir := t.TempDir()
	for _, times := range []int{0, 3, 30_000} {
		text := bytes.Repeat([]byte("dear ada, "), times)
		f, err := New(dir, 1<<20, 1<<20).Take(iotest.HalfReader(bytes.NewReader(text)))
		if err != nil {
			t.Fatal(err)
		}
		off := f.Size() / 7
		if got, err := io.ReadAll(io.NewSectionReader(f, off, f.Size())); err != nil || !bytes.Equal(got, text[off:]) {
			t.Errorf("%d bytes came back as others: %v", len(text), err)
		}
		if len(text) > inMemoryMax {
			raw, _ := io.ReadAll(io.NewSectionReader(f.file, 0, f.Size()))
			if names, _ := os.ReadDir(dir); len(names) > 0 || len(raw) != len(text) || bytes.Contains(raw, text[:8]) {
				t.Errorf("the disk tells something: %v", names)
			}
		}
		f.Close()
	}
}

func TestRoomIsBoundedAndComesBack(t *testing.T) {
	s := New(t.TempDir(), 100, 1000)
	for range 3 {
		f, err := s.Take(iotest.OneByteReader(bytes.NewReader(make([]byte, 1000))))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.Take(bytes.NewReader(make([]byte, 101))); !errors.Is(err, ErrFull) {
			t.Errorf("beyond the room: %v", err)
		}
		f.Close()
	}
}
