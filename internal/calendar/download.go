package calendar

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"grange/internal/identity/userdata"
	"grange/internal/lib/phrase"
	"grange/internal/store/db"
)

// This file adds a person's calendars, address books and polls to "My data".

// downloadedCollection is what an .ics or .vcf file does not say of its collection.
type downloadedCollection struct {
	Properties
	File    string `json:"file"`
	FeedURL string `json:"feed_url,omitempty"`
}

func (s *Service) downloadCollections(ctx context.Context, a *userdata.Archive) error {
	if !s.o.Store.HasServiceBucket(bucketName(a.Owner.Account)) {
		return nil
	}
	if a.Keys == nil {
		a.LeaveOut("your calendars and contacts", userdata.NeedsOwnLogin)
		return nil
	}
	p, err := s.snapshot().Person(a.Owner.ID)
	if err != nil {
		return err
	}
	home, err := s.Home(ctx, p, a.Keys)
	if err != nil {
		return err
	}
	defer home.Close()
	calendars, errCalendars := home.Collections(ctx, Calendar)
	books, errBooks := home.Collections(ctx, AddressBook)
	availability, errAvailability := home.Availability(ctx)
	if err := cmp.Or(errCalendars, errBooks, errAvailability); err != nil {
		return err
	}
	var described []downloadedCollection
	for _, c := range slices.Concat(calendars, books) {
		if c.Owner.ID != p.ID {
			continue
		}
		folder := map[Kind]string{Calendar: "calendar/", AddressBook: "contacts/"}[c.Kind]
		name := folder + url.PathEscape(c.Name) + c.Kind.Extension()
		described = append(described, downloadedCollection{c.Properties, name, cmp.Or(c.Feed, &Feed{}).URL})
		if err := c.download(ctx, a, name); err != nil {
			return err
		}
	}
	return errors.Join(a.AddJSON("collections.json", described), a.Add("availability.ics", availability))
}

func (c *Collection) download(ctx context.Context, a *userdata.Archive, name string) error {
	if locked, err := c.IsLocked(ctx); locked || err != nil {
		a.LeaveOut(name, "locked since your password was reset")
		return err
	}
	file, err := a.Create(name)
	if err != nil {
		return err
	}
	if err := Export(ctx, file, "", c); err != nil {
		return err
	}
	stored, err := c.account(ctx)
	if err != nil {
		return err
	}
	return each(ctx, stored, c.head.key(objects, ""), "", func(_ string, e *entry, _ []byte) error {
		if len(e.Attachments) == 0 {
			return nil
		}
		a.LeaveOut("files attached to events in "+name, "save them from the events")
		return db.StopScan
	})
}

// downloadPolls adds her polls with their answers, without the secrets of their links.
func (s *Service) downloadPolls(ctx context.Context, a *userdata.Archive) error {
	organizer, err := s.owner(a.Owner.ID)
	if err != nil {
		return unlessMissing(err)
	}
	polls, err := s.listPolls(ctx, organizer)
	for _, p := range polls {
		words := strings.FieldsFunc(phrase.Fold(p.Title), func(r rune) bool {
			return (r < 'a' || r > 'z') && (r < '0' || r > '9')
		})
		p.Code = ""
		name := fmt.Sprintf("polls/%.30s-%s.json", cmp.Or(strings.Join(words, "-"), "poll"), p.ID[:8])
		err = errors.Join(err, a.AddJSON(name, p))
	}
	return err
}
