package console

import (
	"regexp"
	"testing"
	"time"

	"grange/internal/identity/people"
)

func TestStrangersAskAndSomebodyAnswers(t *testing.T) {
	w := newWorld(t)
	stranger, ada, bob := w.browser(), w.browser().logIn("ada"), w.browser().logIn("bob")
	ask := func(title, email string) seen {
		return stranger.post("/join", "title", title, "email", email, "words", "I sing.\r\nAlto.")
	}
	stranger.want("without the rule", stranger.get("/join"), 200, "/join", "for an invitation")
	stranger.want("a request without the rule", ask("Émile", "emile@example.org"), 422, "/join", "need an invitation")
	_, err := w.people.SetRules(t.Context(), testActor, func(r *people.Rules) { r.Requests = true })
	w.must(err)
	stranger.want("the form", stranger.get("/join"), 200, "/join", "A few words about you")
	stranger.want("half an address", ask("Émile", "emile"), 422, "/join", `value="Émile"`)
	stranger.want("a request", ask("Émile", "emile@example.org"), 200, "/join", "your request has arrived")
	ask("Spam", "spam@example.org")
	ask("Spam", "spam@example.org")
	stranger.want("the fourth", ask("Spam", "spam@example.org"), 422, "/join", "try again in an hour")
	w.pass(time.Hour + time.Minute)

	ada.logIn("ada")
	list := ada.get("/invitations")
	ada.want("the requests", list, 200, "/invitations", "I sing.\nAlto.")
	ids := map[string]string{}
	button := regexp.MustCompile(`value="([a-z2-7]+)" aria-label="Invite (.+?)"`)
	for _, m := range button.FindAllStringSubmatch(list.text, -1) {
		ids[m[2]] = m[1]
	}
	bob.want("answered by a member", bob.post("/invitations?do=approve", "request", ids["Émile"]), 403,
		"/invitations?do=approve", "You may not do this.")
	made := ada.post("/invitations?do=approve", "request", ids["Émile"])
	ada.want("an invitation", made, 200, "/invitations?do=approve", "/join/")
	ada.want("a letter", made, 200, made.path, "mailto:emile@example.org?body=Hello%20%C3%89mile")
	link := regexp.MustCompile(`/join/[A-Z2-7-]+`).FindString(made.text)
	stranger.want("the link", stranger.get(link), 200, link, "ada invites you")
	ada.want("answered twice", ada.post("/invitations?do=dismiss", "request", ids["Émile"]), 404,
		"/invitations?do=dismiss", "no such page")
	ada.want("dismissed", ada.post("/invitations?do=dismiss", "request", ids["Spam"]), 200, "/invitations", "is deleted")
	ada.want("the journal", ada.get("/journal"), 200, "/journal", "Request dismissed: Spam")
}
