package files

// A client remembers paths. So a name that a member has seen for a top-level folder is claimed for that folder, and
// later leads to it or to nothing. This file decides names from claims, and does no I/O.

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"slices"

	"golang.org/x/text/unicode/norm"

	"grange/internal/lib/id"
)

// mountView is one of the ways in which a member sees her folders. Each has names of its own.
type mountView string

const (
	driveView mountView = ""     // the console, WebDAV and SFTP
	syncView  mountView = "sync" // the mounts of a SyncView
	homeView  mountView = "home" // its root, which has no name
)

// maxNameAttempts bounds the search for a free name.
const maxNameAttempts = 10_000

// mountTarget identifies a top-level folder.
type mountTarget struct {
	Bucket  id.Bucket `json:"bucket"`
	Created int64     `json:"created"` // of the bucket, in milliseconds since 1970
	Share   string    `json:"share,omitempty"`
	// FolderID and Path are digests of TopFolder.ID and of the key in the bucket.
	FolderID string `json:"folder"`
	Path     string `json:"path"`
	Own      bool   `json:"own,omitempty"`
}

// mountClaim gives a name to a folder.
type mountClaim struct {
	mountTarget

	View mountView `json:"view,omitempty"`
	// Name is empty once the bucket is deleted. Exact and Folded are its digests, with and without case.
	Name   string `json:"name,omitempty"`
	Exact  string `json:"exact"`
	Folded string `json:"folded"`
	// Wanted is the digest of the folder's own name. When that changes, the folder gets a further claim.
	Wanted string `json:"wanted"`
	// Vacated says that the folder was away, so that the home folder may have an entry of this name by now.
	Vacated bool `json:"vacated,omitempty"`
}

func nameDigest(text string) string {
	sum := sha256.Sum256([]byte(norm.NFC.String(text)))
	return base64.RawURLEncoding.EncodeToString(sum[:12])
}

func targetOf(top *TopFolder) mountTarget {
	return mountTarget{
		Bucket: top.Bucket.ID, Created: top.Bucket.Created.UnixMilli(), Share: top.shareKey(),
		FolderID: nameDigest(top.ID), Path: nameDigest(top.Path + top.File), Own: top.IsOwn(),
	}
}

// identities are the ways to recognize a folder, the surest first.
func (t mountTarget) identities() []mountTarget {
	all := []mountTarget{
		{Bucket: t.Bucket, Share: t.Share},
		{FolderID: t.FolderID, Created: t.Created}, // restored alone, with a new id
		{Bucket: t.Bucket, Path: t.Path},           // shared again, or handed over to her
	}
	if t.Share != "" {
		all = append(all, mountTarget{Share: t.Share}) // handed over to a new owner
	}
	if t.Own {
		all = append(all, mountTarget{FolderID: t.FolderID, Own: true}) // her own bucket, deleted and made again
	}
	return all
}

// findClaim returns the claim that decides what a name means on a drive, where a folder's ID is a name too; nil: none.
func findClaim(claims []mountClaim, name string) (found *mountClaim) {
	digest := nameDigest(name)
	for i := range claims {
		if c := &claims[i]; c.View == driveView && (c.Exact == digest || found == nil && c.FolderID == digest) {
			found = c
		}
	}
	return found
}

// mountTable matches the claims of one view with the folders that a member has now.
type mountTable struct {
	view    mountView
	folders map[mountTarget]*TopFolder // by each of their identities
	// claims are those that no later one for the same name has replaced, oldest first.
	claims []*mountClaim
	// byExact and byFolded index them by the digests of their names. On a drive, byExact has the folders' IDs too.
	byExact, byFolded map[string]*mountClaim
	latest            map[*TopFolder]*mountClaim
	// added are the claims that have yet to be stored.
	added []mountClaim
}

func newMountTable(view mountView, claims []mountClaim, folders []TopFolder) *mountTable {
	t := &mountTable{
		view: view, folders: map[mountTarget]*TopFolder{}, byExact: map[string]*mountClaim{},
		byFolded: map[string]*mountClaim{}, latest: map[*TopFolder]*mountClaim{},
	}
	for i := range folders {
		if key := folders[i].formerShare; key != "" {
			t.folders[mountTarget{Share: key}] = &folders[i]
		}
		for _, identity := range targetOf(&folders[i]).identities() {
			t.folders[identity] = &folders[i]
		}
	}
	for i := range claims {
		c := &claims[i]
		if c.View != view {
			continue
		}
		t.claims = append(t.claims, c)
		t.byExact[c.Exact] = c
		t.byFolded[c.Folded] = c
		if view == driveView && t.byExact[c.FolderID] == nil {
			t.byExact[c.FolderID] = c
		}
	}
	t.claims = slices.DeleteFunc(t.claims, func(c *mountClaim) bool { return t.byExact[c.Exact] != c })
	for _, c := range t.claims {
		t.latest[t.folderOf(c)] = c
	}
	return t
}

// folderOf is the folder that a claim leads to; nil: the member does not have it now.
func (t *mountTable) folderOf(c *mountClaim) *TopFolder {
	for _, identity := range c.identities() {
		if top := t.folders[identity]; top != nil {
			return top
		}
	}
	return nil
}

// holderOf is the claim that keeps other folders from a name; nil: none.
func (t *mountTable) holderOf(name string) *mountClaim {
	return cmp.Or(t.byExact[nameDigest(name)], t.byFolded[nameDigest(foldName(name))])
}

// claim gives a folder a name, and returns that name.
func (t *mountTable) claim(top *TopFolder, name string) string {
	c := mountClaim{
		mountTarget: targetOf(top), View: t.view, Name: name, Exact: nameDigest(name),
		Folded: nameDigest(foldName(name)), Wanted: nameDigest(top.Name),
	}
	if old := t.latest[top]; old == nil || *old != c {
		t.added = append(t.added, c)
	}
	t.byExact[c.Exact] = &c
	return name
}

// nameOf returns the name that a folder has. If it has none or was renamed, it gets the first candidate that no other
// folder has ever had, and that isUsable.
func (t *mountTable) nameOf(
	top *TopFolder, candidate func(attempt int) string, isUsable func(name string) (bool, error),
) (string, error) {
	if c := t.latest[top]; c != nil && c.Name != "" && c.Wanted == nameDigest(top.Name) {
		if !c.Vacated {
			return t.claim(top, c.Name), nil
		}
		if usable, err := isUsable(c.Name); err != nil {
			return "", err
		} else if usable {
			return t.claim(top, c.Name), nil
		}
	}
	for attempt := range maxNameAttempts {
		name := candidate(attempt)
		if holder := t.holderOf(name); holder != nil && t.folderOf(holder) != top {
			continue
		}
		if usable, err := isUsable(name); err != nil {
			return "", err
		} else if usable {
			return t.claim(top, name), nil
		}
	}
	return "", ErrTooMany
}

// vacateAbsent marks the claims of the folders that the member does not have now.
func (t *mountTable) vacateAbsent() {
	for _, c := range t.claims {
		if !c.Vacated && t.folderOf(c) == nil {
			vacated := *c
			vacated.Vacated = true
			t.added = append(t.added, vacated)
		}
	}
}
