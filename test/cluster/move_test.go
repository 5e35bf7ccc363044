//go:build cluster

package cluster

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"grange/test/cluster/fleet"
	"grange/test/cluster/s3"
	"grange/test/geonet/wan"
)

// Three machines are set up on one table, get a new router there, and are carried to three homes, of which one has a
// router that forwards nothing. Each time all of them have other addresses at once, and none was told of the others'
// beforehand.
func TestClusterThatIsCarriedHomeComesUpAgain(t *testing.T) {
	longFormOnly(t, "extends a chapter of TestLifeOfACluster")
	f := prepare(t, fleet.Config{Network: three(), AsInstalled: true})
	all := []int{1, 2, 3}
	must(t, f.Net.Gather("192.168.7", all...))
	must(t, f.Form(t.Context()))
	must(t, f.Settled(t.Context()))
	kept := map[string]string{}
	write := func(node int, key string) {
		t.Helper()
		kept[key] = strings.Repeat(key+" ", 20_000)
		if a, err := clientAt(f.Node(node)).Do(t.Context(),
			s3.Request{Method: http.MethodPut, Bucket: "moved", Key: key, Body: []byte(kept[key])}); err != nil || !a.OK() {
			t.Fatalf("write at node %d: %v, %v", node, a, err)
		}
	}
	compare := func(nodes ...int) {
		t.Helper()
		for _, n := range nodes {
			for key, want := range kept {
				soon(t, fmt.Sprintf("read %q at node %d", key, n), func() error {
					a, err := clientAt(f.Node(n)).Do(t.Context(),
						s3.Request{Method: http.MethodGet, Bucket: "moved", Key: key})
					if err == nil && string(a.Body) != want {
						err = fmt.Errorf("%v", a)
					}
					return err
				})
			}
		}
	}
	makeBucket(t, f, "moved")
	write(1, "in the first room")

	stopAll(t, f)
	must(t, f.Net.Gather("192.168.8", 3, 1, 2)) // a new router, which gives out other numbers
	began := time.Now()
	startAll(t, f)
	compare(all...)
	t.Logf("with a new router the cluster is up after %v, by itself", time.Since(began).Round(time.Millisecond))
	write(2, "with the new router")

	stopAll(t, f)
	must(t, f.Net.Scatter(all...))
	f.Net.Shut(3)
	startAll(t, f)
	if s, err := f.Status(t.Context(), f.Node(1)); err != nil || up(s) != 1 {
		t.Errorf("the first node reaches %d nodes that nobody told it of: %v", up(s), err)
	}
	began = time.Now()
	out, err := f.Node(1).Grange(t.Context(), "node", "connect", wan.Address(2))
	must(t, err)
	t.Log(strings.TrimSpace(out))
	compare(1, 2)
	t.Logf("in two homes the cluster is up %v after one command", time.Since(began).Round(time.Millisecond))
	if out, err := f.Node(2).Grange(t.Context(), "node", "connect", wan.Address(3)); err == nil {
		t.Errorf("a node behind a closed router was reached: %s", out)
	} else {
		t.Log(err)
	}
	out, err = f.Node(3).Grange(t.Context(), "node", "connect", wan.Address(1))
	must(t, err)
	t.Log(strings.TrimSpace(out))
	compare(3)
	write(3, "at home")
	compare(all...)
	must(t, f.Settled(t.Context()))
	soon(t, "tell both sides of the router that forwards nothing", func() error {
		for _, want := range []string{
			"no other node can connect to this one", "no address of the node answers", "other nodes can connect to this one",
		} {
			if !strings.Contains(f.Tails(1000), want) {
				return fmt.Errorf("no log says that %s", want)
			}
		}
		return nil
	})
}

// soon repeats what may fail while a cluster finds together.
func soon(t *testing.T, what string, try func() error) {
	t.Helper()
	var err error
	for began := time.Now(); time.Since(began) < 2*time.Minute; fleet.Backoff(t.Context(), began) {
		if err = try(); err == nil {
			return
		}
	}
	t.Fatalf("%s: %v", what, err)
}

// stopAll pulls all plugs.
func stopAll(t *testing.T, f *fleet.Fleet) {
	t.Helper()
	for _, n := range f.Nodes {
		must(t, n.Kill())
	}
}

func startAll(t *testing.T, f *fleet.Fleet) {
	t.Helper()
	for _, n := range f.Nodes {
		must(t, n.Start(t.Context()))
	}
}

// up counts the nodes that one reaches, itself included. A home router forwards nothing until somebody tells it to. A
// machine behind one joins all the same, takes copies and votes, as long as the others can be reached.
func TestMachineBehindAClosedRouterJoinsFromAnotherHome(t *testing.T) {
	longFormOnly(t, "a further way to join")
	f := prepare(t, fleet.Config{Network: three(), AsInstalled: true})
	f.Net.Shut(3)
	must(t, f.Form(t.Context()))
	must(t, f.Settled(t.Context()))
	makeBucket(t, f, "shut")
	body := []byte(strings.Repeat("through a closed door ", 50_000))
	for _, n := range f.Nodes {
		r := s3.Request{Method: http.MethodPut, Bucket: "shut", Key: fmt.Sprint(n.Number), Body: body}
		if a, err := clientAt(n).Do(t.Context(), r); err != nil || !a.OK() {
			t.Errorf("write at node %d: %v, %v", n.Number, a, err)
		}
	}
	must(t, f.Node(1).Kill()) // the one behind the router is needed for a majority now
	for _, n := range f.Nodes[1:] {
		for key := range 3 {
			soon(t, fmt.Sprintf("read %d at node %d", key+1, n.Number), func() error {
				a, err := clientAt(n).Do(t.Context(),
					s3.Request{Method: http.MethodGet, Bucket: "shut", Key: fmt.Sprint(key + 1)})
				if err == nil && string(a.Body) != string(body) {
					err = fmt.Errorf("%v", a)
				}
				return err
			})
		}
	}
}

func up(s fleet.Status) (n int) {
	for _, m := range s.Whole.Nodes {
		if m.Up {
			n++
		}
	}
	return n
}
