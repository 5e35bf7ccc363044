package davsource

import (
	"bytes"
	"fmt"
	"html"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"grange/internal/calendar"
	"grange/internal/migrate"
)

// mockResource is a collection if its path ends with a slash.
type mockResource struct {
	props, content string
	// roles are SOGo's, by user.
	roles map[string]string
}

// mockServer answers as SOGo and Nextcloud do by their source code. It fails the test on any request that writes.
type mockServer struct {
	t         *testing.T
	resources map[string]mockResource
	// refusal is the status for a user and a path; 0: she may read it.
	refusal func(user, path string) int
}

const namespaces = `xmlns:d="DAV:" xmlns:c="` + nsCalDAV + `" xmlns:cr="` + nsCardDAV + `" xmlns:a="` + nsApple +
	`" xmlns:cs="` + nsServer + `" xmlns:oc="` + nsOwnCloud + `" xmlns:nc="` + nsNextcloud + `"`

var (
	hrefPattern  = regexp.MustCompile(`<d:href>(.*?)</d:href>`)
	rolesPattern = regexp.MustCompile(`<roles user="(.*?)"`)
)

func (s *mockServer) start() string {
	server := httptest.NewServer(s)
	s.t.Cleanup(server.Close)
	return server.URL
}

func mockResponse(path, props string) string {
	return "<d:response><d:href>" + html.EscapeString((&url.URL{Path: path}).EscapedPath()) +
		"</d:href><d:propstat><d:prop>" +
		props + "</d:prop><d:status>HTTP/1.1 200 OK</d:status></d:propstat><d:propstat><d:prop><cs:publish-url/></d:prop>" +
		"<d:status>HTTP/1.1 404 Not Found</d:status></d:propstat></d:response>"
}

func (s *mockServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	user, password, _ := r.BasicAuth()
	here, exists := s.resources[r.URL.Path]
	body, _ := io.ReadAll(r.Body)
	switch {
	case !slices.Contains([]string{"GET", "PROPFIND", "REPORT"}, r.Method), bytes.Contains(body, []byte("set-roles")):
		s.t.Errorf("the source got %s %s", r.Method, r.URL)
	case password != user+"'s: secret":
		w.WriteHeader(http.StatusUnauthorized)
	case s.refusal(user, r.URL.Path) != 0:
		w.WriteHeader(s.refusal(user, r.URL.Path))
	case !exists:
		w.WriteHeader(http.StatusNotFound)
	case r.Method == http.MethodGet:
		io.WriteString(w, here.content)
	case bytes.Contains(body, []byte("acl-query")):
		answerACLQuery(w, here, string(body))
	default:
		w.WriteHeader(http.StatusMultiStatus)
		fmt.Fprintf(w, "<d:multistatus %s>%s</d:multistatus>", namespaces, s.responses(r, user, string(body)))
	}
}

func (s *mockServer) responses(r *http.Request, user, body string) (all string) {
	if r.Method == "REPORT" {
		for _, href := range hrefPattern.FindAllStringSubmatch(body, -1) {
			path, _ := url.PathUnescape(html.UnescapeString(href[1]))
			element := map[bool]string{true: "c:calendar-data", false: "cr:address-data"}[strings.HasSuffix(path, ".ics")]
			all += mockResponse(path, "<"+element+">"+html.EscapeString(s.resources[path].content)+"</"+element+">")
		}
		return all
	}
	for _, path := range slices.Sorted(maps.Keys(s.resources)) {
		rest, ok := strings.CutPrefix(path, r.URL.Path)
		if ok && (rest == "" || r.Header.Get("Depth") == "1" && !strings.Contains(strings.TrimSuffix(rest, "/"), "/")) {
			all += mockResponse(path, strings.ReplaceAll(s.resources[path].props, "$ID", "id-"+user))
		}
	}
	return all
}

func answerACLQuery(w http.ResponseWriter, folder mockResource, query string) {
	answer := "<user-list><default-user><id>&lt;default&gt;</id></default-user>"
	for user := range folder.roles {
		if user != sogoDefaultUser {
			answer += "<user><id>" + user + "</id></user>"
		}
	}
	answer += "</user-list>"
	if asked := rolesPattern.FindStringSubmatch(query); asked != nil {
		roles := strings.Fields(folder.roles[html.UnescapeString(asked[1])])
		if len(roles) == 0 {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		answer = "<roles><" + strings.Join(roles, "/><") + "/></roles>"
	}
	w.WriteHeader(http.StatusMultiStatus)
	io.WriteString(w, answer)
}

func folderProps(kind, name, more string) string {
	return "<d:resourcetype><d:collection/>" + kind + "</d:resourcetype><d:displayname>" + html.EscapeString(name) +
		"</d:displayname>" + more
}

func TestSOGoMovesWithItsNamesColoursAndRights(t *testing.T) {
	w := newWorld(t)
	w.newcomer("eve")
	const eve = "/SOGo/dav/eve.old/"
	owner := func(login string) string { return "<d:owner><d:href>/SOGo/dav/" + login + "/</d:href></d:owner>" }
	sogo := &mockServer{t: t, resources: map[string]mockResource{
		"/SOGo/dav/root/": {},
		eve + "Calendar/": {props: owner("eve.old")},
		eve + "Calendar/personal/": {
			props: folderProps("<c:calendar/>", "Mine (2nd) (Eve <eve@example.org>)",
				owner("eve.old")+"<a:calendar-color>#AA0000FF</a:calendar-color>"),
			roles: map[string]string{
				sogoDefaultUser: "PublicDAndTViewer", "ada": "PublicModifier ObjectCreator ObjectEraser",
				"@choir": "PublicViewer", "anonymous": "PublicViewer", "gone": "PublicViewer", "max": "PublicDAndTViewer",
			},
		},
		eve + "Calendar/personal/a b&c.ics": {content: event("a", "Rehearsal")},
		eve + "Calendar/personal/b.ics":     {content: event("b", "Bell \a in the XML")},
		eve + "Calendar/personal/c.ics":     {content: event("c", "Behind it")},
		eve + "Calendar/bob_personal/":      {props: folderProps("<c:calendar/>", "Bob's", owner("bob"))},
		eve + "Contacts/":                   {props: owner("eve.old")},
		eve + "Contacts/personal/": {
			props: folderProps("<cr:addressbook/>", "Cards (Eve <eve@example.org>)", owner("eve.old")),
			roles: map[string]string{"bob": "ObjectViewer ObjectCreator"},
		},
		eve + "Contacts/personal/z.vcf": {content: card("z", "Zoé")},
		eve + "Contacts/personal/l.vlf": {content: "BEGIN:VLIST\r\nUID:l\r\nFN:Tenors\r\nEND:VLIST\r\n"},
		eve + "Contacts/ldap/":          {props: folderProps("<cr:addressbook/><cr:directory/>", "All", owner("nobody"))},
	}}
	sogo.refusal = func(user, _ string) int { return map[bool]int{false: http.StatusForbidden}[user == "root"] }
	w.write("password", "root's: secret\n")
	w.expected = map[string]string{"eve.old": "eve", "ada": "ada"}
	config := CalendarsConfig{Type: "SOGo", Access: Access{
		URL: sogo.start() + "/SOGo/", User: "root",
		PasswordFile: "password",
	}}
	sync := w.syncer(NewCalendars(config, w.base))
	sync(migrate.Apply, "calendars +1", "events +3", "contacts +1", "notice ada: SOGo has no Calendar",
		`"Tenors": it is a list`,
		"share with gone: no person", "share with max: it does not allow reading", "share with bob: it allows only some",
		"problems: 4")
	w.has(w.shown("ada", calendar.Calendar), `eve/personal "Mine (2nd) (eve)" #AA0000FF right 2`,
		"a b&c.ics: BEGIN:VCALENDAR\r\n",
		"Bell \a", "Behind it")
	w.has(w.shown("bob", calendar.Calendar)+w.shown("bob", calendar.AddressBook), "#AA0000FF right 1",
		`"Cards (eve)"  right 1`)
	_, err := w.Calendars.Published(t.Context(), "eve", "personal")
	w.Must(err)

	delete(sogo.resources[eve+"Calendar/personal/"].roles, "@choir")
	sync(migrate.Verify, "different eve.old: calendar personal: share with choir", "events +0 ~0 -0 =3")
	sync(migrate.Apply, "properties and shares +0 ~1")
	w.has(w.shown("bob", calendar.Calendar), "!eve/personal")

	w.write("password", "wrong")
	w.syncer(NewCalendars(config, w.base))(migrate.Preview, "failed", "401 Unauthorized", "problems: 1")
}

// newNextcloud has the users ada and bob, whose ids differ from their logins as with LDAP.
func newNextcloud(w *world, resources map[string]mockResource) Access {
	resources["/remote.php/dav/"] = mockResource{
		props: "<d:current-user-principal><d:href>/remote.php/dav/principals/users/$ID/</d:href></d:current-user-principal>",
	}
	server := &mockServer{t: w.t, resources: resources, refusal: func(user, path string) int {
		if strings.Contains(path, "/id-") && !strings.Contains(path, "/id-"+user+"/") {
			return http.StatusNotFound
		}
		return 0
	}}
	w.write("passwords", "\ufeff# app passwords\r\nada:ada's: secret\r\n\r\nbob:bob's: secret\r\nmax:expired\r\n")
	return Access{URL: server.start(), PasswordsFile: "passwords"}
}

func TestNextcloudMovesWithItsSharesAndSubscriptions(t *testing.T) {
	w := newWorld(t)
	const ada, bob = "/remote.php/dav/calendars/id-ada/", "/remote.php/dav/calendars/id-bob/"
	const byAda = "<oc:owner-principal>principals/users/id-ada</oc:owner-principal>"
	invite := func(principal, access string) string {
		return "<oc:invite><oc:user><d:href>principal:principals/" + principal +
			"</d:href><oc:invite-accepted/><oc:access><oc:" +
			access + "/></oc:access></oc:user></oc:invite>"
	}
	w.Calendar("ada") // she has opened her calendars here, so "personal" is hers
	access := newNextcloud(w, map[string]mockResource{
		ada: {}, bob: {}, "/remote.php/dav/addressbooks/users/id-ada/": {}, "/remote.php/dav/addressbooks/users/id-bob/": {},
		ada + "personal/":      {props: folderProps("<c:calendar/>", "Perso", byAda+invite("groups/choir", "read"))},
		ada + "personal/p.ics": {content: event("p", "Dentist")},
		ada + "tour/":          {props: folderProps("<c:calendar/>", "Tour", byAda+invite("users/id-bob", "read-write"))},
		ada + "tour/t.ics":     {content: event("t", "Lyon")},
		ada + "club/":          {props: folderProps("<c:calendar/>", "Club", byAda+invite("circles/x1", "read"))},
		ada + "holidays/": {
			props: folderProps("<cs:subscribed/>", "Holidays",
				"<cs:source><d:href>webcal://feeds.invalid/h</d:href></cs:source>"),
		},
		ada + "contact_birthdays/":  {props: folderProps("<c:calendar/>", "Birthdays", byAda)},
		ada + "trashbin/":           {props: folderProps("<nc:trash-bin/>", "", "")},
		bob + "tour_shared_by_ada/": {props: folderProps("<c:calendar/>", "Tour (Ada)", byAda)},
	})
	w.syncer(NewCalendars(CalendarsConfig{Type: "nextcloud", Access: access}, w.base))(migrate.Apply,
		"calendars +3 ~0 -0 =1", "events +2", "omitted max: PROPFIND", "share with circles/x1", "birthday calendars",
		"conflict ada: calendar personal: share with choir: the collection is its owner's own", "problems: 3")
	w.has(w.shown("ada", calendar.Calendar), `ada/personal "Perso"`, "Dentist", `"Holidays"`, "!Birthdays")
	w.has(w.shown("bob", calendar.Calendar), `ada/tour "Tour (ada)"  right 2`, "Lyon", "!Dentist", "!shared_by")
}

func TestAListingThatBreaksOffIsAnError(t *testing.T) {
	whole := "<d:multistatus " + namespaces + ">" + mockResponse("/a/", "") + mockResponse("/a/b", "") + "</d:multistatus>"
	for size := range len(whole) + 1 {
		err := decodeMultistatus(strings.NewReader(whole[:size]), func(*davResource) error { return nil })
		if (err == nil) != (size == len(whole)) {
			t.Fatalf("%d of %d bytes: got %v", size, len(whole), err)
		}
	}
}

func FuzzDecodeMultistatus(f *testing.F) {
	f.Add("<d:multistatus " + namespaces + ">" + mockResponse("/a/", folderProps("<c:calendar/>", "a", "")) +
		"</d:multistatus>")
	f.Fuzz(func(_ *testing.T, answer string) {
		decodeMultistatus(strings.NewReader(answer), func(r *davResource) error {
			specOf(r)
			return nil
		})
	})
}
