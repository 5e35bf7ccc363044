package roundtrip_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/identity/people"
	"grange/internal/lib/id"
	"grange/internal/mail/mta/mtatest"
	"grange/internal/netx/s3sign"
	"grange/test/roundtrip"
)

// waits is what an operation waits for, one after the other. What overlaps counts once.
type waits struct{ barriers, proposals, blocks int }

// Each kind of wait takes a round trip on the virtual clock, plus a few nanoseconds that tell the kinds apart. Nothing
// else moves that clock, so the time that an operation takes spells out its critical path.
const (
	roundTrip    = 10 * time.Millisecond
	barrierMark  = 1
	proposalMark = 100
	blockMark    = 10_000
)

func waitsIn(d time.Duration) waits {
	marks := int(d % roundTrip)
	return waits{marks % proposalMark, marks % blockMark / proposalMark, marks / blockMark}
}

var (
	read       = waits{barriers: 1}
	write      = waits{barriers: 1, proposals: 1}
	largeWrite = waits{barriers: 1, proposals: 1, blocks: 1}
)

// want is for a node that has replicas of all groups, and no leases. With leases, the barriers cost nothing.
var want = map[string]waits{
	"IMAP SELECT": read, "IMAP FETCH": read, "console inbox page": read, "JMAP Email/query and get": read,
	"CalDAV GET": read, "WebDAV GET": read, "WebDAV PROPFIND": read, "S3 GET": read,
	"SFTP STAT": read, "ManageSieve LISTSCRIPTS": read, "IMAP GETMETADATA": read,

	"IMAP STORE": write, "IMAP MOVE": write, "CalDAV PUT": write, "WebDAV PUT, 2 KiB": write,
	"IMAP APPEND, 2 KiB": write, "SMTP, 2 KiB": write, "IMAP SELECT with new mail": write,
	"SFTP CLOSE of an upload, 2 KiB": write, "ManageSieve PUTSCRIPT": write, "console upload, 2 KiB": write,
	"IMAP APPEND to the selected folder": write, "IMAP REPLACE": write, "IMAP SETMETADATA": write,
	"WebDAV MOVE of a folder": write, "WebDAV DELETE of a folder": write,
	"S3 PUT": {proposals: 1},

	"WebDAV PUT, 200 KiB": largeWrite, "IMAP APPEND, 200 KiB": largeWrite, "SMTP, 200 KiB": largeWrite,

	// A change of a person may take rights away: it is announced, fenced in all index groups at once, and then made.
	"console account form": {barriers: 1, proposals: 3},
}

// overlapping is how many more proposals an operation makes than it waits for.
var overlapping = map[string]int{"console account form": indexGroups - 1}

type slowBlocks struct{ block.Store }

func (s slowBlocks) Put(ctx context.Context, addr block.Address, epoch block.Epoch, data []byte) error {
	time.Sleep(roundTrip + blockMark)
	return s.Store.Put(ctx, addr, epoch, data)
}

func s3Operation(w *world, method string) roundtrip.Operation {
	signer := &s3sign.Signer{AccessKey: "tester", SecretKey: "testersecret", Region: "grange"}
	return roundtrip.Operation{Name: "S3 " + method, Run: func(_ *roundtrip.Client, ctx context.Context) error {
		r := httptest.NewRequestWithContext(ctx, method, "http://s3.test/objects/key", nil)
		authorization, date := signer.Header(method, r.Host, r.URL.Path, "", s3sign.Hash(nil), time.Now())
		r.Header.Set("Authorization", authorization)
		r.Header.Set("X-Amz-Date", date)
		r.Header.Set("X-Amz-Content-Sha256", s3sign.Hash(nil))
		r.Header.Set("Content-Length", "0")
		answer := httptest.NewRecorder()
		w.s3.ServeHTTP(answer, r)
		if answer.Code != http.StatusOK {
			return errors.New(answer.Body.String())
		}
		return nil
	}}
}

func TestWhatEachOperationWaitsFor(t *testing.T) {
	internet := mtatest.NewInternet(t) // its sockets must be outside of the virtual clock
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, internet)
		ctx := t.Context()
		c, err := roundtrip.Connect(ctx, w.site, "test")
		w.Must(err)
		defer c.Close()
		for _, op := range append(roundtrip.Operations, s3Operation(w, http.MethodPut), s3Operation(w, http.MethodGet)) {
			var took time.Duration
			for range 2 { // the first run may create things
				time.Sleep(15 * time.Second) // so that what is cached for a short while, such as quota use, is old
				if op.Prepare != nil {
					if err := op.Prepare(c, ctx); err != nil {
						t.Fatalf("prepare %s: %v", op.Name, err)
					}
				}
				time.Sleep(15 * time.Second)
				w.trace.reset()
				began := time.Now()
				if err := op.Run(c, ctx); err != nil {
					t.Fatalf("%s: %v", op.Name, err)
				}
				took = time.Since(began)
			}
			if got := waitsIn(took); got != want[op.Name] {
				t.Errorf("%s waits for %+v, want %+v\n%s", op.Name, got, want[op.Name], &w.trace)
			}
			time.Sleep(time.Second)
			wantInAll := want[op.Name].proposals + overlapping[op.Name]
			if got := w.trace.proposals(); got != wantInAll {
				t.Errorf("%s makes %d proposals in all, want %d\n%s", op.Name, got, wantInAll, &w.trace)
			}
		}
	})
}

// The world's node learns nothing but by its barriers, so a request that shared one with an earlier request would
// go on.
func TestSuspensionAtAnotherNodeEndsEveryOperationAtOnce(t *testing.T) {
	internet := mtatest.NewInternet(t)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, internet)
		ctx := t.Context()
		for i, op := range roundtrip.Operations {
			if strings.HasPrefix(op.Name, "SMTP") || strings.Contains(op.Name, "200") { // the suspended still get mail
				continue
			}
			if i > 0 && op.Name[:4] == roundtrip.Operations[i-1].Name[:4] && op.Name[:4] != "cons" { // logging in is slow
				continue
			}
			w.setState(people.Active)
			c, err := roundtrip.Connect(ctx, w.site, fmt.Sprint("test", i))
			w.Must(err)
			if op.Prepare != nil {
				w.Must(op.Prepare(c, ctx))
			}
			w.Must(op.Run(c, ctx))
			if strings.HasPrefix(op.Name, "SFTP CLOSE") { // it needs another open file
				w.Must(op.Prepare(c, ctx))
			}
			w.setState(people.Suspended)
			if op.Run(c, ctx) == nil {
				t.Errorf("%s still works", op.Name)
			}
			c.Close()
		}
	})
}

// trace lists the barriers and proposals of an operation, with the callers of each.
type trace struct {
	mu     sync.Mutex
	began  time.Time
	events []string
}

func (t *trace) reset() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.began = time.Now()
	t.events = nil
}

// wait is a storetest.Member's delay.
func (t *trace) wait(g id.Group, isProposal bool) {
	kind, mark := "barrier", time.Duration(barrierMark)
	if isProposal {
		kind, mark = "proposal", proposalMark
	}
	callers := make([]uintptr, 64)
	var path []string
	for frames := runtime.CallersFrames(callers[:runtime.Callers(3, callers)]); len(path) < 8; {
		frame, more := frames.Next()
		name, ours := strings.CutPrefix(frame.Function, "grange/internal/")
		if ours && !strings.HasPrefix(name, "lib/") && !strings.HasPrefix(name, "cluster/") {
			path = append(path, name)
		}
		if !more {
			break
		}
	}
	t.mu.Lock()
	event := fmt.Sprintf("%s of group %d in round trip %d: %v", kind, g, time.Since(t.began)/roundTrip+1, path)
	t.events = append(t.events, event)
	t.mu.Unlock()
	time.Sleep(roundTrip + mark)
}

func (t *trace) proposals() int { return strings.Count("\n"+t.String(), "\nproposal") }

func (t *trace) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.Join(t.events, "\n")
}
