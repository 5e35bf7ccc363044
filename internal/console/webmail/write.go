package webmail

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"net/mail"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"grange/internal/console/shell"
	"grange/internal/lib/phrase"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
	"grange/internal/mail/mta"
)

// How a new message comes from another one: the "as" of the page.
const (
	asReply    = "reply"
	asReplyAll = "all"
	asForward  = "forward"
	asDraft    = "draft"
)

// Fields that only a draft has.
const (
	draftField = "X-Grange-Draft-"
	// answersField is the box and the Ref of the message that is answered.
	answersField = draftField + "Answers"
	// draftIDField is random, and stays the same through all savings and tries of one message: see messageID.
	draftIDField = draftField + "Id"
)

// recipientFields are named so in the form, too. After draftField they hold what was typed and is no address yet.
var recipientFields = []string{"To", "Cc", "Bcc"}

type draftPage struct {
	*desk
	Form       url.Values
	Action     string
	Senders    []string
	Known      []string // people whom she has written to
	Enclosures []enclosure
}

// addressLine is what one would type.
func addressLine(all []message.Address) string {
	texts := make([]string, len(all))
	for i, a := range all {
		switch texts[i] = a.Email(); {
		case strings.ContainsAny(a.Name, `()<>[]:;@\,"`):
			texts[i] = `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(a.Name) + `" <` + a.Email() + ">"
		case a.Name != "":
			texts[i] = a.Name + " <" + a.Email() + ">"
		}
	}
	return strings.Join(texts, ", ")
}

func parseAddressLine(line string) ([]*mail.Address, error) {
	if line = strings.Trim(line, " ,;"); line == "" {
		return nil, nil
	}
	for _, form := range []string{line, strings.ReplaceAll(line, ";", ",")} {
		if all, err := mail.ParseAddressList(form); err == nil {
			return all, nil
		}
	}
	return nil, &phrase.Error{Phrase: phrase.New("mail.no-address", line)}
}

func showDraft(c *request, d *desk) (err error) {
	p := &draftPage{desk: d, Form: url.Values{"To": {c.Param("to")}}}
	p.Action = d.URL("/write", "m", c.Param("m"), "as", c.Param("as"))
	if p.Senders, err = c.app.Mail.MTA.Senders(c.Ctx, c.Person()); err != nil {
		return err
	}
	if c.Param("m") != "" {
		if err := p.startFrom(c); err != nil && c.Refused == "" {
			return err
		}
	}
	if c.HTTP.PostForm.Has("text") {
		p.Form = c.HTTP.PostForm
	}
	p.Form.Set("once", rand.Text())
	p.Form.Set("draft", cmp.Or(p.Form.Get("draft"), rand.Text()))
	if p.Known, err = c.correspondents(d); err != nil {
		return err
	}
	return c.Show("mail-write", p)
}

// startFrom fills the form from the message that the page names.
func (p *draftPage) startFrom(c *request) error {
	l, o, err := c.openLetter(p.desk, c.Param("m"))
	if err != nil {
		return err
	}
	defer o.Close()
	h, as, say := o.Header, c.Param("as"), c.Language.Say
	whole := as == asDraft || as == asForward
	if p.Form, err = o.asForm(); err != nil && (whole || !errors.Is(err, errTextCut)) {
		return err
	}
	if whole {
		p.Enclosures = o.Enclosures()
	}
	if as == asDraft {
		if wasSent(p.Now, l.Message) { // she has taken it back among her drafts, to send it once more
			p.Form.Del("draft")
		}
		return nil
	}
	text, subject, from := p.Form.Get("text"), h.Text("Subject"), addressLine(h.Addresses("From"))
	p.Form = url.Values{"references": {strings.Join(h.Conversation(), " ")}}
	if as == asForward {
		p.Form.Set("subject", "Fwd: "+subject)
		p.Form.Set("text", "\n\n"+say("mail.forwarded", c.Language.Day(l.Received()), from)+"\n\n"+text)
		return nil
	}
	if !strings.HasPrefix(strings.ToLower(subject), "re:") {
		subject = "Re: " + subject
	}
	p.Form.Set("subject", subject)
	p.Form.Set("answers", p.Owner.Group+"/"+l.Ref())
	p.Form.Set("text", "\n\n"+say("mail.wrote", c.Language.Day(l.Received()), from)+
		strings.ReplaceAll("\n"+strings.ToValidUTF8(text[:min(len(text), letterTextMax/8)], ""), "\n", "\n> "))
	p.addressAnswer(h, l.In.Role == mailbox.Sent, as == asReplyAll)
	return nil
}

// addressAnswer chooses recipients, and as the sender that of her addresses which was written to.
func (p *draftPage) addressAnswer(h message.Header, own, toAll bool) {
	to, others := h.Addresses("Reply-To"), slices.Concat(h.Addresses("To"), h.Addresses("Cc"))
	hers := slices.Concat(others, h.Addresses("Delivered-To"))
	if own {
		to, hers = h.Addresses("To"), h.Addresses("From")
	} else if len(to) == 0 {
		to = h.Addresses("From")
	}
	named := make(map[string]bool)
	isNamed := func(a message.Address) bool {
		address := strings.ToLower(a.Email())
		defer func() { named[address] = true }()
		return named[address]
	}
	p.Form.Set("To", addressLine(slices.DeleteFunc(to, isNamed)))
	for _, a := range hers {
		a.Local, _, _ = strings.Cut(a.Local, "+")
		if address := strings.ToLower(a.Email()); slices.Contains(p.Senders, address) && !isNamed(a) {
			p.Form.Set("from", address)
			break
		}
	}
	if toAll {
		p.Form.Set("Cc", addressLine(slices.DeleteFunc(others, isNamed)))
	}
}

var errTextCut = shell.FormError("mail.too-long")

// asForm is the form that would make a message like this one. With errTextCut it has the beginning.
func (o *opened) asForm() (url.Values, error) {
	text, cut, err := o.text()
	if cut {
		err = errTextCut
	}
	h := o.Header
	f := url.Values{
		"text": {text}, "subject": {h.Text("Subject")}, "answers": {h.Text(answersField)},
		"references": {strings.Join(h.MessageIDs("References"), " ")}, "draft": {h.Text(draftIDField)},
	}
	for _, name := range recipientFields {
		f.Set(name, cmp.Or(h.Text(draftField+name), addressLine(h.Addresses(name))))
	}
	for _, a := range h.Addresses("From") {
		f.Set("from", a.Email())
	}
	for _, e := range o.Enclosures() {
		f.Add("keep", strconv.Itoa(e.Number))
	}
	return f, err
}

// correspondents are those whom she has written to lately, the last first, and then her contacts.
func (c *request) correspondents(d *desk) (known []string, _ error) {
	const most = 300
	own, err := c.deskOf(d.All, "")
	if err != nil {
		return nil, err
	}
	var entries []*mailbox.Entry
	for sent, i := own.Now.ByRole(mailbox.Sent), 0; sent != nil && i < min(most, sent.Len()); i++ {
		entries = append(entries, sent.At(sent.Len()-1-i))
	}
	err = own.Summaries(c.Ctx, entries, func(_ *mailbox.Entry, s message.Summary) error {
		for a := range slices.Chunk(slices.Concat(s.Header.Addresses("To"), s.Header.Addresses("Cc")), 1) {
			if line := addressLine(a); len(known) < most && !slices.Contains(known, line) {
				known = append(known, line)
			}
		}
		return nil
	})
	contacts, failure := c.contactLines()
	contacts = slices.DeleteFunc(contacts, func(line string) bool { return slices.Contains(known, line) })
	return append(known, contacts...), cmp.Or(err, failure)
}

// draftOf makes a message of a form. wrong says why it can be kept, but not sent.
func (c *request) draftOf(f url.Values) (d *message.Draft, wrong error) {
	d = &message.Draft{
		Subject: f.Get("subject"), Text: f.Get("text"), Date: c.Now().UTC(), Fields: make(map[string]string),
		References: strings.Fields(f.Get("references")),
	}
	if d.From, wrong = mail.ParseAddress(f.Get("from")); wrong != nil {
		d.From, wrong = &mail.Address{Address: "nobody@grange.invalid"}, shell.FormError("mail.no-sender")
	}
	hers, _ := c.app.Mail.MTA.Addresses(c.Ctx, c.Person()) // in doubt it goes without her name
	if slices.ContainsFunc(hers, func(a *mta.Address) bool { return a.Address == d.From.Address && !a.Throwaway }) {
		d.From.Name = c.Person().Title
	}
	if f.Get("answers") != "" {
		d.Fields[answersField] = f.Get("answers")
	}
	if f.Get("draft") != "" {
		d.Fields[draftIDField] = f.Get("draft")
	}
	for i, list := range []*[]*mail.Address{&d.To, &d.Cc, &d.Bcc} {
		var err error
		if *list, err = parseAddressLine(f.Get(recipientFields[i])); err != nil {
			d.Fields[draftField+recipientFields[i]], wrong = f.Get(recipientFields[i]), err
		}
	}
	if wrong == nil && len(d.To)+len(d.Cc)+len(d.Bcc) == 0 {
		wrong = shell.FormError("mail.no-recipient")
	}
	return d, wrong
}

// forRecipients is a draft without the fields that only drafts have. Submit removes Bcc.
func forRecipients(draft message.Content) (message.Content, error) {
	parsed, err := message.Read(draft)
	if err != nil {
		return nil, fmt.Errorf("read a draft: %w", err)
	}
	return parsed.EditFields(func(f message.Field) message.Field {
		if strings.HasPrefix(f.Name(), draftField) {
			return nil
		}
		return f
	}), nil
}

// contactLines are her contacts as one types them into "To".
func (c *request) contactLines() (lines []string, err error) {
	contacts, err := c.app.Contacts(c.Request)
	for one := range slices.Chunk(contacts, 1) {
		lines = append(lines, addressLine(one))
	}
	return lines, err
}
