package remote

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"grange/internal/cluster/block"
	"grange/internal/lib/id"
)

func FuzzHeads(f *testing.F) {
	addr := block.Address{Bucket: 7, Hash: id.Hash{1, 2, 3}}
	f.Add(putHead{addr: addr, epoch: 9, size: block.SizeMax}.encode())
	f.Add(readHead{addr: addr, off: 5 << 20, size: 100}.encode())
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		if h, err := decodePutHead(b); err == nil && (!bytes.Equal(h.encode(), b) || h.size > block.SizeMax) {
			t.Errorf("%x is written as %x", b, h.encode())
		}
		if h, err := decodeReadHead(b); err == nil && (!bytes.Equal(h.encode(), b) || h.size > block.SizeMax || h.off < 0) {
			t.Errorf("%x is written as %x", b, h.encode())
		}
		if o, err := decodeOutcome(b); err == nil && !bytes.Equal(o.encode(), b) {
			t.Errorf("%x is written as %x", b, o.encode())
		}
	})
}

func FuzzChunks(f *testing.F) {
	chunk := func(kind chunkKind, content string) []byte {
		b := append(make([]byte, chunkHeadSize), content...)
		putChunkHead(b, kind)
		return b
	}
	f.Add(chunk(chunkData, "content"))
	f.Add(append(chunk(chunkData, "content"), chunk(chunkError, "block/corrupt")...))
	f.Add(chunk(chunkError, ""))
	f.Fuzz(func(t *testing.T, b []byte) {
		c := NewClient(nil, nil)
		dst := make([]byte, 64)
		n, err := c.readChunks(bytes.NewReader(b), dst)
		if n < 0 || n > len(dst) || err != nil && n != 0 {
			t.Errorf("got %d bytes and %v", n, err)
		}
		if err == nil && n > 0 && !bytes.Contains(b, dst[:1]) {
			t.Error("got bytes that were not sent")
		}
	})
}

func TestDamagedChunkIsRefused(t *testing.T) {
	whole := append(make([]byte, chunkHeadSize), "some content"...)
	putChunkHead(whole, chunkData)
	for i := range whole {
		damaged := bytes.Clone(whole)
		damaged[i] ^= 0x10
		c := NewClient(nil, nil)
		if n, err := c.readChunks(bytes.NewReader(damaged), make([]byte, 100)); err == nil {
			t.Errorf("damage in byte %d: got %d bytes and no error", i, n)
		}
		if i == 0 {
			continue
		}
		if n, err := c.readChunks(bytes.NewReader(whole[:i]), make([]byte, 100)); err == nil {
			t.Errorf("cut after %d bytes: got %d bytes and no error", i, n)
		}
	}
}

// gateTest makes claims that note when they were granted.
type gateTest struct {
	t       *testing.T
	gate    *gate
	granted []string
}

func (g *gateTest) claim(ctx context.Context, name string, from id.Node, size int64) {
	go func() {
		if err := g.gate.acquire(ctx, from, size); err == nil {
			g.granted = append(g.granted, name)
		}
	}()
	synctest.Wait()
}

func (g *gateTest) want(names ...string) {
	g.t.Helper()
	synctest.Wait()
	if len(names) != len(g.granted) {
		g.t.Fatalf("granted: %v, want %v", g.granted, names)
	}
	for i, n := range names {
		if g.granted[i] != n {
			g.t.Fatalf("granted: %v, want %v", g.granted, names)
		}
	}
}

func TestMemoryIsSharedByTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, c := id.Node{'a'}, id.Node{'b'}, id.Node{'c'}
		g := &gateTest{t: t, gate: newGate(8)}
		ctx := t.Context()
		g.claim(ctx, "a1", a, 3)
		g.claim(ctx, "a2", a, 3) // more than half for one
		g.want("a1")
		g.claim(ctx, "b1", b, 4)
		g.want("a1", "b1") // although a waits
		g.claim(ctx, "b2", b, 4)
		g.claim(ctx, "b3", b, 1)
		g.claim(ctx, "c1", c, 2)
		g.want("a1", "b1") // one byte is free
		g.gate.release(a, 3)
		g.want("a1", "b1", "a2")
		g.gate.release(b, 4)
		g.want("a1", "b1", "a2", "b2") // before c, since b has waited longer
		g.gate.release(a, 3)
		g.want("a1", "b1", "a2", "b2", "c1") // b may have no more
		g.gate.release(b, 4)
		g.want("a1", "b1", "a2", "b2", "c1", "b3")
		g.gate.release(c, 2)
		g.gate.release(b, 1)
		if g.gate.held() != 0 || len(g.gate.mu.nodes) != 0 || len(g.gate.mu.turns) != 0 {
			t.Errorf("something is left: %+v", &g.gate.mu.nodes)
		}
	})
}

func TestSmallClaimsDoNotOvertakeALargeOneForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := id.Node{'a'}, id.Node{'b'}
		g := &gateTest{t: t, gate: newGate(8)}
		g.claim(t.Context(), "a1", a, 2)
		g.claim(t.Context(), "a2", a, 1)
		g.claim(t.Context(), "c1", id.Node{'c'}, 2)
		g.claim(t.Context(), "b1", b, 4)
		g.claim(t.Context(), "a3", a, 1)
		g.want("a1", "a2", "c1") // 3 are free, but it is b's turn
		g.gate.release(a, 1)
		g.want("a1", "a2", "c1", "b1")
	})
}

func TestAbandonedClaimLetsOthersThrough(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := id.Node{'a'}, id.Node{'b'}
		g := &gateTest{t: t, gate: newGate(8)}
		g.claim(t.Context(), "a1", a, 3)
		g.claim(t.Context(), "c1", id.Node{'c'}, 2)
		ctx, cancel := context.WithCancel(t.Context())
		g.claim(ctx, "b1", b, 4)
		g.claim(t.Context(), "d1", id.Node{'d'}, 3)
		g.want("a1", "c1")
		cancel()
		g.want("a1", "c1", "d1")
		if err := g.gate.acquire(ctx, b, 4); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want context.Canceled", err)
		}
		g.gate.release(a, 3)
		g.gate.release(id.Node{'c'}, 2)
		g.gate.release(id.Node{'d'}, 3)
		if g.gate.held() != 0 || len(g.gate.mu.nodes) != 0 {
			t.Errorf("something is left: %v", g.gate.mu.nodes)
		}
	})
}
