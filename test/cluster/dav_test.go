//go:build cluster

package cluster

import (
	"cmp"
	"context"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/calendar/calendartest"
	"grange/test/cluster/fleet"
)

const (
	davAddress = "127.0.0.1:5232" // each host has it for itself

	davEvents, davCards, davFiles = "/dav/calendars/ada/personal/", "/dav/addressbooks/ada/contacts/", "/files/papers/"
	davVan                        = "/dav/calendars/ada/van/"
)

// davPeople live in the towns 1, 2 and 3.
var davPeople = []string{"ada", "bob", "eve"}

// device is one of a person. Each of its requests goes to the next of its nodes.
type device struct {
	f      *fleet.Fleet
	person string
	nodes  []int
	turn   int
}

// do repeats a request until it has a clear answer. It tells whether an earlier try may have been carried out. The
// status is 0 if ctx has ended.
func (d *device) do(ctx context.Context, method, path, body string, header ...string) (int, string, bool) {
	for again := false; ctx.Err() == nil; again = true {
		d.turn++
		node := d.nodes[d.turn%len(d.nodes)]
		client := http.Client{Timeout: time.Minute, Transport: &http.Transport{
			DisableKeepAlives: true,
			DialContext: func(context.Context, string, string) (c net.Conn, err error) {
				err = d.f.Net.In(node, func() (err error) { c, err = net.Dial("tcp", davAddress); return err })
				return c, err
			},
		}}
		r, _ := http.NewRequestWithContext(ctx, method, "http://"+davAddress+path, strings.NewReader(body))
		r.SetBasicAuth(d.person, mailPassword)
		for i := 0; i < len(header); i += 2 {
			r.Header.Set(header[i], header[i+1])
		}
		if answer, err := client.Do(r); err == nil {
			text, err := io.ReadAll(answer.Body)
			if answer.Body.Close(); err == nil && answer.StatusCode < 500 && answer.StatusCode != http.StatusTooManyRequests {
				return answer.StatusCode, string(text), again
			}
		}
		time.Sleep(50 * time.Millisecond)
	}
	return 0, "", true
}

// change makes something new, or deletes it if there is no body.
func (d *device) change(ctx context.Context, path, body string) error {
	method, header, repeated := "PUT", []string{"If-None-Match", "*"}, http.StatusPreconditionFailed
	if body == "" {
		method, header, repeated = "DELETE", nil, http.StatusNotFound
	}
	if status, text, again := d.do(ctx, method, path, body, header...); status/100 != 2 && !(again && status == repeated) {
		return fmt.Errorf("%s %s: %d %s", method, path, status, text)
	}
	return nil
}

// mirror is what a device has of a collection: contents by path.
type mirror struct {
	token   string
	entries map[string]string
}

// sync brings a mirror up to date: by its token, or for files by reading all.
func (d *device) sync(ctx context.Context, path string, m *mirror) error {
	method, body := "REPORT", `<sync-collection xmlns="DAV:"><sync-token>`+m.token+`</sync-token><prop>`+
		`<calendar-data xmlns="urn:ietf:params:xml:ns:caldav"/><address-data xmlns="urn:ietf:params:xml:ns:carddav"/>`+
		`</prop></sync-collection>`
	if path == davFiles {
		method, body = "PROPFIND", ""
	}
	var answer struct {
		Token     string `xml:"sync-token"`
		Responses []struct {
			Path  string `xml:"href"`
			Event string `xml:"propstat>prop>calendar-data"`
			Card  string `xml:"propstat>prop>address-data"`
		} `xml:"response"`
	}
	status, text, _ := d.do(ctx, method, path, body, "Depth", "1")
	if status != http.StatusMultiStatus || xml.Unmarshal([]byte(text), &answer) != nil {
		return fmt.Errorf("sync %s: %d %s", path, status, text)
	}
	if m.token == "" {
		m.entries = map[string]string{}
	}
	m.token = answer.Token
	for _, r := range answer.Responses {
		if path == davFiles && r.Path != path {
			_, m.entries[r.Path], _ = d.do(ctx, "GET", r.Path, "")
		} else if m.entries[r.Path] = cmp.Or(r.Event, r.Card); m.entries[r.Path] == "" {
			delete(m.entries, r.Path)
		}
	}
	return nil
}

func TestCalendarsContactsAndFilesWhileHomesFail(t *testing.T) {
	sideBySide(t, normalLoad)
	f := start(t, fleet.Config{
		Network: three(), Args: []string{"--dav-listen", davAddress, "--mail-resolver", mailResolver},
	})
	file := filepath.Join(t.TempDir(), "password")
	must(t, os.WriteFile(file, []byte(mailPassword), 0o600))
	commands := []string{"mail domain add example.org"}
	for _, name := range davPeople {
		commands = append(commands, "person create "+name+" --password-file "+file,
			"mail address add "+name+"@example.org --person "+name)
	}
	for _, command := range append(commands, "bucket create papers --account ada") {
		_, err := f.Node(1).Grange(t.Context(), strings.Fields(command)...)
		must(t, err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), pick(5*time.Minute, 20*time.Minute))
	defer cancel()
	t.Run("nothing is lost or doubled", func(t *testing.T) { syncWhileNodesDie(ctx, t, f) })
	t.Run("the van is never booked twice", func(t *testing.T) { bookAcrossCuts(ctx, t, f) })
	t.Run("a lock outlives its node", func(t *testing.T) { lockAcrossNodes(ctx, t, f) })
}

// davWriter adds to one collection, and deletes every third entry again. A second device follows it.
type davWriter struct {
	path    string
	content func(name string) string
	rounds  atomic.Int64
	want    map[string]string
}

func (w *davWriter) run(ctx context.Context, f *fleet.Fleet, enough *atomic.Bool) error {
	writer, reader := &device{f, "ada", []int{1, 2, 3}, 0}, &device{f, "ada", []int{3, 2, 1}, 0}
	var seen mirror
	w.want = map[string]string{}
	for n := 0; !enough.Load(); n = int(w.rounds.Add(1)) {
		path := fmt.Sprint(w.path, n)
		w.want[path] = w.content(fmt.Sprint("entry", n))
		err := writer.change(ctx, path, w.want[path])
		if old := fmt.Sprint(w.path, n-2); err == nil && n%3 == 2 {
			delete(w.want, old)
			err = writer.change(ctx, old, "")
		}
		if err == nil && w.path != davFiles {
			err = w.check(ctx, reader, &seen)
		}
		if err != nil {
			return err
		}
		time.Sleep(200 * time.Millisecond)
	}
	return nil
}

func (w *davWriter) check(ctx context.Context, d *device, m *mirror) error {
	if err := d.sync(ctx, w.path, m); err != nil || maps.Equal(m.entries, w.want) {
		return err
	}
	return fmt.Errorf("%s: got %.20q, want %.20q", w.path, m.entries, w.want)
}

func syncWhileNodesDie(ctx context.Context, t *testing.T, f *fleet.Fleet) {
	writers := []*davWriter{
		{path: davEvents, content: func(name string) string { return string(calendartest.Event(name, "DTSTART:20400101")) }},
		{path: davCards, content: func(name string) string { return "BEGIN:VCARD\r\nUID:" + name + "\r\nEND:VCARD\r\n" }},
		{path: davFiles, content: func(name string) string { return strings.Repeat(name, 20_000) }},
	}
	var enough atomic.Bool
	var clients sync.WaitGroup
	defer clients.Wait()
	defer enough.Store(true)
	for _, w := range writers {
		clients.Go(func() {
			if err := w.run(ctx, f, &enough); err != nil {
				t.Error(err)
			}
		})
	}
	flows := func() {
		for _, w := range writers {
			for before := w.rounds.Load(); w.rounds.Load() < before+2 && !t.Failed(); {
				time.Sleep(50 * time.Millisecond)
			}
		}
	}
	flows()
	for round := range pick(3, 9) {
		next := time.After(pick(0, 20*time.Second))
		must(t, f.Nodes[round%3].Kill())
		flows()
		must(t, f.Mend(ctx))
		<-next
	}
	enough.Store(true)
	clients.Wait()
	for _, w := range writers {
		t.Logf("%s: %d were written", w.path, w.rounds.Load())
		for _, n := range f.Nodes {
			clients.Go(func() {
				if err := w.check(ctx, &device{f, "ada", []int{n.Number}, 0}, &mirror{}); err != nil {
					t.Errorf("node %d: %v", n.Number, err)
				}
			})
		}
	}
}

// Three people in three towns want the van on the same day at the same moment. Each town is cut off in turn, and the
// one who lives there keeps trying.
func bookAcrossCuts(ctx context.Context, t *testing.T, f *fleet.Fleet) {
	keeper := &device{f, "ada", []int{1, 2, 3}, 0}
	keeper.do(ctx, "MKCALENDAR", davVan, `<mkcalendar xmlns="urn:ietf:params:xml:ns:caldav" xmlns:D="DAV:"><D:set>`+
		`<D:prop><calendar-user-type>ROOM</calendar-user-type></D:prop></D:set></mkcalendar>`) // a failure shows below
	for round := range pick(4, 16) {
		day := time.Now().AddDate(0, 1, 2*round).Format("20060102")
		trip := func(person string) string { return "/dav/calendars/" + person + "/personal/" + day }
		if town := round % 4; town > 0 {
			must(t, f.Net.Cut([]int{town}))
		}
		done := make(chan error, len(davPeople))
		for i, person := range davPeople {
			event := calendartest.Event(person+day, fmt.Sprintf("DTSTART:%sT1%d0000Z", day, i), "DURATION:PT5H",
				"ORGANIZER:mailto:"+person+"@example.org", "ATTENDEE:mailto:van@rooms.invalid")
			go func() { done <- (&device{f, person, []int{i + 1}, 0}).change(ctx, trip(person), string(event)) }()
		}
		must(t, cmp.Or(<-done, <-done))
		must(t, f.Mend(ctx))
		must(t, <-done)

		var accepted []string
		for _, person := range davPeople {
			persist(t, func() error {
				_, text, _ := (&device{f, person, keeper.nodes, round}).do(ctx, "GET", trip(person), "")
				if text = strings.ReplaceAll(text, "\r\n ", ""); strings.Contains(text, "PARTSTAT=ACCEPTED") {
					accepted = append(accepted, person)
				} else if !strings.Contains(text, "PARTSTAT=DECLINED") {
					for _, n := range f.Nodes { // what could not leave at once would wait for some minutes
						n.Grange(ctx, "worker", "run", "invitations")
					}
					return fmt.Errorf("the van has not answered: %s", text)
				}
				return nil
			})
		}
		_, booked, _ := keeper.do(ctx, "GET", davVan, "")
		if len(accepted) != 1 || strings.Count(booked, "DTSTART:"+day) != 1 || !strings.Contains(booked, accepted[0]+day) {
			t.Fatalf("on %s it was promised to %v, and its calendar has\n%s", day, accepted, booked)
		}
	}
}
