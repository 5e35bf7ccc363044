package console

import (
	"archive/zip"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"strings"

	"grange/internal/mail/mailbox/migrate"
)

func showMailMove(c *call, d *desk) error {
	p, err := c.server.o.Mail.Importer.Progress(c.ctx, d.Mailbox)
	if err != nil {
		return err
	}
	return c.show("mail-move", struct {
		*desk
		Progress *migrate.Progress
		Imported migrate.Counts
	}{d, p, migrate.Counts{Done: c.position("done"), Skipped: c.position("skipped")}})
}

// fetchMail slows down wrong tries: else a member could guess passwords of others from our address.
func fetchMail(c *call, d *desk) (refused error) {
	a := migrate.Account{
		Host: strings.TrimSpace(c.field("host")), Name: strings.TrimSpace(c.field("user")), Password: c.field("secret"),
	}
	_, err := c.server.o.People.Try(c.ctx, "mail import "+c.person().ID, c.server.o.Browsers.Attempt(c.r).Client,
		func() (bool, error) {
			refused = c.server.o.Mail.Importer.Fetch(c.ctx, d.Mailbox, a)
			return refused == nil, nil
		})
	if err = errors.Join(err, refused); err != nil {
		return err
	}
	return c.leadTo(d.URL("/move"))
}

func stopFetching(c *call, d *desk) error {
	if err := migrate.Stop(c.ctx, d.Mailbox); err != nil {
		return err
	}
	return c.leadTo(d.URL("/move"))
}

func importMail(c *call, d *desk) error {
	var n migrate.Counts
	err := c.receiveParts(func(form *multipart.Reader) (err error) {
		n, err = c.server.o.Mail.Importer.Files(c.ctx, d.Mailbox, func() (migrate.File, error) {
			part, err := form.NextPart()
			if err != nil {
				if err != io.EOF { // one that is wrapped says that the form broke off
					err = errBody
				}
				return migrate.File{}, err
			}
			_, said, _ := mime.ParseMediaType(part.Header.Get("Content-Disposition")) // FileName drops the folders
			return migrate.File{Path: said["filename"], Content: incoming{part}}, nil
		})
		return err
	})
	next := d.URL("/move", "done", n.Done, "skipped", n.Skipped)
	switch {
	case err != nil:
		return err
	case n == migrate.Counts{}:
		return sentence("mail.move.nothing")
	case c.fromScript():
		return c.reply(next, nil)
	}
	return c.leadTo(next)
}

func exportMail(c *call, d *desk) error {
	if c.param("as") == "maildir" {
		return c.sendExport(d.Name+"-mail.tar", "application/x-tar", func(w io.Writer) error {
			return migrate.WriteMaildir(c.ctx, d.Mailbox, w, c.server.o.Now())
		})
	}
	return c.sendExport(d.Name+"-mail.zip", "application/zip", func(w io.Writer) error {
		archive := zip.NewWriter(w)
		if err := migrate.WriteMboxes(c.ctx, d.Mailbox, archive, c.server.o.Now()); err != nil {
			return err
		}
		return archive.Close()
	})
}
