package jmap

import (
	"context"
	"strings"

	"grange/internal/mail/mailbox/filter"
	"grange/internal/mail/message"
)

// The methods of RFC 8621, 8. The response is the one that the console shows, and is plain text.

const singleton = "singleton"

func describeVacation(v *filter.Vacation) object {
	return object{
		"id": singleton, "isEnabled": v.Enabled, "fromDate": utcDate(v.From), "toDate": utcDate(v.Until),
		"subject": orNull(v.Subject), "textBody": orNull(v.Text), "htmlBody": nil,
	}
}

func (c *call) getVacation(ctx context.Context) (any, error) {
	settings, err := filter.Read(ctx, c.box)
	if err != nil {
		return nil, err
	}
	v := describeVacation(&settings.Vacation)
	return c.get(stateOf(v), map[string]object{singleton: v}, "isEnabled fromDate toDate subject textBody htmlBody")
}

func (c *call) setVacation(ctx context.Context) (any, error) {
	settings, err := filter.Read(ctx, c.box)
	if err != nil {
		return nil, err
	}
	now := describeVacation(&settings.Vacation)
	old := stateOf(now)
	a, err := c.readSet(old)
	if err != nil {
		return nil, err
	}
	r := c.set(ctx, a, setter{
		create:  func(context.Context, fields) (object, error) { return nil, refused(singleton) },
		destroy: func(context.Context, string) error { return refused(singleton) },
		update: func(ctx context.Context, id string, patch fields) error {
			if id != singleton {
				return errNotFound
			}
			err := filter.Change(ctx, c.box, func(s *filter.Settings) error {
				settings = s
				return editVacation(&s.Vacation, patch)
			})
			if err == nil {
				now = describeVacation(&settings.Vacation)
			}
			return err
		},
	})
	if r.updated != nil && a.Update[singleton]["htmlBody"] != nil {
		r.updated[singleton] = object{"textBody": now["textBody"], "htmlBody": nil}
	}
	return r.response(old, stateOf(now)), r.failed
}

func editVacation(v *filter.Vacation, patch fields) error {
	var html string
	err := assign(patch, object{
		"id": new(string), "isEnabled": &v.Enabled, "fromDate": &v.From, "toDate": &v.Until, "subject": &v.Subject,
		"textBody": &v.Text, "htmlBody": &html,
	})
	if err != nil || html == "" || v.Text != "" && patch["textBody"] != nil {
		return err
	}
	part, err := message.Parse(strings.NewReader("Content-Type: text/html\n\n" + html))
	if err == nil {
		v.Text, err = part.PlainText(int64(len(html)))
	}
	return err
}
