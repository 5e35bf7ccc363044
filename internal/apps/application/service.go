package application

import (
	"context"
	"fmt"
	"time"

	"grange/internal/apps/lease"
	"grange/internal/apps/postgres"
	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
	"grange/internal/lib/id"
	"grange/internal/lib/phrase"
	"grange/internal/store"
	"grange/internal/web/hostname"
)

// Service is one node's access to all applications. Each change can be repeated after it was interrupted.
type Service struct {
	Store    *store.Store
	Catalog  *catalog.Client
	People   *people.People
	Leases   *lease.Service
	Postgres *postgres.Service
	Node     Node
	// Now is the cluster's time.
	Now func() time.Time
	// ConfirmedNow is the time by which snapshots expire. It is the zero time while the cluster's time is in doubt.
	ConfirmedNow func() time.Time

	agent agentState
	// cleanedFor are the digests that the records named when Monitor last deleted unused images; nil: it
	// never has.
	cleanedFor *[]string
}

// Node is what a Service needs of its node.
type Node interface {
	Self() Peer
	// Peers lists the other nodes that can run applications.
	Peers() []Peer
	Call(ctx context.Context, to id.Node, method string, request []byte) ([]byte, error)
	Addresses(v catalog.View) (Addresses, error)
	// HostURL is where browsers find a route's host, without a final slash; "" if the node serves no routes.
	HostURL(host string) string
	Hostnames() hostname.Registry
	// ServiceAt names the service of this node that listens on a port; "" if none does.
	ServiceAt(port int) string
	// ReloadRoutes makes this node serve changed routes.
	ReloadRoutes(context.Context)
}

// Peer is a node.
type Peer struct {
	ID         id.Node
	Name, Zone string
}

// Addresses are where applications find Grange's services.
type Addresses struct {
	// Issuer is that of OIDC; "": there is none.
	Issuer string
	// MailHost and MailPort are those of submission with STARTTLS, and MailFrom is the address that applications send
	// from. They send no mail unless all three are set.
	MailHost, MailFrom string
	MailPort           int
	// LocalHosts are the host names among these that this node serves on all its machine's addresses. Containers use them
	// there, because many routers pass no connection from inside to their own public address.
	LocalHosts []string
}

func (s *Service) read(ctx context.Context) (catalog.View, error) {
	v, err := s.Catalog.Read(ctx)
	if err != nil {
		return v, fmt.Errorf("read the catalog: %w", err)
	}
	return v, nil
}

func (s *Service) find(ctx context.Context, name string) (catalog.View, *Record, error) {
	v, err := s.read(ctx)
	if err != nil {
		return v, nil, err
	}
	if err := lease.ValidName(name); err != nil {
		return v, nil, err
	}
	r, err := findIn(v, name)
	return v, r, err
}

// update changes an existing record. change may run several times, and may return db.SkipWrite.
func (s *Service) update(ctx context.Context, name string, change func(*Record) error) (*Record, error) {
	if _, _, err := s.find(ctx, name); err != nil {
		return nil, err
	}
	return records.Update(ctx, s.Catalog, name, change)
}

// inStep names the step of an error. A refusal keeps its kind.
func inStep(step string, err error) error {
	if err == nil {
		return nil
	}
	if refusal, ok := phrase.AsRefusal(err); ok {
		return refuse(refusal.Kind, "%s: %v", step, err)
	}
	return fmt.Errorf("%s: %w", step, err)
}
