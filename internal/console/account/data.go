package account

import (
	"archive/zip"
	"errors"
	"io"

	"grange/internal/identity/people"
)

// showData says what somebody can take with her, and what becomes of the rest if she leaves.
func showData(c *request) error {
	rules, err := c.People.Rules(c.Ctx)
	if err != nil {
		return err
	}
	return c.Show("data", rules.KeepDays)
}

// downloadData sends everything about who asks, as a ZIP archive.
func downloadData(c *request) error {
	return c.SendDownload(c.Person().Name+".zip", "application/zip", func(w io.Writer) error {
		o := people.ExportOptions{Records: c.app.ExportRecords, Sealed: c.sealedExport()}
		return c.People.Export(c.Ctx, c.Person().ID, w, o)
	})
}

// sealedExport adds her mail, calendars and contacts to the archive of all her data; nil: this session cannot.
func (c *request) sealedExport() func(*zip.Writer) error {
	if _, err := c.Session.PrivateKey(); errors.Is(err, people.ErrKeyClosed) {
		return nil
	}
	return func(archive *zip.Writer) error {
		for _, export := range c.app.SealedExports {
			if err := export(c.Request, archive); err != nil {
				return err
			}
		}
		return nil
	}
}
