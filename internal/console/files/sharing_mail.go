package files

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net/mail"
	"time"

	"golang.org/x/sync/errgroup"

	"grange/internal/console/shell/spaces"
	"grange/internal/files"
	"grange/internal/identity/people"
	"grange/internal/lib/panics"
	"grange/internal/mail/message"
	"grange/internal/mail/mta"
)

const (
	// maxNotified is how many people get mail about one share. A larger group is better told on its mailing list.
	maxNotified = 200
	// maxConcurrentNotices is how many of these messages are queued at a time.
	maxConcurrentNotices = 16
)

var (
	errTooManyToNotify = errors.New("too many recipients")
	errNoAddress       = errors.New("a recipient has no verified address")
)

// notifyRecipients mails those who have just got a share, and reports whether all were told. The share holds anyway.
func (c *request) notifyRecipients(at *spaces.Location, result files.ShareResult, level files.Access) bool {
	if c.app.MTA == nil {
		return false
	}
	all, err := c.peopleToNotify(result.Added)
	if err == nil {
		var sending errgroup.Group
		sending.SetLimit(maxConcurrentNotices)
		for _, p := range all {
			sending.Go(func() (err error) {
				defer panics.Recover("mail about a share", &err)
				return c.mailShare(p, at, result.FolderID, level)
			})
		}
		err = sending.Wait()
	}
	if err != nil && !errors.Is(err, errNoAddress) {
		c.Logger.LogAttrs(c.Ctx, slog.LevelWarn, "recipients of a share were not notified",
			slog.String("request_id", c.ID), slog.Any("error", err))
	}
	return err == nil
}

// peopleToNotify returns the active people among recipients and their members, by id, without the requester.
func (c *request) peopleToNotify(recipients []files.Recipient) (map[string]*people.Person, error) {
	all := map[string]*people.Person{}
	for _, r := range recipients {
		members := []*people.Person{r.Person}
		if r.Group != nil {
			var err error
			if members, err = c.People.Members(c.Ctx, r.Group.ID); err != nil {
				return nil, fmt.Errorf("list the members of %s: %w", r.Group.Name, err)
			}
		}
		for _, p := range members {
			if p.State == people.Active && p.ID != c.Person().ID {
				all[p.ID] = p
			}
		}
		if len(all) > maxNotified {
			return nil, errTooManyToNotify
		}
	}
	return all, nil
}

// mailShare tells one person of a share, in her language, and at most once a day for the same path.
func (c *request) mailShare(to *people.Person, at *spaces.Location, folderID string, level files.Access) error {
	address, err := c.People.VerifiedEmail(to.ID)
	if address == "" {
		return cmp.Or(err, errNoAddress)
	}
	shared := spaces.Location{Base: "/files/" + folderID}
	file := ""
	if !at.IsFolder() {
		file = at.Name()
	}
	l := cmp.Or(c.Languages.Find(to.Language), c.Language)
	sender := c.Person().Label()
	text := l.Say("sharing.mail."+level.String(), sender, at.Name()) + "\n\n" + c.BaseURL + shared.URL("", file) +
		"\n\n" + l.Say("sharing.mail.where")
	once := fmt.Sprintf("share/%d/%x/%s/%s", at.Tree.Bucket.ID, sha256.Sum224([]byte(at.Path)), to.ID,
		c.Now().UTC().Format(time.DateOnly))
	return c.app.MTA.NotifyFor(c.Ctx, mta.Cause{Person: c.Person().ID}, c.Association, message.Draft{
		To:      []*mail.Address{{Name: to.Label(), Address: address}},
		Subject: l.Say("sharing.mail.subject", sender, at.Name()), Text: text,
	}, once)
}
