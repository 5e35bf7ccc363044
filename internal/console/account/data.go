package account

import (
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
	keys, err := c.Session.PrivateKeys()
	if err != nil && !errors.Is(err, people.ErrKeyClosed) {
		return err
	}
	return c.SendDownload(c.Person().Name+".zip", "application/zip", func(w io.Writer) error {
		return c.People.Export(c.Ctx, c.Person().ID, w, keys)
	})
}
