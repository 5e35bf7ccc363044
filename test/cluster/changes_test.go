//go:build cluster

package cluster

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/internal/netx/s3sign"
	"grange/test/cluster/fleet"
	"grange/test/geonet/wan"
)

// How long after its acknowledgement everybody has to know of a change.
const (
	tellMost = geoRTT + 20*time.Millisecond
	// tellMostAfar is for nodes without a replica: one that has one tells them, and then is asked.
	tellMostAfar = geoRTT*3/2 + 20*time.Millisecond
	replicas     = 3
)

// Somebody waits for an item at each of five nodes, and it is changed through one after the other.
func TestLatencyOfChangesBetweenTowns(t *testing.T) {
	measurement(t, "geo-store", *geo)
	f := start(t, fleet.Config{
		Network: wan.Config{Hosts: 5, RTT: geoRTT}, Args: []string{"--k2v-listen", k2vAddress},
	})
	makeBucket(t, f, "news")
	time.Sleep(settling)
	var b strings.Builder
	fmt.Fprint(&b, "| written at node | the write took |")
	for _, n := range f.Nodes {
		fmt.Fprintf(&b, " told at %d |", n.Number)
	}
	worst := make([]time.Duration, len(f.Nodes))
	token := ""
	for _, writer := range f.Nodes {
		var wrote []time.Duration
		told := make([][]time.Duration, len(f.Nodes))
		for range 9 {
			took, after := tell(t, f, writer, &token)
			wrote = append(wrote, took)
			for i := range after {
				told[i] = append(told[i], after[i])
			}
		}
		fmt.Fprintf(&b, "\n| %d | %v |", writer.Number, median(wrote))
		for i := range told {
			fmt.Fprintf(&b, " %v |", median(told[i]))
			worst[i] = max(worst[i], median(told[i]))
		}
	}
	t.Logf("after the acknowledgement of the write, medians\n%s", b.String())
	slices.Sort(worst) // nodes with a replica come first
	for i, took := range worst {
		most := tellMost
		if i >= replicas {
			most = tellMostAfar
		}
		if took > most {
			t.Errorf("who waits at the node that is number %d in being told hears after %v, want at most %v", i+1, took, most)
		}
	}
}

func median(d []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(d))[len(d)/2].Round(time.Millisecond)
}

// tell changes an item through a node while somebody waits for that at each. It gives how long the write took, and how
// long after its acknowledgement each was told. token is that of the item, "" before the first time.
func tell(t *testing.T, f *fleet.Fleet, writer *fleet.Node, token *string) (took time.Duration, after []time.Duration) {
	t.Helper()
	const path = "/news/desk"
	if *token == "" {
		itemRequest(t.Context(), t, writer, http.MethodPut, path, url.Values{"sort_key": {"k"}}, "")
		*token = itemRequest(t.Context(), t, writer, http.MethodGet, path, url.Values{"sort_key": {"k"}}, "")
	}
	type news struct {
		node  int
		at    time.Time
		token string
	}
	all := make(chan news, len(f.Nodes))
	for i, n := range f.Nodes {
		go func() {
			q := url.Values{"sort_key": {"k"}, "causality_token": {*token}, "timeout": {"60"}}
			next := itemRequest(t.Context(), t, n, http.MethodGet, path, q, "")
			all <- news{i, time.Now(), next}
		}()
	}
	time.Sleep(6 * geoRTT) // until all of them wait
	began := time.Now()
	itemRequest(t.Context(), t, writer, http.MethodPut, path, url.Values{"sort_key": {"k"}}, *token)
	acknowledged := time.Now()
	after = make([]time.Duration, len(f.Nodes))
	next := ""
	for range f.Nodes {
		n := <-all
		after[n.node], next = n.at.Sub(acknowledged), n.token
	}
	*token = next
	return acknowledged.Sub(began), after
}

// itemRequest sends a request of K2V to a node, from a client in its town, and returns the token in the answer.
func itemRequest(
	ctx context.Context, t *testing.T, n *fleet.Node, method, path string, query url.Values, token string,
) string {
	q := s3sign.Query(query)
	r, err := http.NewRequestWithContext(ctx, method, "http://"+k2vAddress+path+"?"+q, http.NoBody)
	if err != nil {
		t.Error(err)
		return ""
	}
	signer := s3sign.Signer{
		AccessKey: fleet.AccessKey, SecretKey: fleet.SecretKey, Region: fleet.Region, Service: "k2v",
	}
	authorization, date := signer.Header(method, k2vAddress, path, q, s3sign.UnsignedPayload, n.Now())
	r.Header.Set("Authorization", authorization)
	r.Header.Set("X-Amz-Date", date)
	r.Header.Set("X-Amz-Content-Sha256", s3sign.UnsignedPayload)
	if token != "" {
		r.Header.Set("X-Garage-Causality-Token", token)
	}
	answer, err := n.Client().Do(r)
	if err != nil {
		t.Error(err)
		return ""
	}
	defer answer.Body.Close()
	if text, err := io.ReadAll(answer.Body); err != nil || answer.StatusCode/100 != 2 {
		t.Errorf("%s %s at node %d: %s %s, %v", method, path, n.Number, answer.Status, text, err)
	}
	return answer.Header.Get("X-Garage-Causality-Token")
}
