package replica

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/replica/replicapb"
)

func TestMessageAboutReadsOfANewerVersionIsRefused(t *testing.T) {
	raw, err := proto.Marshal(&replicapb.Readers{Version: readersVersion + 1})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := decodeReaders(raw); !errors.Is(err, errReadersVersion) {
		t.Errorf("got %v, want errReadersVersion", err)
	}
}

func FuzzDecodeReaders(f *testing.F) {
	for _, m := range []*replicapb.Readers{{}, {Boot: 7, Generation: 3, Ended: true}} {
		raw, err := encodeReaders(m)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(raw)
	}
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, raw []byte) {
		m, err := decodeReaders(raw)
		if err != nil {
			return
		}
		again, err := encodeReaders(m)
		if err != nil {
			t.Fatal(err)
		}
		second, err := decodeReaders(again)
		if err != nil {
			t.Fatal(err)
		}
		if third, err := encodeReaders(second); err != nil || !bytes.Equal(third, again) {
			t.Errorf("%v is not read as it was written: %v, %v", m, second, err)
		}
	})
}

func TestSlowWriteHoldsUpTheGarbageOfItsGroupOnly(t *testing.T) {
	gs := New(Options{})
	end := gs.BeginWrite(16)
	own, _ := gs.NewVigil(t.Context(), 16)
	other, _ := gs.NewVigil(t.Context(), 17)
	if a, b := own.Ended(t.Context(), time.Now()), other.Ended(t.Context(), time.Now()); a || !b {
		t.Errorf("ended: its own %v, another %v", a, b)
	}
	defer gs.BeginWrite(16)()
	if end(); !own.Ended(t.Context(), time.Now()) {
		t.Error("a write that began later is waited for")
	}
}
