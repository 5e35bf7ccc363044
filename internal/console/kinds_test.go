package console

import (
	"archive/zip"
	"io/fs"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/internal/association/vote"
	"grange/internal/calendar"
	"grange/internal/cluster/catalog"
	"grange/internal/files"
	"grange/internal/identity/oidc"
	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/lib/id"
	"grange/internal/mail/lists"
	"grange/internal/mail/lists/liststest"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/mailbox/filter"
	"grange/internal/mail/mailbox/mailboxtest"
	"grange/internal/mail/mailbox/migrate"
	"grange/internal/mail/mta"
	"grange/internal/store"
	"grange/internal/store/access"
)

// declareKinds lists the kinds of the services that the console has, as package node does.
func (w *world) declareKinds(more ...userdata.Kinds) {
	o := w.options
	all := slices.Concat(w.people.Kinds(), o.Files.Kinds(), o.Web.Sites.Kinds(), slices.Concat(more...),
		oidc.Kinds(oidc.Options{People: w.people, Store: w.parts.Store, Catalog: w.parts.Catalog, Now: w.now}))
	if o.Affairs != nil {
		all = slices.Concat(all, o.Affairs.Kinds(), vote.New(o.Affairs).Kinds())
	}
	if m := o.Mail; m != nil {
		all = slices.Concat(all, m.MTA.Kinds(m.Mailboxes), m.Mailboxes.Kinds(migrate.WriteMboxes), filter.Kinds(m.Mailboxes))
	}
	if o.Calendars != nil {
		all = append(all, o.Calendars.Kinds()...)
	}
	if o.Lists != nil {
		all = append(all, o.Lists.Kinds()...)
	}
	w.people.SetKinds(all)
}

// fullWorld has all services. bob owns the list garden, and is the only manager of the choir, in which cleo sings.
type fullWorld struct {
	*listWorld
	cleo  *people.Person
	choir *people.Group
}

func newFullWorld(t *testing.T) *fullWorld {
	w := &fullWorld{listWorld: newListWorld(t, lists.Settings{})}
	w.options.Calendars = calendar.New(calendar.Options{
		Store: w.parts.Store, Catalog: w.parts.Catalog, People: w.people, Now: w.now,
	})
	w.restart()
	w.change(func(s *lists.Settings) { s.Owners = []lists.Holder{{Person: w.bob.ID}} })
	w.cleo = w.node.Person("cleo")
	w.choir = w.node.Group("choir", w.bob)
	w.must(w.people.Join(t.Context(), testActor, w.cleo.ID, w.choir.ID, false))
	return w
}

func valueOf[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func (w *fullWorld) person(name string) *people.Person {
	return valueOf(w.people.PersonByName(w.Context(), name))
}

func (w *fullWorld) bucket(name string) *catalog.Bucket {
	return valueOf(w.parts.Store.Bucket(w.Context(), name))
}

// folder has bob make a folder in which each file contains its path.
func (w *fullWorld) folder(account id.Account, name string, paths ...string) *files.Tree {
	w.must(w.options.Files.Create(w.Context(), w.person("bob"), account, name))
	for _, path := range paths {
		valueOf(w.parts.Store.PutObject(w.Context(), w.bucket(name), store.PutOptions{
			Key: path, Body: strings.NewReader(path), Size: int64(len(path)),
		}))
	}
	tree := valueOf(w.options.Files.Open(w.Context(), w.person("bob"), name, files.Request{}))
	w.Cleanup(tree.Close)
	return tree
}

func (w *fullWorld) home(name string) *calendar.Home {
	session := valueOf(w.people.LogIn(w.Context(), mailboxtest.Attempt(name, adasPassword)))
	h := valueOf(w.options.Calendars.Home(w.Context(), session.Person, valueOf(session.PrivateKeys())))
	w.Cleanup(h.Close)
	return h
}

func (w *fullWorld) collection(ownerID string, kind calendar.Kind, name string) *calendar.Collection {
	return valueOf(w.home("bob").CreateFor(w.Context(), ownerID, kind, name, calendar.Properties{}))
}

func (w *fullWorld) sharedCollection(ownerID string, kind calendar.Kind) func() bool {
	c := w.collection(ownerID, kind, "shared")
	w.must(c.Share(w.Context(), "ada", calendar.Read))
	return func() bool { return valueOf(w.options.Calendars.MayRead(w.Context(), w.ada.ID, ownerID, c.ID)) }
}

// bucketDocument opens a new folder by a document, which holds for as long as it has the mark.
func (w *fullWorld) bucketDocument(name, content, mark string) func() bool {
	b := w.folder(w.bob.Account, strings.ToLower(name)).Bucket
	w.must(w.parts.Store.SetDocument(w.Context(), b, name, []byte(content)))
	return func() bool { return strings.Contains(string(w.bucket(b.Name).Config[name]), mark) }
}

const openPolicy = `{"Version":"2012-10-17","Statement":[
	{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::policy/*"},
	{"Effect":"Deny","Principal":"*","Action":"s3:DeleteObject","Resource":"arn:aws:s3:::policy/*"}]}`

// openings are what an intruder can leave in bob's account besides standingGrants.
var openings = map[people.GrantKind]func(*fullWorld) (works func() bool){
	people.GrantCalendarShare: func(w *fullWorld) func() bool { return w.sharedCollection(w.choir.ID, calendar.Calendar) },
	people.GrantContactsShare: func(w *fullWorld) func() bool {
		return w.sharedCollection(w.bob.ID, calendar.AddressBook)
	},
	people.GrantPublicCalendar: func(w *fullWorld) func() bool {
		w.must(w.collection(w.bob.ID, calendar.Calendar, "open").Publish(w.Context(), true))
		return func() bool {
			_, err := w.options.Calendars.Published(w.Context(), "bob", "open")
			return err == nil
		}
	},
	people.GrantConfirmedAddress: func(w *fullWorld) func() bool {
		valueOf(w.people.Update(w.Context(), testActor, w.bob.ID, people.PersonUpdate{Email: new("eve@far.test")}))
		return func() bool { return w.person("bob").EmailIsHers() }
	},
	people.GrantBucketPolicy: func(w *fullWorld) func() bool { return w.bucketDocument("policy", openPolicy, "Allow") },
	people.GrantBucketACL: func(w *fullWorld) func() bool {
		return w.bucketDocument(access.OwnershipDocument, string(access.ObjectWriter.Encode()), "ObjectWriter")
	},
	people.GrantBucketWebsite: func(w *fullWorld) func() bool {
		return w.bucketDocument("website", "<WebsiteConfiguration/>", "Website")
	},
	people.GrantBucketKey: func(w *fullWorld) func() bool {
		key := valueOf(w.people.CreateAccessKey(w.Context(), testActor, catalog.KeyOptions{Account: "cleo"}))
		w.must(w.people.GrantBucket(w.Context(), testActor, w.folder(w.bob.Account, "lent").Bucket.ID, key.ID, catalog.Read))
		return func() bool { return len(w.bucket("lent").Grants) > 0 }
	},
	people.GrantListRole: func(w *fullWorld) func() bool {
		valueOf(w.node.Lists.Update(w.Context(), lists.As(actorOf(w.bob)), garden, func(s *lists.Settings) error {
			s.Posters = []lists.Holder{{Address: "mallory@far.test"}}
			return nil
		}))
		return func() bool { return len(w.listSettings().Posters) > 0 }
	},
	people.GrantModerationLink: func(w *fullWorld) func() bool {
		w.receive("outsider@far.test", "held")
		w.node.Settle()
		_, box := w.node.LogIn("bob")
		text := strings.ReplaceAll(strings.Join(w.node.Texts(box, "INBOX"), ""), "=\r\n", "")
		token := regexp.MustCompile(`/moderate/([a-z2-7]{42})`).FindStringSubmatch(text)[1]
		return func() bool {
			_, _, err := w.node.Lists.ModerationTarget(w.Context(), token)
			return err == nil
		}
	},
}

func (w *fullWorld) listSettings() (present lists.Settings) {
	w.change(func(s *lists.Settings) { present = *s })
	return present
}

func TestSecuringAnAccountEndsEveryOpeningThatIsNotKept(t *testing.T) {
	t.Parallel()
	w := newFullWorld(t)
	valueOf(w.options.Web.Sites.Create(t.Context(), "blog", w.bob.Account))
	imported := valueOf(w.options.Web.Sites.Create(t.Context(), "concerts", w.choir.Account))
	w.must(w.options.Files.InitGroupFolder(t.Context(), imported.Bucket, files.NoAccess))
	works := map[people.GrantKind]func() bool{}
	for _, kind := range slices.Sorted(maps.Keys(openings)) {
		works[kind] = openings[kind](w)
	}
	keep := []string{"present", adasPassword, "password", "four good words"}
	for _, g := range valueOf(w.people.Grants(t.Context(), w.bob.ID)) {
		keep = append(keep, "keep", g.ID)
	}
	bob := w.browser().logIn("bob")
	for i, form := range [][]string{keep, {"present", "four good words", "password", "five other good words"}} {
		bob.want("secure", bob.post(securePath, form...), 200, securePath, "Your recovery code")
		for kind := range works {
			if got, kept := works[kind](), i == 0; got != kept {
				t.Errorf("%s works: %v, want %v", kind, got, kept)
			}
		}
	}
	if rules := access.NewRules(nil, w.bucket("policy")); rules.Policy == nil || rules.Broken != nil {
		t.Errorf("what the policy denies is gone: %+v", rules)
	}
	valueOf(w.options.Web.Sites.Site(t.Context(), "blog"))
	valueOf(w.options.Web.Sites.Site(t.Context(), "concerts"))
}

func TestAnotherManagersShareIsNotHerGrant(t *testing.T) {
	t.Parallel()
	w := newFullWorld(t)
	w.must(w.people.Join(t.Context(), testActor, w.cleo.ID, w.choir.ID, true))
	w.sharedCollection(w.choir.ID, calendar.Calendar)
	if grants := valueOf(w.people.Grants(t.Context(), w.cleo.ID)); len(grants) > 0 {
		t.Errorf("got %+v", grants)
	}
}

func TestWhoHasAccessNamesInheritedLinksAndPolicies(t *testing.T) {
	t.Parallel()
	w := newFullWorld(t)
	tree := w.folder(w.bob.Account, "policy", "a/b.txt")
	valueOf(tree.Share(t.Context(), files.NewLink{Path: "a/", Lasts: time.Hour}))
	w.must(w.parts.Store.SetDocument(t.Context(), tree.Bucket, "policy", []byte(openPolicy)))
	page := w.browser().logIn("bob").get("/files/policy/links?path=a/b.txt").text
	if !strings.Contains(page, "Anybody with the link") || !strings.Contains(page, "S3 policy") {
		t.Errorf("got %s", page)
	}
}

func TestMyDataHasEachKindOrNamesIt(t *testing.T) {
	t.Parallel()
	w, ctx := newFullWorld(t), t.Context()
	_, box := w.node.LogIn("bob")
	w.must(filter.Change(ctx, box, func(s *filter.Settings) error {
		s.Scripts["../sort"] = "keep; # marmalade"
		return nil
	}))
	w.must(box.SetSignature(ctx, "Yours, Bob"))
	w.must(box.SetMetadata(ctx, mailbox.ServerMetadata, mailbox.Metadata{"/private/comment": []byte("x")}))
	w.must(w.node.MTA.SetOwnAllowed(ctx, box, mta.AllowEntry{Value: "aunt@far.test"}, true))
	w.must(w.node.MTA.ChangeLimits(ctx, testActor, w.bob.ID, mta.LimitsChange{PerDay: new(77)}))
	valueOf(w.node.Lists.AddSubscribers(ctx, liststest.Operator, garden,
		[]lists.NewSubscriber{{Address: "bob@example.org"}}))
	w.sharedCollection(w.bob.ID, calendar.AddressBook)
	valueOf(w.people.Update(ctx, testActor, w.bob.ID, people.PersonUpdate{Name: new("robert")}))

	raw := w.browser().logIn("robert").exchange(http.MethodPost, "/account/data", "", "").text
	archive := valueOf(zip.NewReader(strings.NewReader(raw), int64(len(raw))))
	for name, want := range map[string]string{
		"mail-settings/..%2Fsort.sieve": "marmalade", "mail-settings/signature.json": "Yours, Bob",
		"mail-settings/metadata.json": "/private/comment", "mail-settings/allow-list.json": "aunt@far.test",
		"mail-settings/limits.json": "77", "mail-settings/addresses.json": "bob@example.org", "lists.json": `"active"`,
		"grants.json": "contacts-share", "person.json": "\"earlier_names\": [\n    \"bob\"",
		"collections.json": "contacts/shared.vcf", "not-exported.txt": "Earlier versions of files",
	} {
		if got, err := fs.ReadFile(archive, name); !strings.Contains(string(got), want) {
			t.Errorf("%s lacks %q: %s, %v", name, want, got, err)
		}
	}
}
