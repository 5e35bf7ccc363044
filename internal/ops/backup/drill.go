package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/item"
	"grange/internal/cluster/index/object"
	"grange/internal/files"
	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/lib/id"
	"grange/internal/ops/backup/repo"
	"grange/internal/store"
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
	// Kinds counts the records of each kind of data. Undeclared names the first that belong to none.
	Kinds      map[string]int64 `json:"kinds,omitempty"`
	Undeclared []string         `json:"undeclared,omitempty"`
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
	d.report.Kinds = map[string]int64{}
	if err := d.readSettings(); err != nil {
		d.fail("settings", err)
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
		declared := d.describeBucket(b)
		if err := d.readBucket(ctx, b, declared); err != nil {
			d.fail(declared.Service, fmt.Errorf("bucket %s: %w", b.Name, err))
		}
		d.advance(1, 0)
		if ctx.Err() != nil {
			break
		}
	}
	return ctx.Err()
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

func (d *drill) readBucket(ctx context.Context, b *catalog.Bucket, declared userdata.Buckets) error {
	service := declared.Service
	items, err := d.readItems(ctx, b, service)
	if err != nil {
		return err
	}
	if declared.Verify == nil {
		d.service(service).Opened += items.Opened
		d.service(service).Sealed += items.Sealed
		return d.readVersions(ctx, b, service)
	}
	counts, err := declared.Verify(ctx, d.o.Store, b, func(err error) {
		d.fail(service, fmt.Errorf("bucket %s: %w", b.Name, err))
	})
	d.service(service).Opened += counts.Opened
	d.service(service).Sealed += counts.Sealed
	if err == nil && counts.Sealed > 0 && !d.keyHolders[b.Account] {
		return errors.New("it is sealed to a person whose key pair is not in the backup")
	}
	return err
}

// count adds the outcome of reading one object or item to counts.
func (d *drill) count(counts *ServiceDrill, service, what string, err error) {
	switch {
	case err == nil:
		counts.Opened++
	case files.NeedsOtherKey(err):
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
				row, err := d.o.Store.Item(ctx, b, i.Partition, i.Key, reader)
				if err == nil {
					err = d.checkRow(b, i.Partition, row)
				}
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
