package adminserver

import (
	"errors"
	"net/http"

	"grange/internal/admin"
	"grange/internal/identity/people"
)

func (s *Server) listPersonRequests(r *http.Request) (admin.PersonRequestList, error) {
	all, err := s.o.People.Requests(r.Context())
	l := admin.PersonRequestList{Requests: []admin.PersonRequest{}}
	for _, one := range all {
		l.Requests = append(l.Requests, admin.PersonRequest{
			ID: one.ID, Created: one.Created, Title: one.Title, Email: one.Email, Words: one.Words,
		})
	}
	return l, err
}

func (s *Server) approvePersonRequest(r *http.Request) (admin.PersonInvitation, error) {
	i, code, err := s.o.People.ApproveRequest(r.Context(), operator(r), r.PathValue("request"))
	if err != nil {
		return admin.PersonInvitation{}, noRequest(err)
	}
	out, err := s.toPersonInvitation(r.Context(), i)
	out.URL = s.o.PeopleURL() + "/join/" + code
	return out, err
}

func (s *Server) dismissPersonRequest(r *http.Request) error {
	return noRequest(s.o.People.DismissRequest(r.Context(), operator(r), r.PathValue("request")))
}

func noRequest(err error) error {
	if errors.Is(err, people.ErrNotFound) {
		return &admin.Error{Code: admin.NotFound, Message: "there is no such request, or somebody has answered it"}
	}
	return err
}
