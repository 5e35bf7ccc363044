package accesslog

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// Document is the name of the bucket's document.
const Document = "logging"

// ErrStored reports a stored configuration that this program cannot read.
var ErrStored = errors.New("accesslog: unreadable configuration")

// PrefixMax is the longest prefix, in bytes: the rest of a key is for what makes it unique.
const PrefixMax = 768

const format = 1

// Config says where the log of a bucket goes.
type Config struct {
	Target string `json:"target"` // name of the bucket
	Prefix string `json:"prefix"`
	// Keys are how the objects are named; empty: SimpleKeys, and clients are shown that nothing was said.
	Keys Keys `json:"keys,omitempty"`
}

// Keys are the ways to name the objects of logs.
type Keys string

const (
	// SimpleKeys are a time behind the prefix.
	SimpleKeys Keys = "simple"
	// EventKeys have account, region, bucket and the day of the requests before it.
	EventKeys Keys = "EventTime"
	// DeliveryKeys have the same with the day on which the log was written.
	DeliveryKeys Keys = "DeliveryTime"
)

// stored is the form of a configuration in the catalog.
type stored struct {
	Format int `json:"format"`
	Config
}

// Encode is the form in which the configuration is stored.
func (c *Config) Encode() []byte {
	text, err := json.Marshal(stored{format, *c})
	if err != nil {
		panic(fmt.Sprintf("accesslog: encode: %v", err)) // nothing in it can fail
	}
	return text
}

// Decode reads what Encode wrote. The error is ErrStored.
func Decode(text []byte) (*Config, error) {
	var s stored
	if err := json.Unmarshal(text, &s); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrStored, err)
	}
	if s.Format != format {
		return nil, fmt.Errorf("%w: format %d, this program knows %d", ErrStored, s.Format, format)
	}
	return &s.Config, nil
}

// Source is whose log it is.
type Source struct {
	Account string // the canonical id
	Region  string
	Bucket  string
}

const stamp = "2006-01-02-15-04-05-"

// Key names an object with lines of one day; unique is what no other one has.
func (c *Config) Key(s Source, day, now time.Time, unique string) string {
	now = now.UTC()
	switch c.Keys {
	case EventKeys:
		now = day.UTC().Truncate(24 * time.Hour)
	case DeliveryKeys:
	default:
		return c.Prefix + now.Format(stamp) + unique
	}
	return c.Prefix + s.Account + "/" + s.Region + "/" + s.Bucket + now.Format("/2006/01/02/"+stamp) + unique
}
