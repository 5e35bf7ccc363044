package nextcloud_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"grange/internal/files"
	"grange/internal/files/filestest"
	"grange/internal/identity/people"
)

const (
	sharesURL = "/ocs/v2.php/apps/files_sharing/api/v1/shares"
	ocsHeader = "OCS-APIRequest: true"
	asJSON    = "Accept: application/json"
)

type share struct {
	ID, Path, Token, URL, Password, Expiration string
	Permissions                                int
	With                                       string `json:"share_with"`
}

func ocsData[T any](a *phoneApp, request, body string) T {
	a.Helper()
	var answer struct{ OCS struct{ Data T } }
	a.Must(json.Unmarshal(a.ask(200, request, body, ocsHeader, asJSON).Body.Bytes(), &answer))
	return answer.OCS.Data
}

// wantShares compares a listing, as "PATH RECIPIENT PERMISSIONS" for each share.
func (a *phoneApp) wantShares(query string, want ...string) {
	a.Helper()
	var got []string
	for _, s := range ocsData[[]share](a, "GET "+sharesURL+query, "") {
		got = append(got, fmt.Sprint(s.Path, " ", s.With, " ", s.Permissions))
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		a.Errorf("%s: got %q, want %q", query, got, want)
	}
}

// sharedWith returns the access of a person to what was shared with her, by name.
func (a *phoneApp) sharedWith(name string) string {
	p, err := a.People.PersonByName(a.Context(), name)
	a.Must(err)
	all, err := a.Files.TopFolders(a.Context(), p)
	a.Must(err)
	var shared []string
	for _, top := range all {
		if top.IsShare() {
			shared = append(shared, top.Name+":"+top.Access.String())
		}
	}
	return strings.Join(shared, " ")
}

const askSharing = `<d:propfind ` + namespaces + `><d:prop><oc:permissions/><oc:share-types/><nc:sharees/>` +
	`<share-permissions xmlns="http://open-collaboration-services.org/ns"/></d:prop></d:propfind>`

func TestAppSharesWithPeopleAndGroups(t *testing.T) {
	a := newLoggedInApp(t)
	a.put("trip/a.txt", "a")
	// As the Android app: a form, an answer in XML, and changes in JSON.
	a.has(a.ask(200, "POST "+sharesURL, "path=%2Ftrip%2F&shareType=0&shareWith=bob&permissions=31", ocsHeader),
		"<data><can_delete>1", "<permissions>15</permissions>", "<item_type>folder</item_type>")
	group := ocsData[share](a, "POST "+sharesURL, "path=/trip/a.txt&shareType=1&shareWith=choir&permissions=1")
	a.wantShares("", "/trip bob 15", "/trip/a.txt choir 1")
	a.wantShares("?path=/trip/&reshares=true&subfiles=false", "/trip bob 15")
	a.wantShares("?path=/trip/&subfiles=true", "/trip/a.txt choir 1")
	a.wantShares("?path=/&subfiles=true", "/trip bob 15")
	a.has(a.ask(207, "PROPFIND "+root+"trip", askSharing, "Depth: 1"), ">RGDNVCK<", ">31<", ">19<",
		"<oc:share-type>1</oc:share-type>", "<nc:id>bob</nc:id>")

	a.ask(201, "MOVE "+root+"trip/a.txt", "", "Destination: "+root+"b.txt")
	a.ask(200, "PUT "+sharesURL+"/"+group.ID, `{"permissions":"19","password":"","expireDate":"","label":""}`)
	a.wantShares("/"+group.ID, "/b.txt choir 3")
	if got := a.sharedWith("bob"); got != "b.txt:write trip:write" {
		t.Errorf("bob has %s", got)
	}
	a.ask(200, "DELETE "+sharesURL+"/"+group.ID, "")
	a.ask(404, "DELETE "+sharesURL+"/"+group.ID, "")
	if got := a.sharedWith("bob"); got != "trip:write" {
		t.Errorf("bob has %s", got)
	}
}

func TestAppMakesAndChangesLinks(t *testing.T) {
	a, ctx := newLoggedInApp(t), t.Context()
	a.put("trip/a.txt", "a")
	made := ocsData[share](a, "POST "+sharesURL, "path=/trip&shareType=3&shareWith=")
	stored := func() *files.Link {
		l, err := a.Files.Link(ctx, made.Token)
		a.Must(err)
		return l
	}
	days := time.Until(stored().Ends).Round(24*time.Hour).Hours() / 24
	if made.URL != consoleURL+"/s/"+made.Token || days != 30 {
		t.Errorf("got %+v, for %v days", made, days)
	}
	pass, err := a.Files.Admit(ctx, stored(), "", netip.Addr{})
	a.Must(err)

	change, date := "PUT "+sharesURL+"/"+made.ID, time.Now().UTC().AddDate(0, 0, 5).Format(time.DateOnly)
	changed := ocsData[share](a, change, `{"password":"sesame","expireDate":"`+date+`","hideDownload":"false"}`)
	if _, _, err := a.Files.Visit(ctx, stored(), pass, files.Request{}); !errors.Is(err, files.ErrNoPass) {
		t.Errorf("a visitor from before the password: %v", err)
	}
	// The iOS app sends all fields back as it got them.
	a.ask(200, change, "permissions=4&password="+changed.Password+"&expireDate="+date+"+00:00:00&note=&label=")
	a.ask(200, change, `{"expireDate":""}`)
	if _, err := a.Files.Admit(ctx, stored(), "sesame", netip.Addr{}); err != nil || stored().Password == "" ||
		stored().UploadMax == 0 || stored().Ends.Format(time.DateOnly) != date {
		t.Errorf("got %+v, %v", stored(), err)
	}
	a.has(a.ask(400, change, "permissions=1&password="), "Make a new link")
	a.wantShares("?path=/trip", "/trip  4")

	a.ask(200, "DELETE "+sharesURL+"/"+made.ID, "")
	if _, err := a.Files.Link(ctx, made.Token); !errors.Is(err, files.ErrNoLink) {
		t.Errorf("after its removal: %v", err)
	}
}

func TestWhatAShareCannotBeIsRefusedWithTheCause(t *testing.T) {
	a := newLoggedInApp(t)
	a.put("trip/a.txt", "a")
	const bob, link = "shareType=0&shareWith=bob&", "shareType=3&"
	for form, cause := range map[string]string{
		bob + "permissions=5":         "read or edit",
		bob + "permissions=x":         "read or edit",
		bob + "expireDate=2099-01-01": "Only links",
		bob + "note=hello":            "no note",
		bob + `attributes=[{"scope":"permissions","key":"download","value":false}]`: "can also download",
		link + "hideDownload=true":            "can also download",
		link + "permissions=15":               "not both",
		link + "publicUpload=true":            "not both",
		link + "expireDate=2020-01-01":        "within a year",
		link + "expireDate=2999-01-01":        "within a year",
		"shareType=4&shareWith=a@example.org": "This kind of share",
		"shareType=0&shareWith=choir":         "no member or group",
		"shareType=0&shareWith=ada":           "You have access already",
	} {
		a.has(a.ask(403, "POST "+sharesURL, "path=/trip&"+form, ocsHeader), cause)
	}
	a.ask(403, "POST "+sharesURL, "path=/trip&shareType=3")
	a.ask(403, "POST "+sharesURL, "path=/&shareType=3", ocsHeader)
	a.ask(403, "POST "+sharesURL, "path=/trip/a.txt&shareType=3&permissions=4", ocsHeader)
	a.ask(404, "POST "+sharesURL, "path=/nothing&shareType=3", ocsHeader)
	a.ask(400, "POST "+sharesURL, `{"path":`, ocsHeader)
	a.ask(405, "PATCH "+sharesURL, "")
	a.wantShares("")
}

func TestRecipientSeesAndLeavesAShareButCannotPassItOn(t *testing.T) {
	a, ctx := newLoggedInApp(t), t.Context()
	bob, err := a.People.PersonByName(ctx, "bob")
	a.Must(err)
	a.Must(a.Files.Create(ctx, bob, bob.Account, "bobs"))
	tree, err := a.Files.Open(ctx, bob, "bobs", files.Request{})
	a.Must(err)
	defer tree.Close()
	a.Must(tree.Put(ctx, files.Source{Path: "trip/a.txt", Size: 1}, strings.NewReader("a")))
	_, err = tree.ShareWith(ctx, filestest.Operator, "trip/", []files.Recipient{{Person: a.Ada}}, files.WriteAccess)
	a.Must(err)
	link, err := tree.Share(ctx, files.NewLink{Path: "trip/", Lasts: time.Hour})
	a.Must(err)

	a.wantShares("?path=/trip&reshares=true")
	a.wantShares("?shared_with_me=true", "/trip ada 15")
	if got := a.ask(207, "PROPFIND "+root+"trip", askSharing, "Depth: 1").Body.String(); strings.Contains(got, ">R") ||
		strings.Contains(got, "<nc:sharee>") {
		t.Errorf("she is shown %s", got)
	}
	a.has(a.ask(403, "POST "+sharesURL, "path=/trip/a.txt&shareType=3", ocsHeader), "Only the owner")
	a.ask(404, fmt.Sprint("DELETE ", sharesURL, "/", link.AsSyncShare().ID), "")
	received := sharesURL + "/" + ocsData[[]share](a, "GET "+sharesURL+"?shared_with_me=true", "")[0].ID
	a.ask(400, "PUT "+received, "permissions=1")
	a.ask(200, "DELETE "+received, "")
	if got := a.sharedWith("ada"); got != "" {
		t.Errorf("she still has %s", got)
	}
}

func TestShareesAreThoseWhomTheConsoleShows(t *testing.T) {
	a := newLoggedInApp(t)
	_, _, err := a.People.Create(t.Context(), filestest.Operator,
		people.NewPerson{Name: "bobby", Title: "Robert Outsider", Password: filestest.Password})
	a.Must(err)
	type entries []struct{ Label string }
	type lists struct{ Users, Groups entries }
	for query, want := range map[string]string{
		"BO": "{[] []} {[{bob}] []}", "bobby": "{[{bobby}] []} {[] []}", "Robert": "{[] []} {[] []}",
		"ch": "{[] []} {[] [{choir}]}", "ada": "{[] []} {[] []}", "o&perPage=1&page=2": "{[] []} {[] [{choir}]}",
	} {
		got := ocsData[struct {
			lists
			Exact lists
		}](a, "GET /ocs/v2.php/apps/files_sharing/api/v1/sharees?itemType=file&search="+query, "")
		if text := fmt.Sprint(got.Exact, got.lists); text != want {
			t.Errorf("%s: got %s, want %s", query, text, want)
		}
	}
}
