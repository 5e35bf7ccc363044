package davsource

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/lib/panics"
	"grange/internal/lib/textfile"
	"grange/internal/migrate"
)

// parallelOwners is how many people's data moves at a time.
const parallelOwners = 4

// Access is the part of a plan entry that says where a source is, and whose data is read there.
type Access struct {
	// URL is the server's address. Directory is a path on this machine instead.
	URL       string `toml:"url,omitempty"`
	Directory string `toml:"directory,omitempty"`
	// Formerly is the URL or directory of earlier runs, if it has changed since.
	Formerly string `toml:"formerly,omitempty"`
	// User and PasswordFile are an account that may read everybody's data.
	User         string `toml:"user,omitempty"`
	PasswordFile string `toml:"password_file,omitempty"`
	// PasswordsFile has a line "login:password" for each person instead.
	PasswordsFile string `toml:"passwords_file,omitempty"`
	// Users are the logins to read. Default: all.
	Users []string `toml:"users,omitempty"`
	// Rename gives the person or group here for a login or group of the source, where the names differ.
	Rename map[string]string `toml:"rename,omitempty"`
	migrate.Security
}

// sourceAccess is an Access that was checked.
type sourceAccess struct {
	Access
	url       *url.URL // nil for a directory
	http      *http.Client
	password  string
	passwords map[string]string
}

func openAccess(a Access, base migrate.Base) (s *sourceAccess, err error) {
	s = &sourceAccess{Access: a}
	switch {
	case (a.URL == "") == (a.Directory == ""):
		return nil, errors.New("give either url or directory")
	case a.Directory != "" && a.User+a.PasswordFile+a.PasswordsFile != "":
		return nil, errors.New("a directory takes no user or password")
	case a.Directory != "":
		s.Directory = base.Path(a.Directory)
		return s, nil
	case (a.User == "") != (a.PasswordFile == ""), a.User != "" && a.PasswordsFile != "":
		return nil, errors.New("give either user with password_file, or passwords_file")
	}
	if s.url, err = parseServerURL(a.URL, a.Security); err != nil {
		return nil, err
	}
	if s.http, err = newHTTPClient(a.Security, base); err != nil {
		return nil, err
	}
	if a.PasswordFile != "" {
		if s.password, err = base.ReadSecret(a.PasswordFile); err != nil {
			return nil, fmt.Errorf("password_file: %w", err)
		}
	}
	if a.PasswordsFile != "" {
		if s.passwords, err = readPasswords(base, a.PasswordsFile); err != nil {
			return nil, fmt.Errorf("passwords_file: %w", err)
		}
	}
	return s, nil
}

// readPasswords reads lines "login:password". Its errors name a line by number only.
func readPasswords(base migrate.Base, path string) (map[string]string, error) {
	text, err := textfile.ReadSecret(base.Path(path))
	if err != nil {
		return nil, err
	}
	passwords := map[string]string{}
	for i, line := range strings.Split(string(text), "\n") {
		if strings.TrimSpace(line) == "" || strings.HasPrefix(line, "#") {
			continue
		}
		login, password, _ := strings.Cut(line, ":")
		login = strings.TrimSpace(login)
		switch {
		case login == "" || password == "":
			return nil, fmt.Errorf("line %d is not login:password", i+1)
		case passwords[login] != "":
			return nil, fmt.Errorf("line %d repeats a login", i+1)
		case textfile.CheckSecret(line) != nil:
			return nil, fmt.Errorf("line %d is %w", i+1, textfile.ErrEncoding)
		}
		passwords[login] = password
	}
	if len(passwords) == 0 {
		return nil, errors.New("it has no line login:password")
	}
	return passwords, nil
}

func (s *sourceAccess) location() string { return cmp.Or(s.URL, s.Directory) }

// origin identifies one login's data at this source across runs.
func (s *sourceAccess) origin(login string) string {
	place := strings.TrimSuffix(cmp.Or(s.Formerly, s.location()), "/")
	sum := sha256.Sum256([]byte(place + "\n" + strings.ToLower(login)))
	return hex.EncodeToString(sum[:8])
}

// clientFor reads a login's data, as herself or as the account for everybody.
func (s *sourceAccess) clientFor(login string) *davClient {
	if s.passwords != nil {
		return &davClient{s.http, login, s.passwords[login]}
	}
	return &davClient{s.http, s.User, s.password}
}

// namedLogins are those that the plan or its file of passwords gives; nil: it gives none.
func (s *sourceAccess) namedLogins() ([]string, error) {
	for _, login := range s.Users {
		if s.passwords != nil && s.passwords[login] == "" {
			return nil, fmt.Errorf("passwords_file has no line for %s", login)
		}
	}
	if len(s.Users) > 0 {
		return s.Users, nil
	}
	return slices.Sorted(maps.Keys(s.passwords)), nil
}

// knownLogins stands in for a list of users that a server does not give: the old logins of this run's people, or else
// the names of the cluster's.
func knownLogins(ctx context.Context, run *migrate.Run) ([]string, error) {
	if expected := run.ExpectedPeople(); len(expected) > 0 {
		return slices.Sorted(maps.Keys(expected)), nil
	}
	people, err := migrate.Call(ctx, run.Target, func(c *adminclient.Client) ([]admin.Person, error) {
		return c.People(ctx, "")
	})
	if err != nil {
		return nil, fmt.Errorf("list the people: %w", err)
	}
	var logins []string
	for _, p := range people {
		logins = append(logins, p.Name)
	}
	return logins, nil
}

// nameHere is the person or group for a name at the source. expected says that this run has made her, or would have.
// The name is empty if the run has refused her, because somebody else has her name here.
func (s *sourceAccess) nameHere(run *migrate.Run, login string) (name string, expected bool) {
	login = cmp.Or(s.Rename[login], login)
	name, expected = run.ExpectedPerson(login)
	if expected {
		return name, true
	}
	return login, false
}

const refusedPerson = "the person was not migrated, and the name is somebody else's here"

// errNobody is the reason for all data of a login that has no person here.
var errNobody = errors.New("no person or group has this name here: migrate the people first, or use rename")

// isNoOwner reports the cluster's answer for an owner that it does not have.
func isNoOwner(err error) bool {
	e, ok := errors.AsType[*admin.Error](err)
	return ok && e.Code == admin.NotFound && strings.Contains(e.Message, "no person or group")
}

// eachLogin syncs some logins at a time. One that fails is named, and the others go on.
func (s *sourceAccess) eachLogin(
	ctx context.Context, run *migrate.Run, logins []string, sync func(ctx context.Context, login string) error,
) error {
	work, ctx := errgroup.WithContext(ctx)
	work.SetLimit(parallelOwners)
	for _, login := range logins {
		work.Go(func() (err error) {
			defer panics.Recover("migration of one login", &err)
			if ctx.Err() != nil {
				return ctx.Err()
			}
			err = sync(ctx, login)
			// More tries with a wrong password would get the shared account locked.
			if migrate.IsFatal(err) || s.passwords == nil && hasStatus(err, http.StatusUnauthorized) {
				return err
			}
			if err != nil {
				run.Omit(login, err.Error())
			}
			return nil
		})
	}
	return work.Wait()
}

// record counts an item or names it. The outcomes of packages calendar and files have the same texts.
func record(run *migrate.Run, kind, item, outcome, reason string, bytes int64) {
	change, isChange := map[string]migrate.Outcome{
		"created": migrate.Created, "updated": migrate.Updated, "removed": migrate.Removed,
	}[outcome]
	switch {
	case isChange && run.Mode == migrate.Verify:
		run.Differ(item, map[migrate.Outcome]string{
			migrate.Created: "it is missing", migrate.Updated: "it is not as at the source",
			migrate.Removed: "it is gone from the source",
		}[change])
	case isChange:
		run.Count(kind, change, 1, bytes)
	case outcome == "unchanged" && run.Mode == migrate.Verify:
		run.Count(kind, migrate.Unchanged, 1, bytes)
	case outcome == "unchanged":
		run.Count(kind, migrate.Unchanged, 1, 0)
	case outcome == "changed_here" && run.Mode == migrate.Verify:
		run.Differ(item, reason)
	case outcome == "changed_here":
		run.Notice(item, reason+", and stays so")
	case outcome == "conflict":
		run.Conflict(item, reason)
	default:
		run.Omit(item, reason)
	}
}
