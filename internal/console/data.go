package console

import (
	"archive/zip"
	"errors"
	"io"
	"log/slog"
	"mime"

	"grange/internal/identity/people"
	"grange/internal/mail/mailbox/migrate"
	"grange/internal/netx/content"
)

// showData says what somebody can take with her, and what becomes of the rest if she leaves.
func showData(c *call) error {
	rules, err := c.server.o.People.Rules(c.ctx)
	if err != nil {
		return err
	}
	return c.show("data", rules.KeepDays)
}

// downloadData sends everything about who asks, as a ZIP archive.
func downloadData(c *call) error {
	return c.sendExport(c.person().Name+".zip", "application/zip", func(w io.Writer) error {
		o := people.ExportOptions{Sealed: c.sealedExport()}
		if c.server.o.Affairs != nil {
			o.Records = c.server.votes.Export
		}
		return c.server.o.People.Export(c.ctx, c.person().ID, w, o)
	})
}

// sealedExport adds her mail, calendars and contacts to the archive of all her data; nil: this session cannot.
func (c *call) sealedExport() func(*zip.Writer) error {
	if _, err := c.session.PrivateKey(); errors.Is(err, people.ErrKeyClosed) {
		return nil
	}
	return func(archive *zip.Writer) (err error) {
		if c.server.o.Mail != nil {
			err = inMail(func(c *call, d *desk) error {
				return migrate.WriteMboxes(c.ctx, d.All[0], archive, c.server.o.Now())
			})(c)
		}
		if err == nil && c.server.o.Calendars != nil {
			err = c.exportCollections(archive)
		}
		return err
	}
}

// sendExport has the browser save what is written. If that fails half-way, the browser sees it.
func (c *call) sendExport(name, mediaType string, write func(io.Writer) error) error {
	h := c.w.Header()
	h.Set("Content-Type", mediaType)
	h.Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": name}))
	err := write(content.Watched(c.w, formIdle))
	if err == nil {
		return nil
	}
	if c.w.Status == 0 {
		h.Del("Content-Disposition")
		return err
	}
	c.brokenOff = true
	c.server.o.Logger.LogAttrs(c.ctx, slog.LevelWarn, "export broken off", slog.String("request_id", c.id),
		slog.Any("error", err))
	return nil
}
