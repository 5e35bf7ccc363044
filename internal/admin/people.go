package admin

import (
	"time"

	"grange/internal/identity/audit"
)

// Person is a member of the association.
type Person struct {
	ID       string    `json:"id"`
	Name     string    `json:"name"` // to log in with
	Title    string    `json:"title,omitempty"`
	Email    string    `json:"email,omitempty"`
	Language string    `json:"language,omitempty"`
	Created  time.Time `json:"created"`
	// State is "active", "suspended", "leaving" or "erased", and Since when that began.
	State  string    `json:"state"`
	Since  time.Time `json:"since,omitzero"`
	Groups []string  `json:"groups"` // names
	// Reason is why she is suspended, as she reads it at the login.
	Reason string `json:"reason,omitempty"`
	// Unconfirmed: a member with a quota invited her, and no administrator has confirmed her yet.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
	// Password, Codes and Passkeys tell how she logs in.
	Password bool `json:"password"`
	Codes    bool `json:"codes"`
	Passkeys int  `json:"passkeys"`
	// RecoveryCode is shown once, in the answer to the request that made her with a password.
	RecoveryCode string `json:"recovery_code,omitempty"`
}

// PersonList is a page of persons, by name.
type PersonList struct {
	People []Person `json:"people"`
	Next   string   `json:"next,omitempty"`
}

// NewPerson is the body of POST /v1/people.
type NewPerson struct {
	Name     string   `json:"name"`
	Title    string   `json:"title,omitempty"`
	Email    string   `json:"email,omitempty"`
	Language string   `json:"language,omitempty"`
	Groups   []string `json:"groups,omitempty"` // names
	// BytesMax is how much she may store; 0: no limit.
	BytesMax int64 `json:"bytes_max,omitempty"`
	// Account is the name of one that is there already, and is to be hers.
	Account string `json:"account,omitempty"`
	// Password is her first one; without it she follows a link.
	Password string `json:"password,omitempty"`
	// Administrator makes her one.
	Administrator bool `json:"administrator,omitempty"`
}

// PersonChange is the body of PATCH /v1/people/{person}; what is absent stays.
type PersonChange struct {
	Name     *string `json:"name,omitempty"`
	Title    *string `json:"title,omitempty"`
	Email    *string `json:"email,omitempty"`
	Language *string `json:"language,omitempty"`
	// State is "active", "suspended" or "leaving".
	State *string `json:"state,omitempty"`
	// Reason goes with the state "suspended": she reads it at the login, after the right password. Absent: a present
	// reason stays.
	Reason *string `json:"reason,omitempty"`
	// SitesOffline goes with the state "suspended", and freezes her own sites. The state "active" thaws just those.
	SitesOffline bool `json:"sites_offline,omitempty"`
	// Administrator makes her one, or ends that.
	Administrator *bool `json:"administrator,omitempty"`
	// Confirm says that somebody whom a member invited is a person of her own.
	Confirm bool `json:"confirm,omitempty"`
}

// PersonLink is one that somebody is sent. It opens once.
type PersonLink struct {
	ID string `json:"id"`
	// URL is what to send. Where no node shows pages to people, it is a path only.
	URL  string    `json:"url"`
	Ends time.Time `json:"ends"`
}

// RecoverPerson is the body of POST /v1/people/{person}/recover.
type RecoverPerson struct {
	// RecoveryKey is the private half of the association's recovery key, by which her private key opens, too.
	RecoveryKey string `json:"recovery_key,omitempty"`
}

// PeopleGroup is people who have something in common.
type PeopleGroup struct {
	ID          string   `json:"id"`
	Name        string   `json:"name"`
	Title       string   `json:"title,omitempty"`
	Description string   `json:"description,omitempty"`
	Count       int      `json:"count"`              // of members
	Members     []string `json:"members,omitempty"`  // names; not in lists
	Managers    []string `json:"managers,omitempty"` // names of those who look after it; not in lists
}

// PeopleGroupList is all groups, by name.
type PeopleGroupList struct {
	Groups []PeopleGroup `json:"groups"`
}

// NewPeopleGroup is the body of POST /v1/groups.
type NewPeopleGroup struct {
	Name        string `json:"name"`
	Title       string `json:"title,omitempty"`
	Description string `json:"description,omitempty"`
	Account     bool   `json:"account,omitempty"` // it owns buckets and sites
}

// PeopleGroupChange is the body of PATCH /v1/groups/{group}; what is absent stays.
type PeopleGroupChange struct {
	Title       *string `json:"title,omitempty"`
	Description *string `json:"description,omitempty"`
	Account     bool    `json:"account,omitempty"` // gives it an account, unless it has one
}

// PeopleMember is the body of PUT /v1/groups/{group}/members/{person}.
type PeopleMember struct {
	Manager bool `json:"manager"` // looks after the group
}

// PersonInvitation is an invitation of somebody new.
type PersonInvitation struct {
	ID      string    `json:"id"`
	Note    string    `json:"note,omitempty"`
	By      string    `json:"by"`
	Created time.Time `json:"created"`
	Ends    time.Time `json:"ends"`
	Groups  []string  `json:"groups"`            // names
	UsedBy  string    `json:"used_by,omitempty"` // name
	URL     string    `json:"url,omitempty"`     // only in the answer to the request that made it
	// Lapsed: its issuer could not make it now, so it cannot be used.
	Lapsed bool `json:"lapsed,omitempty"`
}

// PersonInvitationList is all invitations, the latest first.
type PersonInvitationList struct {
	Invitations []PersonInvitation `json:"invitations"`
}

// NewPersonInvitation is the body of POST /v1/people-invitations.
type NewPersonInvitation struct {
	Note     string   `json:"note,omitempty"`
	Groups   []string `json:"groups,omitempty"`    // names
	BytesMax *int64   `json:"bytes_max,omitempty"` // absent: as the rules say
	Days     int      `json:"days,omitempty"`      // for which it holds; 0: 14
}

// PeopleRules are what the association has agreed on.
type PeopleRules struct {
	Invitations *int   `json:"invitations"` // open ones that a member may have
	BytesMax    *int64 `json:"bytes_max"`   // of a new member; 0: no limit
	KeepDays    *int   `json:"keep_days"`   // for which the things of somebody who left are kept
	Requests    *bool  `json:"requests"`    // strangers can ask to become members
	// Address: new members get a mail address.
	Address *bool `json:"address,omitempty"`
	// AddressDomain is the domain of those addresses; empty: the association's oldest mail domain.
	AddressDomain *string `json:"address_domain,omitempty"`
	// GroupBytesMax is the quota of a new group; 0: that of a new member.
	GroupBytesMax *int64 `json:"group_bytes_max,omitempty"`
	// AuditDays is the retention of the audit log; 0: for ever.
	AuditDays *int `json:"audit_days,omitempty"`
}

// RecoveryKey is the private half of the association's recovery key. No machine keeps it.
type RecoveryKey struct {
	Key string `json:"key"`
}

// Journal is a part of the journal of rights, the latest entry first.
type Journal struct {
	Entries []audit.Entry `json:"entries"`
	Next    string        `json:"next,omitempty"`
}
