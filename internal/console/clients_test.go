package console

import (
	"regexp"
	"strings"
	"testing"

	"grange/internal/identity/people"
)

func TestProgramIsConnectedByItsRecipe(t *testing.T) {
	w := newWorld(t)
	b := w.browser().logIn("ada")
	wrong := b.post("/programs/new?do=recipe", "recipe", "nextcloud", "address", "ftp://cloud.example.org")
	b.want("an address that is none", wrong, 422, "/programs/new?do=recipe", `value="ftp://cloud.example.org"`)
	made := b.post("/programs/new?do=recipe", "recipe", "nextcloud", "address", "cloud.example.org",
		"group", people.Administrators)
	b.want("the text to paste", made, 200, "/programs/new?do=recipe", "--discoveryuri='"+w.site.URL)
	all, err := w.people.Clients(t.Context())
	w.must(err)
	ada, err := w.people.Person(t.Context(), w.ada.ID)
	w.must(err)
	secret := regexp.MustCompile(`clientsecret='([^']+)'`).FindStringSubmatch(made.text)[1]
	if !all[0].Opens(secret) || all[0].Admits(w.bob) || !all[0].Admits(ada) {
		t.Errorf("the secret opens: %v; %+v", all[0].Opens(secret), all[0].ClientSettings)
	}
	b.want("the list", b.get("/programs"), 200, "/programs", "for some groups")

	path := "/programs/" + all[0].ID
	b.want("another name", b.post(path, "name", "Cloud", "redirects", strings.Join(all[0].RedirectURIs, "\n")), 200, path,
		"Cloud")
	renewed := b.post(path + "?do=secret")
	b.want("the text again", renewed, 200, path+"?do=secret", "clientsecret='")
	second := regexp.MustCompile(`clientsecret='([^']+)'`).FindStringSubmatch(renewed.text)[1]
	if now, err := w.people.Client(t.Context(), all[0].ID); err != nil || now.Opens(secret) || !now.Opens(second) {
		t.Errorf("the old secret still opens, or the new one does not: %v", err)
	}
	b.want("deleting it", b.post(path+"?do=delete"), 200, "/programs", "No program is connected yet.")
}

func TestProgramIsConnectedByHand(t *testing.T) {
	w := newWorld(t)
	b := w.browser().logIn("ada")
	made := b.post("/programs/new", "name", "Wiki", "public", "yes", "redirects",
		"https://wiki.example.org/a\r\nhttps://wiki.example.org/b")
	b.want("a public one", made, 200, "/programs/new", "“Wiki” has to know")
	all, err := w.people.Clients(t.Context())
	w.must(err)
	if len(all[0].RedirectURIs) != 2 || !all[0].Public() {
		t.Errorf("got %+v", all[0])
	}
	path := "/programs/" + all[0].ID
	saved := b.post(path, "name", "The wiki", "redirects", "https://wiki.example.org/b", "consent", "yes")
	b.want("other settings", saved, 200, path, "The wiki")
	got, err := w.people.Client(t.Context(), all[0].ID)
	w.must(err)
	if len(got.RedirectURIs) != 1 || !got.Consent {
		t.Errorf("got %+v", got.ClientSettings)
	}
}
