package node

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"grange/internal/admin"
	"grange/internal/cluster/layout"
	"grange/internal/cluster/membership"
	"grange/internal/lib/format"
	"grange/internal/node/datadir"
	tlsnet "grange/internal/raft/transport/tls"
)

// An invitation that somebody else found lets a machine ask, and tells it nothing.
func TestAMachineThatWaitsLearnsNothingUntilItIsAccepted(t *testing.T) {
	dir := t.TempDir()
	a := startMember(t, dir, "a")
	i, err := a.api.Invite(t.Context(), admin.InviteOptions{})
	must(t, err)
	file := filepath.Join(dir, "token")
	must(t, os.WriteFile(file, []byte(i.Token+"\n"), 0o600))
	l := settings(t, filepath.Join(dir, "b"), "GRANGE_ZONE=b", "GRANGE_NAME=bob", "GRANGE_CAPACITY=1GiB", "GRANGE_JOIN="+
		file)
	ready, done := make(chan datadir.Runtime, 1), make(chan error, 1)
	ctx, stop := context.WithCancel(t.Context())
	go func() {
		done <- Run(ctx, Options{
			Loaded: l, Logger: slog.New(slog.DiscardHandler), Ready: func(r datadir.Runtime) { ready <- r },
		})
	}()
	t.Cleanup(func() { stop(); <-done })

	var waiting []admin.WaitingNode
	eventually(t, "nobody asks to join", func() string {
		l, err := a.api.Machines(t.Context())
		must(t, err)
		if waiting = l.Waiting; len(waiting) != 1 || len(l.Nodes) != 1 {
			return "no machine waits"
		}
		return ""
	})
	if w := waiting[0]; w.Name != "bob" || w.Role != (layout.Role{Zone: "b", Capacity: 1 << 30}) {
		t.Errorf("got %+v", w)
	}
	r, err := datadir.ReadRuntime(l.DataDir)
	must(t, err)
	b := running{Runtime: r}
	b.becomes(t, "grange node accept "+waiting[0].ID[:8])
	api := b.client(t, l)
	if _, err := api.Nodes(t.Context()); !errors.Is(err, &admin.Error{Code: admin.Unavailable}) {
		t.Errorf("its own administrator lists the nodes of the cluster: %v", err)
	}
	if _, err := api.KeysFrom(t.Context(), ""); !errors.Is(err, &admin.Error{Code: admin.Unavailable}) {
		t.Errorf("its own administrator lists keys: %v", err)
	}
	if s, err := a.api.Status(t.Context()); err != nil || !strings.Contains(strings.Join(s.Problems, " "),
		"grange node accept") {
		t.Errorf("the status says nothing of it: %v, %v", s.Problems, err)
	}
	if _, err := a.api.Apply(t.Context(), admin.ApplyOptions{}); err == nil {
		t.Error("the layout takes in a machine that nobody accepted")
	}
	for _, secret := range []string{testKey, testSecret, "first"} {
		if where := fileWith(t, l.DataDir, secret); where != "" {
			t.Errorf("%q of the cluster is in its file %s", secret, where)
		}
	}
	select {
	case <-ready:
		t.Fatal("it serves")
	default:
	}

	_, err = a.api.Accept(t.Context(), "bob")
	must(t, err)
	select {
	case b.Runtime = <-ready:
	case <-time.After(30 * time.Second):
		t.Fatal("it was accepted, and does not start")
	}
	if status, body := b.do(t, http.MethodPut, "/first/hello", strings.NewReader("hello")); status != http.StatusOK {
		t.Errorf("the member answers %d %s", status, body)
	}
}

// fileWith is the first file under dir that contains text.
func fileWith(t *testing.T, dir, text string) (found string) {
	t.Helper()
	must(t, filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() || found != "" {
			return err
		}
		raw, err := os.ReadFile(path)
		if strings.Contains(string(raw), text) {
			found = path
		}
		return err
	}))
	return found
}

// joinsAgain asks the cluster of a member by a token, with the identity of another node.
func (m *member) joinsAgain(t *testing.T, token string) error {
	t.Helper()
	d := &datadir.Dir{Path: m.settings.DataDir}
	key, err := d.ReadKey()
	must(t, err)
	parsed, err := membership.ParseToken(strings.TrimPrefix(token, "GRANGE_JOIN="))
	must(t, err)
	_, err = membership.Join(t.Context(), key, parsed, membership.Applicant{
		Address: "127.0.0.1:1", Role: membership.ProposedRole{Zone: "b"}, Program: "test", Format: format.Current,
		Waits: true,
	})
	return err
}

func TestAnExpelledIdentityOpensNothingEverAgain(t *testing.T) {
	dir := t.TempDir()
	a := startMember(t, dir, "a")
	token := a.invite(t)
	b := startMember(t, dir, "b", token)
	s, err := b.api.Status(t.Context())
	must(t, err)
	must(t, b.stop())
	must(t, a.api.Forget(t.Context(), s.Node))
	for what, token := range map[string]string{"the invitation that it used": token, "a new one": a.invite(t)} {
		if err := b.joinsAgain(t, token); !errors.Is(err, tlsnet.ErrNotWelcome) {
			t.Errorf("with %s it is told %v", what, err)
		}
	}
	nodes, err := a.api.Nodes(t.Context())
	if err != nil || len(nodes) != 1 {
		t.Errorf("got %d nodes, %v, want one", len(nodes), err)
	}
}

// A machine in strange hands is shut out while it votes, leads and holds copies; the others go on.
func TestAStolenMachineIsShutOutAtOnce(t *testing.T) {
	dir := t.TempDir()
	a, b, c := startThree(t, dir)
	a.healthy(t)
	a.put(t, "/first/letter", strings.Repeat("private. ", 20_000))
	a.healthy(t)
	stolen := c.id(t)
	if _, err := c.api.Block(t.Context(), stolen); err == nil {
		t.Error("a node blocks itself")
	}
	blocked, err := a.api.Block(t.Context(), stolen[:8])
	must(t, err)
	if len(blocked.Untold) > 0 {
		t.Errorf("%v were not told", blocked.Untold)
	}
	if status, _ := c.do(t, http.MethodPut, "/first/forged", strings.NewReader("x")); status == http.StatusOK {
		t.Error("the stolen machine still writes")
	}
	if status, _ := c.do(t, http.MethodGet, "/first/letter", nil); status == http.StatusOK {
		t.Error("the stolen machine still reads by way of the others")
	}
	b.put(t, "/first/after", "life goes on")
	if err := c.joinsAgain(t, a.invite(t)); !errors.Is(err, tlsnet.ErrNotWelcome) {
		t.Errorf("with a fresh invitation it is told %v", err)
	}
	if _, err := a.api.StageCopies(t.Context(), 2); err != nil {
		t.Fatal(err)
	}
	_, err = a.api.Apply(t.Context(), admin.ApplyOptions{})
	must(t, err)
	a.forgets(t, stolen)
	a.healthy(t)
}

// Where two homes have no witness, a thief has half of the votes. He is shut out all the same, and the other home goes
// on.
func TestOneOfTwoMachinesIsStolen(t *testing.T) {
	dir := t.TempDir()
	a := startMember(t, dir, "a")
	b := startMember(t, dir, "b", a.invite(t))
	_, err := a.api.Apply(t.Context(), admin.ApplyOptions{})
	must(t, err)
	a.healthy(t)
	a.put(t, "/first/letter", "private")
	blocked, err := a.api.Block(t.Context(), b.id(t))
	must(t, err)
	if !blocked.Recover {
		t.Error("it is not said that the other one cannot decide any more")
	}
	if status, _ := b.do(t, http.MethodGet, "/first/letter", nil); status == http.StatusOK {
		t.Error("the stolen machine still reads by way of the other one")
	}
}
