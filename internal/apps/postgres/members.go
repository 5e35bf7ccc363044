package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/lib/phrase"
	"grange/internal/store"
)

// JoinOptions describe the machine that becomes a member.
type JoinOptions struct {
	// Version is the major version of its PostgreSQL.
	Version int `json:"version"`
	// Data is nil if it has no data directory.
	Data *DataDirectory `json:"data,omitempty"`
	// HasDataSetAside says that it still has a directory that got the verdict "set-aside".
	HasDataSetAside bool `json:"has_data_set_aside,omitempty"`
}

// Join makes this node's machine a member, unless it is one, and returns its settings.
func (s *Service) Join(ctx context.Context, name string, o JoinOptions) (SiteSettings, error) {
	site, err := s.LocalSite(ctx)
	if err != nil {
		return SiteSettings{}, err
	}
	if o.Version < minVersion {
		return SiteSettings{}, refusal(phrase.Invalid, "PostgreSQL %d is too old: %d or later is needed", o.Version,
			minVersion)
	}
	var member memberRecord
	c, err := s.update(ctx, name, func(c *clusterRecord) (err error) {
		c.Version = cmp.Or(c.Version, o.Version)
		if c.Version != o.Version {
			return refusal(phrase.Invalid, "%s runs PostgreSQL %d, and this machine has %d: install postgresql-%[2]d",
				name, c.Version, o.Version)
		}
		if err := s.dropDeparted(c, site.Zone); err != nil {
			return err
		}
		member, err = c.addMember(site.Node, site.Zone, time.Now().UTC())
		return err
	})
	if err != nil {
		return SiteSettings{}, err
	}
	if err := s.finishReset(ctx, c); err != nil {
		return SiteSettings{}, fmt.Errorf("reset %s: %w", name, err)
	}
	if err := s.applyRoutes(ctx, name); err != nil {
		return SiteSettings{}, err
	}
	v, err := s.Catalog.Read(ctx)
	if err != nil {
		return SiteSettings{}, fmt.Errorf("read the catalog: %w", err)
	}
	key, err := v.AccessKey(c.AccessKeyID)
	if err != nil {
		return SiteSettings{}, fmt.Errorf("read the access key of %s: %w", name, err)
	}
	bucket, err := c.findBucket(v)
	if err != nil {
		return SiteSettings{}, fmt.Errorf("find the bucket of %s: %w", name, err)
	}
	settings := SiteSettings{
		Cluster: name, Member: member.Name, Site: site, PrimaryPort: c.Port, ServerPort: c.serverPort(),
		APIPort: c.apiPort(), ServerRoutePort: c.serverRoutePort(member.Number), APIRoutePort: c.apiRoutePort(member.Number),
		Bucket: bucket.Name, AccessKeyID: key.ID, SecretAccessKey: key.Secret, Passwords: c.Passwords,
		RetentionDays: c.RetentionDays, Source: c.Source,
	}
	if c.wasReset() {
		if err := s.admitAfterReset(ctx, c, bucket, o, &settings); err != nil {
			return SiteSettings{}, err
		}
	}
	return settings, nil
}

// dropDeparted makes way for a zone's new member if the node of its former one has left. If the nodes of all members
// have, it begins a reset. Other members stay until an operator removes them, since that may relax the replication.
func (s *Service) dropDeparted(c *clusterRecord, zone string) error {
	v := s.Catalog.View() // at least as new as the record
	if err := store.CheckNoRestore(v); err != nil {
		return err
	}
	zones, err := s.NodeZones(v)
	if err != nil {
		return fmt.Errorf("list the nodes: %w", err)
	}
	isPresent := func(m memberRecord) bool {
		_, ok := zones[m.Node]
		return ok
	}
	if len(c.Members) > 0 && !slices.ContainsFunc(c.Members, isPresent) && s.hasFormatSix() {
		c.beginReset()
	}
	c.Members = slices.DeleteFunc(c.Members, func(m memberRecord) bool { return m.Zone == zone && !isPresent(m) })
	return nil
}

func (s *Service) hasFormatSix() bool {
	current, err := s.Catalog.View().Format()
	return err == nil && current >= format.Six
}

// checkStopped fails while Patroni runs on one of the members. One whose node has left does not count.
func (s *Service) checkStopped(ctx context.Context, v catalog.View, c *clusterRecord, members []memberRecord) error {
	bucket, err := c.findBucket(v)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	state, err := s.readPatroni(ctx, bucket, c.Name)
	if err != nil {
		return err
	}
	zones, err := s.NodeZones(v)
	if err != nil {
		return fmt.Errorf("list the nodes: %w", err)
	}
	for _, m := range members {
		_, hasNode := zones[m.Node]
		if _, running := state.members[m.Name]; running && hasNode {
			return refusal(phrase.InUse, "Patroni still runs in zone %q: run \"systemctl disable --now %s\" there, and "+
				"try again in half a minute", m.Zone, UnitName(c.Name))
		}
	}
	return nil
}

// RemoveMember forgets the stopped member of a zone, and removes its routes. Removing the last one resets the cluster.
func (s *Service) RemoveMember(ctx context.Context, name, zone string) error {
	v, c, err := s.find(ctx, name)
	if err != nil {
		return err
	}
	inZone := func(m memberRecord) bool { return m.Zone == zone }
	i := slices.IndexFunc(c.Members, inZone)
	switch {
	case i >= 0:
		err = s.checkStopped(ctx, v, c, c.Members[i:i+1])
	case len(c.Members) > 0 || !c.wasReset(): // else a restore has removed it, or an interrupted call
		err = refusal(phrase.NotFound, "%s has no member in zone %.40q", name, zone)
	}
	if err != nil {
		return err
	}
	c, err = s.update(ctx, name, func(c *clusterRecord) error {
		if len(c.Members) == 1 && inZone(c.Members[0]) && s.hasFormatSix() {
			c.beginReset()
		}
		c.Members = slices.DeleteFunc(c.Members, inZone)
		return nil
	})
	if err != nil {
		return err
	}
	if err := s.finishReset(ctx, c); err != nil {
		return fmt.Errorf("reset %s: %w", name, err)
	}
	return s.applyRoutes(ctx, name)
}
