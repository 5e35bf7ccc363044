package mta

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/net/idna"

	"grange/internal/mail/message"
)

// path is a mail address taken apart (RFC 5321, 4.1.2). Only the domain decides where mail goes: "%", "!" and "@" in
// the local part mean nothing here.
type path struct {
	local  string // without quotes
	domain string // in lower-case ASCII
}

var domainName = regexp.MustCompile(`^([a-z0-9-]+\.)*[a-z][a-z0-9-]*$`)

// parseDomain gives the one spelling of a domain. It takes no final dot and no IP address.
func parseDomain(text string) (string, bool) {
	if !printable(text) {
		return "", false
	}
	name, err := idna.Lookup.ToASCII(text)
	if err == nil && name != text {
		_, err = idna.Lookup.ToASCII(name) // it refuses some names only once they are mapped
	}
	return name, err == nil && len(name) <= 253 && domainName.MatchString(name)
}

// printable tells whether a text can stand in a command and in a field.
func printable(text string) bool {
	return len(text) <= 512 && utf8.ValidString(text) && !strings.ContainsFunc(text, unicode.IsControl)
}

var unquote = strings.NewReplacer(`\\`, `\`, `\`, ``)

// parsePath reads an address whose local part may be in quotes.
func parsePath(text string) (path, bool) {
	at := strings.LastIndexByte(text, '@')
	if at < 1 {
		return path{}, false
	}
	domain, ok := parseDomain(text[at+1:])
	p := path{text[:at], domain}
	if at > 1 && text[0] == '"' && text[at-1] == '"' {
		p.local = unquote.Replace(text[1 : at-1])
	}
	if !ok || p.local == "" || !printable(p.local) || !printable(p.String()) {
		return path{}, false
	}
	return p, true
}

// String is the address as it is sent.
func (p path) String() string { return message.Address{Local: p.local, Domain: p.domain}.Email() }

// user is the local part as we look it up: in lower case, and without what follows a plus (RFC 5233).
func (p path) user() string {
	user, _, _ := strings.Cut(p.local, "+")
	return strings.ToLower(user)
}

// base is the address as we look it up.
func (p path) base() string { return p.user() + "@" + p.domain }

// domainOf is empty for what is no address.
func domainOf(address string) string {
	p, _ := parsePath(address)
	return p.domain
}
