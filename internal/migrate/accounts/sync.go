package accounts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/identity/people"
	"grange/internal/migrate"
)

// importBatchLength is how many people or groups one request has. It bounds the time and the size of a request.
const importBatchLength = 40

// syncer is one run over a source.
type syncer struct {
	*source
	*directory
	run       *migrate.Run
	options   people.ImportOptions
	hosted    []string   // the mail domains, in lower case
	needLinks []*account // who cannot log in yet
}

// Sync implements migrate.Source.
func (s *source) Sync(ctx context.Context, run *migrate.Run) error {
	d, err := s.read(ctx, run.Report)
	if err != nil {
		return err
	}
	s.assignNames(d, run.Report)
	y := &syncer{source: s, directory: d, run: run, options: people.ImportOptions{DryRun: run.Mode != migrate.Apply}}
	if s.MissingPasswords == byBind {
		y.options.OldDirectory = &s.server
	}
	for _, a := range d.accounts {
		y.options.HighestNumber = max(y.options.HighestNumber, a.Number, a.Identity.GID)
	}
	for _, g := range d.groups {
		y.options.HighestNumber = max(y.options.HighestNumber, g.Number)
	}
	for _, step := range []func(context.Context) error{
		y.findHostedDomains, y.syncGroups, y.syncPeople, y.reportDeparted, y.syncDomains, y.syncAddresses, y.sendLinks,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (s *source) read(ctx context.Context, report *migrate.Report) (*directory, error) {
	if s.CSV != "" {
		return s.readTable(report)
	}
	entries, err := s.readEntries(ctx, report)
	if err != nil {
		return nil, err
	}
	d := s.interpret(entries, report)
	hasPassword := func(a *account) bool { return !a.isReader && (a.PasswordHash != "" || a.passwordError != nil) }
	switch {
	case len(entries) == 0, len(d.accounts) == 0 && s.MissingPasswords != byNone:
		return nil, errors.New("the source has no people")
	case s.MissingPasswords == "" && !slices.ContainsFunc(d.accounts, hasPassword):
		return nil, errors.New("nobody has a userPassword: read with an account that may see them, " +
			`or set missing_passwords to "bind", "link" or "none"`)
	}
	return d, nil
}

func (s *source) readEntries(ctx context.Context, report *migrate.Report) ([]*entry, error) {
	if s.LDIF == "" {
		return s.readLDAP(ctx, report)
	}
	raw, err := readFile(s.base.Path(s.LDIF))
	if err != nil {
		return nil, err
	}
	return parseLDIF(raw, s.filter())
}

// tally reports what became of a person or a group.
func (y *syncer) tally(kind, label string, r *people.ImportResult) {
	for _, conflict := range r.Conflicts {
		y.run.Conflict(label, conflict)
	}
	verifying := y.run.Mode == migrate.Verify
	switch {
	case r.Refused != "" && r.NameTaken:
		y.run.Conflict(label, r.Refused+": list it in merge if both are the same, or else in rename")
	case r.Refused != "":
		y.run.Omit(label, r.Refused)
	case verifying && r.Created:
		y.run.Differ(label, "missing")
	case verifying && len(r.Changed)+len(r.ChangedHere) > 0:
		y.run.Differ(label, "differs in: "+strings.Join(slices.Concat(r.Changed, r.ChangedHere), ", "))
	case r.Created:
		y.run.Count(kind, migrate.Created, 1, 0)
	case len(r.Changed) > 0:
		y.run.Count(kind, migrate.Updated, 1, 0)
	default:
		y.run.Count(kind, migrate.Unchanged, 1, 0)
	}
	if !verifying && len(r.ChangedHere) > 0 {
		y.run.Notice(label, "keeps what was changed here: "+strings.Join(r.ChangedHere, ", "))
	}
}

// callImport makes one request, and checks that each of its count items has a result.
func (y *syncer) callImport(
	ctx context.Context, count int, call func(*adminclient.Client) (admin.ImportResultList, error),
) ([]people.ImportResult, error) {
	list, err := migrate.Call(ctx, y.run.Target, call)
	if err == nil && len(list.Results) != count {
		err = fmt.Errorf("%d results for %d items", len(list.Results), count)
	}
	return list.Results, err
}

func (y *syncer) syncGroups(ctx context.Context) error {
	for batch := range slices.Chunk(y.groups, importBatchLength) {
		request := admin.GroupImport{Options: y.options}
		for _, g := range batch {
			request.Groups = append(request.Groups, g.ImportedGroup)
		}
		results, err := y.callImport(ctx, len(batch), func(c *adminclient.Client) (admin.ImportResultList, error) {
			return c.ImportGroups(ctx, request)
		})
		if err != nil {
			return fmt.Errorf("import groups: %w", err)
		}
		for i, g := range batch {
			g.Name = results[i].Name // empty if refused: its people must not join whatever has that name here
			y.tally("groups", g.label(), &results[i])
		}
	}
	return nil
}

func groupNames(groups []*group) (names []string) {
	for _, g := range groups {
		if g.Name != "" {
			names = append(names, g.Name)
		}
	}
	return names
}

// complete fills in what depends on the groups, the mail domains and the plan.
func (y *syncer) complete(a *account) {
	a.Groups = groupNames(a.groups)
	a.Manages = groupNames(a.manages)
	y.splitAddresses(a)
	a.BindToOldDirectory = a.PasswordHash == "" && y.MissingPasswords == byBind
	if a.passwordError != nil && !a.BindToOldDirectory {
		y.run.Omit(a.label()+": password", a.passwordError.Error())
	}
	if a.Locked {
		y.run.Notice(a.label(), "is locked in the source, and so suspended here")
	}
}

func (y *syncer) syncPeople(ctx context.Context) error {
	y.accounts = slices.DeleteFunc(y.accounts, func(a *account) bool {
		_, isRepeated := y.run.ExpectedPerson(a.login)
		if isRepeated {
			y.run.Conflict(a.label(), "an earlier entry of the plan has this login name too: exclude it in one of them")
		}
		return isRepeated
	})
	for batch := range slices.Chunk(y.accounts, importBatchLength) {
		request := admin.PersonImport{Options: y.options}
		for _, a := range batch {
			y.complete(a)
			request.People = append(request.People, a.ImportedPerson)
		}
		results, err := y.callImport(ctx, len(batch), func(c *adminclient.Client) (admin.ImportResultList, error) {
			return c.ImportPeople(ctx, request)
		})
		if err != nil {
			return fmt.Errorf("import people: %w", err)
		}
		for i, a := range batch {
			a.Name = results[i].Name
			y.tally("people", a.label(), &results[i])
			y.run.ExpectPerson(a.login, a.Name)
			if results[i].NeedsLink {
				y.needLinks = append(y.needLinks, a)
			}
		}
	}
	return nil
}

// listDirectory reads all people and groups of the cluster.
func listDirectory(ctx context.Context, target *migrate.Target, withHashes bool) (all admin.DirectoryPage, _ error) {
	for request := (admin.DirectoryPageRequest{PasswordHashes: withHashes}); ; {
		page, err := migrate.Call(ctx, target, func(c *adminclient.Client) (admin.DirectoryPage, error) {
			return c.ExportDirectory(ctx, request)
		})
		if err != nil {
			return all, fmt.Errorf("list people: %w", err)
		}
		all.People = append(all.People, page.People...)
		all.Groups = append(all.Groups, page.Groups...)
		all.Base = page.Base
		if page.Next == "" {
			return all, nil
		}
		request.After = page.Next
	}
}

// reportDeparted names those whom an earlier run took from a container of this source, and who are gone from it. They
// may have data by now, so it is for the operator to suspend them.
func (y *syncer) reportDeparted(ctx context.Context) error {
	present := make(map[string]bool)
	containers := make(map[string]bool)
	for _, a := range y.accounts {
		present[a.Name] = true
		present[normalDN(a.Identity.DN)] = true
		containers[parentDN(normalDN(a.Identity.DN))] = true
	}
	all, err := listDirectory(ctx, y.run.Target, false)
	if err != nil {
		return err
	}
	for _, p := range all.People {
		dn := normalDN(p.Identity.DN)
		if dn != "" && containers[parentDN(dn)] && !present[p.Name] && !present[dn] && !p.Locked &&
			!containsFold(y.Exclude, p.Identity.Name) {
			y.run.Conflict("person "+p.Name, "is gone from the source and still active here: "+
				"suspend the person, or list the login name in exclude")
		}
	}
	return nil
}

// sendLinks mails those who have no way to log in.
func (y *syncer) sendLinks(ctx context.Context) error {
	for _, a := range y.needLinks {
		label := a.label() + ": link"
		switch {
		case y.MissingPasswords == byNone:
			y.run.Notice(a.label(), `has no password: "grange person recover `+a.Name+`" prints a link`)
		case a.Email == "":
			y.run.Omit(label, `there is no password, and no outside address to send a link to: "grange person recover `+
				a.Name+`" prints one`)
		case y.run.Mode == migrate.Verify:
			y.run.Differ(label, "not sent")
		default:
			err := y.write(ctx, "links", label, func(c *adminclient.Client) error {
				_, err := c.SendFirstLink(ctx, a.Name, admin.FirstLinkRequest{Days: y.LinkDays})
				return err
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// write creates an item that the cluster lacks, as the mode says. It returns only errors that end the run.
func (y *syncer) write(ctx context.Context, kind, label string, call func(*adminclient.Client) error) error {
	var err error
	switch y.run.Mode {
	case migrate.Verify:
		y.run.Differ(label, "missing")
		return nil
	case migrate.Apply:
		err = y.run.Target.Do(ctx, call)
	case migrate.Preview:
	}
	switch {
	case err == nil:
		y.run.Count(kind, migrate.Created, 1, 0)
	case migrate.IsFatal(err):
		return fmt.Errorf("%s: %w", label, err)
	case errors.Is(err, &admin.Error{Code: admin.Exists}):
		y.run.Conflict(label, err.Error())
	default:
		y.run.Omit(label, err.Error())
	}
	return nil
}
