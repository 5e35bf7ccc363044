// Package website decides what a bucket that is served as a site answers (S3: "Hosting a static website", "Configuring
// a webpage redirect"). It is pure: given a configuration, a path and what was found, it says which object to serve, or
// where to redirect.
package website

import (
	"encoding/xml"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
)

// RulesMax is how many routing rules a configuration may have.
const RulesMax = 50

// ErrMalformed reports a document that is not a website configuration.
var ErrMalformed = errors.New("website: malformed document")

// InvalidError is a configuration that is refused, in the words of S3.
type InvalidError struct{ Message string }

// Error is the message.
func (e *InvalidError) Error() string { return "website: " + e.Message }

// Config is how a bucket is served.
type Config struct {
	XMLName     xml.Name     `xml:"WebsiteConfiguration"`
	RedirectAll *RedirectAll `xml:"RedirectAllRequestsTo"`
	Index       *Index       `xml:"IndexDocument"`
	Error       *ErrorPage   `xml:"ErrorDocument"`
	Rules       []Rule       `xml:"RoutingRules>RoutingRule"`
}

// RedirectAll sends every request to another host.
type RedirectAll struct {
	HostName string `xml:"HostName"`
	Protocol string `xml:"Protocol"` // "http" or "https"; empty: that of the request
}

// Index names the object that is served for a directory.
type Index struct {
	Suffix string `xml:"Suffix"`
}

// ErrorPage names the object that is served with an error.
type ErrorPage struct {
	Key string `xml:"Key"`
}

// Rule redirects requests under a condition.
type Rule struct {
	Condition *Condition `xml:"Condition"` // nil: all requests
	Redirect  *Redirect  `xml:"Redirect"`
}

// Condition holds when all that it names holds.
type Condition struct {
	KeyPrefixEquals string `xml:"KeyPrefixEquals"`
	ErrorCode       string `xml:"HttpErrorCodeReturnedEquals"` // a status from 400 to 599
}

// Redirect says where to. What it leaves out stays as it was asked.
type Redirect struct {
	HostName             string  `xml:"HostName"`
	Protocol             string  `xml:"Protocol"`
	Status               string  `xml:"HttpRedirectCode"` // 301, 302, 303, 304, 305, 307 or 308; empty: 301
	ReplaceKeyPrefixWith *string `xml:"ReplaceKeyPrefixWith"`
	ReplaceKeyWith       *string `xml:"ReplaceKeyWith"`
}

// Check refuses what S3 refuses: ErrMalformed, or an [InvalidError].
func (c *Config) Check() error {
	if c.RedirectAll != nil {
		if c.Index != nil || c.Error != nil || len(c.Rules) > 0 {
			return ErrMalformed
		}
		if c.RedirectAll.HostName == "" {
			return ErrMalformed
		}
		return checkProtocol(c.RedirectAll.Protocol)
	}
	switch {
	case c.Index == nil:
		return &InvalidError{"A value for IndexDocument Suffix must be provided if RedirectAllRequestsTo is empty"}
	case c.Index.Suffix == "":
		return &InvalidError{"The IndexDocument Suffix is not well formed"}
	case strings.Contains(c.Index.Suffix, "/"):
		return &InvalidError{"The IndexDocument Suffix is not well formed"}
	case c.Error != nil && c.Error.Key == "":
		return ErrMalformed
	case len(c.Rules) > RulesMax:
		return &InvalidError{fmt.Sprintf("%d routing rules provided, the number of routing rules in a website "+
			"configuration is limited to %d.", len(c.Rules), RulesMax)}
	}
	for _, r := range c.Rules {
		if err := r.check(); err != nil {
			return err
		}
	}
	return nil
}

func checkProtocol(p string) error {
	if p != "" && p != "http" && p != "https" {
		return &InvalidError{"Invalid protocol, protocol can be http or https. If not defined the protocol will be " +
			"selected automatically."}
	}
	return nil
}

func (r *Rule) check() error {
	if r.Redirect == nil {
		return ErrMalformed
	}
	if c := r.Condition; c != nil {
		if c.KeyPrefixEquals == "" && c.ErrorCode == "" {
			return &InvalidError{"Condition cannot be empty. To redirect all requests without a condition, the condition " +
				"element shouldn't be present."}
		}
		if c.ErrorCode != "" && !statusIn(c.ErrorCode, 400, 599) {
			return &InvalidError{fmt.Sprintf("The provided HTTP error code (%s) is not valid. Valid codes are 4XX or 5XX.",
				c.ErrorCode)}
		}
	}
	d := r.Redirect
	switch {
	case d.HostName == "" && d.Protocol == "" && d.Status == "" && d.ReplaceKeyPrefixWith == nil &&
		d.ReplaceKeyWith == nil:
		return ErrMalformed
	case d.ReplaceKeyPrefixWith != nil && d.ReplaceKeyWith != nil:
		return &InvalidError{"You can only define ReplaceKeyPrefix or ReplaceKey but not both."}
	case d.Status != "" && (!statusIn(d.Status, 301, 308) || d.Status == "306"):
		return &InvalidError{fmt.Sprintf("The provided HTTP redirect code (%s) is not valid. Valid codes are 3XX except 300.",
			d.Status)}
	}
	return checkProtocol(d.Protocol)
}

func statusIn(text string, least, most int) bool {
	n, err := strconv.Atoi(text)
	return err == nil && n >= least && n <= most && len(text) == 3
}

// Answer is what to do with a request.
type Answer struct {
	// Key of the object to serve; it may not exist. Empty when there is a Location.
	Key string
	// Status is that of a redirection, else 0.
	Status   int
	Location string
}

// Request is what a browser asked for.
type Request struct {
	Path   string // decoded, without the leading '/'
	Scheme string // "http" or "https"
	Host   string
}

// Lookup says what to serve, before anything was looked for.
func (c *Config) Lookup(q Request) Answer {
	if c.RedirectAll != nil {
		return redirect(q, c.RedirectAll.Protocol, c.RedirectAll.HostName, q.Path, 301)
	}
	for _, r := range c.Rules {
		if (r.Condition == nil || r.Condition.ErrorCode == "") && r.fits(q.Path) {
			return r.apply(q)
		}
	}
	if q.Path == "" || strings.HasSuffix(q.Path, "/") {
		return Answer{Key: q.Path + c.Index.Suffix}
	}
	return Answer{Key: q.Path}
}

// Failed says what to do when what Lookup named could not be served. ok is false when the plain error is to be told.
func (c *Config) Failed(q Request, status int) (a Answer, ok bool) {
	for _, r := range c.Rules {
		if r.Condition != nil && r.Condition.ErrorCode == strconv.Itoa(status) && r.fits(q.Path) {
			return r.apply(q), true
		}
	}
	if c.Error != nil {
		return Answer{Key: c.Error.Key}, true
	}
	return Answer{}, false
}

// Directory is the redirection for a path that stands for a directory with an index, and lacks its '/'.
func Directory(q Request) Answer {
	return Answer{Status: 302, Location: (&url.URL{Path: "/" + q.Path + "/"}).EscapedPath()}
}

func (r *Rule) fits(path string) bool {
	return r.Condition == nil || strings.HasPrefix(path, r.Condition.KeyPrefixEquals)
}

func (r *Rule) apply(q Request) Answer {
	path := q.Path
	switch d := r.Redirect; {
	case d.ReplaceKeyWith != nil:
		path = *d.ReplaceKeyWith
	case d.ReplaceKeyPrefixWith != nil:
		prefix := ""
		if r.Condition != nil {
			prefix = r.Condition.KeyPrefixEquals
		}
		path = *d.ReplaceKeyPrefixWith + strings.TrimPrefix(path, prefix)
	}
	status := 301
	if r.Redirect.Status != "" {
		status, _ = strconv.Atoi(r.Redirect.Status) // Check saw that it is a number
	}
	return redirect(q, r.Redirect.Protocol, r.Redirect.HostName, path, status)
}

func redirect(q Request, scheme, host, path string, status int) Answer {
	if scheme == "" {
		scheme = q.Scheme
	}
	if host == "" {
		host = q.Host
	}
	return Answer{Status: status, Location: (&url.URL{Scheme: scheme, Host: host, Path: "/" + path}).String()}
}
