package items_test

import (
	"context"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/index/item/itemtest"
	"grange/internal/s3/k2v"
	"grange/internal/store/storetest"
	"grange/test/cluster/items"
)

// TestHistoryOfAStoreThatIsRightIsAccepted runs the load against one node in this process.
func TestHistoryOfAStoreThatIsRightIsAccepted(t *testing.T) {
	p := storetest.New(t)
	p.Bucket(t, "box")
	server := httptest.NewServer(k2v.New(k2v.Options{Store: p.Store}))
	t.Cleanup(server.Close)
	l := items.New(items.Options{
		Nodes:  []items.Node{{Number: 1, Host: server.Listener.Addr().String(), HTTP: server.Client(), Now: time.Now}},
		Bucket: "box", AccessKey: "tester", SecretKey: "testersecret", Region: "grange", Seed: 1, Clients: 4,
		Round: 500 * time.Millisecond,
	})
	kinds := []string{"read", "scan", "poll", "write", "delete", "batch"}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	go func() { // deletions are rare, and a busy machine gets less done
		defer cancel()
		for time.Sleep(2 * time.Second); ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
			_, counts, _ := l.Result()
			if !slices.ContainsFunc(kinds, func(kind string) bool { return counts[kind] == 0 }) {
				return
			}
		}
	}()
	l.Run(ctx)
	l.Final(t.Context())
	ops, counts, failed := l.Result()
	for _, kind := range kinds {
		if counts[kind] == 0 {
			t.Errorf("nobody did a %s: %v", kind, counts)
		}
	}
	if wrong := itemtest.Check(ops, time.Minute); failed > 0 || len(wrong) > 0 {
		t.Errorf("%d of %d operations failed; %s", failed, len(ops), strings.Join(wrong, ""))
	}

	// A store that forgets a write, or shows an old value, is found out.
	for i := len(ops) - 1; i >= 0; i-- {
		if !ops[i].Writes && ops[i].Of[0] && ops[i].Seen[0] != "" {
			ops[i].Seen[0] = ""
			break
		}
	}
	if wrong := itemtest.Check(ops, time.Minute); len(wrong) != 1 {
		t.Errorf("a value that is gone makes %d histories wrong, want 1", len(wrong))
	}
}
