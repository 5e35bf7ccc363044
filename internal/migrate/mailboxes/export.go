package mailboxes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/lib/panics"
	"grange/internal/mail/mailbox"
	"grange/internal/migrate"
)

// The paths of an export, from its top.
const (
	exportAliases = "mail/virtual"
	exportPeople  = "mail/people/" + loginPlaceholder
	exportGroups  = "mail/groups/" + loginPlaceholder

	maxFileNameBytes = 240 // leaves room for a suffix
)

// exporter writes the mail of an association.
type exporter struct {
	run *migrate.Run
	dir string

	mu        sync.Mutex
	hasPeople bool
	groups    map[string]string
}

// Export writes a Maildir with Sieve scripts for each mailbox, and the addresses as a virtual table.
func Export(ctx context.Context, run *migrate.Run, dir string) ([]Config, error) {
	e := &exporter{run: run, dir: dir, groups: make(map[string]string)}
	owners, err := e.owners(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the mailboxes: %w", err)
	}
	hasAliases, err := e.writeAliases(ctx, owners)
	if err != nil {
		return nil, fmt.Errorf("export the addresses: %w", err)
	}
	together, ctx := errgroup.WithContext(ctx)
	together.SetLimit(defaultParallel)
	for _, o := range owners {
		together.Go(func() (err error) {
			defer panics.Recover("mail export", &err)
			if err := e.writeMailbox(ctx, o); migrate.IsFatal(err) {
				return err
			} else if err != nil {
				run.Omit(ownerName(o), err.Error())
			}
			return nil
		})
	}
	if err := together.Wait(); err != nil {
		return nil, err
	}
	var entries []Config
	if hasAliases {
		entries = append(entries, Config{Aliases: exportAliases})
	}
	if e.hasPeople {
		entries = append(entries, Config{Maildir: exportPeople + "/Maildir", Sieve: exportPeople + "/sieve"})
	}
	if len(e.groups) > 0 {
		entries = append(entries, Config{
			Maildir: exportGroups + "/Maildir", Sieve: exportGroups + "/sieve", Groups: e.groups,
		})
	}
	return entries, nil
}

func (e *exporter) owners(ctx context.Context) ([]admin.MailOwner, error) {
	return migrate.Call(ctx, e.run.Target, func(c *adminclient.Client) (all []admin.MailOwner, _ error) {
		people, err := c.People(ctx, "")
		if err != nil {
			return nil, err
		}
		for _, p := range people {
			if p.State != "erased" {
				all = append(all, admin.MailOwner{Person: p.Name})
			}
		}
		groups, err := c.PeopleGroups(ctx)
		for _, g := range groups {
			all = append(all, admin.MailOwner{Group: g.Name})
		}
		return all, err
	})
}

func (e *exporter) writeAliases(ctx context.Context, owners []admin.MailOwner) (written bool, _ error) {
	var domains []admin.MailDomain
	var addresses []admin.MailAddress
	err := e.run.Target.Do(ctx, func(c *adminclient.Client) (err error) {
		domains, err = c.MailDomains(ctx)
		if err == nil {
			addresses, err = c.MailAddresses(ctx, "")
		}
		return err
	})
	if err != nil || len(domains) == 0 {
		return false, err
	}
	var text strings.Builder
	text.WriteString("# The format is Postfix's virtual(5). A target without a domain is a person or a group.\n")
	text.WriteString(exactDirective + "\n")
	for _, d := range domains {
		fmt.Fprintf(&text, "%s\tdomain\n", d.Name)
		if owner := ownerName(d.MailOwner); owner != "" {
			e.run.Notice(d.Name, "the export does not say that the domain belongs to "+owner)
		}
	}
	isExported := map[string]bool{"": true}
	for _, o := range owners {
		isExported[ownerName(o)] = true
	}
	count := 0
	for _, a := range addresses {
		if !isExported[ownerName(a.MailOwner)] {
			e.run.Notice(a.Address, "its owner was erased or deleted, so the address is only reserved")
			continue
		}
		if strings.ContainsAny(strings.Join(a.Forward, ""), " ,\"") {
			e.run.Omit(a.Address, "it forwards to an address that a virtual table cannot hold")
			continue
		}
		if a.MembersOnly {
			text.WriteString(membersOnlyDirective + a.Address + "\n")
		}
		targets := strings.Fields(ownerName(a.MailOwner) + " " + strings.Join(a.Forward, " "))
		fmt.Fprintf(&text, "%s\t%s\n", strings.TrimPrefix(a.Address, "*"), strings.Join(targets, ", "))
		count++
	}
	if err := writeText(filepath.Join(e.dir, exportAliases), text.String()); err != nil {
		return false, err
	}
	e.run.Count(kindAliases, migrate.Created, int64(count), 0)
	return true, nil
}

// writeMailbox writes nothing for an owner who has neither a mailbox nor scripts.
func (e *exporter) writeMailbox(ctx context.Context, o admin.MailOwner) error {
	template := exportPeople
	if o.Group != "" {
		template = exportGroups
	}
	home := filepath.Join(e.dir, fillLogin(template, migrate.EscapeName(ownerName(o))))
	w, err := e.writeMaildir(ctx, o, filepath.Join(home, "Maildir"))
	switch {
	case errors.Is(err, adminclient.ErrMailboxSealed) && e.run.RecoveryKey == "":
		e.run.Omit(ownerName(o), "the mailbox is sealed to its owner: the recovery key opens it if she has allowed that")
	case errors.Is(err, adminclient.ErrMailboxSealed):
		e.run.Omit(ownerName(o), "the mailbox is sealed to its owner, who has not allowed this recovery key to open it")
	case err != nil:
		return err
	}
	if len(w.manifest.Folders) > 0 {
		w.tell(&mailboxReport{run: e.run, login: ownerName(o)})
		e.noteOwner(o)
		if err := e.writeSignature(ctx, o, home); err != nil {
			return err
		}
	}
	scripts, err := e.writeScripts(ctx, o, home, w.folderNames)
	if err != nil || scripts == 0 || len(w.manifest.Folders) > 0 {
		return err
	}
	e.noteOwner(o)
	return os.MkdirAll(filepath.Join(home, "Maildir", "cur"), 0o700) // by which an import finds the account
}

func (e *exporter) noteOwner(o admin.MailOwner) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if o.Group == "" {
		e.hasPeople = true
	} else {
		e.groups[migrate.EscapeName(o.Group)] = o.Group
	}
}

// writeMaildir begins anew when a node fails, and leaves nothing after an error.
func (e *exporter) writeMaildir(ctx context.Context, o admin.MailOwner, dir string) (*maildirWriter, error) {
	var w *maildirWriter
	err := e.run.Target.Do(ctx, func(c *adminclient.Client) error {
		w = newMaildirWriter(dir)
		err := c.ExportMailbox(ctx, admin.MailExport{Owner: o, RecoveryKey: e.run.RecoveryKey}, w.visit)
		if err = errors.Join(err, w.close()); err != nil {
			return errors.Join(err, os.RemoveAll(dir))
		}
		return nil
	})
	return w, err
}

// writeScripts also writes the webmail's rules.
func (e *exporter) writeScripts(
	ctx context.Context, o admin.MailOwner, home string, folders map[mailbox.FolderID]string,
) (written int, _ error) {
	set, err := migrate.Call(ctx, e.run.Target, func(c *adminclient.Client) (admin.MailScripts, error) {
		return c.MailScripts(ctx, o.Person, o.Group)
	})
	if err != nil {
		return 0, fmt.Errorf("read the Sieve scripts: %w", err)
	}
	if hasRules, err := e.writeRules(set.Webmail, folders, home); err != nil {
		return 0, err
	} else if hasRules {
		written++
	}
	for name, text := range set.Scripts {
		file := migrate.EscapeName(name) + scriptSuffix
		if len(file) > maxFileNameBytes {
			e.run.Omit(fmt.Sprintf("%s: Sieve script %q", ownerName(o), name), "the name is too long for a file")
			continue
		}
		if err := writeText(filepath.Join(home, "sieve", file), text); err != nil {
			return written, err
		}
		if name == set.Active {
			if err := markActive(home, path.Join("sieve", file), text); err != nil {
				return written, err
			}
		}
		written++
		e.run.Count(kindScripts, migrate.Created, 1, int64(len(text)))
	}
	return written, nil
}

// markActive makes Dovecot's link, or a copy on a file system without links.
func markActive(home, script, text string) error {
	link := filepath.Join(home, activeScriptFile)
	if os.Symlink(script, link) == nil {
		return nil
	}
	return writeText(link, text)
}

// writeText writes a file with its directories.
func writeText(file, text string) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	return os.WriteFile(file, []byte(text), 0o600)
}
