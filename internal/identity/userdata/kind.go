// Package userdata declares each kind of stored data once, with its answer to every duty that depends on what the data
// means: who depends on it, whom it lets in, export, restore, verification, erasure and rotation.
//
// A service declares its kinds in its file kinds.go, and package node lists them. The callers of a duty walk [Kinds]
// and name no service. An answer is a function, [NotApplicable] or [LeftOut]; [Kinds.Validate] refuses a missing one.
package userdata

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/store"
)

// Kind is one kind of stored data.
type Kind struct {
	// Name identifies the kind in reports and tests, such as "mail-filter".
	Name string
	// Title is what users call the data, in English and in the plural.
	Title string
	Storage

	// Holdings lists what others lose when an owner leaves, and hands it over.
	Holdings HoldingsDuty
	// Grants lists whom the data lets in, and ends that.
	Grants GrantsDuty
	// Download adds a person's data to the archive of "My data".
	Download DownloadDuty
	// Export says whether "grange export" and its import carry the data.
	Export ExportDuty
	// Restore copies one owner's data from a backup.
	Restore RestoreDuty
	// Erase deletes one owner's data.
	Erase EraseDuty
	// Rotation replaces the secrets in the kind's sealed settings, or says that there are none.
	Rotation RotationDuty

	// AfterRestore, if set, adapts the kind to the new cluster at the end of a full restore, which may be repeated. It
	// returns notes for the operator.
	AfterRestore func(context.Context, *store.Store, *catalog.Client) ([]string, error)
	// DrillBucket, if set, is given each bucket that the drill has read. It checks that what the kind keeps in it would
	// restore, and counts the parts of that: 0 for a bucket that is not the kind's.
	DrillBucket func(context.Context, *store.Store, catalog.View, *catalog.Bucket) (int64, error)
}

// Kinds are all kinds of a node. A duty is carried out in their order.
type Kinds []Kind

// Owner is a person or a group.
type Owner struct {
	ID, Name string
	IsGroup  bool
	// Account is zero for a group without one. That of an erased owner may be gone.
	Account id.Account
	// Catalog is the view in which the owner was looked up.
	Catalog catalog.View
}

// IDs returns the owner's id as that of a person or of a group. The other result is empty.
func (o Owner) IDs() (personID, groupID string) {
	if o.IsGroup {
		return "", o.ID
	}
	return o.ID, ""
}

// Buckets lists the buckets of the owner's account with their documents, service buckets included.
func (o Owner) Buckets() (all []*catalog.Bucket, _ error) {
	for page, more := (catalog.Page{}), o.Account != (id.Account{}); more; more = page.After != "" {
		buckets, next, err := o.Catalog.AccountBuckets(o.Account, page)
		if err != nil && !errors.Is(err, catalog.ErrNotFound) {
			return nil, fmt.Errorf("list the buckets of %s: %w", o.Name, err)
		}
		for i := range buckets {
			b, err := o.Catalog.Bucket(buckets[i].ID)
			if errors.Is(err, catalog.ErrNotFound) {
				continue
			}
			if err != nil {
				return nil, fmt.Errorf("read bucket %s: %w", buckets[i].Name, err)
			}
			if b.Account == o.Account { // else it was handed over meanwhile
				all = append(all, b)
			}
		}
		page.After = next
	}
	return all, nil
}

// NotApplicable answers a duty with the reason why there is nothing to do.
type NotApplicable string

// LeftOut answers a download, an export or a restore with the reason why it lacks the data. Users are shown the reason.
type LeftOut string

// Omission names data that a download, an export or a restore lacks.
type Omission struct{ Kind, Title, Reason string }

// String is the line that users see.
func (o Omission) String() string { return o.Title + ": " + o.Reason }

// Common answers.
const (
	Private      NotApplicable = "only its owner uses it"
	NoAccess     NotApplicable = "it lets nobody in"
	WithAccount  NotApplicable = "it lies in the owner's buckets, which are erased with the account"
	Unowned      NotApplicable = "it belongs to the association, not to a person or a group"
	Reproducible NotApplicable = "it is short-lived, or made again from other data"
	// ClusterConfiguration is the usual answer of a ClusterKind to the export.
	ClusterConfiguration LeftOut = "configuration of this cluster"
	// NoSecrets is the Rotation of settings that are sealed for privacy only.
	NoSecrets NotApplicable = "it holds no secret"
)

// ClusterKind completes a kind that no person or group owns: each open duty towards an owner gets the answer Unowned.
func ClusterKind(k Kind) Kind {
	k.Holdings = orUnowned[HoldingsDuty](k.Holdings, Unowned)
	k.Grants = orUnowned[GrantsDuty](k.Grants, Unowned)
	k.Download = orUnowned[DownloadDuty](k.Download, Unowned)
	k.Restore = orUnowned[RestoreDuty](k.Restore, Unowned)
	k.Erase = orUnowned[EraseDuty](k.Erase, Unowned)
	return k
}

func orUnowned[Duty any](answer, unowned Duty) Duty {
	if any(answer) == nil {
		return unowned
	}
	return answer
}

// TransientKind declares an owner's data that is short-lived or derived. It only has to be erased.
func TransientKind(name, title string, storage Storage, erase EraseDuty) Kind {
	return Kind{
		Name: name, Title: title, Storage: storage, Holdings: Private, Grants: NoAccess, Download: Reproducible,
		Export: Reproducible, Restore: Reproducible, Erase: erase,
	}
}

// Validate reports each duty without an answer, and each name or setting that two kinds claim.
func (all Kinds) Validate() error {
	var errs []error
	claimedBy := map[string]string{}
	for i := range all {
		k := &all[i]
		answered := map[string]bool{
			"Name": k.Name != "", "Title": k.Title != "", "Holdings": k.Holdings != nil, "Grants": k.Grants != nil,
			"Download": k.Download != nil, "Export": k.Export != nil, "Restore": k.Restore != nil, "Erase": k.Erase != nil,
		}
		claims := []string{"the name " + k.Name}
		for _, s := range k.Settings {
			claims = append(claims, "the setting "+s.KeyPrefix())
			if catalog.IsSecretSetting(s.KeyPrefix()) {
				answered["Rotation"] = k.Rotation != nil
			}
		}
		for _, s := range all[i : i+1].Secrets() {
			claims = append(claims, "the secret "+s.Name)
			answered["way to replace "+s.Name] = (s.Rotate != nil) != (s.Manual != "")
		}
		for _, duty := range slices.Sorted(maps.Keys(answered)) {
			if !answered[duty] {
				errs = append(errs, fmt.Errorf("kind %q has no %s", k.Name, duty))
			}
		}
		for _, claim := range claims {
			if other, taken := claimedBy[claim]; taken {
				errs = append(errs, fmt.Errorf("kinds %q and %q both have %s", other, k.Name, claim))
			}
			claimedBy[claim] = k.Name
		}
	}
	return errors.Join(errs...)
}
