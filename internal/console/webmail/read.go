package webmail

import (
	"cmp"
	"errors"
	"fmt"
	"html/template"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/console/shell"
	"grange/internal/identity/people"
	"grange/internal/lib/quorum"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
	"grange/internal/netx/content"
)

const (
	// letterTextMax is how much plain text a page shows, or a draft has, in bytes.
	letterTextMax = 256 << 10
	// letterMemory is about what an open message takes.
	letterMemory = 512 << 10
	// PartPath is that of all parts at the origin of contents. No file is there: its name would have a slash.
	PartPath = "/mail/part"
	// letterLasts is how long the address of an attachment holds.
	letterLasts = 2 * time.Hour
)

// opened is a message that is being read.
type opened struct {
	*mailbox.Content
	message.Bodies
	Header message.Header
	parts  []*message.Part // addresses and forms name them by their places here
}

// parse takes over a content, and the error of opening it. The caller closes the result.
func (c *request) parse(whole *mailbox.Content, err error) (*opened, error) {
	if err != nil {
		return nil, err
	}
	var root *message.Part
	if err = c.Budget.Take(int(min(2*whole.Size(), letterMemory))); err == nil {
		root, err = message.Parse(whole)
	}
	if err != nil {
		whole.Close()
		return nil, err
	}
	return &opened{whole, message.Split(root), root.Header, slices.Collect(root.All())}, nil
}

func (c *request) openLetter(d *desk, ref string) (letter, *opened, error) {
	l, err := d.letterBy(ref)
	if err != nil {
		return l, nil, err
	}
	o, err := c.parse(d.Open(c.Ctx, l.Entry))
	return l, o, err
}

// text is its words; cut says that there are more.
func (o *opened) text() (text string, cut bool, _ error) {
	left := int64(letterTextMax)
	for _, p := range o.Text {
		if p.Type != "text" || left < 0 {
			continue
		}
		more, err := p.PlainText(left)
		size, failed := io.Copy(io.Discard, io.LimitReader(p.Text(), left+1))
		if left, err = left-size, cmp.Or(err, failed); err != nil {
			return "", false, err
		}
		text += more + "\n"
	}
	return strings.TrimRight(text, "\r\n"), left < 0, nil
}

// enclosure is a file in a message.
type enclosure struct {
	Number int
	Name   string
	Size   int64 // about
	part   *message.Part
}

// Enclosures are the attachments, and what else is no text.
func (o *opened) Enclosures() (all []enclosure) {
	for i, p := range o.parts {
		if !slices.Contains(o.Attachments, p) && (p.Type == "text" || !slices.Contains(o.Text, p)) {
			continue
		}
		e := enclosure{i, strings.NewReplacer("/", "-", `\`, "-").Replace(p.FileName()), p.End - p.BodyStart, p}
		if strings.Trim(e.Name, ". ") == "" {
			endings := map[string]string{"rfc822": "eml", "plain": "txt", "calendar": "ics"}
			e.Name = fmt.Sprintf("part-%d.%s", i, cmp.Or(endings[p.Subtype], url.PathEscape(p.Subtype)))
		}
		if p.Encoding() == "base64" {
			e.Size = e.Size * 57 / 78
		}
		all = append(all, e)
	}
	return all
}

func (o *opened) enclosureAt(number int) (enclosure, error) {
	all := o.Enclosures()
	if i := slices.IndexFunc(all, func(e enclosure) bool { return e.Number == number }); i >= 0 {
		return all[i], nil
	}
	return enclosure{}, shell.ErrNoPage
}

// IsPicture tells whether a page can show it.
func (e enclosure) IsPicture() bool { return shell.PreviewOf(e.Name).Kind == "picture" }

type letterPage struct {
	*desk
	*opened
	Letter         letter
	Earlier, Later []*mailRow
	Words          template.HTML
	Cut            bool
	// Framed says that its HTML is shown; Remote that this names pictures elsewhere, Loads that they are fetched.
	Framed, Remote, Loads bool
	contents              string
}

// PartURL is where the browser gets a part by its number, "html" or "source".
func (p *letterPage) PartURL(part any, as shell.Disposition) string {
	return fmt.Sprintf("%s&part=%v&as=%s", p.contents, part, as)
}

// Line is an address field for people to read.
func (p *letterPage) Line(name string) string {
	all := p.Header.Addresses(name)
	if len(all) > mailRowsMax {
		return addressLine(all[:mailRowsMax]) + ", …"
	}
	return addressLine(all)
}

func showLetter(c *request, d *desk) error {
	l, o, err := c.openLetter(d, c.Param("m"))
	if err != nil {
		return err
	}
	defer o.Close()
	if l.In.Role == mailbox.Drafts && d.Owner.Group == "" && !o.Locked {
		return c.Redirect(d.URL("/write", "m", l.Ref(), "as", asDraft))
	}
	canMark := l.In.Rights.Has("s") && !quorum.IsStale(c.Ctx)
	if !l.Is("Seen") && canMark && c.HTTP.Header.Get("Sec-Fetch-Site") != "cross-site" {
		if _, err = d.SetFlags(c.Ctx, l.In.ID, []uint32{l.UID}, flagActs["read"]); err == nil {
			d.Now, err = d.View(c.Ctx)
		}
		if err != nil {
			return err
		}
	}
	d.Folder = l.In
	p := &letterPage{desk: d, opened: o, Letter: l, Loads: c.Param("pictures") != "" && c.fromOurPage()}
	if p.contents, err = c.letterURL(d.Ticket(l.In.ID, l.UID, o.Content), p.Loads); err != nil {
		return err
	}
	if err := errors.Join(p.readBody(c.Param("as") == "text"), p.findConversation(c)); err != nil {
		return err
	}
	c.AllowPreviews()
	return c.Show("mail-read", p)
}

// fromOurPage tells whether she has followed a link of ours, as far as her browser says.
func (c *request) fromOurPage() bool {
	return !strings.HasSuffix(c.HTTP.Header.Get("Sec-Fetch-Site"), "-site")
}

var linkInText = regexp.MustCompile(`https?://[^\s<>"]*[^\s<>".,;:!?)\]']`)

func (p *letterPage) readBody(asText bool) error {
	for _, part := range p.HTML {
		if part.Subtype != "html" || asText {
			continue
		}
		p.Framed = true
		err := message.WriteSafeHTML(io.Discard, io.LimitReader(part.Text(), letterTextMax), func(address string) string {
			p.Remote = p.Remote || isRemote(address)
			return ""
		})
		if err != nil {
			return err
		}
	}
	if p.Framed {
		return nil
	}
	text, cut, err := p.text()
	var b strings.Builder
	at, escape := 0, template.HTMLEscapeString
	for _, link := range linkInText.FindAllStringIndex(text, 1000) {
		fmt.Fprintf(&b, `%s<a href="%s" target="_blank" rel="noopener noreferrer">%[2]s</a>`,
			escape(text[at:link[0]]), escape(text[link[0]:link[1]]))
		at = link[1]
	}
	p.Words, p.Cut = template.HTML(b.String()+escape(text[at:])), cut //nolint:gosec // escaped
	return err
}

func isRemote(address string) bool { return strings.HasPrefix(strings.ToLower(address), "http") }

func (p *letterPage) findConversation(c *request) error {
	all := newestFirst(p.Now.Folders, func(l letter) bool {
		return l.Thread == p.Letter.Thread && (l.In.ID == p.Letter.In.ID || !isAside(l.In))
	})
	all = slices.CompactFunc(all, func(a, b letter) bool { return a.Message == b.Message })
	slices.Reverse(all)
	here := slices.IndexFunc(all, func(l letter) bool { return l.Message == p.Letter.Message })
	for i := max(0, here-mailRowsMax); i < min(len(all), here+mailRowsMax); i++ {
		if i < here {
			p.Earlier = append(p.Earlier, rowOf(all[i]))
		} else if i > here {
			p.Later = append(p.Later, rowOf(all[i]))
		}
	}
	return p.describe(c.Ctx, slices.Concat(p.Earlier, p.Later))
}

// letterURL opens one message at the origin of contents, while the session holds.
func (c *request) letterURL(ticket []byte, pictures bool) (string, error) {
	sealed, err := c.People.SealAt(c.Ctx, ticket)
	if err != nil {
		return "", err
	}
	q := url.Values{
		"mail": {sealed}, "until": {strconv.FormatInt(c.Now().Add(letterLasts).Unix(), 10)},
		"pictures": {strconv.FormatBool(pictures)},
	}
	token, err := c.People.TokenAt(c.Ctx, c.Session, letterScope(q))
	q.Set("token", token)
	return c.ContentURL + PartPath + "?" + q.Encode(), err
}

func letterScope(q url.Values) string {
	return fmt.Sprintf("mail %q %q %q", q.Get("mail"), q.Get("until"), q.Get("pictures"))
}

// sendLetterPart answers at the origin of contents.
func (c *request) sendLetterPart() error {
	one, _, err := c.People.SessionAt(c.Ctx, letterScope(c.HTTP.URL.Query()), c.Param("token"),
		func(catalog.View, []string) error { return nil })
	if errors.Is(err, people.ErrRefused) || c.app.Mail == nil {
		return shell.ErrContentExpired
	}
	if err != nil {
		return err
	}
	c.Budget.Permit(c.HTTP.Context())
	ticket, err := c.People.OpenAt(c.Ctx, c.Param("mail"))
	if err != nil {
		return err
	}
	o, err := c.parse(c.app.Mail.Mailboxes.OpenTicket(c.Ctx, one, ticket))
	if err != nil {
		return err
	}
	defer o.Close()
	out := content.Watched(c.Writer, shell.ContentIdleTimeout)
	switch part := c.Param("part"); part {
	case "html":
		err = c.sendLetterHTML(out, o)
	case "source":
		c.DescribeContent("message.eml", shell.PreviewOf("source.txt"))
		_, err = io.Copy(out, message.Reader(o))
	default:
		var e enclosure
		if e, err = o.enclosureAt(c.OffsetParam("part")); err != nil {
			return err
		}
		shown := shell.PreviewOf(e.Name)
		if e.part.Type == "image" && !e.IsPicture() {
			shown = shell.PreviewOf("." + e.part.Subtype)
		}
		c.DescribeContent(e.Name, shown)
		_, err = io.Copy(out, e.part.Decoded())
	}
	c.Aborted = err != nil && c.Writer.Status != 0
	return err
}

// sendLetterHTML has three walls, of which each holds alone: nothing that acts is left in the HTML; the policy lets
// nothing run or load; and the sandbox, on another origin, has nothing to reach.
func (c *request) sendLetterHTML(out io.Writer, o *opened) error {
	pictures, loads := "data: "+c.ContentURL+PartPath, c.Param("pictures") == "true"
	if loads {
		pictures += " https: http:"
	}
	c.DescribeContent("message.html", shell.FilePreview{MediaType: "text/html; charset=utf-8"})
	h := c.Writer.Header()
	h.Set("X-DNS-Prefetch-Control", "off")
	h.Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; img-src "+pictures+
		"; form-action 'none'; base-uri 'none'; frame-ancestors "+c.BaseURL+
		"; sandbox allow-popups allow-popups-to-escape-sandbox")
	c.Writer.WriteHeader(http.StatusOK)
	own := make(map[string]string)
	for _, e := range o.Enclosures() {
		q := c.HTTP.URL.Query()
		q.Set("part", strconv.Itoa(e.Number))
		own["cid:"+e.part.ContentID()] = PartPath + "?" + q.Encode()
	}
	picture := func(address string) string {
		if strings.HasPrefix(address, "data:image/") || loads && isRemote(address) {
			return address
		}
		address, _ = url.PathUnescape(address) // else it names no part
		return own[address]
	}
	_, err := io.WriteString(out, "<!doctype html><style>html{background:#fff;color:#111;font:16px/1.5 system-ui;"+
		"overflow-wrap:break-word}img{max-width:100%;object-fit:contain}pre{white-space:pre-wrap}</style>")
	for i := 0; err == nil && i < len(o.HTML); i++ {
		if p := o.HTML[i]; p.Subtype == "html" {
			if err = message.WriteSafeHTML(out, p.Text(), picture); errors.Is(err, message.ErrCut) {
				_, err = io.WriteString(out, "</style><hr><p>"+template.HTMLEscapeString(c.Language.Say("mail.cut")))
			}
		} else if p.Type == "text" {
			text, failed := p.PlainText(letterTextMax)
			_, err = io.WriteString(out, "<pre>"+template.HTMLEscapeString(text)+"</pre>")
			err = cmp.Or(failed, err)
		}
	}
	return err
}
