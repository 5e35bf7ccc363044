//go:build cluster

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"grange/internal/cluster/index/item/itemtest"
	"grange/test/cluster/chaos"
	"grange/test/cluster/fleet"
	"grange/test/cluster/items"
)

// k2vAddress is where the nodes serve K2V, each on its own host.
const k2vAddress = "127.0.0.1:3904"

// Faults overlap, so that at times there is no majority. Whoever reads items, waits for their changes, or writes many
// in one step, is told what one copy could have told.
func TestItemsAreLinearizableUnderOverlappingFaults(t *testing.T) {
	sideBySide(t, normalLoad)
	f := start(t, fleet.Config{Network: three(), Args: []string{"--k2v-listen", k2vAddress}})
	makeBucket(t, f, "items")
	o := items.Options{
		Bucket: "items", AccessKey: fleet.AccessKey, SecretKey: fleet.SecretKey, Region: fleet.Region, Seed: *seedFlag,
		Clients: 2, Round: 5 * time.Second,
	}
	for _, n := range f.Nodes {
		o.Nodes = append(o.Nodes, items.Node{Number: n.Number, Host: k2vAddress, HTTP: n.Client(), Now: n.Now})
	}
	l := items.New(o)
	long := length(20 * time.Second)
	ctx, cancel := context.WithTimeout(t.Context(), long)
	defer cancel()
	worked := make(chan struct{})
	working, enough := context.WithCancel(t.Context())
	go func() {
		defer close(worked)
		l.Run(working)
	}()
	plan := chaos.Plan(*seedFlag, chaos.Options{
		Nodes: 3, Length: long, Overlap: true, Longest: 3 * time.Second,
		Kinds: []chaos.Kind{chaos.Kill, chaos.Pause, chaos.Cut},
	})
	spans, err := (&chaos.Runner{Fleet: f, Now: l.Now, Log: t.Logf}).Overlapping(ctx, plan)
	enough()
	must(t, err)
	must(t, f.Mend(t.Context()))
	<-worked
	must(t, f.Healthy(t.Context()))
	l.Final(t.Context())
	ops, counts, failed := l.Result()
	t.Logf("%d operations, %v; %d failed", len(ops), counts, failed)
	for i, wrong := range itemtest.Check(ops, time.Minute) {
		if i < 3 {
			t.Errorf("%s", wrong)
		}
	}
	if t.Failed() {
		t.Logf("the faults were\n%s", chaos.Describe(spans))
	}
}

// Garage's own client does its whole set of commands, each through another node, while nodes are killed. It repeats
// nothing by itself, so a command that meets the end of a node is given again, as a person would.
func TestK2VClientWhileNodesAreKilled(t *testing.T) {
	longFormOnly(t, "repeats the K2V faults with Garage's client")
	f := start(t, fleet.Config{Network: three(), Args: []string{"--k2v-listen", k2vAddress}})
	makeBucket(t, f, "items")
	cli, err := filepath.Abs(filepath.Join("..", "..", ".tools", "bin", "k2v-cli"))
	must(t, err)
	if _, err := os.Stat(cli); err != nil {
		t.Fatalf("%v; run scripts/test-deps", err)
	}
	ctx, stop := context.WithCancel(t.Context())
	killed := make(chan error, 1)
	kills := 0
	go func() {
		n, err := killer(ctx, t, f, 20*time.Second, 3*time.Second)
		kills = n
		killed <- err
	}()
	turn := 0
	run := func(args ...string) (out []byte) {
		t.Helper()
		for end := time.Now().Add(30 * time.Second); ; time.Sleep(200 * time.Millisecond) {
			turn++
			n := f.Node(1 + turn%len(f.Nodes))
			c := n.Command(t.Context(), []string{
				"K2V_ENDPOINT=http://" + k2vAddress, "K2V_BUCKET=items", "AWS_REGION=" + fleet.Region,
				"AWS_ACCESS_KEY_ID=" + fleet.AccessKey, "AWS_SECRET_ACCESS_KEY=" + fleet.SecretKey,
			}, cli, args...)
			if out, err = c.Output(); err == nil {
				return out
			}
			if time.Now().After(end) {
				t.Fatalf("k2v-cli %v: %v: %s", args, err, out)
			}
		}
	}
	var read struct {
		Causality string
		Value     []*string
	}
	look := func(key string) (values int) {
		t.Helper()
		read.Value = nil
		must(t, json.Unmarshal(run("read", "diary", key, "--json"), &read))
		return len(read.Value)
	}
	until := time.Now().Add(3 * time.Minute)
	for day := 0; day < 3 || time.Now().Before(until); day++ {
		key := fmt.Sprintf("day %03d", day)
		run("insert", "diary", key, "--text", "rain")
		look(key)
		run("insert", "diary", key, "--text", "sun", "--causality", read.Causality)
		if n := look(key); n != 1 {
			t.Fatalf("%s has %d values after it was replaced", key, n)
		}
		if day%3 == 0 {
			run("delete", "diary", key, "--causality", read.Causality)
			if look(key); read.Value[0] != nil {
				t.Fatalf("%s is still there after it was deleted", key)
			}
		}
		run("poll-item", "diary", key, "--causality", read.Causality, "--timeout", "1")
		run("poll-range", "diary", "--prefix", "day", "--json")
		run("read-index", "--all", "--json")
		var all struct{ Values []json.RawMessage }
		must(t, json.Unmarshal(run("read-range", "diary", "--prefix", "day", "--json"), &all))
		if want := day - day/3; len(all.Values) != want {
			t.Fatalf("the diary has %d days after day %d, want %d", len(all.Values), day, want)
		}
	}
	run("delete-range", "diary", "--prefix", "day")
	stop()
	must(t, <-killed)
	if kills == 0 {
		t.Error("no node was killed")
	}
	must(t, f.Mend(t.Context()))
	if out := run("read-range", "diary", "--all", "--json"); !json.Valid(out) {
		t.Errorf("got %s", out)
	}
}
