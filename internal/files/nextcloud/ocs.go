package nextcloud

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"

	"grange/internal/files"
	"grange/internal/files/dav"
	"grange/internal/identity/people"
)

// unlimited is Nextcloud's number for a quota without a limit.
const unlimited = -3

// object is a JSON object, or the children of an XML element.
type object = map[string]any

// sendOCS answers a call of the OCS API that has succeeded. Its version 1 has 100 for that.
func sendOCS(q *dav.Request, data any) error {
	code := http.StatusOK
	if strings.Contains(q.URL.Path, "/ocs/v1.php/") {
		code = 100
	}
	return sendEnvelope(q, http.StatusOK, object{"status": "ok", "statuscode": code, "message": "OK"}, data)
}

func sendOCSFailure(q *dav.Request, status int, message string) error {
	return sendEnvelope(q, status, object{"status": "failure", "statuscode": status, "message": message}, []string{})
}

// sendEnvelope answers in XML, unless the query or the Accept header asks for JSON.
func sendEnvelope(q *dav.Request, status int, meta object, data any) error {
	envelope := object{"meta": meta, "data": data}
	format := q.URL.Query().Get("format")
	if format == "json" || format == "" && strings.Contains(q.Header.Get("Accept"), "application/json") {
		return sendJSON(q, status, object{"ocs": envelope})
	}
	return q.SendXML(status, toXML("ocs", envelope))
}

// toXML writes a value as OCS does: the members of a list are called "element", true is "1" and false is empty.
func toXML(name string, value any) *dav.Element {
	e := &dav.Element{Name: xml.Name{Local: name}}
	switch value := value.(type) {
	case object:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			e.Children = append(e.Children, toXML(key, value[key]))
		}
	case []string:
		for _, member := range value {
			e.Children = append(e.Children, toXML("element", member))
		}
	case []object:
		for _, member := range value {
			e.Children = append(e.Children, toXML("element", member))
		}
	case bool:
		if value {
			e.Text = "1"
		}
	default:
		e.Text = fmt.Sprint(value)
	}
	return e
}

// serveCapabilities tells the apps which features to offer. The Android app fails on a section that lacks one of the
// fields "pollinterval", "resharing" and "bigfilechunking".
func (s *server) serveCapabilities(_ context.Context, q *dav.Request) error {
	return sendOCS(q, object{
		"version": object{
			"major": majorVersion, "minor": 0, "micro": 0, "string": versionString, "edition": "", "extendedSupport": false,
		},
		"capabilities": object{
			"core":      object{"pollinterval": 60, "webdav-root": "remote.php/webdav"},
			"dav":       object{"chunking": "1.0"},
			"checksums": object{"supportedTypes": []string{"SHA1", "SHA256", "MD5"}, "preferredUploadType": "SHA1"},
			"files": object{
				"bigfilechunking": true, "undelete": true, "versioning": true, "blacklisted_files": []string{},
				"chunked_upload": object{"max_size": 100 << 20, "max_parallel_count": 5},
			},
			"files_sharing": object{
				"api_enabled": true, "resharing": false, "group_sharing": true, "default_permissions": dav.ReadPermission,
				"public": object{
					"enabled": s.ConsoleURL() != "", "multiple_links": true, "upload": true, "upload_files_drop": true,
					"password":    object{"enforced": false, "askForOptionalPassword": false},
					"expire_date": object{"enabled": true, "days": files.DefaultLinkDays, "enforced": false},
				},
			},
		},
	})
}

// serveUser describes the person who asks, and nobody else.
func (s *server) serveUser(ctx context.Context, q *dav.Request) error {
	p := q.Person
	if login := q.PathValue("below"); login != "" {
		own, err := s.Files.IsCalled(ctx, p, login)
		if err != nil {
			return err
		}
		if !own {
			return sendOCSFailure(q, http.StatusNotFound, "You can only ask about yourself.")
		}
	}
	quota, err := s.quotaOf(ctx, q)
	if err != nil {
		return files.WithoutNames(err)
	}
	return sendOCS(q, object{
		"id": p.Name, "enabled": true, "display-name": p.Label(), "displayname": p.Label(), "email": p.Email,
		"language": p.Language, "groups": []string{}, "quota": quota,
	})
}

// quotaOf describes the use and the free space of the person's home folder.
func (s *server) quotaOf(ctx context.Context, q *dav.Request) (object, error) {
	view, err := s.Files.OpenSyncView(ctx, q.Person, q.FilesRequest(s.Region))
	if err != nil {
		return nil, err
	}
	defer view.Close()
	home, err := view.Open(ctx, view.Home())
	if err != nil {
		return nil, err
	}
	used, left, err := home.Room(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the quota: %w", err)
	}
	if left < 0 {
		return object{"used": used, "free": unlimited, "total": unlimited, "quota": unlimited, "relative": 0}, nil
	}
	percent := math.Round(10_000*float64(used)/float64(max(1, used+left))) / 100
	return object{"used": used, "free": left, "total": used + left, "quota": used + left, "relative": percent}, nil
}

// deleteAppPassword deletes the password of the request. An app calls it when its account is removed.
func (s *server) deleteAppPassword(ctx context.Context, q *dav.Request) error {
	p := q.Person
	ownsIt := slices.ContainsFunc(p.AppPasswords, func(a people.AppPassword) bool {
		return a.ID == q.Login.App && a.For == people.ForFiles
	})
	if !ownsIt { // a password for the whole device must go on working for its mail
		return sendOCSFailure(q, http.StatusForbidden, "This is not an app password for files.")
	}
	by := people.Actor{Person: p.ID, Name: p.Name, Address: q.Client.String()}
	if err := s.People.DeleteAppPassword(ctx, by, p.ID, q.Login.App); err != nil && !errors.Is(err, people.ErrNotFound) {
		return fmt.Errorf("delete an app password: %w", err)
	}
	return sendOCS(q, []string{})
}
