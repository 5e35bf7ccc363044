package application

import (
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/apps/recipe"
	"grange/internal/cluster/catalog"
	"grange/internal/lib/phrase"
	"grange/internal/store/db"
)

const (
	maxApplications = 64

	// Each slot has 2*recipe.MaxPorts loopback ports, below Linux's ephemeral ones.
	firstPort = 21000
	// Each slot has UserCount user IDs, in a range that neither systemd nor useradd hands out.
	firstUser = 1_900_000_000
	// UserCount is the size of an application's user namespace.
	UserCount = 1 << 16

	// snapshotPrefix begins the names of the snapshots that changes take.
	snapshotPrefix = "change-"
)

// Record is an application. Like all secret settings, it is sealed.
type Record struct {
	Name string `json:"name"`
	Host string `json:"host"`
	// Slot selects the ports and the user IDs on each machine. It never changes.
	Slot    int     `json:"slot"`
	Current Release `json:"current"`
	// Published is the ID of the release for which the routes and the OIDC client are set up.
	Published string `json:"published,omitempty"`
	// Installed means that the application has passed its probes since "grange app install".
	Installed bool `json:"installed,omitempty"`
	// HasData means that it has ever passed them, so a missing database is a loss.
	HasData bool `json:"has_data,omitempty"`
	// Adopted allows the use of a database that "grange app" has not created.
	Adopted bool `json:"adopted,omitempty"`
	// Removed marks an application of which only the data is left.
	Removed bool `json:"removed,omitempty"`

	// SavedRoutes are the routes as they were at the removal, by the names of their settings, until they are set up again.
	SavedRoutes map[string]string `json:"saved_routes,omitempty"`

	// Postgres is the cluster that has the Database. Both are empty if the recipe has none.
	Postgres    string            `json:"postgres,omitempty"`
	Database    string            `json:"database,omitempty"`
	Credentials Credentials       `json:"credentials"`
	Secrets     map[string]string `json:"secrets,omitempty"`

	// Changes counts the changes that were begun.
	Changes  int       `json:"changes,omitempty"`
	Change   *Change   `json:"change,omitempty"`
	Previous *Previous `json:"previous,omitempty"`
	// Failure tells why the installation or the last change failed.
	Failure *Failure `json:"failure,omitempty"`
}

// Credentials let an application use Grange's services. Unlike Record.Secrets, they can be rotated.
type Credentials struct {
	DatabasePassword string `json:"database_password"`
	MailPassword     string `json:"mail_password"`
	ClientID         string `json:"client_id,omitempty"`
	ClientSecret     string `json:"client_secret,omitempty"`
}

// Release is a recipe with the images that it runs.
type Release struct {
	ID string `json:"id"`
	// Recipe is the text, so that an upgrade of Grange changes no application.
	Recipe string `json:"recipe"`
	// Shipped is the name of the recipe if it came with Grange.
	Shipped string `json:"shipped,omitempty"`
	// Images are by the names of the containers.
	Images map[string]Image `json:"images"`
}

// Image is what one container runs.
type Image struct {
	Name string `json:"name"`
	// Digest is what the first machine found under the name: a registry's manifest, or a local image's ID.
	Digest string `json:"digest,omitempty"`
	// Node is the node on whose machine a local image is. The other machines get it through the store.
	Node string `json:"node,omitempty"`
}

// Previous is what a rollback returns to.
type Previous struct {
	Release Release `json:"release"`
	// Snapshot has the data as that release left it. It is empty once it has expired.
	Snapshot string    `json:"snapshot,omitempty"`
	Time     time.Time `json:"time"`
}

// ChangeKind is what an operator has asked for.
type ChangeKind string

// The kinds.
const (
	Upgrade  ChangeKind = "upgrade"
	Rollback ChangeKind = "rollback"
	Restore  ChangeKind = "restore"
	Delete   ChangeKind = "delete"
)

// Phase is how far a change is.
type Phase string

// The phases. The last two are those of Delete.
const (
	PhaseFetch        Phase = "fetch"
	PhaseSnapshot     Phase = "snapshot"
	PhaseRestore      Phase = "restore"
	PhaseTrial        Phase = "trial"
	PhaseRevert       Phase = "revert"
	PhaseDropDatabase Phase = "drop-database"
	PhaseErase        Phase = "erase"
)

// Change is a change under way.
type Change struct {
	// ID is also the name of the snapshot that is taken before the change.
	ID     string     `json:"id"`
	Kind   ChangeKind `json:"kind"`
	Phase  Phase      `json:"phase"`
	Target Release    `json:"target,omitzero"`
	// Data is the earlier state that the target starts from; nil: the present one.
	Data *RestorePoint `json:"data,omitempty"`
	// Stuck tells why the last attempt at a phase that cannot be given up has failed.
	Stuck string `json:"stuck,omitempty"`
}

// RestorePoint is an earlier state of an application's data.
type RestorePoint struct {
	// Snapshot is that of the directory, and of the database unless Time is set.
	Snapshot string `json:"snapshot,omitempty"`
	// Time selects the database's state from its backups.
	Time time.Time `json:"time,omitzero"`
}

// Failure is a step that went wrong.
type Failure struct {
	Step  string `json:"step"`
	Error string `json:"error"`
	// Node is the name of the node whose machine has the log; empty if Error names it.
	Node string `json:"node,omitempty"`
}

var records = db.Setting[Record]{Prefix: catalog.ApplicationSettings}

func refuse(kind phrase.Kind, format string, args ...any) error {
	return &phrase.Error{Kind: kind, Detail: fmt.Sprintf(format, args...)}
}

func findIn(v catalog.View, name string) (*Record, error) {
	r, err := records.Get(v, name)
	if errors.Is(err, db.ErrNotFound) {
		return nil, refuse(phrase.NotFound, `there is no application %.60q: see "grange app list"`, name)
	}
	return r, err
}

// Exists reports whether v has an application with a name, which is also that of its lease.
func Exists(v catalog.View, name string) bool {
	_, err := records.Get(v, name)
	return err == nil
}

// Running is the release that the holder starts.
func (r *Record) Running() Release {
	if r.InPhase(PhaseTrial) {
		return r.Change.Target
	}
	return r.Current
}

// InPhase reports whether a change is under way, and in one of the phases.
func (r *Record) InPhase(phases ...Phase) bool {
	return r.Change != nil && slices.Contains(phases, r.Change.Phase)
}

// Needed lists the releases whose images each machine should have.
func (r *Record) Needed() []Release {
	switch {
	case r.Removed:
		return nil
	case r.Change != nil && r.Change.Target.ID != r.Current.ID:
		return []Release{r.Current, r.Change.Target}
	}
	return []Release{r.Current}
}

// KeptImages lists the digests of the images that may be run again.
func (r *Record) KeptImages() (digests []string) {
	releases := r.Needed()
	if r.Previous != nil && !r.Removed {
		releases = append(releases, r.Previous.Release)
	}
	for _, release := range releases {
		for image := range maps.Values(release.Images) {
			digests = append(digests, image.Digest)
		}
	}
	return digests
}

// RoutePort is the loopback port to which routes lead for the index-th of a recipe's TCP ports.
func (r *Record) RoutePort(index int) int { return firstPort + r.Slot*2*recipe.MaxPorts + index }

// ContainerPort is the loopback port at which Podman publishes the index-th of a recipe's TCP ports.
func (r *Record) ContainerPort(index int) int { return r.RoutePort(index) + recipe.MaxPorts }

// HostUser is the machine's ID for a user or group ID in the containers.
func (r *Record) HostUser(inside int) int { return firstUser + r.Slot*UserCount + inside }

// beginChange numbers a change. The random part keeps its snapshot apart from one that a restore has forgotten.
func (r *Record) beginChange(c Change) {
	r.Changes++
	c.ID = fmt.Sprintf("%s%d-%s", snapshotPrefix, r.Changes, strings.ToLower(rand.Text()[:6]))
	r.Change = &c
	r.Failure = nil
}

// IsObsoleteSnapshot reports whether a snapshot was taken for an earlier change, and is not needed any more. That stays
// true, so a holder may act on an outdated record.
func (r *Record) IsObsoleteSnapshot(name string) bool {
	rest, isOurs := strings.CutPrefix(name, snapshotPrefix)
	text, random, _ := strings.Cut(rest, "-")
	number, err := strconv.Atoi(text)
	switch {
	case !isOurs || err != nil || len(random) != 6 || number > r.Changes || r.Change != nil:
		return false
	case r.Previous != nil && r.Previous.Snapshot == name:
		return false
	}
	return true
}
