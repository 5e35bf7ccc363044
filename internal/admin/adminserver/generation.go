package adminserver

import (
	"fmt"
	"net/http"

	"grange/internal/admin"
	"grange/internal/identity/people"
)

func (s *Server) generation(r *http.Request) (admin.Generation, error) {
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return admin.Generation{}, err
	}
	present, err := v.Generation()
	if err != nil {
		return admin.Generation{}, fmt.Errorf("read the history generation: %w", err)
	}
	byMaker, err := s.o.Files.DisabledLinks(r.Context())
	if err != nil {
		return admin.Generation{}, fmt.Errorf("count the disabled links: %w", err)
	}
	g := admin.Generation{Number: present.Number, DisabledLinks: map[string]int{}}
	for maker, count := range byMaker {
		if p, err := (people.Snapshot{View: v}).Person(maker); err == nil {
			maker = p.Name
		}
		g.DisabledLinks[maker] += count
	}
	return g, nil
}

func (s *Server) raiseGeneration(r *http.Request) (admin.Generation, error) {
	if err := s.o.RaiseGeneration(r.Context()); err != nil {
		return admin.Generation{}, fmt.Errorf("raise the history generation: %w", err)
	}
	return s.generation(r)
}

func (s *Server) pruneLinks(r *http.Request) (admin.Generation, error) {
	if err := s.o.Files.DeleteDisabledLinks(r.Context()); err != nil {
		return admin.Generation{}, fmt.Errorf("delete the disabled links: %w", err)
	}
	return s.generation(r)
}
