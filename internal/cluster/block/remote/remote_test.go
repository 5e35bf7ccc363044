package remote_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/iotest"

	"grange/internal/cluster/block"
	"grange/internal/cluster/block/blocktest"
	blockmem "grange/internal/cluster/block/mem"
	"grange/internal/cluster/block/remote"
	"grange/internal/lib/id"
	"grange/internal/raft/transport/mem"
)

var (
	here  = id.Node{1}
	there = id.Node{2}
)

// pair is a client, and the store behind the server that it asks.
func pair(t testing.TB, store block.Store) (*remote.Client, *remote.Server) {
	t.Helper()
	net := mem.New()
	net.SetErrorCodes(remote.ErrorCodes())
	server := remote.NewServer(store, remote.Options{})
	net.Join(there, server.Handlers()).ServeStreams(server.Streams())
	end := net.Join(here, nil)
	return remote.NewClient(end, end), server
}

// over is another node's store by its calls: what the suite sees of it.
type over struct {
	*remote.Client
	local block.Store
}

func (o over) Put(ctx context.Context, addr block.Address, epoch block.Epoch, data []byte) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	_, err := o.Client.Put(ctx, there, addr, epoch, len(data), bytes.NewReader(data))
	return err
}

func (o over) ReadAt(ctx context.Context, addr block.Address, dst []byte, off int64) (int, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	return o.Client.ReadAt(ctx, there, addr, dst, off, nil)
}

func (o over) Stat(ctx context.Context, addr block.Address) (block.Info, error) {
	if err := ctx.Err(); err != nil {
		return block.Info{}, err
	}
	return o.Client.Stat(ctx, there, addr)
}

func (o over) Delete(ctx context.Context, addr block.Address, condemned block.Epoch) error {
	return o.Client.Delete(ctx, there, addr, condemned)
}

func (o over) Each(ctx context.Context, from id.Hash, f func(block.Info) bool) error {
	return o.local.Each(ctx, from, f)
}

func TestSuite(t *testing.T) {
	blocktest.Run(t, func(t *testing.T) block.Store {
		local := blockmem.New()
		client, _ := pair(t, local)
		return over{client, local}
	})
}

// failing is a store whose methods fail.
type failing struct {
	block.Store
	err error
}

func (f failing) Put(context.Context, block.Address, block.Epoch, []byte) error { return f.err }

func (f failing) ReadAt(context.Context, block.Address, []byte, int64) (int, error) {
	return 0, f.err
}

func (f failing) Stat(context.Context, block.Address) (block.Info, error) { return block.Info{}, f.err }

func (f failing) Delete(context.Context, block.Address, block.Epoch) error { return f.err }

func TestErrorsOfTheOtherStoreKeepTheirKind(t *testing.T) {
	ctx, data := t.Context(), []byte("data")
	addr := blocktest.Addr(1, data)
	for _, want := range []error{block.ErrNotFound, block.ErrCorrupt, block.ErrNoSpace, block.ErrReadOnly} {
		s := failing{err: want}
		client, _ := pair(t, s)
		o := over{client, s}
		_, readErr := o.ReadAt(ctx, addr, make([]byte, 3), 0)
		_, statErr := o.Stat(ctx, addr)
		for what, err := range map[string]error{
			"put": o.Put(ctx, addr, 1, data), "read": readErr, "stat": statErr, "delete": o.Delete(ctx, addr, 1),
		} {
			if !errors.Is(err, want) {
				t.Errorf("%s: %v arrives as %v", what, want, err)
			}
		}
	}
}

func TestContentThatDoesNotMatchIsNotStored(t *testing.T) {
	data := blocktest.Data(1, 100_000)
	addr := blocktest.Addr(1, data)
	damaged := bytes.Clone(data)
	damaged[77_777] ^= 4
	tests := map[string]struct {
		size int
		body io.Reader
		want error // nil: any
	}{
		"a bit differs":                {len(data), bytes.NewReader(damaged), remote.ErrMismatch},
		"the end is missing":           {len(data), bytes.NewReader(data[:len(data)-1]), nil},
		"there is more than announced": {len(data) - 1, bytes.NewReader(data), remote.ErrMalformed},
		"the sender breaks off": {len(data), io.MultiReader(bytes.NewReader(data[:5]),
			iotest.ErrReader(io.ErrClosedPipe)), nil},
		"another block is sent": {5, strings.NewReader("other"), remote.ErrMismatch},
		"the block is larger than can be": {
			block.SizeMax + 1, bytes.NewReader(make([]byte, block.SizeMax+1)),
			remote.ErrMalformed,
		},
	}
	for name, c := range tests {
		t.Run(name, func(t *testing.T) {
			store := blockmem.New()
			client, server := pair(t, store)
			_, err := client.Put(t.Context(), there, addr, 1, c.size, c.body)
			if err == nil || c.want != nil && !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v", err, c.want)
			}
			if _, err := store.Stat(t.Context(), addr); !errors.Is(err, block.ErrNotFound) {
				t.Errorf("got %v, want no copy", err)
			}
			if s := server.Stats(); s.PutBytes != 0 || s.Stored != 0 {
				t.Errorf("got %+v, want no memory in use", s)
			}
		})
	}
}

func TestCopyThatIsThereIsNotSent(t *testing.T) {
	ctx, data := t.Context(), blocktest.Data(1, 100_000)
	addr := blocktest.Addr(1, data)
	store := blockmem.New()
	client, server := pair(t, store)
	if held, err := client.Raise(ctx, there, addr, 3); held || err != nil {
		t.Errorf("raise of a missing block: %v, %v", held, err)
	}
	if err := store.Put(ctx, addr, 3, data); err != nil {
		t.Fatal(err)
	}
	for _, epoch := range []block.Epoch{2, 3, 7} {
		held, err := client.Put(ctx, there, addr, epoch, len(data), iotest.ErrReader(errors.New("was read")))
		if !held || err != nil {
			t.Errorf("put with epoch %d: %v, %v, want it held", epoch, held, err)
		}
	}
	if held, err := client.Raise(ctx, there, addr, 9); !held || err != nil {
		t.Errorf("raise: %v, %v, want it held", held, err)
	}
	if info, err := store.Stat(ctx, addr); err != nil || info.Epoch != 9 {
		t.Errorf("got %+v, %v, want epoch 9", info, err)
	}
	if s := server.Stats(); s.Held != 4 || s.Received != 0 || s.PutBytes != 0 {
		t.Errorf("got %+v, want 4 held and no bytes", s)
	}
}

// forgetful deletes the block as soon as somebody has looked it up.
type forgetful struct{ block.Store }

func (f forgetful) Stat(ctx context.Context, addr block.Address) (block.Info, error) {
	info, err := f.Store.Stat(ctx, addr)
	return info, errors.Join(err, f.Delete(ctx, addr, ^block.Epoch(0)))
}

func TestCopyThatIsDeletedDuringThePutIsSentAfterAll(t *testing.T) {
	ctx, data := t.Context(), blocktest.Data(1, 100_000)
	addr := blocktest.Addr(1, data)
	store := forgetful{blockmem.New()}
	if err := store.Put(ctx, addr, 1, data); err != nil {
		t.Fatal(err)
	}
	client, _ := pair(t, store)
	held, err := client.Put(ctx, there, addr, 2, len(data), bytes.NewReader(data))
	if held || err != nil {
		t.Errorf("got %v, %v, want it taken", held, err)
	}
	if got, err := blocktest.Read(ctx, store, addr, len(data)); err != nil || !bytes.Equal(got, data) {
		t.Errorf("got %d bytes, %v", len(got), err)
	}
}

// tearing is a store that fails in the middle of a block.
type tearing struct{ block.Store }

func (s tearing) ReadAt(ctx context.Context, addr block.Address, dst []byte, off int64) (int, error) {
	if off >= 512<<10 {
		return 0, block.ErrCorrupt
	}
	return s.Store.ReadAt(ctx, addr, dst, off)
}

func TestErrorInTheMiddleOfAReadKeepsItsKind(t *testing.T) {
	data := blocktest.Data(1, 1<<20)
	addr := blocktest.Addr(1, data)
	store := tearing{blockmem.New()}
	if err := store.Put(t.Context(), addr, 1, data); err != nil {
		t.Fatal(err)
	}
	client, server := pair(t, store)
	progress := 0
	_, err := client.ReadAt(t.Context(), there, addr, make([]byte, len(data)), 0, func() { progress++ })
	if !errors.Is(err, block.ErrCorrupt) || progress == 0 {
		t.Errorf("got %v after %d signs of progress, want ErrCorrupt", err, progress)
	}
	if s := server.Stats(); s.ReadBytes != 0 {
		t.Errorf("got %+v, want no memory in use", s)
	}
}

func TestMessagesThatNoNodeSendsAreRefused(t *testing.T) {
	net := mem.New()
	net.SetErrorCodes(remote.ErrorCodes())
	server := remote.NewServer(blockmem.New(), remote.Options{})
	net.Join(there, server.Handlers()).ServeStreams(server.Streams())
	end := net.Join(here, nil)
	for _, method := range []string{remote.MethodRaise, remote.MethodStat, remote.MethodDelete} {
		for name, c := range map[string]struct {
			request []byte
			want    error
		}{
			"no protobuf":     {[]byte{0xff}, remote.ErrMalformed},
			"no version":      {nil, remote.ErrVersion},
			"a later version": {[]byte{8, 2}, remote.ErrVersion},
		} {
			if _, err := end.Call(t.Context(), there, method, c.request); !errors.Is(err, c.want) {
				t.Errorf("%s with %s: got %v, want %v", method, name, err, c.want)
			}
		}
	}
	for _, method := range []string{remote.MethodRaise, remote.MethodStat} {
		if _, err := end.Call(t.Context(), there, method, []byte{8, 1}); !errors.Is(err, remote.ErrMalformed) {
			t.Errorf("%s without a hash: got %v, want ErrMalformed", method, err)
		}
	}
	for _, method := range []string{remote.MethodPut, remote.MethodRead} {
		for want, head := range map[error][]byte{
			remote.ErrMalformed: {1, 0, 0}, remote.ErrVersion: append([]byte{2}, make([]byte, 63)...),
		} {
			if _, _, err := end.CallStream(t.Context(), there, method, head, nil); !errors.Is(err, want) {
				t.Errorf("%s with head %x: got %v, want %v", method, head, err, want)
			}
		}
	}
}

func TestSmallContentDoesNotWaitBehindLargeOnesOfTheSameNode(t *testing.T) {
	store := blockmem.New()
	client, server := pair(t, store)
	large := blocktest.Data(1, block.SizeMax)
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	for range 20 { // more than there is memory for; none of them is ever sent whole
		wg.Go(func() {
			r, w := io.Pipe()
			context.AfterFunc(ctx, func() { _ = w.CloseWithError(context.Canceled) })
			if _, err := client.Put(ctx, there, blocktest.Addr(1, large), 1, len(large), r); err == nil {
				t.Error("a put without content succeeded")
			}
		})
	}
	for server.Stats().PutBytes < 3*block.SizeMax {
		runtime.Gosched()
	}
	small := blocktest.Data(3, 100_000)
	if _, err := client.Put(t.Context(), there, blocktest.Addr(1, small), 1, len(small),
		bytes.NewReader(small)); err != nil {
		t.Error(err)
	}
	cancel()
	wg.Wait()
	if got := server.Stats().PutBytes; got != 0 {
		t.Errorf("%d bytes of memory are in use, want none", got)
	}
}
