package files

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"grange/internal/identity/people"
)

// A direct token lets a media player, which has no password, read one file. It gives no right by itself: each request
// is checked against the login that asked for it, and the person's present rights.

const (
	directLifetime = 8 * time.Hour // as Nextcloud's
	// directPrefix tells the token from other texts that are sealed with the same key.
	directPrefix = "direct "
)

type directGrant struct {
	Person  string `json:"u"`
	Epoch   uint32 `json:"n"`
	App     string `json:"a,omitempty"` // id of the app password
	File    FileID `json:"f"`
	Expires int64  `json:"e"` // Unix seconds
}

// DirectToken returns a token for a file of a person's SyncView.
func (f *Files) DirectToken(ctx context.Context, login *people.Program, file FileID) (string, error) {
	raw, err := json.Marshal(directGrant{
		Person: login.Person.ID, Epoch: login.Person.Epoch, App: login.App, File: file,
		Expires: f.o.Now().Add(directLifetime).Unix(),
	})
	if err != nil {
		return "", fmt.Errorf("encode a direct token: %w", err)
	}
	return f.o.People.SealAt(ctx, append([]byte(directPrefix), raw...))
}

// OpenDirectToken returns the person and the file of a token. It is ErrNotFound if the token or its login has ended.
func (f *Files) OpenDirectToken(ctx context.Context, token string) (p *people.Person, _ FileID, _ error) {
	var g directGrant
	raw, err := f.o.People.OpenAt(ctx, token)
	if err == nil {
		raw, isDirect := bytes.CutPrefix(raw, []byte(directPrefix))
		if !isDirect || json.Unmarshal(raw, &g) != nil || f.o.Now().Unix() > g.Expires {
			return nil, 0, ErrNotFound
		}
		p, err = f.o.People.PersonOf(ctx, &people.Program{Person: &people.Person{ID: g.Person, Epoch: g.Epoch}, App: g.App})
	}
	if errors.Is(err, people.ErrRefused) {
		err = ErrNotFound
	}
	return p, g.File, err
}
