package application

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"grange/internal/apps/lease"
	"grange/internal/apps/postgres"
	"grange/internal/apps/recipe"
	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
	"grange/internal/lib/format"
	"grange/internal/lib/phrase"
	"grange/internal/netx/route"
	"grange/internal/store/db"
)

// defaultPostgres is the cluster that is created for the first application with a database.
const defaultPostgres = "main"

var (
	// A database's name leaves room for that of a snapshot in PostgreSQL's 63 bytes.
	databaseName = regexp.MustCompile(`^[a-z][a-z0-9_]{0,39}$`)
	// Templates put secrets between quotes.
	adoptedSecret = regexp.MustCompile(`^[^\s"'\\\x00-\x1f]{1,256}$`)
)

// InstallOptions describe a new application.
type InstallOptions struct {
	Name string `json:"name"`
	Host string `json:"host"`
	Source
	// Postgres is the cluster for the database. The default is the only one, or else "main", which is created if needed.
	Postgres string `json:"postgres,omitempty"`
	// Database is the name of the database and its user. The default follows from Name.
	Database string `json:"database,omitempty"`
	// Adopt takes over the lease, directory, routes and database of a set-up that was made with "grange run".
	Adopt bool `json:"adopt,omitempty"`
	// Secrets replace the generated values of the recipe's secrets.
	Secrets map[string]string `json:"secrets,omitempty"`
}

// Install stores an application, and sets up its routes and its OIDC client. The machines do the rest: see
// [Service.Status]. It also repeats an installation that has failed, and brings back an application that was removed.
func (s *Service) Install(ctx context.Context, by people.Actor, o InstallOptions) error {
	if err := s.Catalog.Allow(ctx, format.Six); err != nil {
		return err
	}
	if err := lease.ValidName(o.Name); err != nil {
		return err
	}
	var r *Record
	err := db.Retry(ctx, func() (err error) {
		r, err = s.storeInstallation(ctx, o)
		return err
	})
	if err != nil {
		return err
	}
	return s.publish(ctx, by, r.Name)
}

func (s *Service) storeInstallation(ctx context.Context, o InstallOptions) (*Record, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	row, err := records.GetOrZero(v, o.Name)
	if err != nil {
		return nil, err
	}
	r := row.Value
	release, parsed, err := r.releaseToInstall(o.Source, s.Node.Self().ID.String())
	if err != nil {
		return nil, err
	}
	if row.Revision == 0 {
		err = s.initialize(ctx, v, r, o)
	} else {
		err = cmp.Or(checkRepeatable(r, o), r.checkSameStorage(parsed), r.checkSameImages(release, o.Source))
	}
	if err != nil {
		return nil, err
	}
	r.Current = release
	r.Removed = false
	r.Installed = false
	r.Failure = nil
	r.Adopted = r.Adopted || o.Adopt
	if err := r.setSecrets(parsed, o.Secrets); err != nil {
		return nil, err
	}
	if err := s.checkRequirements(ctx, v, r, release, parsed); err != nil {
		return nil, err
	}
	if err := s.provideDatabase(ctx, r, parsed, o.Postgres, o.Database); err != nil {
		return nil, inStep("database", err)
	}
	if err := s.startLease(ctx, r.Name); err != nil {
		return nil, err
	}
	_, err = records.Swap(ctx, s.Catalog, r.Name, r, row.Revision)
	return r, err
}

func parseHost(text string) (string, error) {
	host, err := route.ParseHost(text)
	if err != nil || strings.HasPrefix(host, "*") {
		return "", refuse(phrase.Invalid, "%.80q is not a host name such as chat.example.org", text)
	}
	return host, nil
}

// initialize fills in what never changes.
func (s *Service) initialize(ctx context.Context, v catalog.View, r *Record, o InstallOptions) (err error) {
	r.Name = o.Name
	r.Credentials = Credentials{DatabasePassword: rand.Text(), MailPassword: rand.Text()}
	if r.Host, err = parseHost(o.Host); err != nil {
		return err
	}
	others, err := records.List(v)
	if err != nil {
		return err
	}
	if len(others) >= maxApplications {
		return refuse(phrase.Invalid, "there are %d applications, removed ones included, which is the limit", len(others))
	}
	for slices.ContainsFunc(others, func(other *Record) bool { return other.Slot == r.Slot }) {
		r.Slot++
	}
	return s.checkLeaseIsFree(ctx, v, o)
}

// checkLeaseIsFree keeps an installation from starting on another program's data by chance.
func (s *Service) checkLeaseIsFree(ctx context.Context, v catalog.View, o InstallOptions) error {
	status, err := s.Leases.Get(ctx, o.Name)
	if err != nil && !isNotFound(err) {
		return err
	}
	_, bucketErr := v.BucketByName(lease.BucketName(o.Name))
	switch {
	case !o.Adopt && (err == nil || bucketErr == nil):
		return refuse(phrase.Exists, `"grange run" has used the name %s: choose another one, or adopt that set-up`, o.Name)
	case status.Holder != nil || len(status.Standbys) > 0:
		return refuse(phrase.InUse, `%s still runs: first run "systemctl disable --now grange-run@%[1]s" at each site`,
			o.Name)
	}
	return nil
}

func isNotFound(err error) bool {
	refusal, ok := errors.AsType[*phrase.Error](err)
	return ok && refusal.Kind == phrase.NotFound
}

// startLease lets a lease that exists run again, without the failures of earlier attempts.
func (s *Service) startLease(ctx context.Context, name string) error {
	if err := s.Leases.Start(ctx, name); err != nil && !isNotFound(err) {
		return fmt.Errorf("start the lease: %w", err)
	}
	return nil
}

func checkRepeatable(r *Record, o InstallOptions) error {
	host, err := parseHost(cmp.Or(o.Host, r.Host))
	switch {
	case err != nil:
		return err
	case r.Change != nil && r.Change.Kind == Delete:
		return refuse(phrase.InUse, "the data of %s is being deleted: try again when that has ended", r.Name)
	case r.Installed && !r.Removed:
		return refuse(phrase.Exists, `%s is installed already: see "grange app upgrade", or choose another name`, r.Name)
	case host != r.Host:
		return refuse(phrase.Exists, "%s has data for the host %s: give that host, or delete the data first", r.Name, r.Host)
	}
	return nil
}

func (r *Record) setSecrets(parsed *recipe.Recipe, given map[string]string) error {
	r.generateSecrets(parsed)
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if !slices.Contains(parsed.Secrets, name) {
			return refuse(phrase.Invalid, "the recipe has no secret %.40q; it has: %s", name,
				cmp.Or(strings.Join(parsed.Secrets, ", "), "none"))
		}
		if !adoptedSecret.MatchString(given[name]) {
			return refuse(phrase.Invalid, "the secret %s must be 1 to 256 characters without spaces, quotes or \\", name)
		}
		r.Secrets[name] = given[name]
	}
	return nil
}

// checkRequirements refuses a release that could not start, before anything is changed.
func (s *Service) checkRequirements(
	ctx context.Context, v catalog.View, r *Record, release Release, parsed *recipe.Recipe,
) error {
	addresses, err := s.Node.Addresses(v)
	switch {
	case err != nil:
		return err
	case s.Node.HostURL(r.Host) == "":
		return refuse(phrase.InUse, `applications need the web listener: run "grange setup", or set web.tls_listen`)
	case parsed.Login != nil && addresses.Issuer == "":
		return refuse(phrase.InUse, "%s needs logins: set console.domain first", parsed.Title)
	}
	if err := checkHostIsFree(v, r); err != nil {
		return err
	}
	if _, err := s.routeChanges(v, r, parsed); err != nil {
		return err
	}
	if err := s.checkGroups(ctx, parsed); err != nil {
		return err
	}
	sites := s.enabledSites(ctx)
	if len(sites) == 0 {
		return refuse(phrase.InUse, `no machine runs applications yet: run "sudo grange app enable" on each that should`)
	}
	if name := imageWithoutMachine(release, sites); name != "" {
		return refuse(phrase.InUse, "%s is a local image: give it on the enabled machine that has it", name)
	}
	return nil
}

// checkHostIsFree keeps applications from sharing an origin, and so their cookies, even if their paths differ.
func checkHostIsFree(v catalog.View, r *Record) error {
	others, err := records.List(v)
	for _, other := range others {
		if other.Name != r.Name && other.Host == r.Host && !other.Removed {
			return refuse(phrase.Exists, "the application %s has the host %s: choose another one", other.Name, r.Host)
		}
	}
	return err
}

// imageWithoutMachine names a local image that is not in the store yet, and whose machine is not among the sites.
func imageWithoutMachine(release Release, sites []site) string {
	for _, image := range release.Images {
		isThere := func(one site) bool { return one.ID.String() == image.Node }
		if image.Node != "" && image.Digest == "" && !slices.ContainsFunc(sites, isThere) {
			return image.Name
		}
	}
	return ""
}

func (s *Service) checkGroups(ctx context.Context, parsed *recipe.Recipe) error {
	for _, one := range parsed.Routes {
		for _, group := range one.Login {
			if group == route.Everybody || group == people.Administrators {
				continue
			}
			_, err := s.People.GroupByName(ctx, group)
			if errors.Is(err, people.ErrNotFound) {
				return refuse(phrase.Invalid, `the recipe admits the group %.60q, which does not exist`, group)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// provideDatabase chooses the cluster and the name of the database that a recipe needs. The first holder creates it.
func (s *Service) provideDatabase(ctx context.Context, r *Record, parsed *recipe.Recipe, cluster, name string) error {
	if parsed.Database == nil {
		if cluster != "" || name != "" {
			return refuse(phrase.Invalid, "the recipe has no database")
		}
		return nil
	}
	if r.Database != "" {
		if cmp.Or(cluster, r.Postgres) != r.Postgres || cmp.Or(name, r.Database) != r.Database {
			return refuse(phrase.Exists, "%s has the database %s in the cluster %s already", r.Name, r.Database, r.Postgres)
		}
		return nil
	}
	r.Database = cmp.Or(name, strings.ReplaceAll(r.Name, "-", "_"))
	if !databaseName.MatchString(r.Database) || strings.Contains(r.Database, "__") ||
		strings.HasPrefix(r.Database, "pg_") || slices.Contains(postgresOwnNames, r.Database) {
		return refuse(phrase.Invalid, "%.50q cannot be the name of a database: choose another one", r.Database)
	}
	var err error
	if r.Postgres, err = s.chooseCluster(ctx, cluster); err != nil {
		return err
	}
	others, err := records.List(s.Catalog.View())
	for _, other := range others {
		if other.Name != r.Name && other.Postgres == r.Postgres && other.Database == r.Database {
			return refuse(phrase.Exists, "the application %s has the database %s", other.Name, r.Database)
		}
	}
	return err
}

var postgresOwnNames = []string{"postgres", "template0", "template1", "replicator", "rewinder", "public", "none"}

func (s *Service) chooseCluster(ctx context.Context, wanted string) (string, error) {
	reports, err := s.Postgres.Reports(ctx)
	if err != nil {
		return "", err
	}
	var names []string
	for _, report := range reports {
		if report.Phase != postgres.PhaseRemoved && report.Phase != postgres.PhaseIncomplete {
			names = append(names, report.Name)
		}
	}
	switch {
	case wanted == "" && len(names) == 1:
		return names[0], nil
	case wanted == "" && len(names) > 1 && !slices.Contains(names, defaultPostgres):
		return "", refuse(phrase.Invalid, "choose one of the PostgreSQL clusters: %s", strings.Join(names, ", "))
	}
	wanted = cmp.Or(wanted, defaultPostgres)
	if slices.Contains(names, wanted) {
		return wanted, nil
	}
	if wanted != defaultPostgres {
		return "", refuse(phrase.Invalid, `there is no PostgreSQL cluster %.40q: see "grange postgres status"`, wanted)
	}
	return wanted, s.Postgres.Create(ctx, postgres.CreateOptions{Name: wanted})
}
