//go:build cluster

package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"grange/test/cluster/fleet"
	"grange/test/cluster/s3"
	"grange/test/cluster/traffic"
)

// story is a cluster, the people who use it, and what is known to be wrong with it.
type story struct {
	t       *testing.T // of the chapter
	f       *fleet.Fleet
	load    *traffic.Load
	members []int          // nodes of the cluster
	up      []int          // those that run
	clients map[int]func() // by node: sends its clients home, and waits for their last answers
	mended  func()         // ends the watch over what the nodes say
	mending time.Time      // when that began after which all may be well
	failed  int            // requests that were told of
	typed   []string       // in this chapter
}

// disks gives the first nodes a disk of their own.
func disks(nodes int, size int64) map[int]int64 {
	all := map[int]int64{}
	for n := range nodes {
		all[n+1] = size
	}
	return all
}

// clientBuckets are the buckets that a story's clients use.
var clientBuckets = []string{"one", "two", "three", "four"}

func begin(t *testing.T, c fleet.Config) *story {
	s := &story{t: t, f: prepare(t, c), members: []int{1}, clients: map[int]func(){}, mended: func() {}}
	s.load = traffic.New(traffic.Options{
		AccessKey: fleet.AccessKey, SecretKey: fleet.SecretKey, Region: fleet.Region, Seed: *seedFlag,
		Nodes: []traffic.Node{s.client(1)}, Buckets: clientBuckets,
		Clients: 1, Round: 20 * time.Second, Rest: pick(100*time.Millisecond, 50*time.Millisecond),
	})
	// Nodes of the next test have the same addresses, buckets and keys: whoever stays writes into its history.
	t.Cleanup(func() { s.clientsGo(slices.Collect(maps.Keys(s.clients))...) })
	return s
}

// chapter tells one, and looks at everything after it. After one that fails the story ends.
func (s *story) chapter(title string, tell func(*story)) {
	whole := s.t
	defer func() { s.t = whole }()
	began := time.Now()
	ok := whole.Run(title, func(t *testing.T) {
		s.t, s.typed = t, nil
		t.Cleanup(func() {
			s.mended()
			if t.Failed() {
				s.tellFailures()
				t.Logf("what was typed:\n%s", strings.Join(s.typed, "\n"))
			}
		})
		tell(s)
		s.allIsWell()
	})
	if !ok {
		s.clientsGo(s.up...)
		whole.Fatalf("the story ends here. -cluster.keep DIR keeps the logs of all nodes")
	}
	whole.Logf("%5.1f s: %s", time.Since(began).Seconds(), title)
}

// allIsWell wants that every node says so, that no request has failed, and that what was acknowledged is there through
// each node.
func (s *story) allIsWell() {
	s.t.Helper()
	must(s.t, s.f.HealthyAs(s.t.Context(), s.nodes(s.members)...))
	busy := slices.Clone(s.up)
	s.clientsGo(busy...)
	// While clients write, a slow node may get a hint at any moment, and the cluster is rightly degraded until it has it.
	must(s.t, s.f.HealthyAs(s.t.Context(), s.nodes(s.members)...))
	for _, n := range s.members {
		s.types(n, "grange status --check")
	}
	s.hasEverything(s.members...)
	s.clientsCome(busy...)
}

// hasEverything compares all objects that were ever acknowledged, through each of the nodes. No client may be at work.
func (s *story) hasEverything(nodes ...int) {
	s.t.Helper()
	s.load.FinalAt(s.t.Context(), s.clientsOf(nodes)...)
	s.tellFailures()
	if s.failed > 0 {
		s.t.FailNow() // each failed write may have happened at any time, so the check of the history could take hours
	}
	judge(s.t, s.load.Result(), nil)
}

// tellFailures tells of the requests that failed since it last did. No node that is up may fail one, so each is an
// error.
func (s *story) tellFailures() {
	s.t.Helper()
	all := s.load.Result().Failures
	for _, f := range all[s.failed:] {
		s.t.Errorf("a request failed: %v", f)
	}
	s.failed = len(all)
}

// types runs a command at a node, as the manual says it, and gives what it printed.
func (s *story) types(node int, command string) string {
	s.t.Helper()
	out, err := s.try(node, command)
	if err != nil {
		s.t.Fatalf("%v\n%s", err, out)
	}
	return out
}

func (s *story) try(node int, command string) (string, error) {
	s.typed = append(s.typed, fmt.Sprintf("%8.1f  node %d$ %s", s.load.Now().Seconds(), node, command))
	return s.f.Node(node).Grange(s.t.Context(), strings.Fields(command)[1:]...)
}

// mends is types for a command after which all may be well.
func (s *story) mends(node int, command string) {
	s.t.Helper()
	s.mending = time.Now()
	s.types(node, command)
}

// typesUntilDone repeats a command that is refused until replicas have moved.
func (s *story) typesUntilDone(node int, command string) {
	s.t.Helper()
	began := time.Now()
	for {
		s.mending = time.Now()
		_, err := s.try(node, command)
		if err == nil {
			s.t.Logf("%q after %v", command, time.Since(began).Round(100*time.Millisecond))
			return
		}
		if time.Since(began) > 4*time.Minute {
			s.t.Fatal(err)
		}
		time.Sleep(time.Second)
	}
}

// shell runs a command that is not ours.
func (s *story) shell(command string) {
	s.t.Helper()
	s.typed = append(s.typed, "          $ "+command)
	if out, err := s.f.Node(1).Command(s.t.Context(), nil, "sh", "-c", command).CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v: %s", command, err, out)
	}
}

func (s *story) starts(nodes ...int) {
	s.t.Helper()
	for _, n := range nodes {
		must(s.t, s.f.Node(n).Start(s.t.Context()))
		s.up = append(s.up, n)
	}
}

// joins starts a node for the first time, with an invitation.
func (s *story) joins(node int, token string, place ...string) {
	s.t.Helper()
	must(s.t, s.f.Node(node).Join(s.t.Context(), token, place...))
	s.up = append(s.up, node)
	if !slices.Contains(s.members, node) {
		s.members = append(s.members, node)
	}
}

// dies kills nodes, as a power cut does.
func (s *story) dies(nodes ...int) {
	s.t.Helper()
	s.up = slices.DeleteFunc(s.up, func(n int) bool { return slices.Contains(nodes, n) })
	for _, n := range nodes {
		must(s.t, s.f.Node(n).Kill())
	}
}

func (s *story) stops(node int) {
	s.t.Helper()
	s.up = slices.DeleteFunc(s.up, func(n int) bool { return n == node })
	must(s.t, s.f.Node(node).Stop())
}

// retires takes nodes off the members, and switches off those that still run.
func (s *story) retires(nodes ...int) {
	s.t.Helper()
	s.members = slices.DeleteFunc(s.members, func(n int) bool { return slices.Contains(nodes, n) })
	for _, n := range nodes {
		if s.f.Node(n).Running() {
			s.dies(n)
		}
	}
}

// getsNewDisk makes a machine a new one.
func (s *story) getsNewDisk(node int) {
	s.t.Helper()
	must(s.t, s.f.Node(node).Wipe())
}

// notWell is the exit code of "grange status --check" for a cluster that is not healthy.
const notWell = 8

// isWrong wants that each node that is up admits soon that something is. From then on, until isMended, none may say
// "healthy" before mends, the last command of typesUntilDone, or deletes has begun: that may have mended it.
func (s *story) isWrong(what string) {
	s.t.Helper()
	up := slices.Clone(s.up)
	for _, n := range up {
		soon(s.t, fmt.Sprintf("node %d admits that %s", n, what), func() error {
			out, err := s.f.Node(n).Grange(s.t.Context(), "status", "--check")
			if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != notWell {
				return fmt.Errorf("%w: %s", err, out)
			}
			findings, _, _ := strings.Cut(out, "\n\n")
			s.t.Logf("%s, and node %d says:\n%s", what, n, findings)
			return nil
		})
	}
	type healthy struct {
		at   time.Time
		node int
		said string
	}
	s.mending = time.Time{}
	ctx, end := context.WithCancel(s.t.Context())
	heard := make(chan []healthy)
	go func() {
		var all []healthy
		for i := 0; ctx.Err() == nil; i++ {
			n := up[i%len(up)]
			if out, err := s.f.Node(n).Grange(ctx, "status", "--check"); err == nil && ctx.Err() == nil {
				all = append(all, healthy{time.Now(), n, out})
			}
			time.Sleep(time.Second)
		}
		heard <- all
	}()
	s.mended = sync.OnceFunc(func() {
		end()
		for _, h := range <-heard {
			if s.mending.IsZero() || h.at.Before(s.mending) {
				s.t.Errorf("%s, and node %d says:\n%s", what, h.node, h.said)
			}
		}
	})
}

// isMended ends what isWrong began.
func (s *story) isMended() { s.mended() }

// saysNoMore waits until a node's status does not have a text any more.
func (s *story) saysNoMore(node int, text string, patience time.Duration) {
	s.t.Helper()
	for end := time.Now().Add(patience); ; time.Sleep(time.Second) {
		out, _ := s.f.Node(node).Grange(s.t.Context(), "status") // one that does not answer says nothing
		switch {
		case out != "" && !strings.Contains(out, text):
			return
		case time.Now().After(end):
			s.t.Fatalf("node %d still says %q after %v:\n%s", node, text, patience, out)
		}
	}
}

// works waits until some nodes take a write and give it back.
func (s *story) works(nodes ...int) {
	s.t.Helper()
	for _, n := range nodes {
		soon(s.t, fmt.Sprintf("write at node %d", n), func() error { return s.writes(n) })
	}
}

// reads waits until a node answers a read. It needs some seconds to be sure that nobody leads.
func (s *story) reads(node int) {
	s.t.Helper()
	soon(s.t, fmt.Sprintf("read at node %d", node), func() error {
		return s.asks(node, s3.Request{Method: http.MethodGet, Bucket: "one", Key: "works"})
	})
}

// writes tries a write of more than what fits into an index record.
func (s *story) writes(node int) error {
	body := bytes.Repeat([]byte("it works "), 10_000)
	return s.asks(node, s3.Request{Method: http.MethodPut, Bucket: "one", Key: "works", Body: body})
}

// asks makes a request that may hang.
func (s *story) asks(node int, r s3.Request) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), 5*time.Second)
	defer cancel()
	a, err := clientAt(s.f.Node(node)).Do(ctx, r)
	if err == nil && !a.OK() {
		err = errors.New(a.String())
	}
	return err
}

// refusesWrites allows for the half second in which a node has not heard yet that others are full. What it takes
// meanwhile goes into their reserve.
func (s *story) refusesWrites(nodes ...int) {
	s.t.Helper()
	for _, n := range nodes {
		err := s.writes(n)
		for tries := 0; err == nil && tries < 20; tries++ {
			time.Sleep(250 * time.Millisecond)
			err = s.writes(n)
		}
		if err == nil || !strings.HasPrefix(err.Error(), "507") {
			s.t.Errorf("a write at node %d: %v, want that it is refused with 507", n, err)
		}
	}
}

// fillsBucket puts objects of 10 MiB into a new bucket, and tells whether there was room for all.
func (s *story) fillsBucket(node int, bucket string, count int) bool {
	s.t.Helper()
	makeBucket(s.t, s.f, bucket)
	film, random := make([]byte, 10<<20), rand.NewChaCha8([32]byte{})
	for i := range count {
		_, _ = random.Read(film) // never fails
		r := s3.Request{Method: http.MethodPut, Bucket: bucket, Key: fmt.Sprint(i), Body: film}
		a, err := clientAt(s.f.Node(node)).Do(s.t.Context(), r)
		switch {
		case err == nil && a.OK():
		case err == nil && a.Status == http.StatusInsufficientStorage:
			s.t.Logf("%s took %d MiB", bucket, i*len(film)>>20)
			return false
		default:
			s.t.Fatalf("upload to %s: %v, %v", bucket, a, err)
		}
	}
	return true
}

// deletes empties a bucket.
func (s *story) deletes(node int, bucket string) {
	s.t.Helper()
	s.mending = time.Now()
	c := clientAt(s.f.Node(node))
	list := s3.Request{Method: http.MethodGet, Bucket: bucket, Query: map[string][]string{"list-type": {"2"}}}
	a, err := c.Do(s.t.Context(), list)
	must(s.t, err)
	objects, err := s3.Listing(a)
	must(s.t, err)
	for _, o := range objects {
		a, err := c.Do(s.t.Context(), s3.Request{Method: http.MethodDelete, Bucket: bucket, Key: o.Key})
		if err != nil || !a.OK() {
			s.t.Fatalf("delete %s in %s: %v, %v", o.Key, bucket, a, err)
		}
	}
}

// timePasses lets the clients work.
func (s *story) timePasses() { time.Sleep(pick(3*time.Second, 30*time.Second)) }

// clientsCome lets clients work through some nodes, those that do not yet.
func (s *story) clientsCome(nodes ...int) {
	s.t.Helper()
	must(s.t, s.load.MakeBuckets(s.t.Context()))
	for _, n := range nodes {
		if s.clients[n] != nil {
			continue
		}
		ctx, enough := context.WithCancel(context.Background())
		gone := make(chan struct{})
		go func() {
			defer close(gone)
			s.load.RunAt(ctx, s.client(n))
		}()
		s.clients[n] = func() {
			enough()
			<-gone
		}
	}
}

// clientsGo sends the clients of some nodes home, and waits for their last answers.
func (s *story) clientsGo(nodes ...int) {
	for _, n := range nodes {
		if leave := s.clients[n]; leave != nil {
			leave()
			delete(s.clients, n)
		}
	}
}

func (s *story) client(node int) traffic.Node {
	n := s.f.Node(node)
	return traffic.Node{Number: node, Host: n.S3(), HTTP: n.Client(), Now: n.Now}
}

func (s *story) clientsOf(nodes []int) (all []traffic.Node) {
	for _, n := range nodes {
		all = append(all, s.client(n))
	}
	return all
}

func (s *story) nodes(numbers []int) (all []*fleet.Node) {
	for _, n := range numbers {
		all = append(all, s.f.Node(n))
	}
	return all
}
