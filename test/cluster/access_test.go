//go:build cluster

package cluster

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"testing"
	"time"

	"grange/internal/netx/s3sign"
	"grange/test/cluster/chaos"
	"grange/test/cluster/fleet"
	"grange/test/cluster/s3"
)

// denial is a policy that takes objects away from everybody, the owner included.
const denial = `{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Principal":"*","Action":["s3:PutObject","s3:GetObject"],"Resource":"arn:aws:s3:::box/*"}]}`

// decision is a span of time in which objects were denied, or allowed, by what was acknowledged.
type decision struct {
	denied   bool
	from, to time.Duration
}

// try is a request for an object, and what became of it.
type try struct {
	node     int
	method   string
	from, to time.Duration
	denied   bool
}

// A policy that takes objects away, or gives them back, holds at every node for each request that begins after it was
// acknowledged, while nodes are killed, cut off and paused. Nodes decide by what they remember, so that this is not a
// matter of course.
func TestPolicyHoldsEverywhereOnceItIsAcknowledged(t *testing.T) {
	sideBySide(t, normalLoad)
	f := start(t, fleet.Config{Network: three()})
	began := time.Now()
	now := func() time.Duration { return time.Since(began) }
	client := func(n *fleet.Node) *s3.Client {
		return &s3.Client{HTTP: n.Client(), Host: n.S3(), Now: n.Now, Signer: &s3sign.Signer{
			AccessKey: fleet.AccessKey,
			SecretKey: fleet.SecretKey, Region: fleet.Region,
		}}
	}
	makeBucket(t, f, "box")

	ctx, cancel := context.WithTimeout(t.Context(), pick(20*time.Second, 3*time.Minute))
	defer cancel()
	var mu sync.Mutex
	var tries []try
	var wait sync.WaitGroup
	for _, n := range f.Nodes {
		for _, method := range []string{http.MethodPut, http.MethodGet} {
			wait.Go(func() {
				c := client(n)
				for ; ctx.Err() == nil; time.Sleep(thinkTime(5 * time.Millisecond)) { // less than a message takes
					r := try{node: n.Number, method: method, from: now()}
					request := s3.Request{Method: method, Bucket: "box", Key: fmt.Sprint(n.Number)}
					if method == http.MethodPut {
						request.Body = []byte("content")
					}
					a, err := c.Do(context.WithoutCancel(ctx), request) // so that its answer is known
					r.to, r.denied = now(), a.Code == "AccessDenied"
					if err == nil && (r.denied || a.OK() || a.Code == "NoSuchKey") { // else it is not known how it was decided
						mu.Lock()
						tries = append(tries, r)
						mu.Unlock()
					}
				}
			})
		}
	}
	faults := make(chan error, 1)
	plan := chaos.Plan(*seedFlag, chaos.Options{
		Nodes: 3, Length: pick(20*time.Second, 3*time.Minute), Gap: 2 * time.Second, Longest: 4 * time.Second,
		Kinds: []chaos.Kind{chaos.Kill, chaos.Cut, chaos.Pause, chaos.CutWay, chaos.Loss},
	})
	// it answers for the changes
	plan = slices.DeleteFunc(plan, func(f chaos.Fault) bool { return f.Node == 1 && f.Kind == chaos.Kill })
	go func() {
		r := &chaos.Runner{Fleet: f, Now: now, Log: t.Logf}
		_, err := r.Single(ctx, plan)
		faults <- err
	}()
	decisions := changePolicies(ctx, t, client(f.Node(1)), now)
	wait.Wait()
	must(t, <-faults)
	must(t, f.Mend(t.Context()))

	checked := 0
	for _, d := range decisions {
		for _, r := range tries {
			if r.from < d.from || r.to > d.to {
				continue
			}
			if checked++; r.denied != d.denied {
				t.Errorf("%s at node %d, %v to %v: denied %v, while the policy that held from %v to %v says %v", r.method, r.node,
					r.from, r.to, r.denied, d.from, d.to, d.denied)
			}
		}
	}
	t.Logf("%d changes, %d requests, %d of them wholly under one policy", len(decisions), len(tries), checked)
	if len(decisions) < 5 || checked < 50 {
		t.Error("that is too little to say anything")
	}
}

// changePolicies sets the policy and removes it by turns, until ctx ends. What a change holds for ends when the next
// one is sent. A change without an answer may come at any time, so that nothing can be said from then on.
func changePolicies(ctx context.Context, t *testing.T, c *s3.Client, now func() time.Duration) (decisions []decision) {
	for i := 0; ctx.Err() == nil; i++ {
		r := s3.Request{Method: http.MethodDelete, Bucket: "box", Query: url.Values{"policy": {""}}}
		if i%2 == 0 {
			r.Method, r.Body = http.MethodPut, []byte(denial)
		}
		if n := len(decisions); n > 0 && decisions[n-1].to == 0 {
			decisions[n-1].to = now()
		}
		a, err := c.Do(context.WithoutCancel(ctx), r)
		if err != nil || !a.OK() {
			t.Errorf("change %d: %d %s, %v", i, a.Status, a.Code, err)
			return decisions
		}
		decisions = append(decisions, decision{denied: i%2 == 0, from: now()})
		select {
		case <-ctx.Done():
		case <-time.After(400 * time.Millisecond):
		}
	}
	return slices.DeleteFunc(decisions, func(d decision) bool { return d.to == 0 })
}
