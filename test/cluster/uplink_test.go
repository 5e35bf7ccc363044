//go:build cluster

package cluster

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"grange/internal/netx/s3sign"
	"grange/test/cluster/fleet"
	"grange/test/geonet/wan"
)

// The lines of a home: what goes up is the bottleneck.
const (
	uplinkMbit   = 100
	uplinkShare  = 0.9       // of the line that a large object must use
	memoryMax    = 512 << 20 // of each node, in bytes
	remoteCopies = 2
)

// A large object goes up at one node and to two other towns over one uplink. How much of the uplink that uses is
// compared with what plain TCP connections to the same two towns reach in the same network, since that is the most that
// anything could.
func TestUplinkBetweenTownsIsUsed(t *testing.T) {
	measurement(t, "test-long", *geo || *full)
	c := fleet.Config{Network: wan.Config{Hosts: 3, RTT: 50 * time.Millisecond, UplinkMbit: uplinkMbit}}
	f := start(t, c)
	size := int64(pick(256<<20, 1<<30))
	plain := plainTCP(t, f, 64<<20)
	t.Logf("plain TCP from node 1 to both other towns carries %.1f Mbit/s over its uplink of %d", plain, uplinkMbit)

	makeBucket(t, f, "large")
	sentBefore, err := f.Node(1).Sent()
	must(t, err)
	began := time.Now()
	want := putLarge(t, f.Node(1), size)
	took := time.Since(began)
	sent, err := f.Node(1).Sent()
	must(t, err)
	share := float64(sent-sentBefore) * 8 / took.Seconds() / (uplinkMbit * 1e6)
	t.Logf("putting %d MiB took %v, %.1f MB/s; meanwhile %d MiB went up the line, %.0f %% of it (plain TCP: %.0f %%)",
		size>>20, took.Round(time.Millisecond), float64(size)/1e6/took.Seconds(), (sent-sentBefore)>>20, 100*share,
		plain/uplinkMbit*100)
	must(t, f.Healthy(t.Context()))
	whole := time.Since(began)
	t.Logf("all %d copies were there and proven after %v", remoteCopies+1, whole.Round(time.Millisecond))
	for _, n := range f.Nodes {
		peak, err := n.PeakMemory()
		must(t, err)
		t.Logf("node %d used at most %d MiB", n.Number, peak>>20)
		if peak > memoryMax {
			t.Errorf("node %d used %d MiB, want at most %d", n.Number, peak>>20, memoryMax>>20)
		}
	}
	if share < uplinkShare {
		t.Errorf("the put used %.0f %% of the uplink, want %.0f %%", 100*share, 100*uplinkShare)
	}
	if got := getLarge(t, f.Node(3)); got != want {
		t.Error("the object came back with other bytes in another town")
	}
}

// plainTCP sends bytes from the first host to both others at the same time, and gives the rate in Mbit/s.
func plainTCP(t *testing.T, f *fleet.Fleet, size int) float64 {
	t.Helper()
	var all sync.WaitGroup
	errs := make(chan error, 4)
	var conns []net.Conn
	for host := 2; host <= 3; host++ {
		var l net.Listener
		must(t, f.Net.In(host, func() (err error) {
			l, err = new(net.ListenConfig).Listen(t.Context(), "tcp", wan.Address(host)+":5001")
			return err
		}))
		defer l.Close()
		all.Go(func() {
			c, err := l.Accept()
			if err == nil {
				_, err = io.Copy(io.Discard, c)
				_ = c.Close()
			}
			errs <- err
		})
		must(t, f.Net.In(1, func() error {
			c, err := new(net.Dialer).DialContext(t.Context(), "tcp", wan.Address(host)+":5001")
			conns = append(conns, c)
			return err
		}))
	}
	began := time.Now()
	for _, c := range conns {
		all.Go(func() {
			_, err := io.Copy(c, io.LimitReader(endless{}, int64(size)))
			_ = c.(*net.TCPConn).CloseWrite()
			_, _ = c.Read(make([]byte, 1)) // the other side closes when it has all
			errs <- err
		})
	}
	all.Wait()
	took := time.Since(began)
	for range 2 * len(conns) {
		must(t, <-errs)
	}
	return float64(size*len(conns)) * 8 / took.Seconds() / 1e6
}

// endless is zeros.
type endless struct{}

func (endless) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}

// putLarge puts random bytes at once, and gives their digest.
func putLarge(t *testing.T, n *fleet.Node, size int64) (sum [sha256.Size]byte) {
	t.Helper()
	var seed [32]byte
	copy(seed[:], fmt.Sprint(*seedFlag))
	h := sha256.New()
	body := io.TeeReader(io.LimitReader(rand.NewChaCha8(seed), size), h)
	resp := large(t, n, http.MethodPut, io.NopCloser(body), size)
	defer resp.Body.Close()
	said, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("put: %s %s %v", resp.Status, said, err)
	}
	return [sha256.Size]byte(h.Sum(nil))
}

func getLarge(t *testing.T, n *fleet.Node) [sha256.Size]byte {
	t.Helper()
	resp := large(t, n, http.MethodGet, http.NoBody, 0)
	defer resp.Body.Close()
	h := sha256.New()
	began := time.Now()
	size, err := io.Copy(h, resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("get: %s %v", resp.Status, err)
	}
	t.Logf("node %d gave %d MiB in %v", n.Number, size>>20, time.Since(began).Round(time.Millisecond))
	return [sha256.Size]byte(h.Sum(nil))
}

// large makes a request for the large object.
func large(t *testing.T, n *fleet.Node, method string, body io.ReadCloser, size int64) *http.Response {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
	t.Cleanup(cancel)
	req, err := http.NewRequestWithContext(ctx, method, n.URL()+"/large/object", body)
	must(t, err)
	req.ContentLength = size
	signer := &s3sign.Signer{AccessKey: fleet.AccessKey, SecretKey: fleet.SecretKey, Region: fleet.Region}
	authorization, date := signer.Header(method, n.S3(), "/large/object", "", s3sign.UnsignedPayload, n.Now())
	req.Header.Set("Authorization", authorization)
	req.Header.Set("X-Amz-Date", date)
	req.Header.Set("X-Amz-Content-Sha256", s3sign.UnsignedPayload)
	resp, err := n.Client().Do(req)
	must(t, err)
	return resp
}
