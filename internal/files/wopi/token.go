package wopi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
)

// tokenLifetime is how long an access token holds at most, as Microsoft recommends. It ends earlier with its session,
// but see admitAfterLogout.
const tokenLifetime = 10 * time.Hour

var errBadToken = errors.New("wopi: the access token is wrong or has ended")

// grant is what an access token opens. It gives no right by itself.
type grant struct {
	Folder  string `json:"f"` // as files.Files.Open takes it
	Path    string `json:"p"`
	Expires int64  `json:"e"` // Unix seconds
	// Person and Epoch are those of the session. They are checked in its place once she has logged out.
	Person string `json:"u,omitempty"`
	Epoch  uint32 `json:"n,omitempty"`
}

// tokenScope has a blank, so it is neither the host of a program nor the scope of a download.
func tokenScope(sealedGrant string) string { return "wopi " + sealedGrant }

// issueToken returns the sealed grant, a dot, and a token that binds it to the session. Both are base64url.
func (h *Host) issueToken(ctx context.Context, session *people.Session, g grant) (string, error) {
	g.Person, g.Epoch = session.Person.ID, session.Epoch
	raw, err := json.Marshal(g)
	if err != nil {
		return "", fmt.Errorf("encode a grant: %w", err)
	}
	sealed, err := h.o.People.SealAt(ctx, raw)
	if err != nil {
		return "", fmt.Errorf("seal a grant: %w", err)
	}
	binding, err := h.o.People.TokenAt(ctx, session, tokenScope(sealed))
	if err != nil {
		return "", fmt.Errorf("bind a grant to its session: %w", err)
	}
	return sealed + "." + binding, nil
}

// openToken sets the grant and the session of a request.
func (c *fileRequest) openToken(ctx context.Context, token string) error {
	sealed, binding, _ := strings.Cut(token, ".")
	raw, err := c.o.People.OpenAt(ctx, sealed)
	if err == nil && (json.Unmarshal(raw, &c.grant) != nil || c.o.Now().Unix() > c.grant.Expires) {
		return errBadToken
	}
	if err == nil {
		c.session, _, err = c.o.People.SessionAt(ctx, tokenScope(sealed), binding,
			func(catalog.View, []string) error { return nil })
		if errors.Is(err, people.ErrRefused) {
			err = c.admitAfterLogout(ctx)
		}
	}
	switch {
	case errors.Is(err, people.ErrRefused), errors.Is(err, people.ErrNotFound):
		return errBadToken
	case err != nil:
		return fmt.Errorf("check an access token: %w", err)
	}
	return nil
}

// admitAfterLogout lets an office server finish: it sends the last save some seconds after the editor was closed, and
// does not repeat it. The server must still hold its lock, which it cannot renew. A new password, a suspension or
// logging out everywhere ends this too.
func (c *fileRequest) admitAfterLogout(ctx context.Context) error {
	operation := c.r.Header.Get("X-WOPI-Override")
	if c.grant.Person == "" || c.r.Method != http.MethodPost || operation != "PUT" && operation != "UNLOCK" {
		return people.ErrRefused
	}
	p, err := c.o.People.Person(ctx, c.grant.Person)
	if err != nil {
		return err
	}
	if p.Epoch != c.grant.Epoch || p.State != people.Active {
		return people.ErrRefused
	}
	c.session, c.isLoggedOut = &people.Session{Person: p}, true
	return nil
}
