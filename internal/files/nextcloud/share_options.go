package nextcloud

// This file reads what an app wants of a share. What would give more access than that is refused.

import (
	"encoding/json"
	"net/url"
	"strconv"
	"time"

	"grange/internal/files"
	"grange/internal/files/dav"
	"grange/internal/lib/phrase"
)

var (
	errPermissions     = phrase.NewError(phrase.Invalid, "app-share.permissions", "")
	errLinkPermissions = phrase.NewError(phrase.Invalid, "app-share.link-permissions", "")
	errUploadLink      = phrase.NewError(phrase.Invalid, "app-share.upload-link", "")
	errOnlyForLinks    = phrase.NewError(phrase.Invalid, "app-share.only-links", "")
	errDownload        = phrase.NewError(phrase.Invalid, "app-share.download", "")
	errNote            = phrase.NewError(phrase.Invalid, "app-share.note", "")
	errExpiry          = phrase.NewError(phrase.Invalid, "app-share.expiry", "")
)

// keptPassword stands for a link's password in answers. The iOS app sends it back with every change.
const keptPassword = "redacted"

func isTrue(text string) bool { return text == "true" || text == "1" }

// checkOptions refuses the options that no share has.
func checkOptions(p url.Values) error {
	if p.Get("note") != "" || p.Get("label") != "" {
		return errNote
	}
	var attributes []struct {
		Scope          string
		Value, Enabled any // the second is the name before Nextcloud 30
	}
	if text := p.Get("attributes"); text != "" && json.Unmarshal([]byte(text), &attributes) != nil {
		return errParameters
	}
	for _, a := range attributes {
		if a.Scope == "permissions" && a.Value != true && a.Enabled != true {
			return errDownload
		}
	}
	if isTrue(p.Get("hideDownload")) {
		return errDownload
	}
	return nil
}

// parsePermissions returns 0 if none are named, and -1 for nonsense. It drops the right to share again, which no
// recipient gets, and which the Android app includes in "Can edit".
func parsePermissions(p url.Values, path string) int {
	if p.Get("permissions") == "" || p.Get("permissions") == "0" {
		return 0
	}
	bits, err := strconv.Atoi(p.Get("permissions"))
	bits &^= dav.ResharePermission
	if !files.IsFolder(path) {
		bits &^= dav.CreatePermission | dav.DeletePermission
	}
	if err != nil || bits == 0 {
		return -1
	}
	return bits
}

// parseAccess returns the level for a share with a person or a group.
func parseAccess(p url.Values, path string, unchanged files.Access) (files.Access, error) {
	if err := checkOptions(p); err != nil {
		return 0, err
	}
	if p.Get("password") != "" || p.Get("expireDate") != "" {
		return 0, errOnlyForLinks
	}
	switch parsePermissions(p, path) {
	case 0:
		return unchanged, nil
	case dav.SharePermissions(files.ReadAccess, path):
		return files.ReadAccess, nil
	case dav.SharePermissions(files.WriteAccess, path):
		return files.WriteAccess, nil
	}
	return 0, errPermissions
}

// parseLinkChange returns how a link is to differ from what it is. An empty date keeps the expiry, since every link has
// one and the apps send it also when nobody has touched the field.
func parseLinkChange(p url.Values, link *files.Link, now time.Time) (change files.LinkChange, err error) {
	if err := checkOptions(p); err != nil {
		return change, err
	}
	switch bits := parsePermissions(p, link.Path); {
	case bits == dav.CreatePermission:
		change.UploadMax = files.DefaultLinkUploadBytes
	case bits != 0 && bits != dav.ReadPermission, isTrue(p.Get("publicUpload")):
		return change, errLinkPermissions
	case bits == dav.ReadPermission && link.UploadMax > 0:
		return change, errUploadLink
	}
	if password := p.Get("password"); p.Has("password") && (password != keptPassword || link.Password == "") {
		change.Password = &password
	}
	date := p.Get("expireDate")
	date = date[:min(len(date), len(time.DateOnly))] // the iOS app adds a time
	if date == "" || !link.Ends.IsZero() && date == link.Ends.UTC().Format(time.DateOnly) {
		return change, nil
	}
	change.Ends, err = time.Parse(time.DateOnly, date)
	if err != nil || !change.Ends.After(now) || change.Ends.After(now.AddDate(0, 0, files.MaxLinkDays+1)) {
		return change, errExpiry
	}
	return change, nil
}
