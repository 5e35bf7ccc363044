package davsource

import (
	"cmp"
	"context"
	"net/url"
	"strings"
	"sync"

	"grange/internal/calendar"
	"grange/internal/migrate"
)

// nextcloudServer is Nextcloud, read with each person's own password: no administrator may read another's collections.
type nextcloudServer struct {
	*sourceAccess

	mu        sync.Mutex
	ids       map[string]string // the name in paths and shares, by login
	byID      map[string]string
	generated sync.Once
}

// logins returns those whose password works, and learns their ids.
func (s *nextcloudServer) logins(ctx context.Context, run *migrate.Run) (working []string, err error) {
	logins, err := s.namedLogins()
	if err != nil {
		return nil, err
	}
	s.ids, s.byID = map[string]string{}, map[string]string{}
	err = s.eachLogin(ctx, run, logins, func(ctx context.Context, login string) error {
		id, err := s.clientFor(login).nextcloudID(ctx, nextcloudRoot(s.url))
		if err != nil {
			return err
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.ids[login], s.byID[id] = id, login
		working = append(working, login)
		return nil
	})
	return working, err
}

// isGenerated reports a collection that Nextcloud computes from other data.
func isGenerated(name string) bool {
	return name == "contact_birthdays" || strings.HasPrefix(name, "z-server-generated--") ||
		strings.HasPrefix(name, "z-app-generated--") || strings.HasPrefix(name, "app-generated--")
}

func (s *nextcloudServer) collections(
	ctx context.Context, run *migrate.Run, login string,
) ([]*sourceCollection, error) {
	client, root, id := s.clientFor(login), nextcloudRoot(s.url), s.ids[login]
	props := collectionProps + "<oc:owner-principal/><oc:invite/><cs:publish-url/>"
	var all []*sourceCollection
	for _, home := range []*url.URL{folderBelow(root, "calendars", id), folderBelow(root, "addressbooks", "users", id)} {
		_, err := client.list(ctx, home, props, func(r *davResource) {
			spec, ok := specOf(r)
			owner := r.props.child(nsOwnCloud, "owner-principal").value()
			switch {
			case !ok: // the inbox, the outbox and the trash
			case isGenerated(spec.Name):
				s.generated.Do(func() {
					run.Notice("", "the birthday calendars, the system address book and the calendars of apps are generated "+
						"by Nextcloud, and are not copied")
				})
			case owner != "" && owner != "principals/users/"+id: // it moves with its owner
			default:
				s.readShares(run, login, r, &spec)
				all = append(all, client.collectionAt(home, spec))
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (s *nextcloudServer) readShares(run *migrate.Run, login string, r *davResource, spec *calendar.CollectionSpec) {
	label := collectionLabel(login, spec)
	if r.props.child(nsServer, "publish-url").child(nsDAV, "href") != nil {
		run.Omit(label+": public link", "its address cannot be kept: its owner makes a new link in the console")
	}
	for _, user := range r.props.child(nsOwnCloud, "invite").all(nsOwnCloud, "user") {
		principal := strings.TrimPrefix(user.child(nsDAV, "href").value(), "principal:principals/")
		share := calendar.ShareSpec{Write: user.child(nsOwnCloud, "access").child(nsOwnCloud, "read-write") != nil}
		switch kind, name, _ := strings.Cut(principal, "/"); kind {
		case "users":
			share.With = cmp.Or(s.byID[name], name)
		case "groups":
			decoded, _ := url.QueryUnescape(name) // empty if it was not encoded
			share.With, share.Group = cmp.Or(decoded, name), true
		default:
			run.Omit(label+": share with "+principal, "only shares with people and groups are copied")
			continue
		}
		spec.Shares = append(spec.Shares, share)
	}
}
