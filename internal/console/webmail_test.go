package console

import (
	"archive/zip"
	"bytes"
	"html"
	"io"
	"io/fs"
	"mime/multipart"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"grange/internal/lib/id"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/mailbox/filter"
	"grange/internal/mail/mailbox/mailboxtest"
	"grange/internal/mail/mailbox/migrate"
	"grange/internal/mail/mta"
	"grange/internal/mail/mta/mtatest"
	"grange/internal/store"
)

// withWebmail gives ada and bob addresses at example.org.
func (w *world) withWebmail() *mtatest.World {
	post := mtatest.On(w.T, mailboxtest.On(w.T, w.parts), mtatest.NewInternet(w.T))
	post.Address("ada@example.org", mta.Owner{Person: w.ada.ID})
	post.Address("bob@example.org", mta.Owner{Person: w.bob.ID})
	w.options.Mail = &Mail{
		Mailboxes: post.Mailboxes, MTA: post.MTA, Spool: post.Spool, MessageBytes: 1 << 20,
		Importer: migrate.New(migrate.Options{Spool: post.Spool, MessageBytes: 1 << 20, Now: w.now}),
	}
	w.restart()
	return post
}

// write presses "Send". fields are names and values in turn.
func (b *browser) write(fields ...string) seen {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for fields = append(fields, "act", "send", "once", "1", "from", "bob@example.org"); len(fields) > 0; {
		b.must(form.WriteField(fields[0], fields[1]))
		fields = fields[2:]
	}
	b.must(form.Close())
	return b.exchange(http.MethodPost, "/mail/write", form.FormDataContentType(), body.String())
}

func TestAFormThatComesTwiceSendsOnceAndTellsNoHiddenRecipient(t *testing.T) {
	w := newWorld(t)
	post, bob := w.withWebmail(), w.browser().logIn("bob")
	form := []string{"Bcc", "ada@example.org", "subject", "hi\r\nX-Evil: 1", "text", "words", "answers", "/1.1"}
	bob.want("first", bob.write(form...), 200, "/mail", "on its way")
	bob.want("again", bob.write(form...), 422, "/mail/write", "before")
	bob.want("it names no other draft", bob.write(form...), 422, "/mail/write", `action="/mail/write"`)
	bob.want("as another", bob.write("from", "ada@example.org", "To", "ada@example.org", "text", "my long letter"),
		422, "/mail/write", "my long letter")
	_, box := post.LogIn("ada")
	got := post.Texts(box, "INBOX")
	if len(got) != 1 || regexp.MustCompile(`(?m)^(Bcc|X-Evil|X-Grange)`).MatchString(got[0]) {
		t.Errorf("she got %q", got)
	}
}

func TestTheAddressOfAnAttachmentEndsWithTheRightToReadIt(t *testing.T) {
	w := newWorld(t)
	post, bob := w.withWebmail(), w.browser().logIn("bob")
	g := post.Group("board", w.ada, w.bob)
	for _, c := range []struct {
		owner mailbox.Owner
		end   func()
	}{
		{mailbox.Owner{Group: g.ID}, func() { w.must(w.people.Leave(t.Context(), testActor, w.bob.ID, g.ID)) }},
		{mailbox.Owner{Person: w.bob.ID}, func() { bob.post("/logout") }},
	} {
		post.Deliver(c.owner, "Content-Type: text/html\r\nContent-Disposition: attachment; filename=a.html\r\n\r\n<script>")
		page := "/mail/read?m=1.1&box=" + c.owner.Group
		address := bob.contentOf(page)
		got := w.fetch(address)
		if got.text != "<script>" || !strings.HasPrefix(got.header.Get("Content-Type"), "text/plain") {
			t.Errorf("%+v", got)
		}
		if got := w.fetch(strings.Replace(address, "pictures=false", "pictures=true", 1)); got.status != 403 {
			t.Errorf("a changed address: %d", got.status)
		}
		if c.end(); w.fetch(address).status < 400 || strings.Contains(bob.get(page).text, "a.html") {
			t.Errorf("%+v is still open", c.owner)
		}
	}
}

func TestAnAnswerThatCameMeanwhileIsNotDeletedWithItsConversation(t *testing.T) {
	w := newWorld(t)
	post, bob := w.withWebmail(), w.browser().logIn("bob")
	_, box := post.LogIn("bob")
	post.Deliver(box.Owner, "Message-ID: <1@a>\r\n\r\n", "References: <1@a>\r\n\r\n", "References: <1@a>\r\n\r\nlate")
	bob.want("delete", bob.post("/mail", "m", "1.2", "below", "3", "act", "trash"), 200, "/mail", "late")
	if got := post.Texts(box, "Trash"); len(got) != 2 {
		t.Errorf("in the trash: %q", got)
	}
}

func TestAnImportNamesTheFilesThatItLeftOut(t *testing.T) {
	w := newWorld(t)
	w.withWebmail()
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for name, content := range map[string]string{"a.eml": "Subject: x\n", "<b>.pst": "!BDN", "Inbox.msf": "//", "": ""} {
		part, err := form.CreateFormFile("file", name)
		w.must(err)
		io.WriteString(part, content)
	}
	w.must(form.Close())
	page := w.browser().logIn("bob").exchange(http.MethodPost, "/mail/move?do=files", form.FormDataContentType(),
		body.String())
	for _, want := range []string{"here now: 1.", "left out: 1.", "&lt;b&gt;.pst", "own format", "Not needed: 1"} {
		if !strings.Contains(page.text, want) {
			t.Errorf("the page lacks %q: %s", want, page.text)
		}
	}
}

func TestHerDataHasHerMailOnlyWhenSheAsksForIt(t *testing.T) {
	w := newWorld(t)
	w.withWebmail().Deliver(mailbox.Owner{Person: w.bob.ID}, "Subject: dear bob\r\n\r\n")
	var operators strings.Builder
	w.must(w.people.Export(t.Context(), w.bob.ID, &operators, nil))
	for _, c := range [][3]string{
		{w.browser().logIn("bob").exchange(http.MethodPost, "/account/data", "", "").text, "mail/INBOX.mbox", "dear bob"},
		{operators.String(), "not-exported.txt", "your mail"},
	} {
		archive, err := zip.NewReader(strings.NewReader(c[0]), int64(len(c[0])))
		w.must(err)
		if text, err := fs.ReadFile(archive, c[1]); !strings.Contains(string(text), c[2]) {
			t.Errorf("%s: %q, %v", c[1], text, err)
		}
	}
}

func TestAForgottenPasswordIsResetByMail(t *testing.T) {
	w := newWorld(t)
	post, bob, stranger := w.withWebmail(), w.browser().logIn("bob"), w.browser()
	elsewhere := post.Internet.Server("example.net")
	link := func(n int) string {
		post.Await("a link has come", func() bool { return len(elsewhere.Mails()) == n })
		text := strings.NewReplacer("=\r\n", "", "=3D", "=").Replace(elsewhere.Mails()[n-1].Wire)
		return regexp.MustCompile(`/(account|recover)/\S+`).FindString(text)
	}
	bob.want("here", bob.post(resetPath+"?do=ask", "email", "bob@Example.org"), 422, resetPath+"?do=ask", "another")
	bob.want("ask", bob.post(resetPath+"?do=ask", "email", "bob@example.net"), 200, resetPath, "is queued")
	_, proof, _ := strings.Cut(link(1), "=")
	bob.want("open", bob.get(link(1)), 200, link(1), "Use this address")
	bob.want("confirm", bob.post(resetPath+"?do=set", "proof", proof), 200, resetPath, "bob@example.net")
	for _, name := range []string{"nobody", "bob"} {
		stranger.want(name, stranger.post("/recover?do=mail", "who", name), 200, "/login", "is queued")
	}
	stranger.want("the warning", stranger.get(link(2)), 200, link(2), "you cannot read the mail that you have got")
	stranger.want("a new password", stranger.post(link(2), "password", "difference engine"), 200, link(2), "recovery code")
}

func TestNoTextIsCutWithoutAWord(t *testing.T) {
	w := newWorld(t)
	post, bob := w.withWebmail(), w.browser().logIn("bob")
	post.Deliver(mailbox.Owner{Person: w.bob.ID},
		"Content-Type: text/html\r\n\r\n<p id="+strings.Repeat("x", 2<<20)+">end")
	for page, text := range map[string]string{
		"/mail/read?m=1.1&as=text": "very long", "/mail/write?m=1.1&as=forward": "too long", "/mail/write?m=1.1": "Re:",
	} {
		if !strings.Contains(bob.get(page).text, text) {
			t.Errorf("%s does not say %q", page, text)
		}
	}
	if got := w.fetch(bob.contentOf("/mail/read?m=1.1")).text; !strings.Contains(got, "very long") {
		t.Error(got)
	}
}

var (
	formAction  = regexp.MustCompile(`<form id="draft"[^>]* action="(.*?)"`)
	filledField = regexp.MustCompile(`name="(once|draft|To|subject|keep)" value="(.*?)"`)
	filledText  = regexp.MustCompile(`(?s)<textarea name="text".*?>\n(.*?)</textarea>`)
)

// sendPage presses "Send" on a page, as it is filled in. fields are names and values in turn, that she types anew.
func (b *browser) sendPage(page seen, fields ...string) seen {
	values := map[string]string{"act": "send", "from": "bob@example.org"}
	values["text"] = filledText.FindStringSubmatch(page.text)[1]
	for _, m := range filledField.FindAllStringSubmatch(page.text, -1) {
		values[m[1]] = m[2]
	}
	for ; len(fields) > 0; fields = fields[2:] {
		values[fields[0]] = fields[1]
	}
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for name, value := range values {
		if name != "file" {
			b.must(form.WriteField(name, html.UnescapeString(value)))
			continue
		}
		file, err := form.CreateFormFile(name, "list.txt")
		b.must(err)
		io.WriteString(file, value)
	}
	b.must(form.Close())
	action := html.UnescapeString(formAction.FindStringSubmatch(page.text)[1])
	return b.exchange(http.MethodPost, action, form.FormDataContentType(), body.String())
}

// Bob writes to Ada and to somebody elsewhere. Ada has her copy when the store times out on the queue.
func TestSendPressedAgainAfterATimeOutDoublesNoMessage(t *testing.T) {
	typed := []string{
		"To", "Ada <ada@example.org>;zoe@far.test", "subject", "Plums ", "text", "Ripe.\r\nCome!", "file", "1",
	}
	type pages struct{ first, refusal seen }
	for name, c := range map[string]struct {
		again func(*browser, pages) seen
		// copies is how many Ada has in the end.
		copies int
	}{
		"on the page that tells of it": {func(b *browser, p pages) seen { return b.sendPage(p.refusal) }, 1},
		"by reloading":                 {func(b *browser, p pages) seen { return b.sendPage(p.first, typed...) }, 1},
		"later, from the drafts":       {func(b *browser, _ pages) seen { return b.sendPage(b.get("/mail/read?m=2.1")) }, 1},
		"but another text is another message": {
			func(b *browser, p pages) seen { return b.sendPage(p.refusal, "text", "Rotten.") }, 2,
		},
		"and so is another file of the same name and size": {
			func(b *browser, p pages) seen { return b.sendPage(p.refusal, "keep", "", "file", "2") }, 2,
		},
		"and so is the same when it is written anew": {
			func(b *browser, _ pages) seen { return b.sendPage(b.get("/mail/write"), typed...) }, 2,
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			post, bob := w.withWebmail(), w.browser().logIn("bob")
			far := post.Internet.Server("far.test")
			w.parts.Groups.Before(func(_ id.Group, command []byte) error {
				if bytes.Contains(command, []byte("queue/")) {
					return store.ErrUnavailable
				}
				return nil
			})
			p := pages{first: bob.get("/mail/write")}
			p.refusal = bob.sendPage(p.first, typed...)
			w.parts.Groups.Before(func(id.Group, []byte) error { return nil })
			_, hers := post.LogIn("ada")
			if got := post.Texts(hers, "INBOX"); p.refusal.status != 503 || len(got) != 1 {
				t.Fatalf("the status is %d, and she got %q", p.refusal.status, got)
			}
			bob.want("again", c.again(bob, p), 200, "/mail", "on its way")
			post.Settle()
			_, his := post.LogIn("bob")
			got, sent := post.Texts(hers, "INBOX"), post.Texts(his, "Sent")
			if len(got) != c.copies || len(far.Mails()) != 1 || len(sent) != 1 {
				t.Fatalf("she got %d, %d left, and %d are in Sent", len(got), len(far.Mails()), len(sent))
			}
			// Answers must find his copy.
			field := regexp.MustCompile(`(?i)Message-Id: .*`).FindString(sent[0])
			if last := got[c.copies-1]; field == "" || !strings.Contains(last, field) || strings.Contains(last, draftField) {
				t.Errorf("his has %q, and hers is %q", field, last)
			}
		})
	}
}

func TestWhoIsToldThatAMessageHasLeftCanSendItOnceMore(t *testing.T) {
	w := newWorld(t)
	post, bob := w.withWebmail(), w.browser().logIn("bob")
	page, typed := bob.get("/mail/write"), []string{"To", "ada@example.org", "text", "words"}
	bob.want("first", bob.sendPage(page, typed...), 200, "/mail", "on its way")
	page = bob.sendPage(page, typed...)
	bob.want("again", page, 422, "/mail/write", "before")
	bob.want("on purpose", bob.sendPage(page), 200, "/mail", "on its way")
	bob.want("back to the drafts", bob.post("/mail", "m", "3.1", "act", "drafts"), 200, "/mail", "")
	bob.want("from there", bob.sendPage(bob.get("/mail/read?m=2.3")), 200, "/mail", "on its way")
	if _, box := post.LogIn("ada"); len(post.Texts(box, "INBOX")) != 3 {
		t.Errorf("she got %q", post.Texts(box, "INBOX"))
	}
}

func TestARuleForTheInboxDoesNotFollowItsOldMailWhenThatIsRenamed(t *testing.T) {
	w := newWorld(t)
	post, bob := w.withWebmail(), w.browser().logIn("bob")
	bob.want("rule", bob.post("/mail/rules?do=add", "field", string(filter.Subject), "words", "plums", "to", "1"),
		200, "/mail/rules", "plums")
	_, his := post.LogIn("bob")
	w.must(his.RenameFolder(t.Context(), "INBOX", "2025"))
	bob.want("send", bob.write("To", "bob@example.org", "subject", "plums"), 200, "/mail", "on its way")
	if got := post.Texts(his, "INBOX"); len(got) != 1 {
		t.Errorf("the inbox has %q", got)
	}
}
