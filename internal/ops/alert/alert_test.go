package alert

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/lib/phrase"
	"grange/internal/store/storetest"
)

const delay = 5 * time.Minute

// world is three nodes whose looks the test takes one by one, and a webhook.
type world struct {
	*testing.T
	*catalog.Client
	nodes    [3]*Alerts // nil: down
	cut      [3]bool    // from the other nodes
	now      time.Time
	report   Report
	readOnly bool // the catalog
	hook     *httptest.Server

	mu       sync.Mutex
	writes   int
	refusals int // how many more requests the webhook refuses
	got      []message
}

func newWorld(t *testing.T) *world {
	w := &world{T: t, Client: storetest.New(t).Catalog, now: time.Date(2027, 1, 5, 12, 0, 0, 0, time.UTC)} // a Tuesday
	w.report = Report{Majority: true, Hidden: func(Finding) bool { return false }}
	hook := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		w.mu.Lock()
		defer w.mu.Unlock()
		var m message
		if w.refusals--; w.refusals >= 0 || json.NewDecoder(r.Body).Decode(&m) != nil {
			rw.WriteHeader(http.StatusBadGateway)
			return
		}
		w.got = append(w.got, m)
	}))
	t.Cleanup(hook.Close)
	w.hook = hook
	w.start(0, 1, 2)
	w.add("hook")
	w.pass(2 * delay)
	return w
}

func (w *world) add(name string) {
	if _, err := w.nodes[0].Add(w.Context(), TargetSettings{Name: name, Channel: Webhook, URL: w.hook.URL}); err != nil {
		w.Fatal(err)
	}
}

func (w *world) SetSetting(ctx context.Context, s catalog.SettingChange) (uint64, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.writes++; w.readOnly {
		return 0, context.DeadlineExceeded
	}
	return w.Client.SetSetting(ctx, s)
}

// start starts nodes, with nothing in their memory.
func (w *world) start(nodes ...byte) {
	for _, i := range nodes {
		w.nodes[i] = New(Options{
			Catalog: w, Self: id.Node{i}, Delay: delay, Name: "Barn", Logger: slog.New(slog.DiscardHandler),
			Senders:  func() []id.Node { return []id.Node{{0}, {1}, {2}} },
			Now:      func() time.Time { return w.now },
			Language: func(code string) (phrase.Language, bool) { return phrase.English(), code == "en" },
			Report: func(context.Context) Report {
				if w.cut[i] {
					return Report{Urgent: findings("others-down")}
				}
				return w.report
			},
			Call: func(ctx context.Context, to id.Node, request []byte) ([]byte, error) {
				if w.nodes[to[0]] == nil || w.cut[i] || w.cut[to[0]] {
					return nil, errors.New("unreachable")
				}
				return w.nodes[to[0]].Handle(ctx, id.Node{i}, request)
			},
		})
	}
}

func findings(kinds ...string) (all []Finding) {
	for _, kind := range kinds {
		all = append(all, Finding{Kind: kind, Text: "There is " + kind + ".", Remedy: "Mend it."})
	}
	return all
}

// pass lets time pass during which the status has urgent findings of these kinds.
func (w *world) pass(d time.Duration, kinds ...string) {
	w.report.Urgent = findings(kinds...)
	for range d / (delay / settleLooks) {
		w.now = w.now.Add(delay / settleLooks)
		for _, a := range w.nodes {
			if a != nil {
				a.look(w.Context())
				a.sending.Wait()
			}
		}
	}
}

// want compares the messages since its last call, each as its type and its kinds, and returns them.
func (w *world) want(want ...string) (messages []message) {
	w.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	messages, w.got = w.got, nil
	var got []string
	for _, m := range messages {
		var kinds []string
		for _, f := range m.Troubles {
			kinds = append(kinds, " "+f.Kind)
		}
		slices.Sort(kinds)
		got = append(got, m.Type+strings.Join(kinds, ""))
	}
	if !slices.Equal(got, want) {
		w.Fatalf("got %q, want %q", got, want)
	}
	return messages
}

func (w *world) refuse(requests int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.refusals = requests
}

func TestATroubleIsToldOnceAndOnceWhenItIsOver(t *testing.T) {
	w := newWorld(t)
	w.pass(delay, "full")
	if m := w.want("trouble full")[0]; m.Text != "There is full.\nTo do: Mend it." {
		t.Errorf("got %q", m.Text)
	}
	before := w.writes
	w.pass(3*time.Hour, "full")
	if w.writes != before {
		t.Errorf("%d writes while nothing changed", w.writes-before)
	}
	w.pass(time.Hour)
	if m := w.want("over full")[0]; !strings.Contains(m.Text, "after 3 hours") {
		t.Errorf("got %q", m.Text)
	}
	w.pass(delay, "full")
	w.want("trouble full")
}

func TestWhatPassesSoonIsNotTold(t *testing.T) {
	w := newWorld(t)
	w.report.Slow, w.report.Explained = findings("hints"), findings("follows")
	for range 20 {
		w.pass(delay-time.Minute, "restart")
		w.pass(delay)
	}
	w.want()
	w.pass(4 * time.Hour)
	w.want("trouble hints")
}

func TestWhatComesAndGoesIsOneTrouble(t *testing.T) {
	w := newWorld(t)
	for range 20 { // never for a whole delay
		w.pass(3*time.Minute, "down")
		w.pass(time.Minute)
	}
	w.want("trouble down")
	for range 20 {
		w.pass(2 * delay)
		w.pass(2*delay, "down")
	}
	w.want("over down", "trouble down")
	w.pass(time.Hour)
	w.want("over down")
}

func TestTroublesThatBeginTogetherAreOneMessage(t *testing.T) {
	w := newWorld(t)
	w.pass(time.Minute, "a")
	w.pass(2*delay, "a", "b")
	w.pass(time.Minute, "b")
	w.pass(2 * delay)
	w.want("trouble a b", "over a b")
}

func TestARestartOfAllNodesRepeatsNothing(t *testing.T) {
	w := newWorld(t)
	w.pass(delay, "full")
	w.start(0, 1, 2)
	w.pass(4*delay, "full")
	w.start(0, 1, 2)
	w.pass(4 * delay)
	w.want("trouble full", "over full")
}

func TestSendersChangeWhileNothingCanBeWritten(t *testing.T) {
	w := newWorld(t)
	w.readOnly = true
	w.pass(delay, "full")
	w.want("trouble full")
	w.nodes[0] = nil
	w.pass(3*delay, "full", "down")
	w.want("trouble down")
	w.start(0)
	w.pass(4*delay, "full")
	w.want("over down")
	w.readOnly = false
	w.pass(delay, "full")
	w.start(0, 1, 2)
	w.pass(4 * delay)
	w.want("over full")
}

func TestANodeThatKeepsRestartingSilencesNobody(t *testing.T) {
	w := newWorld(t)
	for range 5 {
		w.start(0)
		w.pass(2*time.Minute, "full")
	}
	w.want("trouble full")
}

func TestSilenceEndsNoTrouble(t *testing.T) {
	w := newWorld(t)
	w.pass(delay, "full")
	w.report.Majority = false
	w.pass(3*delay, "no-leader")
	w.report.Majority, w.report.Hidden = true, func(f Finding) bool { return f.Kind == "full" }
	w.pass(3 * delay)
	w.want("trouble full", "trouble no-leader", "over no-leader")
}

func TestWhatANodeBelievedBehindItsCutLineIsNotToldAfterwards(t *testing.T) {
	w := newWorld(t)
	w.cut[0] = true
	w.refuse(1 << 30)
	w.pass(3*delay, "down")
	w.cut[0] = false
	w.refuse(0)
	w.pass(4 * delay)
	w.want("over down")
}

// The line is back: the node reaches the target first, then the others, and then its groups have leaders again.
func TestALineThatComesBackRaisesNoAlarm(t *testing.T) {
	w := newWorld(t)
	w.hook.Close()
	w.report.Majority = false
	for range 100 {
		if w.pass(delay/settleLooks, "no-leader"); len(w.nodes[0].Failing()) > 0 {
			break
		}
	}
	back := httptest.NewServer(w.hook.Config.Handler)
	defer back.Close()
	target, _ := w.nodes[0].target(t.Context(), "hook")
	target.URL = back.URL
	err := targetSetting.Set(t.Context(), w, "hook", target)
	if err != nil {
		t.Fatal(err)
	}
	w.pass(time.Minute, "no-leader")
	w.report.Majority = true
	w.pass(time.Minute, "no-leader")
	w.pass(3*delay, "full")
	w.want("trouble full")
}

func TestATargetThatWasAwayIsToldWhatItMissed(t *testing.T) {
	w := newWorld(t)
	w.refuse(1 << 30)
	w.pass(2*delay, "a", "b")
	w.pass(time.Hour, "a")
	if got := w.nodes[0].Failing()["hook"]; got != "the server answers 502 Bad Gateway" {
		t.Errorf("the failure is %q", got)
	}
	w.refuse(0)
	w.pass(2*delay, "a")
	w.want("trouble a", "over b")
	if got := w.nodes[0].Failing(); len(got) > 0 {
		t.Errorf("still failing: %v", got)
	}
	w.add("new")
	w.pass(delay, "a")
	w.want("trouble a")
}

func TestAnotherNodeSendsWhatTheSenderCannot(t *testing.T) {
	w := newWorld(t)
	w.refuse(1)
	w.pass(delay, "full")
	w.want("trouble full")
	w.pass(delay, "full")
	w.want()
}

func TestTheLetterComesOnceEachMonday(t *testing.T) {
	w := newWorld(t)
	w.pass(delay, "full")
	w.pass(delay)
	w.now = time.Date(2027, 1, 11, 7, 50, 0, 0, time.UTC)
	w.pass(delay)
	w.want("trouble full", "over full")
	for _, mentions := range []bool{true, false} {
		w.pass(2 * delay)
		w.start(0, 1, 2)
		w.pass(3 * delay)
		m := w.want("letter")[0]
		if !strings.HasPrefix(m.Text, "All is well") || strings.Contains(m.Text, "There is full") != mentions {
			t.Errorf("got %q", m.Text)
		}
		w.now = w.now.Add(week)
	}
}

func TestTheLedgerIsBoundedAndForgets(t *testing.T) {
	w := newWorld(t)
	var many []string
	for i := range 2 * openMax {
		many = append(many, fmt.Sprint(i))
	}
	w.pass(delay+time.Minute, many...)
	if got := len(w.nodes[1].Troubles()); got != openMax {
		t.Errorf("%d troubles", got)
	}
	w.pass(delay)
	w.now = w.now.Add(keepFor)
	w.pass(delay)
	if got := len(w.nodes[1].load()); got != 1 {
		t.Errorf("%d entries are stored, want that of the letter", got)
	}
}
