package datadir

import (
	"slices"

	"grange/internal/cluster/block/disk"
)

// ChangeDisk changes what is remembered of a disk, if that is something new.
func (d *Dir) ChangeDisk(diskID disk.ID, change func(*DiskRecord)) error {
	d.changes.Lock()
	defer d.changes.Unlock()
	i := slices.IndexFunc(d.Identity.Disks, func(r DiskRecord) bool { return r.ID == diskID.String() })
	if i < 0 {
		return nil // before the end of the first start
	}
	before := d.Identity.Disks[i]
	if change(&d.Identity.Disks[i]); d.Identity.Disks[i] == before {
		return nil
	}
	return d.save()
}

// DiskRecord is a block directory as identity.json lists it.
type DiskRecord struct {
	ID   string `json:"id"`
	Path string `json:"path"`
	// Draining says that the disk is to give its blocks to the others, and Drained that it has: then it need not be there
	// any more.
	Draining bool `json:"draining,omitempty"`
	Drained  bool `json:"drained,omitempty"`
}

// ExpectedDisks are the disks that must be there.
func (d *Dir) ExpectedDisks() ([]disk.Disk, error) {
	disks := make([]disk.Disk, 0, len(d.Identity.Disks))
	for _, r := range d.Identity.Disks {
		if r.Drained {
			continue
		}
		diskID, err := disk.ParseID(r.ID)
		if err != nil {
			return nil, &Error{d.Path, "has a damaged " + IdentityName, "restore that file from a backup"}
		}
		disks = append(disks, disk.Disk{ID: diskID, Path: r.Path})
	}
	return disks, nil
}

// Remember keeps the disks that the node uses now, and that its first start is behind it.
func (d *Dir) Remember(disks []disk.Disk) error {
	d.changes.Lock()
	defer d.changes.Unlock()
	records := make([]DiskRecord, 0, len(disks))
	for _, k := range disks {
		now := DiskRecord{ID: k.ID.String(), Path: k.Path}
		if i := slices.IndexFunc(d.Identity.Disks, func(r DiskRecord) bool { return r.ID == now.ID }); i >= 0 {
			now.Draining, now.Drained = d.Identity.Disks[i].Draining, d.Identity.Disks[i].Drained
		}
		records = append(records, now)
	}
	d.Identity.Disks, d.Identity.Ready = records, true
	return d.save()
}
