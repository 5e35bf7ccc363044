package davsource

import (
	"context"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"grange/internal/calendar"
	"grange/internal/migrate"
)

// sogoServer is SOGo. An account in SOGoSuperUsernames has the owner's role in everybody's folders.
type sogoServer struct {
	*sourceAccess
	everybody string
	// guessed says that the logins are not known to exist at SOGo.
	guessed bool
}

func (s *sogoServer) root() *url.URL {
	root := *s.url
	root.Path, _, _ = strings.Cut(root.Path, "/SOGo")
	root.RawPath = ""
	return folderBelow(&root, "SOGo", "dav")
}

func (s *sogoServer) logins(ctx context.Context, run *migrate.Run) ([]string, error) {
	logins, err := s.namedLogins()
	if err != nil {
		return nil, err
	}
	if s.User != "" { // a wrong address must not look like people without an account
		if _, err := s.clientFor("").list(ctx, folderBelow(s.root(), s.User), "", func(*davResource) {}); err != nil {
			return nil, err
		}
	}
	if len(logins) > 0 {
		return logins, nil
	}
	s.guessed = true
	return knownLogins(ctx, run)
}

// ownerSuffix is what SOGo adds to a folder's name for all but its owner, by the default SOGoSubscriptionFolderFormat.
var ownerSuffix = regexp.MustCompile(` \([^()]*(\([^()]*\)[^()]*)? <[^<>]*>\)$`)

func (s *sogoServer) collections(
	ctx context.Context, run *migrate.Run, login string,
) (all []*sourceCollection, err error) {
	client := s.clientFor(login)
	for _, module := range []string{"Calendar", "Contacts"} {
		home := folderBelow(s.root(), login, module)
		var members []*davResource
		self, err := client.list(ctx, home, collectionProps, func(r *davResource) { members = append(members, r) })
		if s.guessed && hasStatus(err, http.StatusNotFound) {
			run.Notice(login, "SOGo has no "+module+" for this login")
			continue
		}
		if err != nil {
			return nil, err
		}
		owner, owned := hrefName(self.props.child(nsDAV, "owner")), 0
		for _, r := range members {
			spec, ok := specOf(r)
			// Subscribed folders move with their owner, and a directory is a view of the LDAP server.
			if !ok || r.is(nsCardDAV, "directory") || !strings.EqualFold(hrefName(r.props.child(nsDAV, "owner")), owner) {
				continue
			}
			if client.user != login {
				spec.Properties.DisplayName = ownerSuffix.ReplaceAllString(spec.Properties.DisplayName, "")
			}
			if err := s.readShares(ctx, run, login, folderBelow(home, spec.Name), &spec); err != nil {
				return nil, fmt.Errorf("read the shares of %s: %w", spec.Name, err)
			}
			all = append(all, client.collectionAt(home, spec))
			owned++
		}
		if owned == 0 { // everybody has a folder "personal"
			return nil, fmt.Errorf("SOGo shows none of her folders to %s: is that account in SOGoSuperUsernames?", client.user)
		}
	}
	return all, nil
}

// aclQuery sends SOGo's own report about rights. The standard DAV:acl does not tell who may read an address book.
func (c *davClient) aclQuery(ctx context.Context, folder *url.URL, query string) (*xmlElement, error) {
	request := xml.Header + `<acl-query xmlns="` + nsSOGo + `">` + query + `</acl-query>`
	body, err := c.send(ctx, "REPORT", folder, "0", request, http.StatusMultiStatus)
	if hasStatus(err, http.StatusNoContent) {
		return &xmlElement{}, nil
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }()
	var answer xmlElement
	if err := xml.NewDecoder(io.LimitReader(body, maxResponseBytes)).Decode(&answer); err != nil {
		return nil, fmt.Errorf("REPORT %s: %w", folder.Path, err)
	}
	return &answer, nil
}

// SOGo's names for any authenticated user, and for anybody.
const (
	sogoDefaultUser = "<default>"
	sogoPublicUser  = "anonymous"
)

func (s *sogoServer) readShares(
	ctx context.Context, run *migrate.Run, login string, folder *url.URL, spec *calendar.CollectionSpec,
) error {
	client := s.clientFor(login)
	users, err := client.aclQuery(ctx, folder, `<user-list params="nocn,noemail"/>`)
	if err != nil {
		return err
	}
	for _, user := range users.Children {
		id := user.child(user.XMLName.Space, "id").value()
		var escaped strings.Builder
		_ = xml.EscapeText(&escaped, []byte(id)) // a builder takes all
		answer, err := client.aclQuery(ctx, folder, `<roles user="`+escaped.String()+`"/>`)
		if err != nil {
			return err
		}
		roles := map[string]bool{}
		for _, role := range answer.Children {
			roles[role.XMLName.Local] = true
		}
		if loss := s.addShare(spec, id, roles); loss != "" {
			run.Omit(collectionLabel(login, spec)+": share with "+id, loss)
		}
	}
	return nil
}

// addShare gives the greatest right that is no more than SOGo's roles, and tells what is lost.
func (s *sogoServer) addShare(spec *calendar.CollectionSpec, id string, roles map[string]bool) (loss string) {
	modifies := roles["PublicModifier"] || roles["ObjectEditor"]
	reads := modifies || roles["PublicViewer"] || roles["PublicResponder"] || roles["ObjectViewer"]
	writes := modifies && roles["ObjectCreator"] && roles["ObjectEraser"]
	changes := modifies || roles["ObjectCreator"] || roles["ObjectEraser"]
	name, isGroup := strings.CutPrefix(id, "@")
	switch {
	case !reads && (changes || roles["PublicDAndTViewer"]) && id != sogoDefaultUser:
		return "it does not allow reading whole entries, and there is no such right here"
	case !reads: // everybody here sees when the others are busy
		return ""
	case id == sogoPublicUser && spec.Kind == calendar.Calendar:
		spec.Public = true
		return ""
	case id == sogoPublicUser:
		return "an address book cannot be public here"
	case id == sogoDefaultUser && s.everybody == "":
		return "it is for all users: name a group as everybody in the plan"
	case id == sogoDefaultUser:
		name, isGroup = s.everybody, true
	}
	spec.Shares = append(spec.Shares, calendar.ShareSpec{With: name, Group: isGroup, Write: writes})
	switch {
	case changes && !writes:
		return "it allows only some changes, and is read-only here"
	case roles["PrivateViewer"], roles["PrivateModifier"], roles["ConfidentialViewer"], roles["ConfidentialModifier"]:
		return "it includes private or confidential events, which only their owner reads here"
	}
	return ""
}
