package console

import (
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"
	"golang.org/x/crypto/ssh"

	"grange/internal/calendar"
	"grange/internal/cluster/catalog"
	"grange/internal/console/shell"
	"grange/internal/files"
	"grange/internal/identity/auth/bearer"
	"grange/internal/identity/oidc"
	"grange/internal/identity/people"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/mailbox/filter"
	"grange/internal/mail/mailbox/mailboxtest"
	"grange/internal/mail/mta"
	"grange/internal/mail/mta/mtatest"
)

// issuers is an association with all services in which two people issue grants: bob, who manages the group board, and
// cleo, who is an administrator beside ada.
type issuers struct {
	*world
	post      *mtatest.World
	calendars *calendar.Service
	provider  *oidc.Server
	board     *people.Group
	cleo      *people.Person
	sessions  map[string]*people.Session
	sent      int
}

func newIssuers(t *testing.T) *issuers {
	w := &issuers{world: newWorld(t), sessions: map[string]*people.Session{}}
	boxes := mailboxtest.On(t, w.parts)
	boxes.People = w.people // which the pages ask for the grants of all services
	w.post = mtatest.On(t, boxes, mtatest.NewInternet(t))
	w.calendars = calendar.New(calendar.Options{
		Store: w.parts.Store, Catalog: w.parts.Catalog, People: w.people, MTA: w.post.MTA, Now: w.now,
	})
	var err error
	w.provider, err = oidc.New(oidc.Options{
		People: w.people, Store: w.parts.Store, Catalog: w.parts.Catalog, Browsers: w.options.Browsers, Issuer: w.site.URL,
	})
	w.must(err)
	w.declareKinds(w.post.MTA.Kinds(w.post.Mailboxes), w.calendars.Kinds())
	w.cleo = w.post.Person("cleo")
	w.must(w.people.MakeAdministrator(t.Context(), testActor, w.cleo.ID))
	w.board = w.post.Group("board", w.bob)
	w.post.Address("board@example.org", mta.Owner{Group: w.board.ID})
	w.post.Address("bob@example.org", mta.Owner{Person: w.bob.ID})
	w.post.Member("witness")
	for _, name := range []string{"bob", "cleo"} {
		w.sessions[name], err = w.people.LogIn(t.Context(), mailboxtest.Attempt(name, adasPassword))
		w.must(err)
	}
	return w
}

func actorOf(p *people.Person) people.Actor { return people.Actor{Person: p.ID, Name: p.Name} }

func (w *issuers) invitation(by *people.Person, groups ...string) func() bool {
	_, code, err := w.people.Invite(w.Context(), actorOf(by), people.NewInvitation{Groups: groups})
	w.must(err)
	return func() bool { return w.browser().get("/join/"+code).status == http.StatusOK }
}

func (w *issuers) recoveryLink(by people.Actor, to *people.Person) func() bool {
	_, code, err := w.people.RecoveryLink(w.Context(), by, to.ID, nil)
	w.must(err)
	return func() bool { return w.browser().get("/recover/"+code).status == http.StatusOK }
}

// resetAddress works if it gets a link, which is revoked at once so that it is not listed.
func (w *issuers) resetAddress() func() bool {
	confirm := func() {
		bob, err := w.people.Person(w.Context(), w.bob.ID)
		w.must(err)
		proof, err := w.people.ResetProof(w.Context(), bob, "bob@far.test")
		w.must(err)
		w.must(w.people.SetResetAddress(w.Context(), actorOf(bob), proof))
	}
	confirm()
	return func() bool {
		before, err := w.people.Grants(w.Context(), w.bob.ID)
		w.must(err)
		if _, _, err := w.people.ResetLink(w.Context(), mailboxtest.Attempt("bob", "")); err != nil {
			return false
		}
		after, err := w.people.Grants(w.Context(), w.bob.ID)
		w.must(err)
		for _, g := range after {
			if !slices.ContainsFunc(before, func(old people.Grant) bool { return old.ID == g.ID }) {
				w.must(g.Revoke(w.Context(), testActor))
			}
		}
		confirm() // or the next link would have to wait for an hour
		return true
	}
}

func (w *issuers) accessKey(account string) func() bool {
	k, err := w.people.CreateAccessKey(w.Context(), actorOf(w.bob), catalog.KeyOptions{Account: account})
	w.must(err)
	return func() bool {
		who, err := w.parts.Store.Identity(w.Context(), k.ID, "")
		if err != nil {
			return false
		}
		_, usable := who.Principal(nil).Usable(w.now())
		return usable
	}
}

func (w *issuers) shareLink(bucket string, owner *people.Group) func() bool {
	account := w.bob.Account
	if owner != nil {
		account = owner.Account
	}
	bob := w.sessions["bob"].Person
	w.must(w.options.Files.Create(w.Context(), bob, account, bucket))
	tree, err := w.options.Files.Open(w.Context(), bob, bucket, files.Request{})
	w.must(err)
	defer tree.Close()
	l, err := tree.Share(w.Context(), files.NewLink{Lasts: time.Hour})
	w.must(err)
	return func() bool { return w.browser().get("/s/"+l.Code).status == http.StatusOK }
}

func (w *issuers) shareWithGuest(bucket string, owner *people.Group) func() bool {
	account := w.bob.Account
	if owner != nil {
		account = owner.Account
	}
	guest, _, err := w.people.Create(w.Context(), testActor, people.NewPerson{Name: "guest-" + bucket})
	w.must(err)
	bob := w.sessions["bob"].Person
	w.must(w.options.Files.Create(w.Context(), bob, account, bucket))
	tree, err := w.options.Files.Open(w.Context(), bob, bucket, files.Request{})
	w.must(err)
	defer tree.Close()
	result, err := tree.ShareWith(w.Context(), testActor, "", []files.Recipient{{Person: guest}}, files.ReadAccess)
	w.must(err)
	return func() bool {
		shared, err := w.options.Files.Open(w.Context(), guest, result.FolderID, files.Request{})
		if err == nil {
			shared.Close()
		}
		return err == nil
	}
}

func (w *issuers) calendarLink(ownerID string) func() bool {
	keys, err := w.sessions["bob"].PrivateKeys()
	w.must(err)
	home, err := w.calendars.Home(w.Context(), w.sessions["bob"].Person, keys)
	w.must(err)
	defer home.Close()
	c, err := home.CreateFor(w.Context(), ownerID, calendar.Calendar, "linked-"+ownerID, calendar.Properties{})
	w.must(err)
	code, err := home.NewLink(w.Context(), "link", false, c)
	w.must(err)
	return func() bool {
		_, err := w.calendars.Linked(w.Context(), code)
		return err == nil
	}
}

// forwarded tells whether a message with a subject, sent to an address, reaches the witness.
func (w *issuers) forwarded(address, subject string) func() bool {
	_, witness := w.post.LogIn("witness")
	return func() bool {
		w.sent++
		mark := fmt.Sprintf("message %d.", w.sent)
		_, _ = w.post.MTA.Receive(w.Context(), mta.Envelope{
			Client: netip.MustParseAddr("127.0.0.1"), Trusted: true, From: "ada@far.test", To: []string{address},
		}, strings.NewReader("From: ada@far.test\r\nSubject: "+subject+"\r\n\r\n"+mark+"\r\n"))
		w.post.Settle()
		return strings.Contains(strings.Join(w.post.Texts(witness, "INBOX"), ""), mark)
	}
}

func (w *issuers) mailFilter(address string, script bool) func() bool {
	login, box := w.post.LogIn("bob")
	if address == "board@example.org" {
		shared, err := login.Shared(w.Context())
		w.must(err)
		box = shared[0]
	}
	subject := fmt.Sprint(address, " by script: ", script)
	w.must(filter.Change(w.Context(), box, func(s *filter.Settings) error {
		if script {
			s.Active = "main"
			s.Scripts["main"] = `if header :is "subject" "` + subject + `" { redirect "witness@example.org"; }`
		} else {
			s.Rules = append(s.Rules, filter.Rule{Field: filter.Subject, Contains: subject, Forward: "witness@example.org"})
		}
		return nil
	}))
	return w.forwarded(address, subject)
}

func (w *issuers) addressForward(by people.Actor, address string, o mta.Owner) func() bool {
	forward := mta.AddressSettings{Forward: []string{"witness@example.org"}}
	_, err := w.post.MTA.AddAddress(w.Context(), by, address, o, forward)
	w.must(err)
	return w.forwarded(address, "hello")
}

// accessToken has bob log in to a new client of the board, and consent if he is asked.
func (w *issuers) accessToken(scope string) string {
	const callback = "https://wiki.test/callback"
	client, secret, err := w.people.CreateClient(w.Context(), testActor,
		people.ClientSettings{Name: "wiki", RedirectURIs: []string{callback}, Groups: []string{w.board.ID}}, false)
	w.must(err)
	ask := func(method, path string, form url.Values, header ...string) *httptest.ResponseRecorder {
		r := httptest.NewRequest(method, w.site.URL+path, strings.NewReader(form.Encode()))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		r.Header.Set(header[0], header[1])
		answer := httptest.NewRecorder()
		w.provider.ServeHTTP(answer, r)
		return answer
	}
	query := url.Values{
		"client_id": {client.ID}, "redirect_uri": {callback}, "response_type": {"code"}, "scope": {scope},
	}
	cookie := "grange-session=" + w.sessions["bob"].Token()
	led := ask(http.MethodGet, "/oauth/authorize?"+query.Encode(), nil, "Cookie", cookie)
	if asked := regexp.MustCompile(`name="question" value="(.*?)"`).FindStringSubmatch(led.Body.String()); asked != nil {
		led = ask(http.MethodPost, "/oauth/consent", url.Values{"question": {asked[1]}, "answer": {"yes"}}, "Cookie", cookie)
	}
	back, err := url.Parse(led.Header().Get("Location"))
	w.must(err)
	var tokens struct {
		Access string `json:"access_token"`
	}
	w.must(json.Unmarshal(ask(http.MethodPost, "/oauth/token", url.Values{
		"grant_type": {"authorization_code"}, "code": {back.Query().Get("code")}, "redirect_uri": {callback},
		"client_id": {client.ID}, "client_secret": {secret},
	}, "Content-Type", "application/x-www-form-urlencoded").Body.Bytes(), &tokens))
	return tokens.Access
}

func (w *issuers) loginToken() func() bool {
	token := w.accessToken("openid")
	return func() bool {
		r, answer := httptest.NewRequest(http.MethodGet, w.site.URL+"/oauth/userinfo", nil), httptest.NewRecorder()
		r.Header.Set("Authorization", "Bearer "+token)
		w.provider.ServeHTTP(answer, r)
		return answer.Code == http.StatusOK
	}
}

// mailToken works if it logs in. A connection that it has opened before must fare the same.
func (w *issuers) mailToken() func() bool {
	attempt := people.Attempt{Token: w.accessToken(bearer.MailScope)}
	open, err := w.people.LogInProgram(w.Context(), attempt, people.ForMail)
	w.must(err)
	return func() bool {
		_, err := w.people.LogInProgram(w.Context(), attempt, people.ForMail)
		if goesOn := w.people.Holds(w.Context(), open) == nil; goesOn != (err == nil) {
			w.Errorf("the open connection goes on: %v, but a new login gives %v", goesOn, err)
		}
		return err == nil
	}
}

// What a grant needs beside an active issuer.
const (
	needsAdministrator = "administrator"
	needsManager       = "manager"
	needsMembership    = "membership"
	needsSession       = "session"    // no new password, no logout everywhere
	needsSameLogin     = "same login" // and no second factor since
)

// standingGrants issue one grant each, and give a function that uses it.
var standingGrants = map[string]struct {
	kind  people.GrantKind
	needs []string
	issue func(*issuers) (works func() bool)
}{
	"invitation of a member": {people.GrantInvitation, nil, func(w *issuers) func() bool { return w.invitation(w.bob) }},
	"invitation to a group": {people.GrantInvitation, []string{needsManager}, func(w *issuers) func() bool {
		return w.invitation(w.bob, w.board.ID)
	}},
	"invitation of an administrator": {people.GrantInvitation, []string{needsAdministrator}, func(w *issuers) func() bool {
		return w.invitation(w.cleo, people.Administrators)
	}},
	"recovery link for another": {people.GrantRecoveryLink, []string{needsAdministrator}, func(w *issuers) func() bool {
		return w.recoveryLink(actorOf(w.cleo), w.ada)
	}},
	"link for her": {people.GrantRecoveryLink, []string{needsSession, needsSameLogin}, func(w *issuers) func() bool {
		return w.recoveryLink(testActor, w.bob)
	}},
	"own access key": {people.GrantAccessKey, nil, func(w *issuers) func() bool { return w.accessKey("bob") }},
	"access key of a group": {people.GrantAccessKey, []string{needsManager}, func(w *issuers) func() bool {
		return w.accessKey("board")
	}},
	"own share link": {people.GrantShareLink, nil, func(w *issuers) func() bool { return w.shareLink("photos", nil) }},
	"share link of a group": {people.GrantShareLink, []string{needsManager}, func(w *issuers) func() bool {
		return w.shareLink("minutes", w.board)
	}},
	"own share": {files.GrantShare, nil, func(w *issuers) func() bool { return w.shareWithGuest("recipes", nil) }},
	"share of a group": {files.GrantShare, []string{needsManager}, func(w *issuers) func() bool {
		return w.shareWithGuest("agendas", w.board)
	}},
	"own calendar link": {people.GrantCalendarLink, nil, func(w *issuers) func() bool { return w.calendarLink(w.bob.ID) }},
	"calendar link of a group": {people.GrantCalendarLink, []string{needsManager}, func(w *issuers) func() bool {
		return w.calendarLink(w.board.ID)
	}},
	"own rule": {people.GrantForward, nil, func(w *issuers) func() bool { return w.mailFilter("bob@example.org", false) }},
	"own script": {people.GrantSieveScript, nil, func(w *issuers) func() bool {
		return w.mailFilter("bob@example.org", true)
	}},
	"rule of a group": {people.GrantForward, []string{needsManager}, func(w *issuers) func() bool {
		return w.mailFilter("board@example.org", false)
	}},
	"script of a group": {people.GrantSieveScript, []string{needsManager}, func(w *issuers) func() bool {
		return w.mailFilter("board@example.org", true)
	}},
	"forward of her own address": {people.GrantForward, nil, func(w *issuers) func() bool {
		return w.addressForward(testActor, "robert@example.org", mta.Owner{Person: w.bob.ID})
	}},
	"forward of the association": {people.GrantForward, []string{needsAdministrator}, func(w *issuers) func() bool {
		return w.addressForward(actorOf(w.cleo), "treasurer@example.org", mta.Owner{})
	}},
	"OIDC token":    {people.GrantLoginToken, []string{needsMembership, needsSession}, (*issuers).loginToken},
	"mail token":    {people.GrantMailToken, []string{needsMembership, needsSession}, (*issuers).mailToken},
	"passkey":       {people.GrantPasskey, nil, (*issuers).passkey},
	"reset address": {people.GrantResetAddress, []string{needsSession, needsSameLogin}, (*issuers).resetAddress},
	"app password": {people.GrantAppPassword, nil, func(w *issuers) func() bool {
		_, text, err := w.people.CreateAppPassword(w.Context(), w.sessions["bob"], testActor, "phone", people.ForMail)
		w.must(err)
		return func() bool {
			_, err := w.people.LogInProgram(w.Context(), mailboxtest.Attempt("bob", text), people.ForMail)
			return err == nil
		}
	}},
	"SSH key": {people.GrantSSHKey, nil, func(w *issuers) func() bool {
		key, err := ssh.NewPublicKey(ed25519.NewKeyFromSeed(make([]byte, 32)).Public())
		w.must(err)
		w.must(w.people.AddSSHKey(w.Context(), testActor, w.bob.ID, string(ssh.MarshalAuthorizedKey(key))))
		return func() bool {
			_, err := w.people.ProgramWithKey(w.Context(), "bob", key)
			return err == nil
		}
	}},
}

// rightLosses are applied to both issuers. takes is what they lose; nil: everything.
var rightLosses = map[string]struct {
	takes []string
	apply func(w *issuers, p *people.Person)
}{
	"suspension": {nil, func(w *issuers, p *people.Person) {
		_, err := w.people.SetState(w.Context(), testActor, p.ID, people.Suspended)
		w.must(err)
	}},
	"closing": {nil, func(w *issuers, p *people.Person) {
		_, err := w.people.SetState(w.Context(), testActor, p.ID, people.Leaving)
		w.must(err)
	}},
	"demotion": {[]string{needsAdministrator}, func(w *issuers, p *people.Person) {
		w.must(w.people.Leave(w.Context(), testActor, p.ID, people.Administrators))
	}},
	"end of managing": {[]string{needsManager}, func(w *issuers, p *people.Person) {
		w.must(w.people.Join(w.Context(), testActor, p.ID, w.board.ID, false))
	}},
	"removal from the group": {[]string{needsManager, needsMembership}, func(w *issuers, p *people.Person) {
		w.must(w.people.Leave(w.Context(), testActor, p.ID, w.board.ID))
	}},
	"new password": {[]string{needsSession}, func(w *issuers, p *people.Person) {
		_, err := w.people.ChangePassword(w.Context(), w.sessions[p.Name], mailboxtest.Attempt("", adasPassword),
			"four good words")
		w.must(err)
	}},
	"logout everywhere": {[]string{needsSession}, func(w *issuers, p *people.Person) {
		w.must(w.people.EndSessions(w.Context(), testActor, p.ID))
	}},
	"second factor": {[]string{needsSameLogin}, func(w *issuers, p *people.Person) {
		const secret = "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ"
		code, err := totp.GenerateCode(secret, w.now())
		w.must(err)
		_, err = w.people.SetTOTP(w.Context(), testActor, p.ID, secret, code)
		w.must(err)
	}},
	"secure my account": {nil, func(w *issuers, p *people.Person) {
		b := w.browser().logIn(p.Name)
		b.want("secure", b.post(securePath, "present", adasPassword, "password", "four good words"), 200, securePath,
			"Your recovery code")
	}},
	"revocation in one step, and reinstatement": {nil, func(w *issuers, p *people.Person) {
		ada, path := w.browser().logIn("ada"), "/people/"+p.ID
		ada.want("suspend", ada.post(path+"?do=suspend"), 200, path, "Left behind")
		ada.want("revoke", ada.post(path+"?do=revoke", "grant", "lapsed"), 200, path, "There are none.")
		ada.want("let in", ada.post(path+"?do=let-in"), 200, path, "There are none.")
	}},
}

func TestEveryGrantEndsWithTheRightThatItNeeds(t *testing.T) {
	for loss, l := range rightLosses {
		t.Run(loss, func(t *testing.T) {
			t.Parallel()
			w := newIssuers(t)
			works := map[string]func() bool{"passkey": w.passkey()} // first, as a new passkey ends her recovery links
			for name, g := range standingGrants {
				if works[name] == nil {
					works[name] = g.issue(w)
				}
			}
			for name := range standingGrants {
				if !works[name]() {
					t.Fatalf("%s does not work at first", name)
				}
			}
			l.apply(w, w.bob)
			l.apply(w, w.cleo)
			active := map[people.GrantKind]int{}
			for name, g := range standingGrants {
				want := l.takes != nil && !slices.ContainsFunc(g.needs, func(n string) bool { return slices.Contains(l.takes, n) })
				if got := works[name](); got != want {
					t.Errorf("%s works: %v, want %v", name, got, want)
				}
				if want {
					active[g.kind]++
				}
			}
			for _, p := range []*people.Person{w.bob, w.cleo} {
				listed, err := w.people.Grants(t.Context(), p.ID)
				w.must(err)
				for _, g := range listed {
					if !g.Lapsed {
						active[g.Kind]--
					}
				}
			}
			for kind, missing := range active {
				if missing != 0 {
					t.Errorf("%d more of the kind %s work than are listed as active", missing, kind)
				}
			}
		})
	}
}

func TestTheTableHasEveryKindOfGrant(t *testing.T) {
	covered := slices.Collect(maps.Keys(openings))
	for _, g := range standingGrants {
		covered = append(covered, g.kind)
	}
	for _, kind := range constants(t, "../identity/people", "GrantKind") {
		if !slices.Contains(covered, people.GrantKind(kind)) {
			t.Errorf("standingGrants has no %s", kind)
		}
	}
}

func TestAManagerSeesAndEndsWhatAnotherLeavesInTheGroupOnly(t *testing.T) {
	w := newIssuers(t)
	dan := w.post.Person("dan")
	w.must(w.people.Join(t.Context(), testActor, dan.ID, w.board.ID, true))
	rule, groupKey, ownKey := w.mailFilter("board@example.org", false), w.accessKey("board"), w.accessKey("bob")
	b, group := w.browser().logIn("dan"), "/groups/"+w.board.ID
	left := group + "/left/" + w.bob.ID
	page := b.post(group+"?do=take-out", "member", w.bob.ID)
	b.want("taking out", page, 200, left, "board → witness@example.org")
	forward := regexp.MustCompile(`value="(\w+)">Take over`).FindStringSubmatch(page.text)[1]
	b.want("taking the rule over", b.post(left+"?do=adopt", "grant", forward), 200, left, "Access key")
	_, err := w.people.SetState(t.Context(), testActor, w.bob.ID, people.Suspended) // his own key lapses too
	w.must(err)
	b.want("revoking the rest", b.post(left+"?do=revoke", "grant", "lapsed"), 200, left, "There are none.")
	_, err = w.people.SetState(t.Context(), testActor, w.bob.ID, people.Active)
	w.must(err)
	w.must(w.people.Join(t.Context(), testActor, w.bob.ID, w.board.ID, true))
	if !rule() || groupKey() || !ownKey() {
		t.Errorf("rule %v, key of the group %v, his own key %v; want true, false, true", rule(), groupKey(), ownKey())
	}
}

func TestMailForALapsedForwardWaitsUntilItIsAdopted(t *testing.T) {
	w := newIssuers(t)
	works := w.addressForward(actorOf(w.cleo), "treasurer@example.org", mta.Owner{})
	ada, admins := w.browser().logIn("ada"), "/groups/"+people.Administrators
	page := ada.post(admins+"?do=take-out", "member", w.cleo.ID)
	err := w.post.MTA.CheckRecipient(t.Context(), nil, "ada@far.test", "treasurer@example.org", 0)
	if err == nil || mta.StatusOf(err).Permanent() {
		t.Errorf("a sender is told %v, want a temporary failure", err)
	}
	ada.post(page.path+"?do=adopt", "grant", regexp.MustCompile(`value="(\w+)">Take over`).FindStringSubmatch(page.text)[1])
	if !works() {
		t.Error("the adopted forward does not work")
	}
}

func TestMailThatALapsedScriptWouldRedirectIsKept(t *testing.T) {
	w := newIssuers(t)
	works := w.mailFilter("bob@example.org", true)
	for _, state := range []people.State{people.Suspended, people.Active} {
		_, err := w.people.SetState(t.Context(), testActor, w.bob.ID, state)
		w.must(err)
		works()
	}
	if _, box := w.post.LogIn("bob"); len(w.post.Texts(box, mailbox.InboxName)) != 1 {
		t.Errorf("his inbox has %q, want the message of his suspension alone", w.post.Texts(box, mailbox.InboxName))
	}
}

func TestSecuringAnAccountKeepsWhatSheTicksAndItsTOTP(t *testing.T) {
	w := newIssuers(t)
	kept := w.accessKey("board")
	bob := w.browser().logIn("bob")
	ticked := regexp.MustCompile(`name="keep" value="(\w+)"`).FindStringSubmatch(bob.get(securePath).text)[1]
	later := w.accessKey("bob")
	rightLosses["second factor"].apply(w, w.bob)
	bob.want("a wrong password", bob.post(securePath, "present", "wrong", "password", "four good words", "keep", ticked),
		422, securePath, `" checked>`)
	bob.post(securePath, "present", adasPassword, "password", "four good words", "keep", ticked)
	now, err := w.people.Person(t.Context(), w.bob.ID)
	w.must(err)
	if !kept() || later() || now.TOTP == nil || slices.Equal(now.Recovery.Check, w.bob.Recovery.Check) {
		t.Errorf("ticked key %v, later key %v, TOTP %v, recovery code %x", kept(), later(), now.TOTP, now.Recovery.Check)
	}
}

func TestGivingAdministratorRightsAndClosingTakeAFreshLogin(t *testing.T) {
	w := newWorld(t)
	ada := w.browser().logIn("ada")
	w.pass(shell.FreshLoginAge + time.Minute)
	for path, fields := range map[string][]string{
		"/groups/admins?do=add": {"name", "bob"}, "/invitations": {"days", "7", "group", people.Administrators},
		"/people/" + w.bob.ID + "/close": nil, "/people/" + w.bob.ID + "?do=let-in": nil,
	} {
		if got := ada.post(path, fields...); !strings.HasPrefix(got.path, "/login?again=1") {
			t.Errorf("%s led to %s, want the login", path, got.path)
		}
	}
	ada.want("an ordinary invitation", ada.post("/invitations", "days", "7"), 200, "/invitations", "/join/")
}
