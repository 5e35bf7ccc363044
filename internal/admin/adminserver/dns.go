package adminserver

import (
	"net/http"
	"slices"
	"strings"

	"grange/internal/admin"
)

// dns tells which names should lead here: those of the settings, of sites and of routes.
func (s *Server) dns(r *http.Request) (admin.DNS, error) {
	d := admin.DNS{Names: s.o.DNSNames()}
	sites, err := s.o.Sites.All(r.Context(), nil)
	if err != nil {
		return admin.DNS{}, err
	}
	for _, one := range sites {
		for _, domain := range one.Domains {
			d.Names = append(d.Names, admin.DNSName{Name: domain, For: "the site " + one.Bucket.Name})
		}
	}
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return admin.DNS{}, err
	}
	routes, err := ReadRoutes(v)
	if err != nil {
		return admin.DNS{}, err
	}
	for _, one := range routes {
		isListed := func(listed admin.DNSName) bool { return listed.Name == one.Host }
		if one.Path == "" || !slices.ContainsFunc(d.Names, isListed) {
			d.Names = append(d.Names, admin.DNSName{Name: one.Host, For: "another program"})
		}
	}
	if s.o.DNSServices != nil {
		if d.Services, err = s.o.DNSServices(r.Context()); err != nil {
			return admin.DNS{}, err
		}
	}
	slices.SortStableFunc(d.Names, func(a, b admin.DNSName) int { return strings.Compare(a.Name, b.Name) })
	s.o.AddAddresses(&d)
	return d, nil
}
