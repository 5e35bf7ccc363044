package console

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/association"
	"grange/internal/calendar"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/files"
	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/lib/phrase"
	"grange/internal/mail/lists"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/mta"
	"grange/internal/store"
	"grange/internal/store/access"
	"grange/internal/store/db"
	"grange/internal/web/site"
)

// filesOf lists each file that a person can reach, with her access.
func (w *fullWorld) filesOf(name string) string {
	var found []string
	for _, top := range valueOf(w.options.Files.TopFolders(w.Context(), w.person(name))) {
		page := valueOf(w.parts.Store.List(w.Context(), top.Bucket, store.ListOptions{Prefix: top.Path + top.File, Max: 99}))
		for _, e := range page.Entries {
			if !files.IsFolder(e.Key) && (top.File == "" || e.Key == top.Path+top.File) {
				found = append(found, top.Name+"/"+e.Key[len(top.Path):]+":"+top.Access.String())
			}
		}
	}
	slices.Sort(found)
	return strings.Join(found, " ")
}

// eventsOf lists the titles of all events that a person can read.
func (w *fullWorld) eventsOf(name string) string {
	var text strings.Builder
	w.must(calendar.Export(w.Context(), &text, "", valueOf(w.home(name).Collections(w.Context(), calendar.Calendar))...))
	return strings.Join(regexp.MustCompile(`SUMMARY:\w+`).FindAllString(text.String(), -1), " ")
}

func (w *fullWorld) addEvent(c *calendar.Collection, title, class string) {
	valueOf(c.Put(w.Context(), title+".ics", fmt.Appendf(nil, "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:test\r\n"+
		"BEGIN:VEVENT\r\nUID:%s\r\nDTSTAMP:20260101T000000Z\r\nDTSTART:20270101T100000Z\r\nSUMMARY:%[1]s\r\nCLASS:%s\r\n"+
		"END:VEVENT\r\nEND:VCALENDAR\r\n", title, class), calendar.Conditions{}))
}

func (w *fullWorld) holdings(name string) []userdata.Holding {
	return valueOf(w.people.Holdings(w.Context(), valueOf(w.people.OwnerByName(w.Context(), name))))
}

// handOverForm names a recipient for each holding, and the person where no group can take it.
func (w *fullWorld) handOverForm(from, to, person string) (fields []string) {
	for _, h := range w.holdings(from) {
		fields = append(fields, "to-"+h.ID, map[bool]string{false: to, true: person}[h.NeedsPerson])
	}
	return fields
}

func (w *fullWorld) equal(what string, got, want any) {
	w.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		w.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func (w *fullWorld) share(tree *files.Tree, path string, with files.Recipient, level files.Access) {
	valueOf(tree.ShareWith(w.Context(), testActor, path, []files.Recipient{with}, level))
}

func TestWhatALeavingMemberSharedOutlivesHerAndNothingElse(t *testing.T) {
	t.Parallel()
	w, ctx := newFullWorld(t), t.Context()
	w.must(w.people.Join(ctx, testActor, w.node.Person("dan").ID, w.choir.ID, false))
	own := w.folder(w.bob.Account, "papers", "taxes.txt", "Scores/bach.txt", "Scores/Alto/solo.txt", "cv", "cv-old")
	w.share(own, "Scores/", files.Recipient{Group: w.choir}, files.ReadAccess)
	w.share(own, "Scores/Alto/", files.Recipient{Person: w.ada}, files.WriteAccess)
	w.share(own, "cv", files.Recipient{Person: w.ada}, files.ReadAccess)
	w.share(w.folder(w.choir.Account, "minutes", "may.txt"), "", files.Recipient{Person: w.ada}, files.ReadAccess)
	dates := w.collection(w.bob.ID, calendar.Calendar, "rehearsals")
	w.addEvent(dates, "concert", "PUBLIC")
	w.addEvent(dates, "doctor", "PRIVATE")
	w.must(dates.Share(ctx, "ada", calendar.Read))
	valueOf(w.options.Web.Sites.Create(ctx, "concerts", w.bob.Account))
	w.must(w.options.Affairs.Appoint(ctx, testActor, w.bob, association.Treasurer, true))
	before := map[string]string{"ada": w.filesOf("ada"), "dan": w.filesOf("dan")}

	ada, path := w.browser().logIn("ada"), "/people/"+w.bob.ID
	for _, name := range []string{"Scores", "rehearsals", "concerts", garden, "only manager", "Treasurer", "minutes"} {
		ada.want("the page", ada.get(path+"/close"), 200, path+"/close", name)
	}
	v := w.parts.Catalog.View()
	err := w.people.HandOver(ctx, testActor, w.bob.AsOwner(v), w.holdings("bob")[1], w.cleo.AsOwner(v))
	w.equal("a hand-over before the closure", err, people.ErrNotDeparted)
	ada.post(path+"/close", w.handOverForm("bob", "choir", "choir")...)
	w.equal("his state after a form with a group as manager", w.person("bob").State, people.Active)

	ada.want("close", ada.post(path+"/close", w.handOverForm("bob", "choir", "cleo")...), 200, path, "Hand over")
	w.equal("left to hand over", len(w.holdings("bob")), 0)
	w.must(w.people.Erase(ctx, testActor, w.bob.ID))
	for name, had := range before {
		w.equal("the files of "+name, w.filesOf(name), had)
	}
	w.equal("the new manager's files", w.filesOf("cleo"),
		"Scores/Alto/solo.txt:manage Scores/bach.txt:manage cv/cv:manage minutes/may.txt:manage")
	w.equal("a reader's events", w.eventsOf("ada"), "SUMMARY:concert")
	w.equal("the new manager's events", w.eventsOf("cleo"), "SUMMARY:concert")
	w.equal("the site's account", w.bucket("concerts").Account, w.choir.Account)
	w.equal("the list's owners", w.listSettings().Owners, []lists.Holder{{Group: w.choir.ID}})
	w.equal("treasurers", valueOf(w.options.Affairs.Settings()).Officers[association.Treasurer], []string{w.cleo.ID})
}

func TestAForwardIsHandedOverOnlyToAnAddressAlsoAfterTheErasure(t *testing.T) {
	t.Parallel()
	w, ctx := newFullWorld(t), t.Context()
	dan := w.node.Person("dan")
	w.node.Address("dan.smith@example.org", mta.Owner{Person: dan.ID})
	w.node.Address("treasurer@example.org", mta.Owner{}, "dan.smith@example.org")
	valueOf(w.people.SetState(ctx, testActor, dan.ID, people.Leaving))
	w.must(w.people.Erase(ctx, testActor, dan.ID))
	left := w.holdings("dan")
	if len(left) != 1 || left[0].Name != "treasurer@example.org" {
		t.Fatalf("left after the erasure: %+v", left)
	}
	owner := func(name string) userdata.Owner { return valueOf(w.people.OwnerByName(ctx, name)) }
	refusal, ok := errors.AsType[*phrase.Error](w.people.CheckHandOver(ctx, owner("dan"), left[0], owner("choir")))
	if !ok || !strings.Contains(refusal.Error(), "choir needs a mail address before treasurer@example.org") {
		t.Errorf("a group without an address: got %v", refusal)
	}
	w.node.Address("choir@example.org", mta.Owner{Group: w.choir.ID})
	w.must(w.people.HandOver(ctx, testActor, owner("dan"), left[0], owner("choir")))
	w.equal("left to hand over", len(w.holdings("dan")), 0)
}

// dissolveChoir gives the choir one of everything, and takes its members out.
func (w *fullWorld) dissolveChoir() {
	w.node.Address("choir@example.org", mta.Owner{Group: w.choir.ID})
	w.node.Deliver(mailbox.Owner{Group: w.choir.ID}, "Subject: the hall\r\n\r\n")
	w.share(w.folder(w.choir.Account, "minutes", "may.txt"), "", files.Recipient{Person: w.ada}, files.ReadAccess)
	w.addEvent(w.collection(w.choir.ID, calendar.Calendar, "rehearsals"), "concert", "PUBLIC")
	w.must(w.people.Leave(w.Context(), testActor, w.bob.ID, w.choir.ID))
	w.must(w.people.Leave(w.Context(), testActor, w.cleo.ID, w.choir.ID))
}

func (w *fullWorld) checkCleoHasTheChoirsData() {
	w.equal("her files", w.filesOf("cleo"), "minutes/may.txt:manage")
	w.equal("a reader's files", w.filesOf("ada"), "minutes/may.txt:read")
	w.equal("her events", w.eventsOf("cleo"), "SUMMARY:concert")
	w.equal("who has the address", valueOf(w.node.MTA.NameOf(w.Context(), "choir@example.org")), "cleo")
	_, box := w.node.LogIn("cleo")
	w.equal("her mail", w.node.Texts(box, "choir/INBOX"), []string{"Subject: the hall\r\n\r\n"})
	_, err := w.parts.Catalog.View().Account(w.choir.Account)
	w.equal("the group's account is gone", errors.Is(err, catalog.ErrNotFound), true)
}

func TestAGroupIsDeletedOnlyWhenItsDataHasAnOwner(t *testing.T) {
	t.Parallel()
	w := newFullWorld(t)
	w.dissolveChoir()
	ada, path := w.browser().logIn("ada"), "/groups/"+w.choir.ID+"/delete"
	if page := ada.post(path); !strings.Contains(page.text, "The group still has data") {
		t.Fatalf("got %s", page.text)
	}
	ada.want("delete", ada.post(path, w.handOverForm("choir", "cleo", "cleo")...), 200, "/groups", "deleted")
	w.checkCleoHasTheChoirsData()
}

func TestWhatAnEarlierReleaseLeftOfAGroupCanBeHandedOver(t *testing.T) {
	t.Parallel()
	w, ctx := newFullWorld(t), t.Context()
	w.dissolveChoir()
	w.must(db.RawSetting(catalog.PeopleSettings+"group/").Set(ctx, w.parts.Catalog, w.choir.ID, nil))
	w.node.Person("dan") // any change of people
	choir := valueOf(w.people.OwnerByName(ctx, "choir"))
	for _, h := range w.holdings("choir") {
		w.must(w.people.HandOver(ctx, testActor, choir, h, w.cleo.AsOwner(choir.Catalog)))
	}
	w.must(w.people.EraseGroup(ctx, testActor, choir))
	w.checkCleoHasTheChoirsData()
}

func TestAnErasedGroupLeavesNothing(t *testing.T) {
	t.Parallel()
	w := newFullWorld(t)
	w.dissolveChoir()
	ada := w.browser().logIn("ada")
	ada.want("delete", ada.post("/groups/"+w.choir.ID+"/delete", "erase", "yes"), 200, "/groups", "deleted")
	_, err := w.people.OwnerByName(t.Context(), "choir")
	w.equal("what is left", err, people.ErrNotFound)
	w.equal("its buckets", len(valueOf(w.choir.AsOwner(w.parts.Catalog.View()).Buckets())), 0)
}

func TestErasureLeavesOnlyHerNameAndAddresses(t *testing.T) {
	t.Parallel()
	w, ctx := newFullWorld(t), t.Context()
	for _, kind := range []people.GrantKind{people.GrantContactsShare, people.GrantPublicCalendar, people.GrantBucketKey} {
		openings[kind](w)
	}
	valueOf(w.people.CreateUser(ctx, testActor, w.bob.Account, "laptop"))
	valueOf(w.people.CreateAccessKey(ctx, testActor, catalog.KeyOptions{Account: "bob", User: "laptop"}))
	_, _, err := w.people.Invite(ctx, actorOf(w.bob), people.NewInvitation{Note: "private"})
	w.must(err)
	w.must(w.node.MTA.ChangeLimits(ctx, testActor, w.bob.ID, mta.LimitsChange{PerDay: new(77)}))
	valueOf(w.node.MTA.AddDomain(ctx, testActor, "bob.test", mta.Owner{Person: w.bob.ID}))
	w.node.Address("me@bob.test", mta.Owner{Person: w.bob.ID}, "private@far.test")
	valueOf(w.options.Web.Sites.CreateWithDomains(ctx, site.Requester{Privileged: true}, "blog", w.bob.Account,
		"private.example"))
	w.must(w.options.Affairs.Appoint(ctx, testActor, w.bob, association.Treasurer, true))

	valueOf(w.people.SetState(ctx, testActor, w.bob.ID, people.Leaving))
	w.must(w.people.Erase(ctx, testActor, w.bob.ID))
	w.equal("the erasure is complete", w.person("bob").Purged, true)
	stays := regexp.MustCompile(`^secret/(journal|people/(person|name|mta/address|mta/owned))/`)
	private := regexp.MustCompile(`private[@.]`)
	w.must(w.parts.Catalog.View().EachSetting("", func(s catalog.Setting) error {
		text := s.Name + " " + string(s.Value)
		if strings.Contains(text, w.bob.ID) && !stays.MatchString(s.Name) ||
			private.MatchString(text) && !strings.HasPrefix(s.Name, audit.SettingPrefix) {
			t.Errorf("left: %s", text)
		}
		return nil
	}))
}

func TestObjectLockDelaysAnErasureAndDoesNotFailIt(t *testing.T) {
	t.Parallel()
	w, ctx := newFullWorld(t), t.Context()
	vault := valueOf(w.parts.Store.CreateBucket(ctx, store.BucketOptions{
		Name: "policy", Who: w.bob.Principal(w.bob.Account), ObjectLock: true,
	}))
	valueOf(w.parts.Store.PutObject(ctx, vault, store.PutOptions{
		Key: "deed", Body: strings.NewReader(""), Lock: object.Lock{Hold: object.HoldOn},
	}))
	w.must(w.parts.Store.SetDocument(ctx, vault, "policy", []byte(openPolicy)))
	w.folder(w.bob.Account, "taxes", "2026.txt")
	valueOf(w.people.SetState(ctx, testActor, w.bob.ID, people.Leaving))
	w.must(w.people.Erase(ctx, testActor, w.bob.ID))
	left := w.holdings("bob")
	if len(left) != 1 || left[0].Type != userdata.LockedFiles || w.person("bob").Purged {
		t.Fatalf("left: %+v", left)
	}
	w.equal("it is public", access.NewRules(nil, w.bucket("policy")).Policy.Public(), false)
	v := w.parts.Catalog.View()
	w.must(w.people.HandOver(ctx, testActor, w.bob.AsOwner(v), left[0], w.ada.AsOwner(v)))
	w.must(w.people.Tidy(ctx))
	w.equal("the erasure is complete", w.person("bob").Purged, true)
}

func TestARoomAndAttachmentsFollowEachHandOver(t *testing.T) {
	t.Parallel()
	w, ctx := newFullWorld(t), t.Context()
	hall := valueOf(w.home("bob").CreateRoom(ctx, w.bob.ID, "hall", calendar.Properties{}))
	w.addEvent(hall, "concert", "PUBLIC")
	_, _, err := hall.ChangeAttachment(ctx, "concert.ics", calendar.Conditions{},
		calendar.AttachmentChange{Add: &calendar.Attachment{Data: []byte("seating")}})
	w.must(err)
	var text strings.Builder
	w.must(calendar.Export(ctx, &text, "", hall))
	code := regexp.MustCompile(`\w+-` + w.bob.ID).FindString(strings.ReplaceAll(text.String(), "\r\n ", ""))
	ada := w.browser().logIn("ada")
	for _, step := range [][2]*people.Person{{w.bob, w.cleo}, {w.cleo, w.ada}} {
		from, to := step[0], step[1]
		ada.post("/people/"+from.ID+"/close", w.handOverForm(from.Name, to.Name, to.Name)...)
		w.must(w.people.Erase(ctx, testActor, from.ID))
		attached := valueOf(w.options.Calendars.Attachment(ctx, code, func(int) error { return nil }))
		w.equal("the attachment", string(attached.Data), "seating")
		room := valueOf(w.parts.Catalog.View().Setting(catalog.PeopleSettings + "calendar/room/hall"))
		w.equal("the room is with "+to.Name, strings.Contains(string(room.Value), to.ID), true)
	}
}

func TestAGroupGetsUnaskedOnlyWhatWasSharedWithIt(t *testing.T) {
	t.Parallel()
	w := newFullWorld(t)
	w.sharedCollection(w.bob.ID, calendar.Calendar)
	w.share(w.folder(w.bob.Account, "scores", "bach.txt"), "", files.Recipient{Group: w.choir}, files.ReadAccess)
	valueOf(w.people.SetState(t.Context(), testActor, w.bob.ID, people.Leaving))
	client := adminclient.As(w.api, access.Administrator, testActor)
	var names []string
	for _, h := range valueOf(client.HandOver(t.Context(), "bob", admin.HandOver{To: "choir"})).Holdings {
		names = append(names, h.Name)
	}
	w.equal("handed over", names, []string{"scores", garden})
}

func TestAFolderThatDoesNotFitLeavesNoPartialCopy(t *testing.T) {
	t.Parallel()
	w, ctx := newFullWorld(t), t.Context()
	dan, _, err := w.people.Create(ctx, testActor, people.NewPerson{Name: "dan", BytesMax: 10})
	w.must(err)
	scores := w.folder(w.bob.Account, "scores", "bach.txt", "byrd.txt")
	w.share(scores, "", files.Recipient{Person: w.ada}, files.ReadAccess)
	page := w.browser().logIn("ada").post("/people/"+w.bob.ID+"/close", w.handOverForm("bob", "dan", "cleo")...)
	w.equal("the page names the quota", strings.Contains(page.text, "does not fit"), true)
	w.equal("his buckets", len(valueOf(w.people.Belongings(ctx, dan))), 0)
	w.must(w.people.Erase(ctx, testActor, w.bob.ID))
	logged := slices.ContainsFunc(valueOf(w.people.AuditLog().Read(ctx, "", w.bob.ID, 99)).Entries,
		func(e audit.Entry) bool { return e.Action == audit.HandOverFailed && e.Detail == "folder → dan" })
	w.equal("the audit log has the failure", logged, true)
}

func TestTheNamesOfADeletedGroupStayReservedAfterAnImport(t *testing.T) {
	t.Parallel()
	from, to, ctx := newFullWorld(t), newListWorld(t, lists.Settings{}), t.Context()
	from.dissolveChoir()
	from.must(from.people.EraseGroup(ctx, testActor, from.choir.AsOwner(from.parts.Catalog.View())))
	source := &userdata.Transfer{Owner: userdata.Owner{Catalog: from.parts.Catalog.View()}}
	target := &userdata.Transfer{Owner: userdata.Owner{Catalog: to.parts.Catalog.View()}}
	for i, setting := range from.people.AllKinds().SettingsOf(source.Owner) {
		if value := valueOf(setting.Export(ctx, source)); value != nil {
			valueOf(to.people.AllKinds().SettingsOf(target.Owner)[i].Import(ctx, target, value))
		}
	}
	_, errGroup := to.people.CreateGroup(ctx, testActor, people.NewGroup{Name: "choir"})
	_, err := to.node.MTA.AddAddress(ctx, testActor, "choir@example.org", mta.Owner{Person: to.bob.ID},
		mta.AddressSettings{})
	if !people.NameUsed.Matches(errGroup) || !people.MailAddressTaken.Matches(err) {
		t.Errorf("the name: %v; the address: %v", errGroup, err)
	}
}
