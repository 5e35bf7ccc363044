package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"grange/internal/calendar"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/item"
	"grange/internal/cluster/index/object"
	"grange/internal/identity/people"
	"grange/internal/lib/id"
	"grange/internal/mail/mailbox"
	"grange/internal/ops/backup/repo"
	"grange/internal/store"
	"grange/internal/store/kms"
)

// maxDrillFailures is how many failures a DrillReport describes.
const maxDrillFailures = 20

// DrillReport is what a restore drill has found.
type DrillReport struct {
	Backup   repo.Name      `json:"backup"`
	Services []ServiceDrill `json:"services"`
	// Failed counts all that does not open, and Failures describes the first of it.
	Failed   int64    `json:"failed"`
	Failures []string `json:"failures,omitempty"`
}

// ServiceDrill counts the records of one service in a restore drill.
type ServiceDrill struct {
	Service string `json:"service"`
	// Opened were decrypted and read to their end.
	Opened int64 `json:"opened"`
	// Sealed are complete and as they were stored, but need a key that the operator lacks: a person's, a client's, or a
	// KMS key that is disabled.
	Sealed int64 `json:"sealed"`
	Failed int64 `json:"failed"`
}

// Drill restores a backup into a scratch store, with nothing but the passphrase, and reads all of it through the code
// of each service. name is the beginning of the backup's name; empty: the last one. Neither the cluster's data nor the
// backup is changed. The result for the cluster's own last backup is kept for its status.
func (j *Job) Drill(ctx context.Context, name string) (report DrillReport, err error) {
	ownLast := false
	err = j.locked(ctx, "a restore drill", false, func(ctx context.Context, _ *repo.Lock) error {
		chosen, root, err := j.choose(ctx, name)
		if err != nil {
			return err
		}
		last, err := LastOf(j.o.Catalog.View())
		if err != nil {
			return err
		}
		ownLast = last != nil && last.Name == string(chosen)
		report.Backup = chosen
		return j.withScratch(ctx, chosen, root, func(r *restore) error {
			if err := r.all(ctx); err != nil {
				return err
			}
			return (&drill{restore: r, report: &report}).run(ctx)
		})
	})
	if !ownLast || ctx.Err() != nil {
		return report, err
	}
	return report, errors.Join(err, j.rememberDrill(ctx, &report, err))
}

// drill reads a scratch store into which everything was restored.
type drill struct {
	*restore
	report *DrillReport
	// keyHolders are the accounts of the people whose key pair is there, or who were erased.
	keyHolders map[id.Account]bool
}

// service returns the counts of a service, which stay valid until the next call.
func (d *drill) service(name string) *ServiceDrill {
	i := slices.IndexFunc(d.report.Services, func(s ServiceDrill) bool { return s.Service == name })
	if i < 0 {
		i = len(d.report.Services)
		d.report.Services = append(d.report.Services, ServiceDrill{Service: name})
	}
	return &d.report.Services[i]
}

func (d *drill) fail(service string, err error) {
	d.service(service).Failed++
	d.report.Failed++
	if len(d.report.Failures) < maxDrillFailures {
		d.report.Failures = append(d.report.Failures, service+": "+err.Error())
	}
}

func (d *drill) run(ctx context.Context) error {
	d.report.Failed = d.out.Lost
	for _, name := range d.out.LostNames {
		d.report.Failures = append(d.report.Failures, "missing at the target: "+name)
	}
	if err := d.readAccessKeys(); err != nil {
		d.fail("access keys", err)
	}
	if err := d.readPeople(ctx); err != nil {
		d.fail("people", err)
	}
	buckets, err := allBuckets(ctx, d.o.Catalog)
	if err != nil {
		return err
	}
	d.tell("reading the restored data", int64(len(buckets)), "buckets")
	for _, b := range buckets {
		service := serviceOf(b.Name)
		if err := d.readBucket(ctx, b, service); err != nil {
			d.fail(service, fmt.Errorf("bucket %s: %w", b.Name, err))
		}
		d.advance(1, 0)
		if ctx.Err() != nil {
			break
		}
	}
	return ctx.Err()
}

// serviceOf names the service whose data a bucket holds.
func serviceOf(bucket string) string {
	switch {
	case mailbox.IsBucket(bucket):
		return "mail"
	case calendar.IsBucket(bucket):
		return "calendars and contacts"
	case store.IsServiceBucket(bucket):
		return "other services"
	case strings.HasPrefix(bucket, catalog.SystemBucket):
		return "records: " + strings.TrimPrefix(bucket, catalog.SystemBucket)
	default:
		return "files, sites, S3 and K2V"
	}
}

func (d *drill) readAccessKeys() error {
	for page, more := (catalog.Page{}), true; more; more = page.After != "" {
		keys, next, err := d.o.Catalog.View().AccessKeys(page)
		if err != nil {
			return err
		}
		d.service("access keys").Opened += int64(len(keys))
		page.After = next
	}
	return nil
}

func (d *drill) readPeople(ctx context.Context) error {
	d.keyHolders = map[id.Account]bool{}
	everybody := d.peopleIn()
	err := everybody.People(ctx, func(p *people.Person) error {
		d.keyHolders[p.Account] = p.State == people.Erased || p.Key != nil && len(p.Key.Seals) > 0 || len(p.LostKeys) > 0
		d.service("people").Opened++
		return nil
	})
	if err != nil || len(d.keyHolders) == 0 {
		return err
	}
	if _, err := everybody.Groups(ctx); err != nil {
		return err
	}
	for from, more := "", true; more; more = from != "" {
		page, err := everybody.AuditLog().Read(ctx, from, "", item.PageMax)
		if err != nil {
			return fmt.Errorf("audit log: %w", err)
		}
		d.service("audit log").Opened += int64(len(page.Entries))
		from = page.Next
	}
	return nil
}

// serviceBackup is a mailbox.Backup or a calendar.Backup.
type serviceBackup interface {
	Verify(ctx context.Context, failed func(error)) (opened, sealed int64, err error)
}

func (d *drill) readBucket(ctx context.Context, b *catalog.Bucket, service string) error {
	items, err := d.readItems(ctx, b, service)
	if err != nil {
		return err
	}
	var data serviceBackup
	switch {
	case mailbox.IsBucket(b.Name):
		data, err = mailbox.OpenBackup(ctx, d.o.Store, b)
	case calendar.IsBucket(b.Name):
		data, err = calendar.OpenBackup(ctx, d.o.Store, b)
	default:
		d.service(service).Opened += items.Opened
		d.service(service).Sealed += items.Sealed
		return d.readVersions(ctx, b, service)
	}
	if err != nil {
		return err
	}
	opened, sealed, err := data.Verify(ctx, func(err error) { d.fail(service, fmt.Errorf("bucket %s: %w", b.Name, err)) })
	d.service(service).Opened += opened
	d.service(service).Sealed += sealed
	if err == nil && sealed > 0 && !d.keyHolders[b.Account] {
		return errors.New("it is sealed to a person whose key pair is not in the backup")
	}
	return err
}

// needsOtherKey reports an error that only says that the operator may not have the key.
func needsOtherKey(err error) bool {
	return errors.Is(err, store.ErrKeyNeeded) || errors.Is(err, kms.ErrDisabled) || errors.Is(err, kms.ErrDestroyed) ||
		errors.Is(err, kms.ErrNotAllowed)
}

// count adds the outcome of reading one object or item to counts.
func (d *drill) count(counts *ServiceDrill, service, what string, err error) {
	switch {
	case err == nil:
		counts.Opened++
	case needsOtherKey(err):
		counts.Sealed++
	default:
		d.fail(service, fmt.Errorf("%s: %w", what, err))
	}
}

func (d *drill) readItems(ctx context.Context, b *catalog.Bucket, service string) (counts ServiceDrill, err error) {
	export, err := d.o.Store.Export(ctx, b)
	if err != nil {
		return counts, err
	}
	defer export.Close()
	reader := store.ItemReader{Opener: store.Opener{Account: b.Account}}
	for q, more := (item.Export{Limit: rowsPage}), true; more && ctx.Err() == nil; {
		page, err := export.Items(ctx, q)
		if err != nil {
			return counts, err
		}
		for _, i := range page.Items {
			if slices.ContainsFunc(i.Values, func(v item.Value) bool { return !v.Deleted }) {
				_, err := d.o.Store.Item(ctx, b, i.Partition, i.Key, reader)
				d.count(&counts, service, b.Name, err)
			}
			q.Partition, q.Key = i.Partition, i.Key
		}
		more = page.More
	}
	return counts, ctx.Err()
}

func (d *drill) readVersions(ctx context.Context, b *catalog.Bucket, service string) error {
	export, err := d.o.Store.Export(ctx, b)
	if err != nil {
		return err
	}
	defer export.Close()
	for key, seq, more := "", uint64(0), true; more && ctx.Err() == nil; {
		page, err := export.Page(ctx, key, seq, rowsPage, false)
		if err != nil {
			return err
		}
		for i := range page.Versions {
			v, err := page.Versions[i].Version(b.ID)
			if err != nil {
				return err
			}
			if !v.DeleteMarker {
				d.count(d.service(service), service, b.Name+"/"+v.Key, d.readVersion(ctx, b, &v))
				d.advance(0, v.Size)
			}
			key, seq = v.Key, v.Seq
		}
		more = page.More
	}
	return ctx.Err()
}

func (d *drill) readVersion(ctx context.Context, b *catalog.Bucket, v *object.Version) error {
	o, err := d.o.Store.Head(ctx, b, v.Key, &v.ID)
	if err != nil {
		return err
	}
	defer o.Close()
	if err := o.Unlock(store.Opener{Account: b.Account}); err != nil {
		return err
	}
	content, err := o.Open(ctx, 0, o.Size)
	if err != nil {
		return err
	}
	defer content.Close()
	size, err := io.Copy(io.Discard, content)
	if err == nil && size != o.Size {
		return fmt.Errorf("%w: %d of %d bytes", store.ErrCorrupt, size, o.Size)
	}
	return err
}
