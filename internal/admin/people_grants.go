package admin

import "time"

// PersonGrant is something that a person has issued, and that gives access while she is away.
type PersonGrant struct {
	ID string `json:"id"`
	// Kind is app-password, ssh-key, passkey, reset-address, access-key, invitation, recovery-link, share-link,
	// calendar-link, forward, sieve-script or login-token.
	Kind    string    `json:"kind"`
	Name    string    `json:"name,omitempty"` // never that of a file or a calendar
	Groups  []string  `json:"groups"`         // names of those whose resources it opens
	Created time.Time `json:"created,omitzero"`
	// Lapsed: the issuer lacks the rights for it now. It works again if she gets them back.
	Lapsed    bool `json:"lapsed"`
	Adoptable bool `json:"adoptable"`
}

// PersonGrantList is standing grants of one person, by kind and age.
type PersonGrantList struct {
	Grants []PersonGrant `json:"grants"`
}

// PersonGrantChoice is the body of POST /v1/people/{person}/grants/revoke. The choices add up.
type PersonGrantChoice struct {
	IDs    []string `json:"ids,omitempty"`
	Lapsed bool     `json:"lapsed,omitempty"`
	All    bool     `json:"all,omitempty"`
}
