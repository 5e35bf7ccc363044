package sts

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"grange/internal/lib/id"
	"grange/internal/store/access"
	"grange/internal/store/access/policy"
	"grange/internal/store/access/session"
)

const apiVersion = "2011-06-15"

// lifetime is how long sessions of an action may last, in seconds.
type lifetime struct{ least, most, usual int }

var (
	roleLifetime  = lifetime{900, 43_200, 3600}
	tokenLifetime = lifetime{900, 129_600, 43_200}
)

// call is one request, after the signature was checked.
type call struct {
	server *Server
	store  Backend // for this request
	ctx    context.Context
	who    *access.Principal
	form   url.Values
}

// do is the table of actions.
func (c *call) do() (any, error) {
	if v := c.form.Get("Version"); v != "" && v != apiVersion {
		return nil, refuse(InvalidAction, "There is no version %q of this API.", v)
	}
	switch action := c.form.Get("Action"); action {
	case "GetCallerIdentity":
		return c.getCallerIdentity()
	case "GetSessionToken":
		return c.getSessionToken()
	case "AssumeRole":
		return c.assumeRole()
	case "":
		return nil, refuse(MissingAction, "The request has no Action.")
	default:
		return nil, refuse(InvalidAction, "Could not find operation %s for version %s", action, apiVersion)
	}
}

// permit asks the one place of decisions.
func (c *call) permit(action access.Action) error {
	d := access.Decide(access.Request{Who: c.who, Action: action, Now: c.server.o.Now()})
	switch {
	case d.Allowed:
		return nil
	case d.Reason == access.ReasonInSession:
		return refuse(AccessDenied, "Cannot call %s with session credentials", strings.TrimPrefix(string(action), "sts:"))
	default:
		return refuse(AccessDenied, "User: %s is not authorized to perform: %s", c.who.ARN(), action)
	}
}

func (c *call) getCallerIdentity() (any, error) {
	if err := c.permit(access.GetCallerIdentity); err != nil {
		return nil, err
	}
	return &callerIdentity{ARN: c.who.ARN(), UserID: c.who.ID(), Account: c.who.Account.String()}, nil
}

// narrowing are parameters that would give a session less, or something, that there is not here. To leave them out
// silently would give more than was asked for.
var narrowing = []string{"PolicyArns", "Tags", "TransitiveTagKeys", "ProvidedContexts", "SerialNumber", "TokenCode"}

func (c *call) refuseNarrowing() error {
	for name := range c.form {
		plain, _, _ := strings.Cut(name, ".")
		if slices.Contains(narrowing, plain) {
			return refuse(ValidationError, "The parameter %s is not available here.", plain)
		}
	}
	return nil
}

func (c *call) getSessionToken() (any, error) {
	if err := c.permit(access.GetSessionToken); err != nil {
		return nil, err
	}
	given, err := c.open(tokenLifetime, nil)
	if err != nil {
		return nil, err
	}
	return &sessionToken{Credentials: given}, nil
}

func (c *call) assumeRole() (any, error) {
	if err := c.permit(access.AssumeRole); err != nil {
		return nil, err
	}
	if arn := c.form.Get("RoleArn"); !c.isSelf(arn) {
		return nil, refuse(AccessDenied, "User: %s is not authorized to perform: sts:AssumeRole on resource: %s", c.who.ARN(),
			arn)
	}
	name := c.form.Get("RoleSessionName")
	if len(name) > 64 || strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return nil, refuse(ValidationError, "RoleSessionName must have at most 64 letters, digits and signs.")
	}
	text := c.form.Get("Policy")
	if err := checkPolicy(text); err != nil {
		return nil, err
	}
	given, err := c.open(roleLifetime, []byte(text))
	if err != nil {
		return nil, err
	}
	return &assumedRole{
		User:        assumedRoleUser{ARN: c.who.ARN(), ID: c.who.ID() + ":" + name},
		Credentials: given,
		PolicySize:  (len(text)*100 + session.PolicyMax - 1) / session.PolicyMax,
	}, nil
}

// isSelf tells whether an ARN is the caller's own name, or none of an account here.
func (c *call) isSelf(arn string) bool {
	if arn == c.who.ARN() {
		return true
	}
	parts := strings.SplitN(arn, ":", 6)
	if len(parts) < 5 {
		return true
	}
	_, err := id.ParseAccount(parts[4])
	return err != nil
}

func checkPolicy(text string) error {
	if text == "" {
		return nil
	}
	if n := utf8.RuneCountInString(text); n > session.PolicyMax {
		return refuse(ValidationError, "The policy has %d characters: at most %d.", n, session.PolicyMax)
	}
	p, err := policy.ParseIdentity([]byte(text))
	if err == nil {
		err = p.CheckIdentity(access.Vocabulary)
	}
	if err != nil {
		return refuse(MalformedPolicyDocument, "%s", err.Error())
	}
	return nil
}

// open gives credentials for as long as the request asks.
func (c *call) open(l lifetime, narrows []byte) (g credentials, err error) {
	if err := c.refuseNarrowing(); err != nil {
		return g, err
	}
	seconds := l.usual
	if text := c.form.Get("DurationSeconds"); text != "" {
		if seconds, err = strconv.Atoi(text); err != nil || seconds < l.least || seconds > l.most {
			return g, refuse(ValidationError, "DurationSeconds %.20q: must be from %d to %d.", text, l.least, l.most)
		}
	}
	lasts := time.Duration(seconds) * time.Second
	given, expires, err := c.store.OpenSession(c.ctx, c.who.Credential.Key, lasts, narrows)
	return credentials{given.AccessKeyID, given.Secret, given.Token, expires.Format(time.RFC3339)}, err
}
