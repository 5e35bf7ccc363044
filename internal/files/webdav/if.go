package webdav

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"grange/internal/files"
	"grange/internal/files/dav"
)

// listsMax is how many lists an If header can have. Each may cost a look-up.
const listsMax = 100

var errIf = dav.Refuse(http.StatusBadRequest, "The If header cannot be read.")

// list is conditions of an If header that must all hold (RFC 4918 §10.4). One list that holds is enough.
type list struct {
	about string // a URL; empty: that of the request
	all   []state
}

// state is a lock token or an entity tag that a resource has, or has not.
type state struct {
	not, isETag bool
	text        string
}

func parseIf(header string) (lists []list, err error) {
	var (
		next        list
		inside, not bool
	)
	for rest := strings.TrimSpace(header); rest != ""; rest = strings.TrimSpace(rest) {
		var text string
		ok := true
		switch first := rest[0]; {
		case !inside && first == '<':
			next.about, rest, ok = strings.Cut(rest[1:], ">")
		case !inside && first == '(':
			inside, rest = true, rest[1:]
		case inside && first == ')' && !not && len(next.all) > 0 && len(lists) < listsMax:
			lists = append(lists, next)
			inside, next.all, rest = false, nil, rest[1:]
		case inside && !not && len(rest) > 3 && strings.EqualFold(rest[:3], "not"):
			not, rest = true, rest[3:]
		case inside && first == '<':
			text, rest, ok = strings.Cut(rest[1:], ">")
			next.all, not = append(next.all, state{not: not, text: text}), false
		case inside && first == '[':
			text, rest, ok = strings.Cut(rest[1:], "]")
			next.all, not = append(next.all, state{not: not, isETag: true, text: strings.Trim(text, `" `)}), false
		default:
			ok = false
		}
		if !ok {
			return nil, errIf
		}
	}
	if inside || lists == nil && next.about != "" {
		return nil, errIf
	}
	return lists, nil
}

// tokensOf are the lock tokens that a request submits: all that it names (§10.4.1).
func tokensOf(lists []list) (tokens []string) {
	for _, l := range lists {
		for _, s := range l.all {
			if !s.isETag {
				tokens = append(tokens, s.text)
			}
		}
	}
	return tokens
}

func (c *call) checkIf(ctx context.Context) (err error) {
	for _, l := range c.lists {
		r := c.resource
		if l.about != "" {
			if r, err = c.find(ctx, dav.PathOf(l.about)); errors.Is(err, files.ErrNotFound) {
				r = new(resource) // which has no state
			} else if err != nil {
				return err
			}
		}
		if !slices.ContainsFunc(l.all, func(s state) bool { return r.has(s) == s.not }) {
			return nil
		}
	}
	if len(c.lists) > 0 {
		return dav.ErrPrecondition
	}
	return nil
}

func (r *resource) has(s state) bool {
	if s.isETag {
		return r.shown() != nil && r.shown().ETag == s.text
	}
	folder, _ := files.Split(r.path)
	return slices.ContainsFunc(r.locks, func(l files.Lock) bool {
		return l.Token == s.text && (l.Covers(r.path) || l.Key == folder)
	})
}
