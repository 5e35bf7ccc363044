//go:build cluster

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"grange/test/cluster/fleet"
	"grange/test/cluster/s3"
	"grange/test/geonet/wan"
)

// listener is a webhook in the town of a node.
type listener struct {
	mu    sync.Mutex
	calls int
	told  map[string]map[string]string // by key: sequencers, each with the ETag that it came with
}

// listen begins to take what is posted to a port of the host, until the test ends.
func listen(t *testing.T, f *fleet.Fleet, host int) (l *listener, address string) {
	t.Helper()
	address = wan.Address(host) + ":8080"
	var socket net.Listener
	must(t, f.Net.In(host, func() (err error) {
		socket, err = net.Listen("tcp", address)
		return err
	}))
	l = &listener{told: map[string]map[string]string{}}
	server := &http.Server{Handler: l, ReadHeaderTimeout: 10 * time.Second}
	go func() { _ = server.Serve(socket) }() // its end is that of the test
	t.Cleanup(func() { _ = server.Close() })
	return l, address
}

// ServeHTTP takes an event. Now and then it says that it did not.
func (l *listener) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var m struct {
		Records []struct {
			S3 struct {
				Object struct {
					Key       string `json:"key"`
					ETag      string `json:"eTag"`
					Sequencer string `json:"sequencer"`
				} `json:"object"`
			} `json:"s3"`
		} `json:"Records"`
	}
	if err := json.NewDecoder(r.Body).Decode(&m); err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.calls++; l.calls%500 == 0 {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	for _, record := range m.Records {
		o := record.S3.Object
		if l.told[o.Key] == nil {
			l.told[o.Key] = map[string]string{}
		}
		l.told[o.Key][o.Sequencer] = o.ETag
	}
}

// of are the ETags that were told of a key, in the order of their sequencers.
func (l *listener) of(key string) (etags []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, seq := range slices.Sorted(maps.Keys(l.told[key])) {
		etags = append(etags, l.told[key][seq])
	}
	return etags
}

// received counts the messages so far.
func (l *listener) received() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.calls
}

// writes are what one client did to one key, in its order.
type writes struct {
	key  string
	tags []string
	sure []bool // it was acknowledged; else nobody knows
}

// misses tells what is wrong with the events of the key: one for each write that was acknowledged, at most one for each
// other, in the order of the writes.
func (w *writes) misses(told []string) string {
	for i, tag := range w.tags {
		switch {
		case len(told) > 0 && told[0] == tag:
			told = told[1:]
		case w.sure[i]:
			return fmt.Sprintf("%s: write %d of %d was acknowledged and not told in its place", w.key, i+1, len(w.tags))
		}
	}
	if len(told) > 0 {
		return fmt.Sprintf("%s: %d events are of no write, or twice there", w.key, len(told))
	}
	return ""
}

// Clients write through all nodes of three towns, while a node is killed every ten seconds, and with it a leader that
// was telling a webhook of the writes. Each write that was acknowledged is told, none is made up, and sequencers have
// the order of the writes.
func TestEveryAcknowledgedWriteIsToldWhileNodesAreKilled(t *testing.T) {
	longFormOnly(t, "webhooks under faults")
	f := start(t, fleet.Config{Network: three()})
	makeBucket(t, f, "events")
	l, address := listen(t, f, 2)
	_, err := f.Node(1).Grange(t.Context(), "webhook", "set", "all", "--url", "http://"+address+"/", "--account", "*")
	must(t, err)
	answer, err := clientAt(f.Node(3)).Do(t.Context(), s3.Request{
		Method: http.MethodPut, Bucket: "events", Query: url.Values{"notification": {""}},
		Body: []byte("<NotificationConfiguration><QueueConfiguration><Queue>arn:aws:sqs:::all</Queue><Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>"),
	})
	if err != nil || !answer.OK() {
		t.Fatalf("configure: %v, %v", answer, err)
	}

	ctx, enough := context.WithTimeout(t.Context(), 10*time.Minute)
	defer enough()
	var clients sync.WaitGroup
	all := make([]*writes, 4*len(f.Nodes))
	for i := range all {
		w := &writes{key: fmt.Sprint("key-", i)}
		all[i] = w
		clients.Go(func() {
			c := clientAt(f.Nodes[i%len(f.Nodes)])
			for n := 0; ctx.Err() == nil; n++ {
				body := fmt.Appendf(nil, "%s %d", w.key, n)
				answer, err := c.Do(context.WithoutCancel(ctx), s3.Request{
					Method: http.MethodPut, Bucket: "events", Key: w.key,
					Body: body,
				})
				w.tags, w.sure = append(w.tags, s3.ETag(body)), append(w.sure, err == nil && answer.OK())
				if err != nil {
					time.Sleep(100 * time.Millisecond) // the node is down
				}
			}
		})
	}
	kills, err := killer(ctx, t, f, 10*time.Second, 3*time.Second)
	clients.Wait()
	must(t, err)

	// The clients may write faster than one receiver is served, so the wait lasts as long as messages keep coming.
	var wrong []string
	received := 0
	for last := time.Now(); time.Since(last) < 2*time.Minute; time.Sleep(time.Second) {
		if n := l.received(); n > received {
			received, last = n, time.Now()
		}
		wrong = wrong[:0]
		for _, w := range all {
			if text := w.misses(l.of(w.key)); text != "" {
				wrong = append(wrong, text)
			}
		}
		if len(wrong) == 0 {
			break
		}
	}
	acknowledged, unsure := 0, 0
	for _, w := range all {
		for _, sure := range w.sure {
			if sure {
				acknowledged++
			} else {
				unsure++
			}
		}
	}
	t.Logf("%d kills, %d writes acknowledged, %d unsure, %d messages", kills, acknowledged, unsure, l.received())
	if len(wrong) > 0 {
		t.Errorf("two minutes after the last message:\n%s", strings.Join(wrong, "\n"))
	}
}
