package webmail

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"mime/multipart"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/console/shell"
	"grange/internal/lib/admission"
	"grange/internal/lib/spool"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
)

// What she writes becomes a draft first, whichever button she presses. So nothing is lost when it cannot be sent.

const (
	draftPartsMax = 200
	// draftsAtATime of one person are in the spool, which all mail needs.
	draftsAtATime = 2
)

// writing is a form with its files, on the way to a draft in her own mailbox.
type writing struct {
	form  url.Values
	added []message.Attachment
	room  int64 // for further attachments, in bytes; below 0: they are too large
	files []*spool.File

	draft   *message.Draft
	wrong   error // see draftOf
	content *spool.File
	drafts  mailbox.FolderID
	saved   mailbox.Entry
}

func (c *request) newWriting(form url.Values) *writing {
	return &writing{form: form, room: (c.app.Mail.MessageBytes - 4096) * 57 / 78}
}

func (w *writing) close() {
	for _, f := range w.files {
		f.Close()
	}
}

// address is that of the page on which she goes on with the draft.
func (w *writing) address(page string) string {
	return "/mail" + page + "?as=" + asDraft + "&m=" + letterRef(w.drafts, w.saved.UID)
}

func (c *request) readWriting(w *writing, form *multipart.Reader) error {
	left := int64(letterTextMax)
	for range draftPartsMax {
		part, err := form.NextPart()
		if err == io.EOF { //nolint:errorlint // one that is wrapped says that the form broke off
			return nil
		}
		if err != nil {
			return shell.ErrForm
		}
		if part.FileName() == "" {
			text, err := io.ReadAll(c.Budget.Reader(io.LimitReader(shell.UploadReader{Reader: part}, left+1)))
			if left -= int64(len(text)); err != nil || left < 0 {
				return cmp.Or(err, error(shell.FormError("phrase.mail.limit")))
			}
			w.form.Add(part.FormName(), strings.ToValidUTF8(string(text), "\uFFFD"))
			continue
		}
		f, err := c.app.Mail.Spool.Take(io.LimitReader(shell.UploadReader{Reader: part}, w.room+1))
		if err != nil {
			return err
		}
		w.files, w.room = append(w.files, f), w.room-f.Size()
		w.added = append(w.added, message.Attachment{
			Name: part.FileName(), MediaType: part.Header.Get("Content-Type"), Content: message.Reader(f),
		})
	}
	return shell.FormError("phrase.mail.limit")
}

func receiveDraft(c *request, d *desk) error {
	if !c.app.drafts.Add(c.Person().ID, 1) {
		return admission.ErrBusy
	}
	defer c.app.drafts.Add(c.Person().ID, -1)
	c.HTTP.PostForm = url.Values{}
	w := c.newWriting(c.HTTP.PostForm)
	defer w.close()
	err := c.ReceiveParts(func(form *multipart.Reader) error { return c.readWriting(w, form) })
	if err == nil {
		err = c.saveDraft(d, w)
	}
	if errors.Is(err, mailbox.ErrQuota) {
		err = shell.FormError("files.quota") // on the page that has her text
	}
	if err != nil {
		return err
	}
	_, c.HTTP.URL.RawQuery, _ = strings.Cut(w.address(""), "?") // a refusal shows the draft
	switch act := c.Field("act"); {
	case c.WantsJSON():
		return c.SendJSON(w.address("/write"), nil)
	case act == "pick":
		return c.Redirect(w.address("/files"))
	case act != "send":
		return c.Done("mail-saved", w.address("/write"))
	case w.wrong != nil:
		return w.wrong
	}
	if err := c.sendDraft(d, w); err != nil {
		return err
	}
	return c.Done("mail-sent", d.URL(""))
}

// saveDraft stores a draft, with the attachments that it keeps of the message that the page names. It takes the place
// of that one if it is a draft, too. A form that comes twice makes one draft.
func (c *request) saveDraft(d *desk, w *writing) (err error) {
	own := d.All[0]
	w.draft, w.wrong = c.draftOf(w.form)
	var attached []io.Reader // to be read apart from the draft
	if w.form.Has("keep") {
		_, o, err := c.openLetter(d, c.Param("m"))
		if errors.Is(err, mailbox.ErrNoMessage) {
			return shell.FormError("mail.source-gone")
		}
		if err != nil {
			return err
		}
		defer o.Close()
		for _, e := range o.Enclosures() {
			if slices.Contains(w.form["keep"], strconv.Itoa(e.Number)) {
				w.room, attached = w.room-e.Size, append(attached, e.part.Decoded())
				w.draft.Attachments = append(w.draft.Attachments,
					message.Attachment{Name: e.Name, MediaType: e.part.MediaType(), Content: e.part.Decoded()})
			}
		}
	}
	if w.room < 0 {
		return shell.FormError("mail.too-large")
	}
	if w.form.Get("act") == "send" && w.form.Get("draft") != "" {
		for _, f := range w.files {
			attached = append(attached, message.Reader(f))
		}
		if w.draft.ID, err = messageID(w.draft, attached); err != nil {
			return err
		}
	}
	w.content, w.draft.Attachments = c.app.Mail.Spool.Create(), append(w.draft.Attachments, w.added...)
	w.files = append(w.files, w.content)
	if err := w.draft.Write(w.content); err != nil {
		return err
	}
	if w.drafts, err = own.FolderFor(c.Ctx, mailbox.Drafts); err != nil {
		return err
	}
	m := mailbox.NewMessage{Content: w.content, Flags: (mailbox.Seen | mailbox.Draft).Names()}
	if w.form.Get("act") == "send" && w.form.Has("once") {
		m.Once = fmt.Sprint("webmail ", w.form.Encode(), w.room)
	}
	saved, err := own.Append(c.Ctx, w.drafts, m)
	if err != nil {
		return err
	}
	w.saved = saved[0] // of a form that came before, it may be in another folder by now
	v, err := own.View(c.Ctx)
	if err != nil {
		return err
	}
	if f := v.ByID(w.drafts); f == nil || f.Entry(w.saved.UID) == nil || f.Entry(w.saved.UID).Message != w.saved.Message {
		if wasSent(v, w.saved.Message) { // if she presses "Send" on the page that says so, she means it
			w.form.Del("draft")
		}
		return shell.FormError("mail.sent-before")
	}
	old, gone := d.letterBy(c.Param("m"))
	if gone == nil && c.Param("as") == asDraft && d.Mailbox == own && old.In.ID == w.drafts && old.UID != w.saved.UID {
		_, err = own.Expunge(c.Ctx, w.drafts, []uint32{old.UID}, 0)
	}
	return err
}

// messageID is the same for each try to send a draft, unless she has changed what it says or whom it is for. It is
// also the idempotency key: a try that has failed may have reached some recipients, or all. They cannot test a guess at
// Bcc against it, since they do not get the id of the draft.
func messageID(d *message.Draft, attached []io.Reader) (string, error) {
	sum := sha256.New()
	// Spaces at the ends and the kind of line break do not outlast a saving.
	text := strings.TrimSpace(strings.ReplaceAll(d.Text, "\r\n", "\n"))
	fmt.Fprintf(sum, "%q %q %q %q %q %q %q", d.Fields[draftIDField], d.From.Address, d.To, d.Cc, d.Bcc,
		strings.Fields(d.Subject), text)
	for _, r := range attached {
		one := sha256.New()
		if _, err := io.Copy(one, r); err != nil {
			return "", err
		}
		sum.Write(one.Sum(nil))
	}
	return hex.EncodeToString(sum.Sum(nil)[:16]), nil
}

// wasSent tells whether a message is in the folder of sent mail, or was there lately.
func wasSent(v *mailbox.View, id mailbox.MessageID) bool {
	sent := v.ByRole(mailbox.Sent)
	if sent == nil {
		return false
	}
	for _, e := range sent.All() {
		if e.Message == id {
			return true
		}
	}
	for e := range sent.ExpungedSince(0) {
		if e.Message == id {
			return true
		}
	}
	return false
}

// sendDraft sends it once: of two requests only one can take the flag Draft away.
func (c *request) sendDraft(d *desk, w *writing) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.Ctx), 2*time.Minute) // also if the browser leaves
	defer cancel()
	own, uid := d.All[0], []uint32{w.saved.UID}
	content, err := forRecipients(w.content)
	if err != nil {
		return err
	}
	taken, err := own.SetFlags(ctx, w.drafts, uid, mailbox.FlagChange{Remove: mailbox.Draft.Names()})
	if err != nil || len(taken.Changed) == 0 {
		return cmp.Or(err, error(shell.FormError("mail.sent-before")))
	}
	var to []string
	for _, a := range slices.Concat(w.draft.To, w.draft.Cc, w.draft.Bcc) {
		to = append(to, a.Address)
	}
	_, err = c.app.Mail.MTA.SubmitOnce(ctx, c.Person(), w.draft.From.Address, to, content, w.draft.ID)
	if err != nil {
		_, _ = own.SetFlags(ctx, w.drafts, uid, mailbox.FlagChange{Add: mailbox.Draft.Names()}) // it is in Drafts anyway
		return err
	}
	// It has left. If what follows fails, she must not be led to send it again.
	sent, err := own.FolderFor(ctx, mailbox.Sent)
	if err == nil {
		_, err = own.Move(ctx, w.drafts, uid, sent)
	}
	if err != nil {
		c.Logger.LogAttrs(ctx, slog.LevelWarn, "a sent message stays among the drafts",
			slog.String("request_id", c.ID), slog.Any("error", err))
	}
	group, ref, _ := strings.Cut(c.Field("answers"), "/")
	if there, err := c.deskOf(d.All, group); err == nil {
		if l, err := there.letterBy(ref); err == nil {
			_, _ = there.SetFlags(ctx, l.In.ID, []uint32{l.UID}, mailbox.FlagChange{Add: mailbox.Answered.Names()})
		}
	}
	return nil
}
