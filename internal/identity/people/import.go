package people

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/ldapclient"
	"grange/internal/lib/format"
	"grange/internal/lib/phrase"
)

// ImportOptions hold for all people or groups of one call.
type ImportOptions struct {
	// DryRun finds out what would happen, and writes nothing. Groups that do not exist are taken to come later.
	DryRun bool `json:"dry_run,omitempty"`
	// HighestNumber is the highest uidNumber or gidNumber of the source. Numbers that are assigned here lie above it.
	HighestNumber uint32 `json:"highest_number,omitempty"`
	// OldDirectory checks the passwords of those with BindToOldDirectory.
	OldDirectory *ldapclient.Server `json:"old_directory,omitempty"`
}

// ImportResult is what became of one person or group.
type ImportResult struct {
	// Name is the name here; empty if the item is refused.
	Name    string `json:"name"`
	Created bool   `json:"created,omitempty"`
	// Changed names the attributes that were taken from the source, if the item was here before.
	Changed []string `json:"changed,omitempty"`
	// ChangedHere names the attributes that differ from the source because somebody changed them here. They stay.
	ChangedHere []string `json:"changed_here,omitempty"`
	// Conflicts say what of the item was not taken over, and why.
	Conflicts []string `json:"conflicts,omitempty"`
	// Refused says why nothing of the item was taken over.
	Refused string `json:"refused,omitempty"`
	// NameTaken says that the reason is somebody else who has its name.
	NameTaken bool `json:"name_taken,omitempty"`
	// NeedsLink says that the person has no way to log in, and was not mailed a link.
	NeedsLink bool `json:"needs_link,omitempty"`
}

func (r *ImportResult) conflict(format string, args ...any) {
	r.Conflicts = append(r.Conflicts, fmt.Sprintf(format, args...))
}

// mergeText is a three-way merge of one attribute. base is what the last import said. A change in the source is taken
// over unless the value was changed here too.
func (r *ImportResult) mergeText(attribute string, here, base *string, source string) {
	switch {
	case *here == source:
		*base = source
	case source == *base:
		r.ChangedHere = append(r.ChangedHere, attribute)
	case *here == *base:
		*here = source
		*base = source
		r.Changed = append(r.Changed, attribute)
	default:
		r.conflict("the %s is %q in the source, and was set to %q here", attribute, source, *here)
	}
}

// maxReservedNumber keeps a source's odd numbers, such as that of "nobody", from using up all others.
const maxReservedNumber = 1<<31 - 1<<24

// Room in a batch of the catalog, in changes.
const (
	// importItemCost covers a record, its names, its account and its audit entries, and the settings of the whole batch.
	importItemCost = 14
	// membershipCost covers the group, the membership and its audit entry.
	membershipCost = 3
)

// importBatch imports as many items as fit into one change.
type importBatch struct {
	*edit
	options ImportOptions
	byUUID  map[string]owner
	uids    map[uint32]string // with the name of whoever has each
	gids    map[uint32]string // of groups, and of people for whom the uid is also the primary group
	// localGIDs are those among gids that no import brought. A source that has one too means another group by it.
	localGIDs map[uint32]string
	touched   map[string]bool // ids: a record is written once in a batch
	accounts  int             // changes in edit.batch
}

// room is how many more changes fit.
func (b *importBatch) room() int { return catalog.BatchMax - len(b.settings) - b.accounts }

func (s *People) newImportBatch(e *edit, o ImportOptions) (*importBatch, error) {
	d, err := s.directoryAt(e.View)
	if err != nil {
		return nil, fmt.Errorf("list people and groups: %w", err)
	}
	b := &importBatch{
		edit: e, options: o, byUUID: map[string]owner{}, uids: map[uint32]string{}, gids: map[uint32]string{},
		localGIDs: map[uint32]string{}, touched: map[string]bool{},
	}
	for _, one := range d.read {
		if p := one.person; p != nil {
			b.byUUID[p.UUID()] = owner{Person: p.ID}
			b.uids[p.Number] = p.Name
			if p.OldIdentity().GID == 0 {
				b.gids[p.Number] = p.Name
				b.localGIDs[p.Number] = p.Name
			}
		}
		if g := one.group; g != nil {
			b.byUUID[g.UUID()] = owner{Group: g.ID}
			b.gids[g.Number] = g.Name
			if g.Import == nil {
				b.localGIDs[g.Number] = g.Name
			}
		}
	}
	return b, e.reserveNumbers(min(o.HighestNumber, maxReservedNumber))
}

var (
	// errBatchFull reports that an item goes on in the next batch. What it has written so far is consistent.
	errBatchFull = errors.New("people: the batch is full")
	// errDiscardBatch ends a change without a write.
	errDiscardBatch = errors.New("people: the batch is discarded")
)

// importItems runs importOne for each index, in as few writes as possible. An item that is refused has left half of its
// writes in the batch, which is therefore built again without it.
func (s *People) importItems(
	ctx context.Context, by Actor, o ImportOptions, count int, importOne func(*importBatch, int, *ImportResult) error,
) ([]ImportResult, error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the catalog: %w", err)
	}
	if !hasFormat(v, format.Five) {
		return nil, fmt.Errorf("import people: %w", format.ErrNotYet)
	}
	results := make([]ImportResult, count)
	for first := 0; first < count; {
		var reached []ImportResult // from first on; the last may be unfinished
		finished := 0
		err := s.change(ctx, by, func(e *edit) error {
			reached, finished = nil, 0
			b, err := s.newImportBatch(e, o)
			if err != nil {
				return err
			}
			for i := first; i < count && b.room() >= importItemCost+membershipCost; i++ {
				result := results[i]
				result.Conflicts = nil
				result.ChangedHere = nil
				var err error
				if result.Refused == "" {
					err = importOne(b, i, &result)
				}
				if _, refused := phrase.AsRefusal(err); refused {
					results[i] = ImportResult{Refused: err.Error(), NameTaken: NameTaken.Matches(err) || NameUsed.Matches(err)}
					reached, finished = nil, 0
					return errDiscardBatch
				}
				reached = append(reached, result)
				if errors.Is(err, errBatchFull) {
					break
				}
				if err != nil {
					return err
				}
				finished++
			}
			if o.DryRun || len(e.settings) == 0 {
				return errDiscardBatch
			}
			return nil
		})
		if err != nil && !errors.Is(err, errDiscardBatch) {
			return nil, fmt.Errorf("import people and groups: %w", err)
		}
		copy(results[first:], reached)
		first += finished
	}
	return results, nil
}

// findImported finds the record that an item of the source stands for; zero if it is new. That is the one with its
// UUID, or else whoever has its name, provided that mayBe accepts that one.
func (b *importBatch) findImported(identity OldIdentity, name string, mayBe func(owner) bool) (owner, error) {
	if o, ok := b.byUUID[identity.UUID]; ok {
		return o, nil
	}
	for _, candidate := range []string{identity.Name, name} {
		o, err := ownerOf(b.View, candidate)
		if err == nil && mayBe(*o) {
			return *o, nil
		}
		if err != nil && !errors.Is(err, ErrNotFound) {
			return owner{}, err
		}
	}
	return owner{}, nil
}

// mayBeSame reports whether an earlier import with the same name can be of the same entry: a source has no UUIDs, or
// the last one had none.
func (r *ImportRecord) mayBeSame(identity OldIdentity) bool {
	return r != nil && (r.Identity.UUID == "" || identity.UUID == "") &&
		(r.Identity.Name == "" || strings.EqualFold(r.Identity.Name, identity.Name))
}

// checkNewName refuses a name that an earlier item of this batch has taken.
func (b *importBatch) checkNewName(name string) error {
	if _, pending := b.settings[nameSetting.Prefix+name]; pending {
		return refuse(NameTaken, "the name %s is taken", name)
	}
	return nil
}

// mergeIdentity gives a record the identity that the source has now. name is the record's name here.
func (b *importBatch) mergeIdentity(
	record *ImportRecord, source OldIdentity, o owner, name string, isFirst bool, r *ImportResult,
) error {
	merged := source
	merged.Name = record.Identity.Name
	if source.UUID == "" { // a CSV file after a directory takes nothing away
		merged.UUID = record.Identity.UUID
	}
	if source.DN == "" {
		merged.DN = record.Identity.DN
	}
	if source.GID == 0 {
		merged.GID = record.Identity.GID
	}
	if known, err := ownerOf(b.View, source.Name); source.Name != "" && (isFirst || err != nil || *known != o) {
		claimed, err := b.claimOldName(source.Name, o)
		if err != nil {
			return err
		}
		switch {
		case claimed && source.Name == name:
			merged.Name = ""
		case claimed:
			merged.Name = source.Name
		case isFirst:
			r.conflict("the old name %q is somebody else's here: connected programs are told %q", source.Name, name)
		}
	}
	if merged != record.Identity && !r.Created {
		r.Changed = append(r.Changed, "identity")
	}
	record.Identity = merged
	if merged.UUID != "" {
		b.byUUID[merged.UUID] = o
	}
	return nil
}

// checkIdentity checks what connected programs will be told.
func checkIdentity(identity OldIdentity) error {
	const maxDNLength = 1024
	if len(identity.DN) > maxDNLength || identity.UUID != strings.ToLower(identity.UUID) {
		return refuse(TextInvalid, "a DN has at most %d bytes, and a UUID is in lower case", maxDNLength)
	}
	return checkTexts(identity.Name, identity.UUID, identity.Home, identity.Shell, identity.GivenName, identity.Surname)
}

// freeNumber is wanted, or 0 if somebody else has that.
func freeNumber(wanted uint32, attribute, name string, taken map[uint32]string, r *ImportResult) uint32 {
	if holder, ok := taken[wanted]; ok && wanted != 0 && holder != name {
		r.conflict("the %s %d is that of %s here, so %s has another one", attribute, wanted, holder, name)
		return 0
	}
	if wanted != 0 {
		taken[wanted] = name
	}
	return wanted
}
