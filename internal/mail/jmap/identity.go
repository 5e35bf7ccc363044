package jmap

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
)

// The methods of RFC 8621, 6. There is one Identity for each address from which she may write.

const identitiesDocument = "identities"

// identityChoices is the document with what she has set, by the ids of the identities.
type identityChoices struct {
	Version    int                       `json:"version"`
	Identities map[string]identityChoice `json:"identities"`
}

type identityChoice struct {
	Name          *string   `json:"name,omitempty"` // nil: that of her account
	ReplyTo       []address `json:"reply_to,omitempty"`
	Bcc           []address `json:"bcc,omitempty"`
	TextSignature string    `json:"text_signature,omitempty"`
	HTMLSignature string    `json:"html_signature,omitempty"`
}

func decodeChoices(raw []byte) (*identityChoices, error) {
	d := &identityChoices{Version: 1}
	if len(raw) > 0 && (json.Unmarshal(raw, d) != nil || d.Version != 1) {
		return nil, errors.New("jmap: the identities are damaged or of a newer version")
	}
	return d, nil
}

func (c *call) identities(ctx context.Context) (map[string]object, error) {
	raw, err := c.own.Document(ctx, identitiesDocument)
	if err != nil {
		return nil, err
	}
	choices, err := decodeChoices(raw)
	if err != nil {
		return nil, err
	}
	senders, err := c.o.MTA.Senders(ctx, c.login.Person)
	all := map[string]object{}
	for _, sender := range senders {
		id := "I" + stateOf(sender)
		i := choices.Identities[id]
		all[id] = object{
			"id": id, "email": sender, "name": cmp.Or(i.Name, &c.login.Person.Title), "replyTo": i.ReplyTo, "bcc": i.Bcc,
			"textSignature": i.TextSignature, "htmlSignature": i.HTMLSignature, "mayDelete": false,
		}
	}
	return all, err
}

func (c *call) getIdentities(ctx context.Context) (any, error) {
	all, err := c.identities(ctx)
	if err != nil {
		return nil, err
	}
	return c.get(stateOf(all), all, "name email replyTo bcc textSignature htmlSignature mayDelete")
}

func (c *call) identityChanges(ctx context.Context) (any, error) {
	all, err := c.identities(ctx)
	if err != nil {
		return nil, err
	}
	return c.unchanged(stateOf(all))
}

func (c *call) setIdentities(ctx context.Context) (any, error) {
	old, err := c.identities(ctx)
	if err != nil {
		return nil, err
	}
	a, err := c.readSet(stateOf(old))
	if err != nil {
		return nil, err
	}
	r := c.set(ctx, a, setter{update: func(ctx context.Context, id string, patch fields) error {
		if old[id] == nil {
			return errNotFound
		}
		dropUnchanged(patch, old[id])
		return c.own.ChangeDocument(ctx, identitiesDocument, func(raw []byte) ([]byte, error) {
			d, err := decodeChoices(raw)
			if err != nil {
				return nil, err
			}
			maps.DeleteFunc(d.Identities, func(id string, _ identityChoice) bool { return old[id] == nil })
			i := d.Identities[id]
			err = assign(patch, object{
				"name": &i.Name, "replyTo": &i.ReplyTo, "bcc": &i.Bcc, "textSignature": &i.TextSignature,
				"htmlSignature": &i.HTMLSignature,
			})
			put(&d.Identities, id, i)
			return encode(d), err
		})
	}})
	now, err := c.identities(ctx)
	return r.response(stateOf(old), stateOf(now)), cmp.Or(r.failed, err)
}
