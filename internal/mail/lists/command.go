package lists

import (
	"context"
	"errors"
	"slices"
	"strings"

	"grange/internal/lib/phrase"
	"grange/internal/mail/message"
	"grange/internal/mail/mta"
	"grange/internal/mail/mta/dsn"
)

var (
	errNoDecision = dsn.New(550, `5.7.1 begin the reply with "approve", "reject" or "discard"`)
	errClosed     = dsn.New(550, "5.7.1 this list takes no subscriptions by mail: ask its owners")
	errTokenGone  = dsn.New(550, "5.7.1 the code in the subject is wrong, used or expired")
)

// The words of commands, folded, in all languages of the notices.
var (
	decisionWords = map[string]Decision{
		"approve": Approve, "accept": Approve, "accepter": Approve, "approuver": Approve,
		"reject": Reject, "refuser": Reject, "rejeter": Reject,
		"discard": Discard, "supprimer": Discard,
	}
	commandWords = map[string]mta.ListRole{
		"subscribe": mta.ListSubscribe, "join": mta.ListSubscribe, "inscription": mta.ListSubscribe,
		"unsubscribe": mta.ListUnsubscribe, "leave": mta.ListUnsubscribe, "signoff": mta.ListUnsubscribe,
		"desinscription": mta.ListUnsubscribe,
	}
)

// acceptCommand handles mail for the -request, -subscribe and -unsubscribe addresses.
func (l *openList) acceptCommand(ctx context.Context, in *mta.ListMessage) error {
	subject := in.Content.Header.Text("Subject")
	tokens := tokenPattern.FindAllString(strings.ToLower(subject), 5)
	tokens = slices.DeleteFunc(tokens, func(token string) bool { return !strings.HasPrefix(token, l.ID) })
	var err error
	switch {
	case len(tokens) > 0 && l.tokenHolds(tokens[0], "unsubscribe"): // providers send these as automatic mail
		err = l.s.Unsubscribe(ctx, tokens[0])
	case isAutomatic(in.Content.Header):
		return nil
	case len(tokens) > 0:
		err = l.useToken(ctx, in, tokens[0])
	default:
		err = l.runCommand(ctx, in, subject)
	}
	if status := refusalOf(err); status != nil {
		return refuse(in, status)
	}
	return err
}

// refusalOf returns the permanent refusal that stands for an error; nil: it is none, or the sender should try again.
func refusalOf(err error) *dsn.Status {
	if status, ok := errors.AsType[*dsn.Status](err); ok && status.Permanent() {
		return status
	}
	if errors.Is(err, ErrBadToken) || errors.Is(err, ErrNotFound) {
		return errTokenGone
	}
	if e, ok := errors.AsType[*phrase.Error](err); ok {
		return dsn.New(550, "5.7.1 "+e.Error())
	}
	return nil
}

// useToken takes a reply to a confirmation request or to a moderation notice. The token is the proof, whoever sends it.
func (l *openList) useToken(ctx context.Context, in *mta.ListMessage, token string) error {
	moderator, err := l.moderatorOf(ctx, token)
	if err != nil {
		return err
	}
	if moderator == "" {
		return l.confirmByMail(ctx, token)
	}
	word, rest, err := firstLine(in.Content)
	if err != nil {
		return err
	}
	decision, ok := decisionWords[word]
	if !ok || decision == Approve && strings.ContainsAny(rest, "?") {
		return errNoDecision
	}
	return l.s.Moderate(ctx, Caller{Token: token}, l.Address, tokenKey(token), decision, clip(rest, 1000))
}

// confirmByMail tells the subscriber the outcome, since she sees no page.
func (l *openList) confirmByMail(ctx context.Context, token string) error {
	done, err := l.confirm(ctx, token)
	if err != nil {
		return err
	}
	outcome := phrase.New("list.subscribed", l.Address)
	if done.Unsubscribe {
		outcome = phrase.New("list.unsubscribed", l.Address)
	} else if done.Status == Awaiting {
		outcome = phrase.New("list.asked", l.Address)
	}
	l.notifyAuthor(ctx, done.Address, notice{once: "done " + token, subject: outcome, body: l.help()})
	return nil
}

// firstLine returns the first word of a message's text, folded, and the rest of that line. Quoted lines do not count.
func firstLine(m *message.Message) (word, rest string, _ error) {
	root, err := message.Parse(m)
	if err != nil {
		return "", "", err
	}
	bodies := message.Split(root).Text
	if len(bodies) == 0 || bodies[0].Type != "text" {
		return "", "", nil
	}
	text, err := bodies[0].PlainText(64 << 10)
	for line := range strings.Lines(text) {
		line = clip(line, 1100)
		if line != "" && line[0] != '>' {
			word, rest, _ = strings.Cut(line, " ")
			return strings.Trim(phrase.Fold(word), `.,:;!"`), strings.TrimLeft(rest, ": "), err
		}
	}
	return "", "", err
}

// runCommand answers a request without a token. The answer goes to the author, who must therefore be verified.
func (l *openList) runCommand(ctx context.Context, in *mta.ListMessage, subject string) error {
	if in.Junk {
		return errJunk
	}
	if in.Trust != mta.AuthorVerified {
		if url := l.pageURL(""); url != "" && l.takesOutsiders() {
			return dsn.New(errUnverified.Code, errUnverified.Enhanced+" "+errUnverified.Text+": please use "+url)
		}
		return errUnverified
	}
	role := in.Role
	if role == mta.ListRequest {
		word, _, err := firstLine(in.Content)
		if err != nil {
			return err
		}
		for _, candidate := range append([]string{word}, splitWords(clip(subject, 100))...) {
			if command, ok := commandWords[candidate]; ok {
				role = command
			}
		}
	}
	r := Request{Address: in.Author, Name: in.Content.Header.Addresses("From")[0].Name}
	switch {
	case role == mta.ListRequest:
		l.notifyAuthor(ctx, in.Author, notice{
			once: "help " + in.Once, subject: phrase.New("list.help-subject", l.Address), body: l.help(),
		})
		return nil
	case role == mta.ListUnsubscribe:
		r.Unsubscribe = true
	case !l.takesOutsiders():
		return errClosed
	}
	return l.request(ctx, Caller{}, r, l.postID(in))
}

func (l *openList) help() []string {
	at := func(role mta.ListRole) string { return role.Of(l.Address, "") }
	return []string{
		l.say(phrase.New("list.help", l.Address, at(mta.ListSubscribe), at(mta.ListUnsubscribe), at(mta.ListOwner))),
		l.pageURL(""),
	}
}
