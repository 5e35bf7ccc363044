package config

import (
	"fmt"
	"time"
)

// Hours is a part of each day. The zero value is all of it.
type Hours struct{ from, to int }

// ParseHours reads "7-23"; "22-6" goes over midnight, and "" is the whole day.
func ParseHours(s string) (h Hours, err error) {
	if s == "" {
		return h, nil
	}
	var rest string
	if n, _ := fmt.Sscanf(s+" .", "%d-%d %s", &h.from, &h.to, &rest); n != 3 || rest != "." ||
		h.from < 0 || h.from > 24 || h.to < 0 || h.to > 24 || h.from%24 == h.to%24 {
		return Hours{}, fmt.Errorf("%q is no part of a day", s)
	}
	return h, nil
}

// Has tells whether the time of day is among them.
func (h Hours) Has(t time.Time) bool {
	switch hour := t.Hour(); {
	case h == Hours{}:
		return true
	case h.from < h.to:
		return h.from <= hour && hour < h.to
	default:
		return h.from <= hour || hour < h.to
	}
}
