package admin

import "time"

// KMSKey is a key by name, with which clients ask for their objects to be encrypted. What it encrypts with is never
// told.
type KMSKey struct {
	Name     string     `json:"name"`
	ARN      string     `json:"arn"`   // by which answers to clients name it
	State    string     `json:"state"` // "enabled", "disabled" or "destroyed"
	Created  time.Time  `json:"created"`
	Gone     *time.Time `json:"destroyed,omitempty"` // when it was destroyed
	Versions int        `json:"versions"`            // one, and one more for each time that it was rotated
	Rotated  *time.Time `json:"rotated,omitempty"`   // when the newest version was drawn
	Accounts []string   `json:"accounts"`            // which may use it
	// Buckets have the key as their default; only in answers about one key.
	Buckets []string `json:"buckets,omitempty"`
}

// The states of a key by name.
const (
	KMSEnabled   = "enabled"
	KMSDisabled  = "disabled"
	KMSDestroyed = "destroyed"
)

// KMSKeyList is all keys by name, those that were destroyed included.
type KMSKeyList struct {
	Keys []KMSKey `json:"keys"`
}

// NewKMSKey makes a key by name.
type NewKMSKey struct {
	Name     string   `json:"name"`
	Accounts []string `json:"accounts,omitempty"` // which may use it, by name or id
}

// KMSKeyChange changes what is there.
type KMSKeyChange struct {
	Disabled *bool `json:"disabled,omitempty"`
	Rotate   bool  `json:"rotate,omitempty"` // draw a new version
}
