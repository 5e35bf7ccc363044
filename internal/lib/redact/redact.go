// Package redact removes secrets from error messages, which end up in logs, terminals and bug reports.
package redact

import (
	"regexp"
	"strings"
)

// Mask replaces a secret, as in net/url's URL.Redacted.
const Mask = "xxxxx"

// minSecretBytes is the length from which Values replaces a secret. Shorter ones would match parts of ordinary words.
const minSecretBytes = 4

var (
	// urlInText does not parse, because refusals are mostly about malformed URLs.
	urlInText = regexp.MustCompile(`[A-Za-z][A-Za-z0-9+.-]*://(?:\\.|[^\s"])*`)
	joinToken = regexp.MustCompile(`grange1_[\w-]+`)
)

// URL masks the user information and the query of a URL, which need not be valid or have a scheme. Everything up to
// the last "@" counts as user information, because passwords contain unescaped "/", "?" and "@".
func URL(text string) string {
	scheme, rest, found := strings.Cut(text, "://")
	if found {
		scheme += "://"
	} else {
		scheme, rest = "", text
	}
	if at := strings.LastIndexByte(rest, '@'); at >= 0 {
		rest = Mask + rest[at:]
	}
	if path, query, _ := strings.Cut(rest, "?"); query != "" {
		rest = path + "?" + Mask
	}
	return scheme + rest
}

// Text masks the credentials of every URL in a message, and every join token.
func Text(message string) string {
	return joinToken.ReplaceAllString(urlInText.ReplaceAllStringFunc(message, URL), "grange1_"+Mask)
}

// Values masks every occurrence of the given secrets in a message.
func Values(message string, secrets []string) string {
	for _, secret := range secrets {
		secret = strings.TrimSpace(secret)
		if len(secret) >= minSecretBytes {
			message = strings.ReplaceAll(message, secret, Mask)
		}
	}
	return message
}

// minKeyBytes is the length from which a label of a block list's name is taken for a subscriber's key.
const minKeyBytes = 12

// BlockList masks the key in the name of a DNS block list, such as KEY.zen.dq.spamhaus.net or
// KEY.combined.mail.abusix.zone.
func BlockList(name string) string {
	labels := strings.Split(name, ".")
	for i, label := range labels[:max(0, len(labels)-2)] {
		if len(label) >= minKeyBytes || i < len(labels)-4 {
			labels[i] = Mask
		}
	}
	return strings.Join(labels, ".")
}
