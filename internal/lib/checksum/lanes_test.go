package checksum

import (
	"bytes"
	"crypto/md5"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"
)

// Large contents are hashed side by side, in any number and order, and some are given up half-way: each sum is its own.
func TestLargeHashersThatShareTheirWorkKeepTheirSums(t *testing.T) {
	var wg sync.WaitGroup
	for i := range 3 * lanesMax {
		wg.Go(func() {
			random := rand.New(rand.NewPCG(1, uint64(i)))
			for range 20 {
				p := make([]byte, random.IntN(300_000))
				for j := range p {
					p[j] = byte(random.Uint32())
				}
				h := NewLargeHasher(SetOf(MD5, CRC32))
				for at := 0; at < len(p); {
					n := min(len(p)-at, 1+random.IntN(100_000))
					_, _ = h.Write(p[at : at+n])
					at += n
					if random.IntN(20) == 0 {
						break // the client is gone
					}
				}
				if want := md5.Sum(p[:h.Size()]); !bytes.Equal(h.Sum(MD5).Sum, want[:]) {
					t.Errorf("%d bytes: got %x, want %x", h.Size(), h.Sum(MD5).Sum, want)
				}
				h.Close()
			}
		})
	}
	wg.Wait()
	if n := lanes.open; n != 0 {
		t.Errorf("%d are still counted", n)
	}
}

// A sum has the same value at every length of its last block.
func TestLaneSumsAtEveryLength(t *testing.T) {
	if !hasLanes {
		t.Skip("this machine has no such instructions")
	}
	p := make([]byte, 300)
	for i := range p {
		p[i] = byte(i * 7)
	}
	for n := range p {
		m := newLane()
		_, _ = m.Write(p[:n/3])
		_, _ = m.Write(p[n/3 : n])
		want := md5.Sum(p[:n])
		if got := m.Sum(nil); !bytes.Equal(got, want[:]) {
			t.Errorf("%d bytes: got %x, want %x", n, got, want)
		}
		m.close()
	}
}

// Who waits to join others, and finds that somebody else took the last lane, does not wait until they have finished.
func TestWhoFindsNoLaneLeftDoesTheWork(t *testing.T) {
	if !hasLanes {
		t.Skip("this machine has no such instructions")
	}
	var sums [lanesMax + 1]*laneMD5
	p := make([]byte, 1<<20)
	for i := range sums {
		sums[i] = newLane()
		defer sums[i].close()
	}
	give := func(m *laneMD5, inputs int) {
		for range inputs {
			m.inputs = append(m.inputs, p)
		}
		m.added = inputs
		lanes.waiting = append(lanes.waiting, m)
	}
	lanes.Lock()
	for _, m := range sums[:lanesMax-1] {
		give(m, 50)
	}
	go func() {
		lanes.Lock()
		defer lanes.Unlock()
		work(nil, func(int) bool { return false })
	}()
	for lanes.room != 1 { // they are at work, with one lane left
		lanes.Unlock()
		runtime.Gosched()
		lanes.Lock()
	}
	last := sums[lanesMax]
	give(sums[lanesMax-1], 50)
	give(last, 1)
	last.waitLocked(1)
	if len(sums[0].inputs) == 0 {
		t.Error("waited until the others had finished")
	}
	lanes.Unlock()
}

// One content by itself is hashed by crypto/md5, whose state has to be understood.
func TestLoneLaneUsesTheOrdinaryWay(t *testing.T) {
	p := bytes.Repeat([]byte("0123456789abcdef"), 1000)
	alone, together := md5Start, md5Start
	if !md5Alone(&alone, p[:md5Block]) || !md5Alone(&alone, p[md5Block:len(p)&^(md5Block-1)]) {
		t.Fatal("crypto/md5 writes its state in another form now")
	}
	if !hasLanes {
		t.Skip("this machine has no instructions to compare with")
	}
	for at := 0; at+md5Block <= len(p); at += md5Block {
		md5Together([]*md5State{&together}, [][]byte{p[at:]}, 1)
	}
	if alone != together {
		t.Errorf("got %x, want %x", alone, together)
	}
}

// BenchmarkMD5 shows what one content takes by itself and among others.
func BenchmarkMD5(b *testing.B) {
	p := make([]byte, 1<<20)
	b.Run("alone", func(b *testing.B) {
		b.SetBytes(int64(len(p)))
		for b.Loop() {
			md5.Sum(p)
		}
	})
	for _, n := range []int{1, 2, lanesMax} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			b.SetBytes(int64(n * len(p)))
			states, inputs := make([]*md5State, n), make([][]byte, n)
			for i := range states {
				states[i], inputs[i] = &md5State{}, bytes.Clone(p)
			}
			for b.Loop() {
				md5Together(states, inputs, len(p)/md5Block)
			}
		})
	}
}
