package mailboxes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/migrate"
)

// account is a mailbox of the source, with its owner here.
type account struct {
	login string
	owner admin.MailOwner
	// future tells, in a preview, that an earlier source would create the owner.
	future bool
	// waits tells that this run neither copies nor switches the mailbox.
	waits bool
}

// errOwnerRefused keeps mail from going to somebody else who has the same name here.
var errOwnerRefused = errors.New("the person of this login name could not be imported")

func isNotFound(err error) bool { return errors.Is(err, &admin.Error{Code: admin.NotFound}) }

func ownerName(o admin.MailOwner) string { return cmp.Or(o.Person, o.Group) }

// accounts lists those that the entry moves and, during a cut-over, those that Only leaves at the old server. It names
// the former if nobody here owns them.
func (r *sourceRun) accounts(ctx context.Context) ([]account, error) {
	logins, err := r.logins(ctx, r.run)
	if err != nil {
		return nil, err
	}
	var all []account
	for _, login := range logins {
		if containsFold(r.Skip, login) {
			continue
		}
		a, err := r.findOwner(ctx, r.run, login)
		a.waits = len(r.Only) > 0 && !containsFold(r.Only, login)
		switch {
		case err == nil:
			all = append(all, a)
		case !isNotFound(err) && !errors.Is(err, errOwnerRefused):
			return nil, fmt.Errorf("look up %s: %w", login, err)
		case a.waits:
		case isNotFound(err):
			r.failed.Add(1)
			r.run.Omit(login, "nobody here has this name: create the person, or list the account in people, groups or skip")
		default:
			r.failed.Add(1)
			r.run.Conflict(login, err.Error())
		}
	}
	return all, nil
}

// logins are those of the plan, the Maildirs that exist, the people of earlier entries, or else all people here. A
// master user cannot ask an IMAP server for its accounts.
func (s *source) logins(ctx context.Context, run *migrate.Run) ([]string, error) {
	if len(s.Only) > 0 && s.Cutover == nil {
		return slices.Compact(slices.Sorted(slices.Values(s.Only))), nil
	}
	named := slices.Concat(slices.Collect(maps.Keys(s.People)), slices.Collect(maps.Keys(s.Groups)), s.Only)
	var found []string
	var err error
	if s.Maildir != "" {
		found, err = findLogins(s.base.Path(s.Maildir))
	} else if s.imap != nil {
		found, err = s.knownPeople(ctx, run)
	}
	found = slices.DeleteFunc(found, func(login string) bool { return containsFold(named, login) })
	return slices.Compact(slices.Sorted(slices.Values(append(found, named...)))), err
}

// knownPeople leaves out those to whom the plan gives an account of another name.
func (s *source) knownPeople(ctx context.Context, run *migrate.Run) ([]string, error) {
	names := run.ExpectedPeople()
	if len(names) == 0 {
		people, err := migrate.Call(ctx, run.Target, func(c *adminclient.Client) ([]admin.Person, error) {
			return c.People(ctx, "")
		})
		if err != nil {
			return nil, fmt.Errorf("list people: %w", err)
		}
		names = make(map[string]string)
		for _, p := range people {
			if p.State == "active" || p.State == "suspended" {
				names[p.Name] = p.Name
			}
		}
	}
	mapped := slices.Collect(maps.Values(s.People))
	maps.DeleteFunc(names, func(_, name string) bool { return containsFold(mapped, name) })
	return slices.Collect(maps.Keys(names)), nil
}

// findLogins lists the login names for which a path with a placeholder is a directory.
func findLogins(template string) (logins []string, _ error) {
	before, after, _ := strings.Cut(template, loginPlaceholder)
	parent, prefix := filepath.Split(before)
	suffix, _, _ := strings.Cut(after, string(filepath.Separator))
	entries, err := os.ReadDir(cmp.Or(parent, "."))
	if err != nil {
		return nil, fmt.Errorf("list the Maildirs: %w", err)
	}
	for _, e := range entries {
		login, hasPrefix := strings.CutPrefix(e.Name(), prefix)
		login, hasSuffix := strings.CutSuffix(login, suffix)
		if !hasPrefix || !hasSuffix || login == "" || login[0] == '.' {
			continue
		}
		info, err := os.Stat(fillLogin(template, login))
		if errors.Is(err, os.ErrPermission) || err == nil && info.IsDir() {
			logins = append(logins, login)
		}
	}
	if len(logins) == 0 {
		return nil, fmt.Errorf("no directory matches %s", template)
	}
	return logins, nil
}

func lookUpFold(table map[string]string, key string) string {
	for candidate, value := range table {
		if strings.EqualFold(candidate, key) {
			return value
		}
	}
	return ""
}

func (s *source) findOwner(ctx context.Context, run *migrate.Run, login string) (account, error) {
	a := account{login: login}
	var err error
	if group := lookUpFold(s.Groups, login); group != "" {
		a.owner, err = findGroup(ctx, run, group)
		if isNotFound(err) && run.Mode == migrate.Preview && len(run.ExpectedPeople()) > 0 {
			return account{login: login, owner: admin.MailOwner{Group: group}, future: true}, nil
		}
		return a, err
	}
	a.owner, a.future, err = findPerson(ctx, run, cmp.Or(lookUpFold(s.People, login), login))
	return a, err
}

func findGroup(ctx context.Context, run *migrate.Run, name string) (admin.MailOwner, error) {
	g, err := migrate.Call(ctx, run.Target, func(c *adminclient.Client) (admin.PeopleGroup, error) {
		return c.PeopleGroup(ctx, name)
	})
	return admin.MailOwner{Group: g.Name}, err
}

// findPerson looks up a name or an old login name. future is that of an account.
func findPerson(ctx context.Context, run *migrate.Run, login string) (o admin.MailOwner, future bool, err error) {
	expected, isExpected := run.ExpectedPerson(login)
	if isExpected && expected == "" {
		return o, false, errOwnerRefused
	}
	p, err := migrate.Call(ctx, run.Target, func(c *adminclient.Client) (admin.Person, error) {
		return c.Person(ctx, cmp.Or(expected, login))
	})
	if isNotFound(err) && isExpected && run.Mode == migrate.Preview {
		return admin.MailOwner{Person: expected}, true, nil
	}
	return admin.MailOwner{Person: p.Name}, false, err
}
