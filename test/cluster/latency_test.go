//go:build cluster

package cluster

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/internal/netx/s3sign"
	"grange/test/cluster/fleet"
	"grange/test/cluster/s3"
	"grange/test/geonet/wan"
)

// The published experiment: five nodes with round trips of 100 ms, more or less 20 ms, and one request at a time.
// (Deuxfleurs, "Benchmarking Garage against MinIO", 2022.)
const (
	geoRTT    = 100 * time.Millisecond
	geoJitter = 20 * time.Millisecond
	// settling is how long the leaderships of a new cluster are given to spread over its nodes.
	settling = 25 * time.Second
)

// others are the means in milliseconds of MinIO, measured in this very set-up, and of Garage, as published. 0: not
// known.
var others = map[string][2]int{
	"ListBuckets": {117, 1}, "PutObject": {690, 120}, "GetObject": {235, 130}, "HeadObject": {232, 0},
	"ListObjects": {345, 240}, "DeleteObject": {451, 250},
}

// measured are the operations, in the order of the table.
var measured = []string{"ListBuckets", "PutObject", "GetObject", "HeadObject", "ListObjects", "DeleteObject"}

// One request at a time, from two places: the node that leads both the system group, which knows keys and buckets, and
// the group of the bucket; and a node that leads neither. The targets of the issue are judged: at most one round trip
// for reads where the leader is and two elsewhere, one for writes where it is and two elsewhere.
func TestLatencyBetweenTowns(t *testing.T) {
	measurement(t, "geo-store", *geo)
	f := start(t, fleet.Config{Network: wan.Config{Hosts: 5, RTT: geoRTT, Jitter: geoJitter}})
	time.Sleep(settling)
	for bucket := range 20 {
		name := fmt.Sprintf("geo-%d", bucket)
		makeBucket(t, f, name)
		leader := systemLeader(t, f)
		if bucketLeader(t, f, name) != leader {
			continue
		}
		here, there := latencies{node: leader}, latencies{node: follower(t, f, leader, name)}
		for range pick(4, 30) { // by turns, since a leadership goes to where most is asked
			here.add(measure(t, here.node, name, 10, measured...))
			there.add(measure(t, there.node, name, 10, measured...))
		}
		if systemLeader(t, f) != leader || bucketLeader(t, f, name) != leader {
			t.Logf("a leader moved while bucket %s was measured", name)
			continue
		}
		t.Logf("at node %d, which leads, and at node %d, which does not\n%s", here.node.Number, there.node.Number,
			table(here, there))
		if *reads == "lease" {
			judgeLatency(t, here, 0, 1)
			judgeLatency(t, there, 0, 2)
		} else {
			judgeLatency(t, here, 1, 1)
			judgeLatency(t, there, 2, 2)
		}
		return
	}
	t.Fatal("no node stayed the leader of the system group and of a bucket's for long enough to be measured")
}

// systemLeader is the node that leads the system group, by what the nodes say.
func systemLeader(t *testing.T, f *fleet.Fleet) *fleet.Node {
	t.Helper()
	const group = 1
	for _, n := range f.Nodes {
		s, err := f.Status(t.Context(), n)
		must(t, err)
		for _, g := range s.Whole.Groups {
			if g.ID == group && g.Leader == s.Node {
				return n
			}
		}
	}
	t.Fatal("nobody leads the system group")
	return nil
}

// bucketLeader is the node that leads the group of a bucket. Clients are not told; but a put there takes one round
// trip, and elsewhere two.
func bucketLeader(t *testing.T, f *fleet.Fleet, bucket string) (leader *fleet.Node) {
	t.Helper()
	least := time.Hour
	for _, n := range f.Nodes {
		l := measure(t, n, bucket, 5, "PutObject")
		if took := l.percentile("PutObject", 0.5); took < least {
			least, leader = took, n
		}
	}
	return leader
}

// follower is a node that has a replica of the bucket's group and does not lead it: one without has to ask another one,
// and lists the bucket later.
func follower(t *testing.T, f *fleet.Fleet, leader *fleet.Node, bucket string) (best *fleet.Node) {
	t.Helper()
	least := time.Hour
	for _, n := range f.Nodes {
		if n == leader {
			continue
		}
		if took := measure(t, n, bucket, 5, "PutObject", "ListObjects").percentile("ListObjects", 0.5); took < least {
			least, best = took, n
		}
	}
	return best
}

// latencies are what a node took for each operation.
type latencies struct {
	node *fleet.Node
	took map[string][]time.Duration
}

// add takes over what was measured later.
func (l *latencies) add(more latencies) {
	if l.took == nil {
		l.took = map[string][]time.Duration{}
	}
	for op, took := range more.took {
		l.took[op] = append(l.took[op], took...)
	}
}

func (l latencies) mean(op string) time.Duration {
	var sum time.Duration
	for _, d := range l.took[op] {
		sum += d
	}
	return sum / time.Duration(max(1, len(l.took[op])))
}

func (l latencies) percentile(op string, share float64) time.Duration {
	all := slices.Sorted(slices.Values(l.took[op]))
	return all[min(len(all)-1, int(share*float64(len(all))))]
}

// judgeLatency compares the medians with a number of round trips, and three tenths of it more, or of one, for jitter
// and the work of five processes on one machine.
func judgeLatency(t *testing.T, l latencies, reads, writes int) {
	t.Helper()
	for _, op := range measured {
		trips := reads
		if op == "PutObject" || op == "DeleteObject" {
			trips = writes
		}
		if got, most := l.percentile(op, 0.5), max(time.Duration(trips)*geoRTT*13/10, geoRTT*3/10); got > most {
			t.Errorf("%s at node %d takes %v, want at most %v, which is %d round trips", op, l.node.Number,
				got.Round(time.Millisecond), most, trips)
		}
	}
}

// clientAt is a client in the town of a node.
func clientAt(n *fleet.Node) *s3.Client {
	return &s3.Client{
		HTTP: n.Client(), Host: n.S3(), Now: n.Now,
		Signer: &s3sign.Signer{AccessKey: fleet.AccessKey, SecretKey: fleet.SecretKey, Region: fleet.Region},
	}
}

// makeBucket makes a bucket through the first node.
func makeBucket(t *testing.T, f *fleet.Fleet, name string) {
	t.Helper()
	answer, err := clientAt(f.Node(1)).Do(t.Context(), s3.Request{Method: http.MethodPut, Bucket: name})
	if err != nil || !answer.OK() {
		t.Fatalf("make bucket %s: %v, %v", name, answer, err)
	}
}

// measure makes each request some times, one after the other.
func measure(t *testing.T, n *fleet.Node, bucket string, rounds int, ops ...string) latencies {
	t.Helper()
	c, l := clientAt(n), latencies{n, map[string][]time.Duration{}}
	random := rand.New(rand.NewPCG(*seedFlag, uint64(n.Number)))
	body := make([]byte, 1<<10)
	for i := range rounds {
		key := fmt.Sprintf("n%d/%06d-%d", n.Number, i, random.Uint64())
		for i := range body {
			body[i] = byte(random.Uint64())
		}
		for _, op := range ops {
			r := map[string]s3.Request{
				"ListBuckets":  {Method: http.MethodGet},
				"PutObject":    {Method: http.MethodPut, Bucket: bucket, Key: key, Body: body},
				"GetObject":    {Method: http.MethodGet, Bucket: bucket, Key: key},
				"HeadObject":   {Method: http.MethodHead, Bucket: bucket, Key: key},
				"ListObjects":  {Method: http.MethodGet, Bucket: bucket, Query: url.Values{"list-type": {"2"}, "prefix": {key}}},
				"DeleteObject": {Method: http.MethodDelete, Bucket: bucket, Key: key},
			}[op]
			began := time.Now()
			answer, err := c.Do(t.Context(), r)
			took := time.Since(began)
			if err != nil || !answer.OK() {
				t.Fatalf("%s at node %d: %v, %v", op, n.Number, answer, err)
			}
			if op == "GetObject" && string(answer.Body) != string(body) {
				t.Fatalf("node %d gave other bytes for %s", n.Number, key)
			}
			l.took[op] = append(l.took[op], took)
		}
	}
	return l
}

// table shows two nodes side by side, and what others need.
func table(near, far latencies) string {
	ms := func(d time.Duration) string { return fmt.Sprintf("%.1f", d.Seconds()*1000) }
	var b strings.Builder
	fmt.Fprintf(&b,
		"| operation, ms | mean | p50 | p99 | elsewhere: mean | p50 | p99 | MinIO: mean | Garage: mean, published |\n")
	fmt.Fprintf(&b, "| --- | --- | --- | --- | --- | --- | --- | --- | --- |\n")
	for _, op := range measured {
		words := []string{op}
		for _, l := range []latencies{near, far} {
			words = append(words, ms(l.mean(op)), ms(l.percentile(op, 0.5)), ms(l.percentile(op, 0.99)))
		}
		for _, v := range others[op] {
			words = append(words, strings.TrimPrefix(fmt.Sprint(v), "0"))
		}
		fmt.Fprintf(&b, "| %s |\n", strings.Join(words, " | "))
	}
	return b.String()
}
