package files

import (
	"context"
	"strings"

	"golang.org/x/text/unicode/norm"

	"grange/internal/store"
	"grange/internal/store/access"
)

// Unicode has two spellings of "é": one character (NFC), or "e" and an accent (NFD), which macOS prefers. For members
// they are one name. The index keeps the spelling that came first, and S3 can still make both.

func hasOneSpelling(text string) bool {
	return norm.NFC.IsNormalString(text) && norm.NFD.IsNormalString(text)
}

// MatchSpelling spells each name of a path as the file or folder that has it. New names stay as they are, since a sync
// app must find its own spelling in the next listing.
func (t *Tree) MatchSpelling(ctx context.Context, path string) (string, error) {
	return t.matchSpelling(ctx, path, func(name string) string { return name })
}

// MatchOrCompose is MatchSpelling for Finder, which decomposes every name, however it was listed. New ones get NFC.
func (t *Tree) MatchOrCompose(ctx context.Context, path string) (string, error) {
	return t.matchSpelling(ctx, path, norm.NFC.String)
}

func (t *Tree) matchSpelling(ctx context.Context, path string, spellNew func(string) string) (matched string, _ error) {
	if hasOneSpelling(path) || t.May(access.ListBucket, path) != nil { // which bounds its length, too
		return path, nil // the operation itself decides
	}
	if found, err := t.Stat(ctx, path); found != nil || err != nil {
		return path, err
	}
	for name := range strings.SplitAfterSeq(path, "/") {
		stored, err := t.storedSpelling(ctx, matched, name)
		if err != nil {
			return "", err
		}
		if stored == "" {
			stored = spellNew(name)
		}
		matched += stored
	}
	return matched, nil
}

// storedSpelling is the spelling under which a folder has a name; "": it has none, or the name has only one.
func (t *Tree) storedSpelling(ctx context.Context, folder, name string) (string, error) {
	if hasOneSpelling(name) {
		return "", nil
	}
	for i, spelling := range []string{name, norm.NFC.String(name), norm.NFD.String(name)} {
		if i > 0 && spelling == name || t.May(access.ListBucket, folder+spelling) != nil {
			continue
		}
		if found, err := t.Stat(ctx, folder+spelling); found != nil || err != nil {
			return spelling, err
		}
	}
	return "", nil
}

func (t *Tree) statAnySpelling(ctx context.Context, path string) (*Info, error) {
	path, err := t.MatchSpelling(ctx, path)
	if err != nil {
		return nil, err
	}
	return t.Stat(ctx, path)
}

func (t *Tree) headAnySpelling(ctx context.Context, path string) (*store.Object, error) {
	path, err := t.MatchSpelling(ctx, path)
	if err != nil {
		return nil, err
	}
	return t.store.Head(ctx, t.Bucket, t.Key(path), nil)
}
