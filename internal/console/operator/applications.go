package operator

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"grange/internal/admin"
	"grange/internal/apps/application"
	"grange/internal/apps/postgres"
	"grange/internal/lib/panics"
)

// listTimeout is how long the page waits for the lists that need a majority.
const listTimeout = 6 * time.Second

type applicationsPage struct {
	Apps      application.Overview
	Databases []admin.PostgresCluster
	Leases    []admin.Lease
	// Routes leaves out those of the databases, whose members tell the same.
	Routes []admin.TCPRoute
	// AppsUnknown, LeasesUnknown and RoutesUnknown are set if the node cannot read the list now.
	AppsUnknown, LeasesUnknown, RoutesUnknown bool
}

func showApplications(c *request) error {
	var p applicationsPage
	client := c.admin()
	ctx, cancel := context.WithTimeout(c.Ctx, listTimeout)
	defer cancel()
	var readers errgroup.Group
	read := func(list func() error) {
		readers.Go(func() error { return panics.Do("list applications", list) })
	}
	read(func() error {
		list, err := client.PostgresClusters(c.Ctx) // has a timeout of its own, and then says so
		p.Databases = list.Clusters
		return err
	})
	read(func() (err error) {
		p.Apps, err = client.Apps(ctx)
		p.AppsUnknown = err != nil
		return unlessUnavailable(ctx, err)
	})
	read(func() error {
		list, err := client.Leases(ctx)
		p.Leases = list.Leases
		p.LeasesUnknown = err != nil
		return unlessUnavailable(ctx, err)
	})
	read(func() (err error) {
		p.Routes, err = client.TCPRoutes(ctx)
		p.RoutesUnknown = err != nil
		return unlessUnavailable(ctx, err)
	})
	if err := readers.Wait(); err != nil {
		return err
	}
	for _, database := range p.Databases {
		p.Routes = slices.DeleteFunc(p.Routes, func(r admin.TCPRoute) bool {
			return postgres.OwnsRoute(database.Name, r.Name) && len(r.ListenErrors) == 0
		})
	}
	for _, app := range p.Apps.Applications {
		p.Leases = slices.DeleteFunc(p.Leases, func(l admin.Lease) bool { return l.Name == app.Name })
	}
	return c.Show("ops-applications", p)
}

// unlessUnavailable returns err, or nil if it only says that the cluster does not answer.
func unlessUnavailable(ctx context.Context, err error) error {
	if ctx.Err() != nil || errors.Is(err, &admin.Error{Code: admin.Unavailable}) {
		return nil //nolint:nilerr // the page shows the rest
	}
	return err
}
