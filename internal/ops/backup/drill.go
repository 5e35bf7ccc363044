package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/ops/backup/backuppb"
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
	// Resumed says that a part was read by an earlier drill, which was interrupted.
	Resumed bool `json:"resumed,omitempty"`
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
// backup is changed. An interrupted drill of the same backup is resumed. The result for the cluster's own last backup
// is kept for its status.
func (j *Job) Drill(ctx context.Context, name string) (DrillReport, error) {
	return j.drill(ctx, name, nil)
}

// drill is Drill, for a schedule unless that is nil. A schedule first completes the drill that it has begun.
func (j *Job) drill(ctx context.Context, name string, scheduled *Schedule) (report DrillReport, err error) {
	own := false
	err = j.locked(ctx, "a restore drill", false, func(ctx context.Context, _ *repo.Lock) error {
		saved, err := j.loadCheckpoint(ctx)
		if err == nil && scheduled != nil {
			name, err = j.scheduledDrillBackup(ctx, name, saved)
		}
		if err != nil {
			return err
		}
		chosen, root, err := j.choose(ctx, name)
		if err != nil {
			return err
		}
		if own, err = j.isLastBackup(chosen); err != nil {
			return err
		}
		own = own || scheduled != nil
		d := &drill{report: &report, scheduled: scheduled != nil, saved: time.Now(), maySave: j.maySaveCheckpoints()}
		report.Backup = chosen
		if saved.Report.Backup == chosen {
			report = saved.Report
			report.Resumed = true
			d.place = saved.Place
			d.scheduled = d.scheduled || saved.Scheduled
		}
		err = j.withScratch(ctx, chosen, root, func(r *restore) error {
			d.restore = r
			return d.run(ctx)
		})
		if ctx.Err() == nil && (report.Resumed || d.hasSaved) {
			err = errors.Join(err, j.repo.DeleteDrillCheckpoint(ctx))
		}
		return err
	})
	if !own || ctx.Err() != nil {
		return report, err
	}
	return report, errors.Join(err, j.rememberDrill(ctx, &report, err))
}

// drill restores a backup into a scratch store and reads it, one bucket after the other.
type drill struct {
	*restore
	report *DrillReport
	// keyHolders are the accounts of the people whose key pair is there, or who were erased.
	keyHolders map[id.Account]bool

	place     drillPlace // report covers all up to here
	scheduled bool       // as in drillCheckpoint
	saved     time.Time  // when the last checkpoint was stored, or the drill began
	maySave   bool
	hasSaved  bool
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
	if err := d.prepare(ctx); err != nil {
		return err
	}
	everyBucket := func(b *catalog.Bucket) (string, bool) { return b.Name, true }
	if err := d.eachBucket(ctx, everyBucket, d.drillBucket); err != nil {
		return err
	}
	if err := d.keys(ctx); err != nil {
		return fmt.Errorf("restore access keys: %w", err)
	}
	if err := d.readAccessKeys(); err != nil {
		d.fail("access keys", err)
	}
	return ctx.Err()
}

// prepare restores and reads what is needed to read the other buckets. A resumed drill has counted that already.
func (d *drill) prepare(ctx context.Context) error {
	if report := d.report; report.Resumed {
		d.report = &DrillReport{}
		defer func() { d.report = report }()
	}
	d.report.Kinds = map[string]int64{}
	if _, err := d.accountsAndSettings(ctx); err != nil {
		return err
	}
	d.tell("buckets", entries(d.root.GetCounts()), "entries")
	if err := d.buckets(ctx, func(b *catalog.Bucket) (string, bool) { return b.Name, d.isShared(b) }); err != nil {
		return err
	}
	d.reportLost()
	if err := d.readSettings(); err != nil {
		d.fail("settings", err)
	}
	if err := d.readPeople(ctx); err != nil {
		d.fail("people", err)
	}
	return ctx.Err()
}

// isShared reports whether reading another bucket may need this one.
func (d *drill) isShared(b *catalog.Bucket) bool {
	if k := d.o.Kinds.OfBucket(b.Name); k != nil && k.Buckets.IsBackedUpLast {
		return true
	}
	return strings.HasPrefix(b.Name, catalog.SystemBucket) && !store.IsServiceBucket(b.Name)
}

// reportLost moves what the restore has missed into the report.
func (d *drill) reportLost() {
	d.report.Failed += d.out.Lost
	for _, name := range d.out.LostNames {
		if len(d.report.Failures) < maxDrillFailures {
			d.report.Failures = append(d.report.Failures, "missing at the target: "+name)
		}
	}
	d.out.Lost, d.out.LostNames = 0, nil
}

// drillBucket restores and reads a bucket of the backup, or what of it lies behind d.place.
func (d *drill) drillBucket(ctx context.Context, from *catalog.Bucket, m *backuppb.Bucket, name string) error {
	begun := from.ID == d.place.Bucket && d.place.Key != nil
	if from.ID <= d.place.Bucket && !begun {
		if !d.isShared(from) {
			d.done(m.GetCounts())
		}
		return nil
	}
	if !d.isShared(from) {
		if err := d.bucket(ctx, from, m, name); err != nil {
			return err
		}
	}
	v, err := d.o.Catalog.Read(ctx)
	if err != nil {
		return err
	}
	b, err := v.Bucket(d.numbers[from.ID])
	if err != nil {
		return err
	}
	declared := d.declarationOf(b)
	if begun {
		d.out.Lost, d.out.LostNames = 0, nil // they are in the report
		err = d.readVersions(ctx, b, declared.Service)
	} else {
		d.place = drillPlace{Bucket: from.ID}
		d.reportLost()
		d.countBucket(b)
		err = d.readBucket(ctx, b, declared)
	}
	if err != nil {
		d.fail(declared.Service, fmt.Errorf("bucket %s: %w", b.Name, err))
	}
	d.drillKinds(ctx, v, b)
	d.place = drillPlace{Bucket: from.ID}
	d.checkpoint(ctx)
	return ctx.Err()
}

// drillKinds lets the kinds check what they keep in a bucket, such as a database's own backups.
func (d *drill) drillKinds(ctx context.Context, v catalog.View, b *catalog.Bucket) {
	for _, k := range d.o.Kinds {
		if k.DrillBucket == nil {
			continue
		}
		parts, err := k.DrillBucket(ctx, d.o.Store, v, b)
		if err != nil {
			d.fail(k.Title, fmt.Errorf("bucket %s: %w", b.Name, err))
		} else if parts > 0 {
			d.service(k.Title).Opened += parts
		}
	}
}
