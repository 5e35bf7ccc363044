package files

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"grange/internal/store/db"
)

// What a new link gets unless its maker chooses otherwise, and the longest time that she can choose.
const (
	DefaultLinkDays        = 30
	MaxLinkDays            = 365
	DefaultLinkUploadBytes = 1e9
)

// LinkChange says what ChangeLink changes. Zero values change nothing.
type LinkChange struct {
	Ends time.Time
	// Password is the new one; "": none is asked for. Visitors lose their passes either way.
	Password *string
	// UploadMax makes the link to a folder one for uploads. There is no way back: those who were given it must not come
	// to see what others have sent.
	UploadMax int64
}

// ChangeLink changes a link and keeps its address. The errors are ErrDenied, ErrNoLink and ErrPath.
func (t *Tree) ChangeLink(ctx context.Context, code string, change LinkChange) (*Link, error) {
	f := t.files
	links, err := t.Links(ctx)
	i := slices.IndexFunc(links, func(l *Link) bool { return l.Code == code })
	if i < 0 {
		return nil, cmp.Or(err, ErrNoLink)
	}
	if change.UploadMax != 0 && !IsFolder(links[i].Path) {
		return nil, ErrPath
	}
	var hash string
	if change.Password != nil && *change.Password != "" {
		if hash, err = f.o.Passwords.Hash(ctx, *change.Password); err != nil {
			return nil, fmt.Errorf("hash a link's password: %w", err)
		}
	}
	all, err := f.links(ctx, t.Bucket.ID)
	if err != nil {
		return nil, err
	}
	key := rand.Text()
	changed, err := storedLinks.Update(ctx, all, linkKey(code), func(l *Link) error {
		switch {
		case !f.o.Now().Before(l.Ends):
			return db.ErrNotFound
		case change.Ends.IsZero():
		case !l.EndsIfSaved.IsZero() && change.Ends.After(l.Ends):
			l.EndsIfSaved = change.Ends
		default:
			l.Ends, l.EndsIfSaved = change.Ends, time.Time{}
		}
		if change.Password != nil && hash != l.Password {
			l.Password, l.Key = hash, key
		}
		l.UploadMax = cmp.Or(l.UploadMax, change.UploadMax)
		return nil
	})
	if errors.Is(err, db.ErrNotFound) {
		return nil, ErrNoLink
	}
	if err != nil {
		return nil, fmt.Errorf("change a link: %w", err)
	}
	changed.Path = links[i].Path
	return changed, nil
}
