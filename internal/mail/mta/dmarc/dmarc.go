// Package dmarc tells whether the domain in the From field of a message vouches for it, and what that domain asks for
// if it does not (RFC 9989). The organizational domain is found by the DNS tree walk, without a list of suffixes.
package dmarc

import (
	"cmp"
	"context"
	"strings"

	"grange/internal/mail/mta/resolver"
)

// Status is the result as Authentication-Results has it.
type Status string

// The results.
const (
	None      Status = "none" // the domain has no policy
	Pass      Status = "pass"
	Fail      Status = "fail"
	TempError Status = "temperror"
	PermError Status = "permerror" // the message has no single author domain
)

// Policy is what a domain asks for mail that fails.
type Policy string

// The policies.
const (
	Monitor    Policy = "none"
	Quarantine Policy = "quarantine"
	Reject     Policy = "reject"
)

// Identifier is a domain that SPF or DKIM has authenticated.
type Identifier struct {
	Domain string
	DKIM   bool // else SPF
	// Unsure: DNS did not answer, so that it may pass later.
	Unsure bool
}

// Evaluate judges a message from an author domain. All domains are in lower case. The policy is empty if none is known.
func Evaluate(ctx context.Context, r resolver.Resolver, author string, ids []Identifier) (Status, Policy) {
	w := &walker{resolver: r, seen: map[string]record{}}
	tags, policy := w.discover(ctx, author)
	switch {
	case w.err != nil:
		return TempError, ""
	case tags == nil:
		return None, ""
	}
	status := Fail
	for _, id := range ids {
		mode := tags["aspf"]
		if id.DKIM {
			mode = tags["adkim"]
		}
		if id.Domain == author || !strings.EqualFold(mode, "s") && w.related(ctx, author, id.Domain) {
			if !id.Unsure {
				return Pass, policy
			}
			status = TempError
		}
	}
	if w.err != nil {
		status = TempError
	}
	return status, policy
}

// record has the tags of a policy record; nil: there is none.
type record map[string]string

// walker asks for each name once. After the first error it finds nothing.
type walker struct {
	resolver resolver.Resolver
	seen     map[string]record
	err      error
}

func (w *walker) record(ctx context.Context, domain string) record {
	if _, ok := w.seen[domain]; !ok && w.err == nil {
		w.seen[domain], w.err = w.resolver.Tags(ctx, "_dmarc."+domain, "DMARC1")
	}
	return w.seen[domain]
}

// walk finds the organizational domain, and the record of the public suffix above it, in at most eight questions
// (4.10).
func (w *walker) walk(ctx context.Context, domain string) (organization string, suffix record) {
	labels := strings.Split(domain, ".")
	organization = domain
	for i := 0; i < len(labels); i = max(i+1, len(labels)-7) {
		name := strings.Join(labels[i:], ".")
		tags := w.record(ctx, name)
		switch psd := strings.ToLower(tags["psd"]); {
		case psd == "y" && i > 0:
			return strings.Join(labels[i-1:], "."), tags
		case psd == "y" || psd == "n":
			return name, nil
		case tags != nil:
			organization = name
		}
	}
	return organization, nil
}

// related is relaxed alignment (4.10.2).
func (w *walker) related(ctx context.Context, author, other string) bool {
	ours, _ := w.walk(ctx, author)
	if !strings.HasSuffix("."+other, "."+ours) {
		return false // and the name servers of a forger are not asked
	}
	theirs, _ := w.walk(ctx, other)
	return ours == theirs && w.err == nil
}

// discover finds the record that holds for an author domain, and its policy (4.10.1).
func (w *walker) discover(ctx context.Context, author string) (record, Policy) {
	tags := w.record(ctx, author)
	asked := tags["p"]
	if tags == nil {
		organization, suffix := w.walk(ctx, author)
		if tags = w.record(ctx, organization); tags == nil {
			tags = suffix
		}
		asked = cmp.Or(tags["sp"], tags["p"])
		if tags["np"] != "" && w.err == nil {
			var exists bool
			if exists, w.err = w.resolver.Exists(ctx, author); !exists {
				asked = tags["np"]
			}
		}
	}
	switch policy, testing := Policy(strings.ToLower(asked)), strings.EqualFold(tags["t"], "y"); {
	case policy == Reject && !testing:
		return tags, Reject
	case policy == Reject, policy == Quarantine && !testing:
		return tags, Quarantine
	}
	return tags, Monitor
}
