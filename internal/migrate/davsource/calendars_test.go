package davsource

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"grange/internal/calendar"
	"grange/internal/identity/people"
	"grange/internal/mail/mailbox/mailboxtest"
	"grange/internal/migrate"
)

func radicaleStorage(w *world) func(migrate.Mode, ...string) {
	return w.syncer(NewCalendars(CalendarsConfig{Type: "radicale", Access: Access{Directory: "old"}}, w.base))
}

// Ada has logged in, so her key is closed: all that comes for her waits until she asks.
func TestRunsCatchUpWithoutUndoingWhatAMemberDid(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	const dir = "old/collection-root/ada/work/"
	w.write(dir+".Radicale.props", `{"tag": "VCALENDAR", "D:displayname": "Work", "ICAL:calendar-color": "#112233ff"}`)
	for _, name := range []string{"same", "edited", "deleted", "both", "updated", "removed", "renamed"} {
		w.write(dir+name+".ics", event(name, "first "+name, "ORGANIZER:mailto:ada@example.org",
			"ATTENDEE:mailto:z@far.example"))
	}
	sync := radicaleStorage(w)
	sync(migrate.Preview, "calendars +1", "events +7", "problems: 0")
	sync(migrate.Verify, "different ada: calendar work: it is missing")
	sync(migrate.Apply, "calendars +1", "events +7", "problems: 0")
	sync(migrate.Verify, "events +0 ~0 -0 =7", "problems: 0")
	w.has(w.shown("ada", calendar.Calendar), `ada/work "Work" #112233ff`, "same.ics: BEGIN", "first renamed")
	if waiting := w.Settle(); len(waiting) > 0 || strings.Contains(w.shown("ada", calendar.Calendar), "SCHEDULE-STATUS") {
		t.Errorf("somebody was invited: %v", waiting)
	}

	work, err := w.Home("ada").Open(ctx, calendar.Calendar, "work")
	w.Must(err)
	for _, name := range []string{"edited", "both", "own"} {
		_, err := work.Put(ctx, name+".ics", []byte(event(name, "hers "+name)), calendar.Conditions{})
		w.Must(err)
	}
	w.Must(work.Remove(ctx, "deleted.ics", calendar.Conditions{}))
	w.Must(work.SetProperties(ctx, func(p *calendar.Properties) { p.DisplayName = "Job" }))
	w.write(dir+".Radicale.props", `{"tag": "VCALENDAR", "D:displayname": "Work", "ICAL:calendar-color": "#445566ff"}`)
	w.write(dir+"both.ics", event("both", "second both"))
	w.write(dir+"updated.ics", event("updated", "second updated"))
	w.write(dir+"twin.ics", event("own", "second twin"))
	w.Must(os.Remove(w.base.Path(dir + "removed.ics")))
	w.Must(os.Rename(w.base.Path(dir+"renamed.ics"), w.base.Path(dir+"a-new-name.ics")))
	for _, mode := range []migrate.Mode{migrate.Preview, migrate.Apply} {
		sync(mode, "events +1 ~1 -2 =1", "conflict ada: calendar work: both.ics", `twin.ics: the entry "own.ics" here has`,
			"notice ada: calendar work: deleted.ics: it was deleted here", "display name: it was changed here", "problems: 2")
	}
	w.has(w.shown("ada", calendar.Calendar), `"Job" #445566ff`, "first same", "hers edited", "hers both", "hers own",
		"second updated", "a-new-name.ics: ", "!renamed.ics", "!first deleted", "!first removed", "!second twin")
	sync(migrate.Verify, "events +0 ~0 -0 =3", "different ada: calendar work: edited.ics: it was changed here")

	w.Must(work.Delete(ctx))
	sync(migrate.Apply, "notice ada: calendar work: it was deleted here", "problems: 0")
	w.has(w.shown("ada", calendar.Calendar), "!ada/work")
}

func TestWhatCannotMoveIsNamed(t *testing.T) {
	w := newWorld(t)
	w.newcomer("eve")
	w.expected = map[string]string{"bob": "", "later": "later"}
	for _, login := range []string{"eve", "nobody", "bob", "later"} {
		w.write("old/"+login+"/c/.Radicale.props", `{"tag": "VCALENDAR"}`)
		w.write("old/"+login+"/c/a.ics", event("a", "Choir"))
	}
	w.write("old/eve/c/b.ics", event("a", "Again"))
	w.write("old/eve/c/c.ics", strings.Replace(event("c", "Dentist"), "20900601T090000Z", "soon", 1))
	w.write("old/eve/c/latin.ics", event("d", "F\xeate"))
	w.write("old/eve/outbox/.Radicale.props", `{"tag": "VCALENDAR"}`)
	w.write("old/eve/plain/note.txt", "")
	named := []string{
		"omitted eve: calendar c: b.ics: it has the same UID as a.ics", `c.ics: "Dentist": one of its dates`,
		"omitted eve: calendar outbox: a collection cannot have this name", "omitted eve: plain: it is neither",
		"omitted nobody: no person or group", "conflict bob: the person was not migrated",
	}
	sync := radicaleStorage(w)
	sync(migrate.Preview, append(named, "events +3", "problems: 6")...)
	sync(migrate.Apply, append(named, "events +2", "omitted later:", "problems: 7")...)
	w.has(w.shown("bob", calendar.Calendar), "!Choir")
}

func readTree(t *testing.T, dir string) map[string]string {
	tree := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			content, _ := os.ReadFile(path)
			tree[strings.TrimPrefix(path, dir)] = string(content)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return tree
}

func (w *world) export(want ...string) (dir string, entries []CalendarsConfig) {
	w.t.Helper()
	dir = w.t.TempDir()
	w.has(w.report(migrate.Apply, func(run *migrate.Run) (err error) {
		entries, err = Export(w.t.Context(), run, dir)
		return err
	}), want...)
	return dir, entries
}

func TestAnExportReadsBackEqual(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.newcomer("eve")
	w.write("old/eve/book/.Radicale.props", `{"tag": "VADDRESSBOOK", "D:displayname": "Friends"}`)
	w.write("old/eve/book/z.vcf", card("z", "Zoé\r\nPHOTO;ENCODING=b:"+strings.Repeat("QUJD", 300_000)))
	radicaleStorage(w)(migrate.Apply, "contacts +1")
	ada := w.Home("ada")
	choir, err := w.People.GroupByName(ctx, "choir")
	w.Must(err)
	concerts, err := ada.CreateFor(ctx, choir.ID, calendar.Calendar, "concerts", calendar.Properties{Color: "#102030"})
	w.Must(err)
	van, err := ada.CreateRoom(ctx, choir.ID, "van", calendar.Properties{DisplayName: "Van"})
	w.Must(err)
	put := func(c *calendar.Collection, name string) {
		_, err := c.Put(ctx, name, []byte(event(name, "Entry")), calendar.Conditions{})
		w.Must(err)
	}
	for _, name := range []string{"a.ics", "../../../out.ics", "collection.json", "50%.ics", strings.Repeat("é/", 80)} {
		put(concerts, name)
	}
	put(van, "trip.ics")
	put(w.Calendar("bob"), "secret.ics")
	w.Must(concerts.Share(ctx, "eve", calendar.Read))
	w.Must(concerts.Publish(ctx, true))

	dir, entries := w.export("omitted bob: calendar personal: its 1 entries are sealed", "events +6", "contacts +1",
		"problems: 1")
	first := readTree(t, dir)
	for path := range first {
		if strings.Count(path, "/") != 4 || !strings.HasPrefix(path, "/calendars/") {
			t.Errorf("the export has %s", path)
		}
	}

	second := newCluster(t)
	second.newcomer("eve")
	sync := second.syncer(NewCalendars(entries[0], migrate.Base(dir)))
	sync(migrate.Apply, "events +6", "contacts +1", "problems: 0")
	sync(migrate.Verify, "events +0 ~0 -0 =6", "problems: 0")
	again, _ := second.export("problems: 0")
	if diff := cmp.Diff(first, readTree(t, again)); diff != "" {
		t.Errorf("the second export differs:\n%.3000s", diff)
	}
	rooms, err := second.Home("bob").Rooms(ctx)
	if err != nil || len(rooms) != 1 {
		t.Errorf("got the rooms %v (%v), want the van", rooms, err)
	}
}

func TestTheRecoveryKeyExportsOnlyThoseWhoConsented(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	key, err := w.People.SetAssociationKey(ctx, mailboxtest.Operator)
	w.Must(err)
	status, err := w.People.RecoveryKeyStatus(nil)
	w.Must(err)
	_, _, err = w.People.Create(ctx, mailboxtest.Operator, people.NewPerson{
		Name: "eve", Password: mailboxtest.Password, RecoveryKey: &people.RecoveryKeyAnswer{Key: status.Key, Allow: true},
	})
	w.Must(err)
	for _, login := range []string{"ada", "eve"} {
		w.Calendar(login)
		w.write("old/"+login+"/c/.Radicale.props", `{"tag": "VCALENDAR"}`)
		w.write("old/"+login+"/c/a.ics", event("a", "Secret of "+login))
	}
	radicaleStorage(w)(migrate.Apply, "events +2")
	w.export("omitted ada: calendar c: its 1 entries are sealed", "omitted eve: calendar c", "!events")
	w.recoveryKey = key
	dir, _ := w.export("omitted ada: calendar c", "events +1", "problems: 1")
	w.has(readTree(t, dir)["/calendars/eve/calendar-c/a.ics"], "Secret of eve")
}
