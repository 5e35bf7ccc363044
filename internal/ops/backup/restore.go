package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/files"
	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/ops/backup/backuppb"
	"grange/internal/ops/backup/repo"
	"grange/internal/store"
	"grange/internal/store/db"
)

var (
	// ErrNotEmpty reports a store that is in use already, into which everything is to be restored.
	ErrNotEmpty = errors.New("backup: the store is not empty")
	// ErrNoBackup reports that there is no such backup, or no such bucket in it.
	ErrNoBackup = errors.New("backup: not found")
)

// RestoreOptions say what is to be restored.
type RestoreOptions struct {
	// Backup is the beginning of a backup's name; empty: the last one.
	Backup string `json:"backup,omitempty"`
	// Bucket is the name of one bucket; empty: everything, into a store without buckets.
	Bucket string `json:"bucket,omitempty"`
	// As is the name that it gets; default: its own.
	As string `json:"as,omitempty"`
	// Account is the name of the account that it is for; default: the one that it belonged to.
	Account string `json:"account,omitempty"`
	// Person or Group is the name of the one whose mail, calendars and files are copied beside the living ones.
	Person string `json:"person,omitempty"`
	Group  string `json:"group,omitempty"`
	// Only chooses among "mail", "calendars" and "files"; empty: all.
	Only []string `json:"only,omitempty"`
	// Into is as in RestoredMember; default: "restored-" and the time of the backup.
	Into string `json:"into,omitempty"`
}

// Restored is what a restore brought back.
type Restored struct {
	From     repo.Name `json:"from"`
	Buckets  int64     `json:"buckets"`
	Versions int64     `json:"versions"` // those of an interrupted restore that this one went on with included
	Items    int64     `json:"items"`
	Bytes    int64     `json:"bytes"`
	// Lost are versions of which content is missing at the target, and LostNames some of them.
	Lost      int64    `json:"lost"`
	LostNames []string `json:"lost_names,omitempty"`
	// Undecryptable are restored versions and items that need a key which encryption_key_file lacks.
	Undecryptable int64 `json:"undecryptable,omitempty"`
	// Member is set for a restore of one person or group.
	Member *RestoredMember `json:"member,omitempty"`
	// LeftOut names the kinds of data that the restore of one person or group does not bring back, with the reasons.
	LeftOut []string `json:"left_out,omitempty"`
	// Notes are other things that are not as they were.
	Notes []string `json:"notes,omitempty"`
}

// Restore brings back what a backup has. A bucket appears when it is complete: until then it has a name that begins
// with "restoring-". What was interrupted goes on where it was when the same is asked for again.
func (j *Job) Restore(ctx context.Context, o RestoreOptions) (out Restored, err error) {
	if err := j.o.Catalog.Allow(ctx, format.Two); err != nil {
		return out, fmt.Errorf("restore: %w", err)
	}
	err = j.locked(ctx, "a restore", false, func(ctx context.Context, _ *repo.Lock) error {
		n, root, err := j.choose(ctx, o.Backup)
		if err != nil {
			return err
		}
		r := &restore{Job: j, root: root, numbers: map[id.Bucket]id.Bucket{}}
		r.out.From = n
		if err := j.o.Catalog.Allow(ctx, format.Five); err != nil && root.GetVersion() >= repo.FormatFive {
			return fmt.Errorf("restore the backup %s: %w", n, err)
		}
		isFull := o.Person+o.Group+o.Bucket == ""
		if err := j.o.Catalog.Allow(ctx, format.Six); err != nil && (isFull || root.GetVersion() >= repo.FormatSix) {
			return fmt.Errorf("restore the backup %s: %w", n, err)
		}
		switch {
		case o.Person+o.Group != "":
			err = r.member(ctx, o)
		case len(o.Only) > 0 || o.Into != "":
			err = fmt.Errorf("%w: --only and --into are for one person or group", catalog.ErrInvalid)
		case o.Bucket != "":
			err = r.one(ctx, o)
		default:
			err = r.all(ctx)
		}
		out = r.out
		out.Undecryptable = r.undecryptable.Load()
		return err
	})
	return out, err
}

// choose finds a backup by the beginning of its name.
func (j *Job) choose(ctx context.Context, beginning string) (repo.Name, *backuppb.Backup, error) {
	names, err := j.repo.Names(ctx)
	if err != nil {
		return "", nil, err
	}
	for _, n := range slices.Backward(names) {
		if strings.HasPrefix(string(n), beginning) {
			m, err := j.repo.Backup(ctx, n)
			return n, m, err
		}
	}
	if beginning == "" {
		return "", nil, fmt.Errorf("%w: no backup was ever completed at %s", ErrNoBackup, j.repo.Target())
	}
	return "", nil, fmt.Errorf("%w: no backup at %s begins with %q: \"grange backup list\" shows them", ErrNoBackup,
		j.repo.Target(), beginning)
}

// restore is a backup that is being restored.
type restore struct {
	*Job
	root    *backuppb.Backup
	out     Restored
	numbers map[id.Bucket]id.Bucket // the buckets' new numbers by their old ones
	// keepsIDs says that buckets get the ids that they have in the backup.
	keepsIDs bool
	// isScratch says that the store is one of package scratch.
	isScratch     bool
	undecryptable atomic.Int64 // as in Restored
}

// each calls f for the records of the backup's catalog in their order.
func (r *restore) each(ctx context.Context, f func(*catalog.Record) error) error {
	var page backuppb.CatalogPage
	return eachPage(ctx, r.repo, r.root.GetCatalog(), &page, func() error {
		for _, m := range page.GetRecords() {
			rec, err := catalog.DecodeRecord(byte(m.GetTable()), m.GetName(), m.GetValue())
			if err != nil {
				return err
			}
			if err := f(&rec); err != nil {
				return err
			}
		}
		return nil
	})
}

// all restores everything. Access keys come last, so that no client sees half a store and takes it for the whole.
func (r *restore) all(ctx context.Context) error {
	if err := r.claim(ctx); err != nil {
		return err
	}
	if err := r.beginGeneration(ctx); err != nil {
		return err
	}
	hasPeople, err := r.accountsAndSettings(ctx)
	if err != nil {
		return err
	}
	r.tell("buckets", entries(r.root.GetCounts()), "entries")
	if err := r.buckets(ctx, func(b *catalog.Bucket) (string, bool) { return b.Name, true }); err != nil {
		return err
	}
	r.tell("access keys", 0, "")
	if err := r.keys(ctx); err != nil {
		return fmt.Errorf("restore access keys: %w", err)
	}
	for _, k := range r.o.Kinds {
		if k.AfterRestore == nil {
			continue
		}
		notes, err := k.AfterRestore(ctx, r.o.Store, r.o.Catalog)
		if err != nil {
			return fmt.Errorf("restore %s: %w", k.Title, err)
		}
		r.out.Notes = append(r.out.Notes, notes...)
	}
	if hasPeople {
		entry := audit.Entry{Action: audit.BackupRestored, Detail: string(r.out.From)}
		if err := r.peopleIn().AuditLog().Record(ctx, people.Actor{}, entry); err != nil {
			return fmt.Errorf("write the restore into the audit log: %w", err)
		}
	}
	if err := restoreMark.Set(ctx, r.o.Catalog, "", nil); err != nil {
		return err
	}
	restored := files.New(files.Options{Store: r.o.Store, Catalog: r.o.Catalog, People: r.peopleIn(), Now: time.Now})
	if err := restored.StoreMountNames(ctx); err != nil { // a backup before format 6 has none
		r.out.Notes = append(r.out.Notes, fmt.Sprintf("members' folder names are stored at the next start: %v", err))
	}
	return nil
}

// accountsAndSettings restores the catalog but for its buckets and access keys.
func (r *restore) accountsAndSettings(ctx context.Context) (hasPeople bool, _ error) {
	r.tell("accounts and settings", 0, "")
	c := r.o.Catalog
	adapt, hasPeople, err := r.continueAuditLog(ctx)
	if err != nil {
		return false, fmt.Errorf("restore the order of the audit log: %w", err)
	}
	err = r.each(ctx, func(rec *catalog.Record) (err error) {
		switch {
		case rec.Account != nil:
			return c.ImportAccount(ctx, *rec.Account)
		case rec.User != nil:
			return c.ImportUser(ctx, *rec.User)
		case rec.Setting != nil:
			if rec.Setting.Value, err = adapt(rec.Setting); err != nil {
				return err
			}
			return r.setting(ctx, rec.Setting)
		}
		return nil
	})
	if err != nil {
		return false, fmt.Errorf("restore accounts and settings: %w", err)
	}
	return hasPeople, nil
}

// continueAuditLog places the store's future entries of the audit log behind those of the backup. adapt gives the
// value to restore for a setting.
func (r *restore) continueAuditLog(
	ctx context.Context,
) (adapt func(*catalog.Setting) ([]byte, error), hasPeople bool, err error) {
	var journal audit.Restore
	err = r.each(ctx, func(rec *catalog.Record) error {
		if rec.Setting == nil {
			return nil
		}
		hasPeople = hasPeople || people.IsPersonSetting(rec.Setting.Name)
		return journal.Scan(rec.Setting)
	})
	if err != nil {
		return nil, false, err
	}
	return journal.Adapt, hasPeople, db.WriteSetting(ctx, r.o.Catalog, journal.Offset())
}

// setting restores a setting. A key by name is left as it is here, above all when it was destroyed.
func (r *restore) setting(ctx context.Context, s *catalog.Setting) error {
	if !strings.HasPrefix(s.Name, catalog.KeySettings) {
		return db.RawSetting(s.Name).Set(ctx, r.o.Catalog, "", &s.Value)
	}
	if err := db.RawSetting(s.Name).Create(ctx, r.o.Catalog, "", &s.Value); !errors.Is(err, db.ErrExists) {
		return err
	}
	return nil
}

// buckets restores the buckets for which wanted gives a name.
func (r *restore) buckets(ctx context.Context, wanted func(*catalog.Bucket) (name string, ok bool)) error {
	return r.eachBucket(ctx, wanted, r.bucket)
}

// eachBucket calls visit for the buckets for which wanted gives a name, in the order of their ids.
func (r *restore) eachBucket(
	ctx context.Context, wanted func(*catalog.Bucket) (name string, ok bool),
	visit func(ctx context.Context, b *catalog.Bucket, m *backuppb.Bucket, name string) error,
) error {
	data := bucketReader{repo: r.repo, pages: r.root.GetBuckets()}
	var b *catalog.Bucket // the last one, whose documents are being read
	end := func() error {
		if b == nil {
			return nil
		}
		name, ok := wanted(b)
		if !ok {
			return nil
		}
		m, err := data.find(ctx, b.ID)
		if m == nil || err != nil {
			return err // without: it was deleted while the backup was made
		}
		if err := visit(ctx, b, m, name); err != nil {
			return fmt.Errorf("restore bucket %s: %w", b.Name, err)
		}
		return nil
	}
	err := r.each(ctx, func(rec *catalog.Record) error {
		switch {
		case rec.Document != nil && b != nil:
			b.Config[rec.Document.Name] = rec.Document.Content
		case rec.Bucket != nil:
			if err := end(); err != nil {
				return err
			}
			b, rec.Bucket.Config = rec.Bucket, map[string][]byte{}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return end()
}

const besideAdvice = "restore them beside the living ones with --person NAME or --group NAME"

// one restores one bucket beside those that are there.
func (r *restore) one(ctx context.Context, o RestoreOptions) error {
	name := o.Bucket
	if o.As != "" {
		name = o.As
	}
	if (store.IsServiceBucket(name) || store.IsServiceBucket(o.Bucket)) && (name != o.Bucket || o.Account != "") {
		return fmt.Errorf("%w: mail and calendars have no other name or account: %s", catalog.ErrInvalid, besideAdvice)
	}
	v, err := r.o.Catalog.Read(ctx)
	if err != nil {
		return err
	}
	if _, err := v.BucketByName(name); err == nil && store.IsServiceBucket(name) {
		return fmt.Errorf("%w: bucket %q is there: %s", catalog.ErrExists, name, besideAdvice)
	} else if err == nil {
		return fmt.Errorf("%w: bucket %q is there: restore it beside with --as NAME", catalog.ErrExists, name)
	} else if !errors.Is(err, catalog.ErrNotFound) {
		return err
	}
	found := false
	var owner catalog.Account
	accounts := map[id.Account]catalog.Account{}
	err = r.each(ctx, func(rec *catalog.Record) error {
		switch {
		case rec.Account != nil:
			accounts[rec.Account.ID] = *rec.Account
		case rec.Bucket != nil && rec.Bucket.Name == o.Bucket:
			found, owner = true, accounts[rec.Bucket.Account]
		}
		return nil
	})
	switch {
	case err != nil:
		return err
	case !found:
		return fmt.Errorf("%w: the backup %s has no bucket %q", ErrNoBackup, r.out.From, o.Bucket)
	}
	if o.Account != "" {
		if owner, err = v.AccountByName(o.Account); err != nil {
			return err
		}
	} else if p, _ := r.peopleIn().PersonByName(ctx, owner.Name); p != nil && p.State == people.Erased {
		return fmt.Errorf("%w: the bucket's owner %s was erased: name another one with --account", catalog.ErrInvalid, p.Name)
	} else if err := r.o.Catalog.ImportAccount(ctx, owner); err != nil {
		return fmt.Errorf("restore the account of the bucket: %w; name another one with --account", err)
	}
	return r.buckets(ctx, func(b *catalog.Bucket) (string, bool) {
		b.Account = owner.ID
		return name, b.Name == o.Bucket
	})
}

// keys restores the access keys, what buckets grant to those of other accounts, and the aliases of buckets.
func (r *restore) keys(ctx context.Context) error {
	c := r.o.Catalog
	err := r.each(ctx, func(rec *catalog.Record) error {
		if rec.Key == nil {
			return nil
		}
		k := *rec.Key
		k.Scope = nil
		for _, g := range rec.Key.Scope {
			if n, ok := r.numbers[g.Bucket]; ok {
				k.Scope = append(k.Scope, catalog.Grant{Bucket: n, Rights: g.Rights})
			}
		}
		return c.ImportAccessKey(ctx, k)
	})
	if err != nil {
		return err
	}
	return r.each(ctx, func(rec *catalog.Record) error {
		if rec.Bucket == nil {
			return nil
		}
		n, ok := r.numbers[rec.Bucket.ID]
		if !ok {
			return nil
		}
		for _, g := range rec.Bucket.Grants {
			if err := c.Grant(ctx, n, g.AccessKeyID, g.Rights); err != nil {
				return err
			}
		}
		for _, alias := range rec.Bucket.Aliases {
			if err := c.AddAlias(ctx, n, alias); err != nil {
				return fmt.Errorf("alias %s: %w", alias.Name, err)
			}
		}
		return nil
	})
}
