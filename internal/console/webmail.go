package console

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"grange/internal/lib/spool"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/mailbox/migrate"
	"grange/internal/mail/mta"
	"grange/internal/store/access"
)

// Mail is what the webmail is made of.
type Mail struct {
	Mailboxes *mailbox.Service
	MTA       *mta.MTA
	Importer  *migrate.Importer
	Spool     *spool.Spool
	// MessageBytes is the size of the largest message.
	MessageBytes int64
}

// ownMail is what it takes to ask for these pages. What may be done in which folder is for package mailbox to decide.
const ownMail = access.PeopleReadPerson

// webmailRoutes take the id of a group as "box", a folder as "folder", and a message as "m": see letter.Ref.
var webmailRoutes = []*route{
	page("/mail", ownMail, inMail(showMailList)),
	form("/mail", "", ownMail, inMail(changeLetters)),
	form("/mail", "empty", ownMail, inMail(emptyFolder)),
	page("/mail/state", ownMail, inMail(tellMailState)),
	page("/mail/read", ownMail, inMail(showLetter)),
	page("/mail/write", ownMail, inMail(showDraft)),
	form("/mail/write", "", ownMail, inMail(receiveDraft)).transfer(),
	page("/mail/files", ownMail, inMail(showPicker)),
	form("/mail/files", "attach", ownMail, inMail(attachFile)),
	form("/mail/files", "keep", ownMail, inMail(keepAttachment)),
	page("/mail/folders", ownMail, inMail(showMailFolders)),
	form("/mail/folders", "", ownMail, inMail(nameMailFolder)),
	form("/mail/folders", "delete", ownMail, inMail(deleteMailFolder)),
	page("/mail/rules", ownMail, inMail(showMailRules)),
	form("/mail/rules", "add", ownMail, inMail(addMailRule)),
	form("/mail/rules", "delete", ownMail, inMail(deleteMailRule)),
	form("/mail/rules", "away", ownMail, inMail(setVacation)),
	form("/mail/rules", "script", ownMail, inMail(setScript)).afterLogin(),
	page("/mail/deleted", ownMail, inMail(showDeletedMail)),
	form("/mail/deleted", "undelete", ownMail, inMail(bringMailBack)),
	form("/mail/deleted", "as-of", ownMail, inMail(bringMailBack)),
	form("/mail/deleted", "forget", ownMail, inMail(forgetDeletedMail)).afterLogin(),
	page("/mail/move", ownMail, inMail(showMailMove)),
	form("/mail/move", "fetch", ownMail, inMail(fetchMail)),
	form("/mail/move", "stop", ownMail, inMail(stopFetching)),
	form("/mail/move", "files", ownMail, inMail(importMail)).transfer(),
	form("/mail/move", "export", ownMail, inMail(exportMail)).transfer().afterLogin(),
	page("/mail/addresses", ownMail, inMail(showMailAddresses)),
	form("/mail/addresses", "throw-away", ownMail, inMail(changeAddresses)),
	form("/mail/addresses", "add", ownMail, inMail(changeAddresses)),
	form("/mail/addresses", "delete", ownMail, inMail(changeAddresses)),
	form("/mail/addresses", "add-domain", ownMail, inMail(changeAddresses)),
	form("/mail/addresses", "delete-domain", ownMail, inMail(changeAddresses)),
}

// HasMail tells templates whether there is a webmail.
func (v *view) HasMail() bool { return v.server.o.Mail != nil && v.server.o.Mail.MTA.InUse() }

// InMail tells whether the page is one of it, with a desk in its data.
func (v *view) InMail() bool { return v.At("/mail") && v.Page != "error" }

// desk is the mailbox that a page is about.
type desk struct {
	*mailbox.Mailbox
	Now    *mailbox.View
	Folder *mailbox.Folder // that the page is about; nil: none
	// All are her own mailbox, and then those of her groups.
	All []*mailbox.Mailbox

	language *language
}

func inMail(handle func(*call, *desk) error) func(*call) error {
	return func(c *call) error {
		if c.server.o.Mail == nil {
			return errNoPage
		}
		login, err := c.server.o.Mail.Mailboxes.ForSession(c.session)
		if err != nil {
			return err
		}
		own, err := login.Own(c.ctx)
		if err != nil {
			return err
		}
		shared, err := login.Shared(c.ctx)
		if err != nil {
			return err
		}
		d, err := c.deskOf(append([]*mailbox.Mailbox{own}, shared...), c.param("box"))
		if err != nil {
			return err
		}
		return handle(c, d)
	}
}

// deskOf opens the mailbox of a group, or with "" her own.
func (c *call) deskOf(all []*mailbox.Mailbox, group string) (d *desk, err error) {
	i := slices.IndexFunc(all, func(m *mailbox.Mailbox) bool { return m.Owner.Group == group })
	if i < 0 {
		return nil, errNoPage
	}
	d = &desk{Mailbox: all[i], All: all, language: c.language}
	d.Now, err = d.View(c.ctx)
	return d, err
}

// URL is the address of a page about this mailbox. more are names and values for its query, in turn.
func (d *desk) URL(page string, more ...any) string {
	return withQuery("/mail"+page, append(more, "box", d.Owner.Group)...)
}

// withQuery adds names and values to a path, but for the empty ones.
func withQuery(path string, more ...any) string {
	q := url.Values{}
	for ; len(more) > 0; more = more[2:] {
		if value := fmt.Sprint(more[1]); value != "" {
			q.Set(fmt.Sprint(more[0]), value)
		}
	}
	return strings.TrimSuffix(path+"?"+q.Encode(), "?")
}

// Folders are those with a role, and then the others.
func (d *desk) Folders() []*mailbox.Folder {
	place := func(f *mailbox.Folder) uint { return uint(slices.Index(mailbox.Roles, f.Role)) }
	return slices.SortedStableFunc(slices.Values(d.Now.Folders), func(a, b *mailbox.Folder) int {
		return cmp.Compare(place(a), place(b))
	})
}

// Label is what a folder is called; nil is the inbox.
func (d *desk) Label(f *mailbox.Folder) string {
	role := mailbox.Inbox
	if f != nil {
		role = f.Role
	}
	if role == "" {
		return strings.ReplaceAll(f.Name, mailbox.Separator, " › ")
	}
	return d.language.say("role." + string(role))
}

// number32 is 0 for what is no number.
func number32(text string) uint32 {
	n, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return 0
	}
	return uint32(n)
}

func (d *desk) folderBy(id string) *mailbox.Folder { return d.Now.ByID(mailbox.FolderID(number32(id))) }

// letter is a message in a folder.
type letter struct {
	*mailbox.Entry
	In *mailbox.Folder
}

func letterRef(f mailbox.FolderID, uid uint32) string { return fmt.Sprintf("%d.%d", f, uid) }

// Ref is how addresses and forms name it.
func (l letter) Ref() string { return letterRef(l.In.ID, l.UID) }

// Is tells whether it has a system flag, such as "Seen".
func (l letter) Is(flag string) bool { return l.Flags&mailbox.ParseFlag(`\`+flag) != 0 }

func (d *desk) letterBy(ref string) (letter, error) {
	folder, uid, _ := strings.Cut(ref, ".")
	if f := d.folderBy(folder); f != nil && f.Entry(number32(uid)) != nil {
		return letter{f.Entry(number32(uid)), f}, nil
	}
	return letter{}, mailbox.ErrNoMessage
}

// tellMailState lets a page ask whether it is old.
func tellMailState(c *call, d *desk) error { return c.reply(strconv.FormatUint(d.Now.ModSeq, 10), nil) }
