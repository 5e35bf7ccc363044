package lifecycle

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// ErrStored reports a stored configuration that this program cannot read.
var ErrStored = errors.New("lifecycle: unreadable configuration")

// Document is the name under which a bucket's configuration is stored in the catalog.
const Document = "lifecycle"

// format is the version of the stored form.
const format = 1

// Configuration is the lifecycle rules of a bucket.
type Configuration struct {
	Rules []Rule `json:"rules"`
	// MinimumSize is what the client said about the least size for transitions
	// (x-amz-transition-default-minimum-object-size). It is given back.
	MinimumSize string `json:"minimum,omitempty"`
}

// Rule says for which objects what happens when. Of Expiration, Noncurrent, AbortDays and the transitions at least one
// is set.
type Rule struct {
	ID      string `json:"id"` // unique in the configuration
	Enabled bool   `json:"on,omitempty"`
	// Bare tells that Filter.Prefix stood outside of a Filter, as in the older form of the document.
	Bare                  bool         `json:"bare,omitempty"`
	Filter                Filter       `json:"filter,omitzero"`
	Expiration            *Expiration  `json:"expiration,omitempty"`
	Noncurrent            *Noncurrent  `json:"noncurrent,omitempty"`
	AbortDays             int          `json:"abort,omitempty"` // 0: uploads are not aborted
	Transitions           []Transition `json:"transitions,omitempty"`
	NoncurrentTransitions []Transition `json:"noncurrent_transitions,omitempty"`
}

// Filter selects objects: all that is set must hold. The zero Filter selects all.
type Filter struct {
	Prefix      *string `json:"prefix,omitempty"`
	Tags        []Tag   `json:"tags,omitempty"`
	GreaterThan *int64  `json:"greater,omitempty"` // bytes
	LessThan    *int64  `json:"less,omitempty"`    // bytes
	// And tells that the conditions stood in an And.
	And bool `json:"and,omitempty"`
}

// Tag is one tag of an object.
type Tag struct {
	Key   string `json:"k"`
	Value string `json:"v"`
}

// Expiration ends current versions. Exactly one field is set.
type Expiration struct {
	Days int       `json:"days,omitempty"`
	Date time.Time `json:"date,omitzero"` // midnight UTC
	// Markers is what was said of delete markers that are the only version of their key; true removes them.
	Markers *bool `json:"markers,omitempty"`
}

// Noncurrent ends versions that are not the newest of their key.
type Noncurrent struct {
	Days int `json:"days"`
	// Keep is how many noncurrent versions stay in any case, the newest ones; 0: none.
	Keep int `json:"keep,omitempty"`
}

// Transition moves objects to another storage class: it is kept and shown.
type Transition struct {
	Days  *int      `json:"days,omitempty"`
	Date  time.Time `json:"date,omitzero"`
	Keep  int       `json:"keep,omitempty"` // of noncurrent versions
	Class string    `json:"class"`
}

// stored is the form on disk.
type stored struct {
	Format int `json:"format"`
	Configuration
}

// Encode is the form in which the configuration is stored: JSON with a format number.
func (c *Configuration) Encode() []byte {
	text, err := json.Marshal(stored{format, *c})
	if err != nil {
		panic(fmt.Sprintf("lifecycle: encode: %v", err)) // nothing in it can fail
	}
	return text
}

// Decode reads what Encode wrote. The error is ErrStored.
func Decode(text []byte) (*Configuration, error) {
	var s stored
	if err := json.Unmarshal(text, &s); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrStored, err)
	}
	if s.Format != format {
		return nil, fmt.Errorf("%w: format %d, this program knows %d", ErrStored, s.Format, format)
	}
	return &s.Configuration, nil
}
