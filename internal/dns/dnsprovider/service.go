package dnsprovider

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libdns/libdns"
	"github.com/miekg/dns"
	"golang.org/x/net/idna"

	"grange/internal/cluster/catalog"
	"grange/internal/dns/dnsprovider/backend"
	"grange/internal/lib/lru"
	"grange/internal/store/db"
)

// Errors whose texts are for operators.
var (
	ErrInvalid  = errors.New("the request is not valid")
	ErrExists   = errors.New("the zone has a DNS provider already")
	ErrNotFound = errors.New("the zone has no DNS provider")
	ErrProvider = errors.New("cannot read the zone")
)

const maxZones = 32

// Options are the parts of a Service. All but Transport and Synced are needed.
type Options struct {
	Store Store
	// Cluster is the cluster's id.
	Cluster string
	// Records returns the records that the cluster wants at or below a domain, without I/O.
	Records func(ctx context.Context, origin string) ([]dns.RR, error)
	// IsNameServer tells whether a host, in lower case without the final dot, is one of the cluster's name servers.
	IsNameServer func(host string) bool
	// IsWriter tells whether this node is the one that changes the zones.
	IsWriter func() bool
	// Transport carries the requests to the providers; nil is the default.
	Transport http.RoundTripper
	// Synced is called after each sync, with the number of records that it was to change.
	Synced func(zone string, changes int, err error)
	Logger *slog.Logger
}

// Service manages the zones at providers. Make it with New.
type Service struct {
	o  Options
	mu struct {
		sync.Mutex
		clients lru.Cache[backend.Account, *backend.Client] // zones of one account share its rate limits
		busy    map[string]chan struct{}                    // by zone; closed when the zone is free
	}
}

// New makes the service. Nothing is changed at a provider before Run.
func New(o Options) *Service {
	s := &Service{o: o}
	s.mu.clients.MaxCost = 2 * maxZones // with room for credentials that were refused or replaced
	s.mu.busy = map[string]chan struct{}{}
	return s
}

// ZoneSettings are what an operator says of a zone.
type ZoneSettings struct {
	Zone string `json:"zone"`
	backend.Account
	// Replace gives new credentials or a new endpoint to a zone that is at this provider already.
	Replace bool `json:"replace,omitempty"`
}

// SyncState says how a zone is.
type SyncState string

// The states.
const (
	NotApplied SyncState = "not-applied" // nothing is written
	Syncing    SyncState = "syncing"     // the operator's last change has not been carried out yet
	InSync     SyncState = "in-sync"
	InConflict SyncState = "conflict"
	Failing    SyncState = "failing"
)

// ZoneStatus describes a zone, without its credentials.
type ZoneStatus struct {
	Zone     string       `json:"zone"`
	Kind     backend.Kind `json:"kind"`
	Endpoint string       `json:"endpoint,omitempty"`
	State    SyncState    `json:"state"`
	// Changed is when records were last written.
	Changed       time.Time `json:"changed,omitzero"`
	Error         string    `json:"error,omitempty"`
	Conflicts     int       `json:"conflicts"`
	FirstConflict string    `json:"first_conflict,omitempty"`
	Held          int       `json:"held"`
	// MinTTL is the provider's minimum, in seconds.
	MinTTL int `json:"min_ttl"`
}

// HasFailover tells whether the provider's TTLs are short enough to lead visitors away from a failed site.
func (z *ZoneStatus) HasFailover() bool {
	return z.Kind.IsGlue() || time.Duration(z.MinTTL)*time.Second <= maxFailoverTTL
}

func (s *Service) status(z *storedZone) ZoneStatus {
	o := z.Outcome
	status := ZoneStatus{
		Zone: z.Zone, Kind: z.Account.Kind, Endpoint: z.Account.Endpoint, Changed: o.Changed, MinTTL: o.MinTTL,
	}
	switch {
	case !s.isApplied(z):
		status.State = NotApplied
		return status
	case o.Generation != z.Generation:
		status.State = Syncing
		return status
	case o.Error != "":
		status.State = Failing
	case o.Conflicts > 0:
		status.State = InConflict
	default:
		status.State = InSync
	}
	status.Error = o.Error
	status.Conflicts = o.Conflicts
	status.FirstConflict = o.FirstConflict
	status.Held = o.Held
	return status
}

func (s *Service) isApplied(z *storedZone) bool { return z.AppliedIn == s.o.Cluster }

// List returns the zones by name, from the local replica.
func (s *Service) List() ([]ZoneStatus, error) {
	zones, err := s.localZones()
	all := make([]ZoneStatus, len(zones))
	for i, z := range zones {
		all[i] = s.status(z)
	}
	return all, err
}

// catchUpTimeout is how long Latest waits for a majority.
const catchUpTimeout = 3 * time.Second

// Latest is List with all acknowledged changes, if a majority can be reached.
func (s *Service) Latest(ctx context.Context) ([]ZoneStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	_, _, _ = s.o.Store.Load(ctx, catalog.DNSProviderSettings) // brings the local replica up to date
	return s.List()
}

// Covers tells whether the cluster's records for a name are published through a provider; for the empty name, whether
// any are. It reads the local replica.
func (s *Service) Covers(name string) bool {
	zones, _ := s.localZones() // a zone that cannot be read is not written either
	return slices.ContainsFunc(zones, func(z *storedZone) bool {
		return s.isApplied(z) && !z.Account.Kind.IsGlue() && (name == "" || dns.IsSubDomain(z.Zone+".", dns.Fqdn(name)))
	})
}

var zonePattern = regexp.MustCompile(`^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)+[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)

const maxZoneBytes = 253

func parseZone(name string) (string, error) {
	zone, err := idna.Lookup.ToASCII(strings.TrimSuffix(name, "."))
	if err != nil || len(zone) > maxZoneBytes || !zonePattern.MatchString(zone) {
		return "", fmt.Errorf("%w: write the zone as example.org", ErrInvalid)
	}
	return zone, nil
}

// Add stores a zone's credentials if the zone can be read with them, and returns its plan. It writes no record.
func (s *Service) Add(ctx context.Context, settings ZoneSettings) (*ZonePlan, error) {
	zone, err := parseZone(settings.Zone)
	if err != nil {
		return nil, err
	}
	z, _, err := s.load(ctx, zone)
	switch {
	case errors.Is(err, ErrNotFound) && !settings.Replace:
		zones, _ := s.localZones() // those that cannot be read take no requests
		if len(zones) >= maxZones {
			return nil, fmt.Errorf("%w: %d zones have a provider already", ErrInvalid, len(zones))
		}
		z = &storedZone{Zone: zone}
	case err != nil:
		return nil, err
	case !settings.Replace:
		return nil, fmt.Errorf("%w: replace its credentials, or remove it first", ErrExists)
	case z.Account.Kind != settings.Kind:
		return nil, fmt.Errorf("%w, %s: remove that first", ErrExists, z.Account.Kind)
	case settings.Endpoint == "":
		settings.Endpoint = z.Account.Endpoint
	}
	z.Account = settings.Account
	plan, err := s.dryRun(ctx, z, PlanChoices{})
	if err != nil {
		return nil, err
	}
	if settings.Replace {
		err = s.update(ctx, zone, func(z *storedZone) error {
			z.Account = settings.Account
			z.Generation++
			return nil
		})
		return &plan.ZonePlan, err
	}
	err = s.save(ctx, z, 0)
	if errors.Is(err, catalog.ErrConflict) {
		return nil, ErrExists
	}
	return &plan.ZonePlan, err
}

// Plan returns what Apply would do with the same choices.
func (s *Service) Plan(ctx context.Context, zone string, choices PlanChoices) (*ZonePlan, error) {
	_, plan, err := s.planStored(ctx, zone, choices)
	if err != nil {
		return nil, err
	}
	return &plan.ZonePlan, nil
}

// Apply takes over the records that the plan names, and lets the writer keep the zone current from now on. The zone's
// state is Syncing until the writer has carried the plan out.
func (s *Service) Apply(ctx context.Context, zone string, choices PlanChoices) (*ZonePlan, error) {
	planned, plan, err := s.planStored(ctx, zone, choices)
	if err != nil {
		return nil, err
	}
	err = s.update(ctx, planned.Zone, func(z *storedZone) error {
		if z.Account != planned.Account {
			return fmt.Errorf("%w: the zone's provider was changed meanwhile", ErrInvalid)
		}
		ledger, err := z.Ledger.next(slices.Concat(z.Ledger.Owned, plan.claimed), time.Now())
		if err != nil {
			return fmt.Errorf("%w: %w", ErrInvalid, err)
		}
		ledger.Released = append(ledger.Released, plan.released...)
		ledger.Released = ledger.Released[:min(len(ledger.Released), maxRetiredRecords)] // the rest stays held
		z.Ledger = ledger
		z.AppliedIn = s.o.Cluster
		z.Generation++
		return nil
	})
	return &plan.ZonePlan, err
}

// Remove forgets a zone, its credentials and its ledger. The records stay at the provider.
func (s *Service) Remove(ctx context.Context, zone string) error {
	zone, err := parseZone(zone)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	return db.Retry(ctx, func() error {
		value, revision, err := s.o.Store.Load(ctx, settingName(zone))
		if err != nil {
			return fmt.Errorf("read the provider of %s: %w", zone, err)
		}
		if value == nil {
			return fmt.Errorf("%w: %s", ErrNotFound, zone)
		}
		return s.o.Store.Save(ctx, settingName(zone), nil, revision)
	})
}

func (s *Service) planStored(ctx context.Context, zone string, choices PlanChoices) (*storedZone, *syncPlan, error) {
	zone, err := parseZone(zone)
	if err != nil {
		return nil, nil, err
	}
	z, _, err := s.load(ctx, zone)
	if err != nil {
		return nil, nil, err
	}
	plan, err := s.dryRun(ctx, z, choices)
	return z, plan, err
}

// dryRunTimeout leaves the admin client, which waits two minutes, time for the catalog.
const dryRunTimeout = 90 * time.Second

func (s *Service) dryRun(ctx context.Context, z *storedZone, choices PlanChoices) (*syncPlan, error) {
	ctx, cancel := context.WithTimeout(ctx, dryRunTimeout)
	defer cancel()
	client, err := s.client(z.Account)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	unlock, err := s.lockZone(ctx, z.Zone)
	if err != nil {
		return nil, err
	}
	defer unlock()
	input, err := s.gather(ctx, client, z)
	if err != nil {
		return nil, err
	}
	input.choices = &choices
	return makePlan(input)
}

// gather reads what a plan depends on. The wanted records come last, because the provider may be slow.
func (s *Service) gather(ctx context.Context, client *backend.Client, z *storedZone) (in planInput, err error) {
	if in.limits, err = client.Limits(ctx, z.Zone); err != nil {
		return in, fmt.Errorf("%w: %w", ErrProvider, err)
	}
	live, err := client.GetRecords(ctx, z.Zone)
	if err != nil {
		return in, fmt.Errorf("%w: %w", ErrProvider, err)
	}
	for _, r := range live {
		in.live = append(in.live, r.RR())
	}
	in.zone = z.Zone
	in.ledger = z.Ledger
	in.now = time.Now()
	in.wanted, err = s.wanted(ctx, z)
	if z.Account.Kind.IsGlue() {
		for i := range in.wanted {
			in.wanted[i].TTL = in.limits.MinTTL
		}
	}
	return in, err
}

// wanted returns the cluster's records for a zone, sorted.
func (s *Service) wanted(ctx context.Context, z *storedZone) (records []libdns.RR, err error) {
	all, err := s.o.Records(ctx, z.Zone)
	if err != nil {
		return nil, fmt.Errorf("compute the records of %s: %w", z.Zone, err)
	}
	for _, rr := range all {
		if !dns.IsSubDomain(z.Zone+".", rr.Header().Name) {
			continue
		}
		r := backend.FromDNS(rr, z.Zone)
		if !z.Account.Kind.IsGlue() || isAddress(r) && s.o.IsNameServer(libdns.AbsoluteName(r.Name, z.Zone)) {
			records = append(records, r)
		}
	}
	slices.SortFunc(records, compareRecords)
	return records, nil
}

func (s *Service) client(account backend.Account) (*backend.Client, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if client, ok := s.mu.clients.Get(account); ok {
		return client, nil
	}
	client, err := backend.New(account, s.o.Transport)
	if err != nil {
		return nil, err
	}
	s.mu.clients.Put(account, client)
	return client, nil
}

// lockZone keeps a dry run from reading a zone between a sync's read and its writes, which would hide from the client
// that the zone has changed since the sync read it.
func (s *Service) lockZone(ctx context.Context, zone string) (unlock func(), err error) {
	for {
		s.mu.Lock()
		free, busy := s.mu.busy[zone]
		if !busy {
			free = make(chan struct{})
			s.mu.busy[zone] = free
		}
		s.mu.Unlock()
		if !busy {
			return func() {
				s.mu.Lock()
				defer s.mu.Unlock()
				delete(s.mu.busy, zone)
				close(free)
			}, nil
		}
		select {
		case <-free:
		case <-ctx.Done():
			return nil, fmt.Errorf("wait for the sync of %s: %w", zone, ctx.Err())
		}
	}
}
