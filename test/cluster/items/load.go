// Package items lets concurrent clients work on a few items of a store through its K2V API, and notes what they were
// told, for package itemtest. It is to items what package traffic is to objects.
//
// Whoever writes shows what it has read, or nothing: so several values stand beside each other, and the history says
// which.
package items

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"grange/internal/cluster/index/item"
	"grange/internal/cluster/index/item/itemtest"
	"grange/internal/netx/s3sign"
)

// Node is one that clients speak to.
type Node struct {
	Number int
	Host   string           // host and port of its K2V API
	HTTP   *http.Client     // from where its clients stand
	Now    func() time.Time // what its clock shows
}

// Options say what the clients do.
type Options struct {
	Nodes                        []Node
	Bucket                       string
	AccessKey, SecretKey, Region string
	Seed                         uint64
	Clients                      int // of each node
	Round                        time.Duration
}

// Load is clients at work. Make it with New.
type Load struct {
	o     Options
	began time.Time
	mu    struct {
		sync.Mutex
		ops     []itemtest.Op
		failed  int
		clients int
		counts  map[string]int
	}
}

// New prepares a load. Its clock begins now.
func New(o Options) *Load {
	l := &Load{o: o, began: time.Now()}
	l.mu.counts = map[string]int{}
	return l
}

// Now is the time on the load's clock.
func (l *Load) Now() time.Duration { return time.Since(l.began) }

// Result gives what was seen so far: the operations, how many were answered by what they did, and how many failed.
func (l *Load) Result() (ops []itemtest.Op, counts map[string]int, failed int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.mu.ops), maps.Clone(l.mu.counts), l.mu.failed
}

// Run lets the clients of all nodes work until ctx ends, and waits for the answers that they wait for.
func (l *Load) Run(ctx context.Context) {
	var wait sync.WaitGroup
	defer wait.Wait()
	for range l.o.Clients {
		for _, n := range l.o.Nodes {
			c := l.client(n)
			wait.Go(func() { c.run(ctx) })
		}
	}
}

// Final reads all spaces through every node, in the same history.
func (l *Load) Final(ctx context.Context) {
	last := int(l.Now() / l.o.Round)
	for _, n := range l.o.Nodes {
		c := l.client(n)
		for round := range last + 1 {
			c.scan(ctx, space(round))
		}
	}
}

func space(round int) string { return "round " + strconv.Itoa(round) }

// client makes one request at a time, and never repeats one.
type client struct {
	l      *Load
	number int
	node   Node
	signer s3sign.Signer
	random *rand.Rand
	writes int
	space  string
	seen   [itemtest.Keys]itemtest.Values // with the tokens: what the client has read of the space
	tokens [itemtest.Keys]string
	marker string // of the last poll
	// deleted are the items of the space that the client has deleted. Each is deleted once, by one client: in K2V one
	// deletion looks like another, so that nobody could tell which of two was read.
	deleted [itemtest.Keys]bool
}

func (l *Load) client(n Node) *client {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.clients++
	return &client{
		l: l, number: l.mu.clients, node: n, random: rand.New(rand.NewPCG(l.o.Seed, uint64(l.mu.clients))),
		signer: s3sign.Signer{AccessKey: l.o.AccessKey, SecretKey: l.o.SecretKey, Region: l.o.Region, Service: "k2v"},
	}
}

func (c *client) run(ctx context.Context) {
	for ctx.Err() == nil {
		if now := space(int(c.l.Now() / c.l.o.Round)); now != c.space {
			c.space, c.seen, c.tokens, c.marker = now, [itemtest.Keys]itemtest.Values{}, [itemtest.Keys]string{}, ""
			c.deleted = [itemtest.Keys]bool{}
		}
		var ok bool
		switch x := c.random.IntN(100); {
		case x < 25:
			ok = c.read(ctx, c.random.IntN(itemtest.Keys))
		case x < 40:
			ok = c.scan(ctx, c.space)
		case x < 50:
			ok = c.poll(ctx)
		case x < 80:
			ok = c.write(ctx, c.random.IntN(itemtest.Keys))
		default:
			ok = c.batch(ctx)
		}
		pause := 30 * time.Millisecond
		if !ok {
			pause = 300 * time.Millisecond
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

// answer is what a request came to.
type answer struct {
	status int
	token  string
	body   []byte
}

// do makes a request for an operation, and notes when.
func (c *client) do(
	ctx context.Context, o *itemtest.Op, method, path, query, body, token string,
) (a answer, err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	values, err := url.ParseQuery(query)
	if err != nil {
		return a, err
	}
	path, query = "/"+c.l.o.Bucket+s3sign.Escape(path, true), s3sign.Query(values)
	r, err := http.NewRequestWithContext(ctx, method, "http://"+c.node.Host+path+"?"+query, strings.NewReader(body))
	if err != nil {
		return a, err
	}
	r.GetBody = nil // net/http must not send it again
	hash := s3sign.Hash([]byte(body))
	authorization, date := c.signer.Header(method, c.node.Host, path, query, hash, c.node.Now())
	r.Header.Set("Authorization", authorization)
	r.Header.Set("X-Amz-Date", date)
	r.Header.Set("X-Amz-Content-Sha256", hash)
	if token != "" {
		r.Header.Set("X-Garage-Causality-Token", token)
	}
	o.Client, o.Node, o.Call = c.number, c.node.Number, c.l.Now()
	defer func() { o.Return = c.l.Now() }()
	resp, err := c.node.HTTP.Do(r)
	if e, ok := errors.AsType[*net.OpError](err); ok && e.Op == "dial" {
		o.Writes = false // nobody heard of it: too many that may have happened cannot be put in order
	}
	if err != nil {
		return a, err
	}
	defer func() { _ = resp.Body.Close() }()
	a = answer{status: resp.StatusCode, token: resp.Header.Get("X-Garage-Causality-Token")}
	a.body, err = io.ReadAll(resp.Body)
	return a, err
}

// end keeps an operation. One that failed counts if it may have changed something.
func (c *client) end(o itemtest.Op, ok bool) bool {
	c.l.mu.Lock()
	defer c.l.mu.Unlock()
	if ok {
		c.l.mu.counts[o.What]++
	} else {
		c.l.mu.failed++
		o.Unknown = true
	}
	if ok || o.Writes {
		c.l.mu.ops = append(c.l.mu.ops, o)
	}
	return ok
}

// valuesOf reads the values of an item as JSON has them.
func valuesOf(list []*string) (itemtest.Values, error) {
	texts := make([]string, 0, len(list))
	for _, v := range list {
		if v == nil {
			texts = append(texts, itemtest.Deleted)
			continue
		}
		text, err := base64.StdEncoding.DecodeString(*v)
		if err != nil {
			return "", err
		}
		name, _, _ := strings.Cut(string(text), "\n") // behind it stands what makes some values large
		texts = append(texts, name)
	}
	slices.Sort(texts)
	return itemtest.Values(strings.Join(texts, " ")), nil
}

// saw notes what was read of an item, for writes to come.
func (c *client) saw(k int, v itemtest.Values, token string) { c.seen[k], c.tokens[k] = v, token }

func (c *client) read(ctx context.Context, k int) bool {
	o := itemtest.Op{Space: c.space, What: "read"}
	o.Of[k] = true
	a, err := c.do(ctx, &o, "GET", "/"+c.space, "sort_key="+strconv.Itoa(k), "", "")
	var list []*string
	if err == nil && a.status == http.StatusOK {
		if err = json.Unmarshal(a.body, &list); err == nil {
			o.Seen[k], err = valuesOf(list)
		}
	}
	if err != nil || a.status != http.StatusOK && a.status != http.StatusNotFound {
		return c.end(o, false)
	}
	c.saw(k, o.Seen[k], a.token)
	return c.end(o, true)
}

// entry is an item in an answer.
type entry struct {
	SK, CT string
	V      []*string
}

// note puts what a read found into its operation.
func (c *client) note(o *itemtest.Op, entries []entry) error {
	for _, e := range entries {
		k, err := strconv.Atoi(e.SK)
		if err != nil || k < 0 || k >= itemtest.Keys {
			return fmt.Errorf("items: an item %q that nobody wrote", e.SK)
		}
		if o.Seen[k], err = valuesOf(e.V); err != nil {
			return err
		}
		o.Of[k] = true
		if o.Space == c.space {
			c.saw(k, o.Seen[k], e.CT)
		}
	}
	return nil
}

// scan reads all items of a space at one moment.
func (c *client) scan(ctx context.Context, space string) bool {
	o := itemtest.Op{Space: space, What: "scan", Of: [itemtest.Keys]bool{true, true, true}}
	question, _ := json.Marshal([]map[string]any{{"partitionKey": space, "tombstones": true}}) // plain values
	a, err := c.do(ctx, &o, "POST", "", "search", string(question), "")
	var answers []struct{ Items []entry }
	if err == nil && a.status == http.StatusOK {
		if err = json.Unmarshal(a.body, &answers); err == nil {
			err = c.note(&o, answers[0].Items)
		}
	}
	return c.end(o, err == nil && a.status == http.StatusOK)
}

// poll waits for what changed since the last time, which is a read of those items.
func (c *client) poll(ctx context.Context) bool {
	o := itemtest.Op{Space: c.space, What: "poll"}
	body := `{"timeout":1}`
	if c.marker != "" {
		body = `{"timeout":1,"seenMarker":"` + c.marker + `"}`
	}
	a, err := c.do(ctx, &o, "POST", "/"+c.space, "poll_range", body, "")
	if err == nil && a.status == http.StatusNotModified {
		return true
	}
	var changed struct {
		Items      []entry
		SeenMarker string
	}
	if err == nil && a.status == http.StatusOK {
		if err = json.Unmarshal(a.body, &changed); err == nil {
			err = c.note(&o, changed.Items)
			c.marker = changed.SeenMarker
		}
	}
	return c.end(o, err == nil && a.status == http.StatusOK)
}

// value is one that nobody else writes; some are too large to stand in the index.
func (c *client) value() (name, content string) {
	c.writes++
	name = fmt.Sprintf("%d.%d", c.number, c.writes)
	if c.random.IntN(10) == 0 {
		return name, name + "\n" + strings.Repeat("x", 20_000+c.random.IntN(100_000))
	}
	return name, name
}

// write writes one item, and mostly shows what was read of it.
func (c *client) write(ctx context.Context, k int) bool {
	o := itemtest.Op{Space: c.space, What: "write", Writes: true}
	o.Rules[k] = item.Seen
	token := c.tokens[k]
	if c.random.IntN(4) == 0 {
		token = ""
	}
	if o.Of[k] = true; token != "" {
		o.Seen[k] = c.seen[k]
	}
	method := "PUT"
	var content string
	if o.Written[k], content = c.value(); token != "" && c.number == k+1 && !c.deleted[k] && c.random.IntN(3) == 0 {
		c.deleted[k] = true
		method, content, o.Written[k], o.What = "DELETE", "", itemtest.Deleted, "delete"
	}
	a, err := c.do(ctx, &o, method, "/"+c.space, "sort_key="+strconv.Itoa(k), content, token)
	return c.end(o, err == nil && a.status == http.StatusNoContent)
}

// batch writes several items in one step.
func (c *client) batch(ctx context.Context) bool {
	o := itemtest.Op{Space: c.space, What: "batch", Writes: true}
	var list []map[string]any
	for k := range itemtest.Keys {
		if c.random.IntN(3) == 0 {
			continue
		}
		name, content := c.value()
		o.Of[k], o.Written[k], o.Seen[k], o.Rules[k] = true, name, c.seen[k], item.Seen
		one := map[string]any{"pk": c.space, "sk": strconv.Itoa(k), "v": base64.StdEncoding.EncodeToString([]byte(content))}
		if c.tokens[k] != "" {
			one["ct"] = c.tokens[k]
		}
		list = append(list, one)
	}
	if len(list) == 0 {
		return true
	}
	body, _ := json.Marshal(list) // plain values
	a, err := c.do(ctx, &o, "POST", "", "", string(body), "")
	return c.end(o, err == nil && a.status == http.StatusNoContent)
}
