package dnsprovider

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/dns/dnsprovider/backend"
	"grange/internal/lib/format"
	"grange/internal/store/db"
)

// Store keeps named values for the whole cluster.
type Store interface {
	// Load returns the latest value and its revision; nil and 0 if there is none. It needs a majority.
	Load(ctx context.Context, name string) (value []byte, revision uint64, err error)
	// Save stores a value, or deletes it if it is nil. It is catalog.ErrConflict if the revision is another one by now.
	Save(ctx context.Context, name string, value []byte, revision uint64) error
	// Each visits the values of all zones as this node knows them.
	Each(visit func(name string, value []byte)) error
}

// CatalogStore is the Store of a cluster. The catalog seals the values, and seals them again when the key is rotated.
type CatalogStore struct{ Catalog *catalog.Client }

// Load implements Store.
func (c CatalogStore) Load(ctx context.Context, name string) ([]byte, uint64, error) {
	view, err := c.Catalog.Read(ctx)
	if err != nil {
		return nil, 0, err
	}
	setting, err := view.Setting(name)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil, 0, nil
	}
	return setting.Value, setting.Revision, err
}

// Save implements Store.
func (c CatalogStore) Save(ctx context.Context, name string, value []byte, revision uint64) error {
	if err := c.Catalog.Allow(ctx, format.Five); err != nil {
		return err
	}
	stored := &value
	if value == nil {
		stored = nil
	}
	_, err := providerSettings.Swap(ctx, c.Catalog, strings.TrimPrefix(name, providerSettings.Prefix), stored, revision)
	return err
}

// Each implements Store.
func (c CatalogStore) Each(visit func(string, []byte)) error {
	return c.Catalog.View().EachSetting(catalog.DNSProviderSettings, func(s catalog.Setting) error {
		visit(s.Name, s.Value)
		return nil
	})
}

// storedZone is all that the cluster knows of one zone. docs/formats/dns-providers.md describes it.
type storedZone struct {
	Zone    string          `json:"zone"`
	Account backend.Account `json:"account"`
	// AppliedIn is the id of the cluster in which a plan was applied. A cluster that is restored from a backup has
	// another id, and must not take the zone away from the original before its operator says so.
	AppliedIn string `json:"applied_in,omitempty"`
	// Generation counts the operator's changes.
	Generation uint64 `json:"generation"`
	Ledger     ledger `json:"ledger"`
	// Writing is set from before the first request of a change until after its last.
	Writing bool        `json:"writing,omitempty"`
	Outcome syncOutcome `json:"outcome"`
}

// syncOutcome is the result of the last sync.
type syncOutcome struct {
	Generation    uint64    `json:"generation"`
	Changed       time.Time `json:"changed,omitzero"`
	Error         string    `json:"error,omitempty"`
	Conflicts     int       `json:"conflicts,omitempty"`
	FirstConflict string    `json:"first_conflict,omitempty"`
	Held          int       `json:"held,omitempty"`
	MinTTL        int       `json:"min_ttl,omitempty"`
}

func settingName(zone string) string {
	if len(catalog.DNSProviderSettings+zone) > catalog.NameMax {
		return fmt.Sprintf("%s~%x", catalog.DNSProviderSettings, sha256.Sum256([]byte(zone)))
	}
	return catalog.DNSProviderSettings + zone
}

// storeTimeout is how long the cluster may take to decide.
const storeTimeout = 10 * time.Second

func (s *Service) load(ctx context.Context, zone string) (*storedZone, uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	value, revision, err := s.o.Store.Load(ctx, settingName(zone))
	if err != nil {
		return nil, 0, fmt.Errorf("read the provider of %s: %w", zone, err)
	}
	if value == nil {
		return nil, 0, fmt.Errorf("%w: %s", ErrNotFound, zone)
	}
	z, err := db.Decode[storedZone](value, "the provider of "+zone)
	return z, revision, err
}

func (s *Service) save(ctx context.Context, z *storedZone, revision uint64) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	if err := s.o.Store.Save(ctx, settingName(z.Zone), db.Encode(z), revision); err != nil {
		return fmt.Errorf("store the provider of %s: %w", z.Zone, err)
	}
	return nil
}

// update changes the stored zone, and starts over if somebody else does meanwhile.
func (s *Service) update(ctx context.Context, zone string, change func(*storedZone) error) error {
	return db.Retry(ctx, func() error {
		z, revision, err := s.load(ctx, zone)
		if err != nil {
			return err
		}
		before := string(db.Encode(z))
		if err := change(z); err != nil {
			return err
		}
		if string(db.Encode(z)) == before {
			return nil
		}
		return s.save(ctx, z, revision)
	})
}

// localZones returns the zones as this node knows them. The error is about those that cannot be read.
func (s *Service) localZones() (zones []*storedZone, err error) {
	var unreadable error
	err = s.o.Store.Each(func(name string, value []byte) {
		z, err := db.Decode[storedZone](value, name)
		if err != nil {
			unreadable = err
			return
		}
		zones = append(zones, z)
	})
	return zones, errors.Join(err, unreadable)
}
