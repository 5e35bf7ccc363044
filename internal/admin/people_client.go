package admin

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strconv"
)

func personPath(person string) string { return "/v1/people/" + url.PathEscape(person) }
func groupPath(group string) string   { return "/v1/groups/" + url.PathEscape(group) }

// CreatePerson makes a person.
func (c *Client) CreatePerson(ctx context.Context, n NewPerson) (p Person, err error) {
	return p, c.call(ctx, http.MethodPost, "/v1/people", nil, n, &p)
}

// People lists all persons whose names begin with a prefix.
func (c *Client) People(ctx context.Context, prefix string) ([]Person, error) {
	return pages(func(after string) ([]Person, string, error) {
		var l PersonList
		err := c.call(ctx, http.MethodGet, "/v1/people", url.Values{"after": {after}, "prefix": {prefix}}, nil, &l)
		return l.People, l.Next, err
	})
}

// Person looks a person up by name or id.
func (c *Client) Person(ctx context.Context, person string) (p Person, err error) {
	return p, c.call(ctx, http.MethodGet, personPath(person), nil, nil, &p)
}

// ChangePerson changes a person.
func (c *Client) ChangePerson(ctx context.Context, person string, ch PersonChange) (p Person, err error) {
	return p, c.call(ctx, http.MethodPatch, personPath(person), nil, ch, &p)
}

// ErasePerson erases somebody who has left.
func (c *Client) ErasePerson(ctx context.Context, person string) error {
	return c.call(ctx, http.MethodDelete, personPath(person), nil, nil, nil)
}

// RecoverPerson makes a link by which somebody gets in again.
func (c *Client) RecoverPerson(ctx context.Context, person string, o RecoverPerson) (l PersonLink, err error) {
	return l, c.call(ctx, http.MethodPost, personPath(person)+"/recover", nil, o, &l)
}

// ExportPerson writes everything about a person as a ZIP archive.
func (c *Client) ExportPerson(ctx context.Context, person string, w io.Writer) error {
	return c.download(ctx, personPath(person)+"/export", w)
}

// PeopleGroups lists all groups.
func (c *Client) PeopleGroups(ctx context.Context) ([]PeopleGroup, error) {
	var l PeopleGroupList
	err := c.call(ctx, http.MethodGet, "/v1/groups", nil, nil, &l)
	return l.Groups, err
}

// CreatePeopleGroup makes a group.
func (c *Client) CreatePeopleGroup(ctx context.Context, n NewPeopleGroup) (g PeopleGroup, err error) {
	return g, c.call(ctx, http.MethodPost, "/v1/groups", nil, n, &g)
}

// PeopleGroup looks up a group with its members.
func (c *Client) PeopleGroup(ctx context.Context, group string) (g PeopleGroup, err error) {
	return g, c.call(ctx, http.MethodGet, groupPath(group), nil, nil, &g)
}

// DeletePeopleGroup deletes a group without members.
func (c *Client) DeletePeopleGroup(ctx context.Context, group string) error {
	return c.call(ctx, http.MethodDelete, groupPath(group), nil, nil, nil)
}

func memberPath(group, person string) string {
	return groupPath(group) + "/members/" + url.PathEscape(person)
}

// AddMember makes a person a member of a group.
func (c *Client) AddMember(ctx context.Context, group, person string, m PeopleMember) error {
	return c.call(ctx, http.MethodPut, memberPath(group, person), nil, m, nil)
}

// RemoveMember ends that.
func (c *Client) RemoveMember(ctx context.Context, group, person string) error {
	return c.call(ctx, http.MethodDelete, memberPath(group, person), nil, nil, nil)
}

// InvitePerson makes an invitation.
func (c *Client) InvitePerson(ctx context.Context, n NewPersonInvitation) (i PersonInvitation, err error) {
	return i, c.call(ctx, http.MethodPost, "/v1/people-invitations", nil, n, &i)
}

// PersonInvitations lists all invitations.
func (c *Client) PersonInvitations(ctx context.Context) ([]PersonInvitation, error) {
	var l PersonInvitationList
	err := c.call(ctx, http.MethodGet, "/v1/people-invitations", nil, nil, &l)
	return l.Invitations, err
}

// RevokePersonInvitation ends an invitation that nobody has used.
func (c *Client) RevokePersonInvitation(ctx context.Context, invitation string) error {
	return c.call(ctx, http.MethodDelete, "/v1/people-invitations/"+url.PathEscape(invitation), nil, nil, nil)
}

// PeopleRules are those that hold.
func (c *Client) PeopleRules(ctx context.Context) (r PeopleRules, err error) {
	return r, c.call(ctx, http.MethodGet, "/v1/people-rules", nil, nil, &r)
}

// ChangePeopleRules changes what is not nil.
func (c *Client) ChangePeopleRules(ctx context.Context, ch PeopleRules) (r PeopleRules, err error) {
	return r, c.call(ctx, http.MethodPatch, "/v1/people-rules", nil, ch, &r)
}

// CreateRecoveryKey draws the recovery key of the association.
func (c *Client) CreateRecoveryKey(ctx context.Context) (k RecoveryKey, err error) {
	return k, c.call(ctx, http.MethodPost, "/v1/recovery-key", nil, nil, &k)
}

// Journal reads the latest entries of the journal, those about a person unless that is empty.
func (c *Client) Journal(ctx context.Context, person string, max int) (j Journal, err error) {
	q := url.Values{"max": {strconv.Itoa(max)}}
	if person != "" {
		q.Set("person", person)
	}
	return j, c.call(ctx, http.MethodGet, "/v1/journal", q, nil, &j)
}
