package admin

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"

	"grange/internal/identity/people"
)

// PersonRequest is somebody who asks to become a member.
type PersonRequest struct {
	ID      string    `json:"id"`
	Created time.Time `json:"created"`
	Title   string    `json:"title"` // as people write the name
	Email   string    `json:"email"`
	Words   string    `json:"words,omitempty"` // about oneself
}

// PersonRequestList is all that nobody has answered, the latest first.
type PersonRequestList struct {
	Requests []PersonRequest `json:"requests"`
}

func (s *Server) listPersonRequests(r *http.Request) (any, error) {
	all, err := s.o.People.Requests(r.Context())
	l := PersonRequestList{Requests: []PersonRequest{}}
	for _, one := range all {
		l.Requests = append(l.Requests, PersonRequest{one.ID, one.Created, one.Title, one.Email, one.Words})
	}
	return l, err
}

func (s *Server) approvePersonRequest(r *http.Request) (any, error) {
	i, code, err := s.o.People.ApproveRequest(r.Context(), operator(r), r.PathValue("request"))
	if err != nil {
		return nil, noRequest(err)
	}
	out, err := s.toPersonInvitation(r.Context(), i)
	out.URL = s.o.PeopleURL() + "/join/" + code
	return out, err
}

func (s *Server) dismissPersonRequest(r *http.Request) (any, error) {
	return nil, noRequest(s.o.People.DismissRequest(r.Context(), operator(r), r.PathValue("request")))
}

func noRequest(err error) error {
	if errors.Is(err, people.ErrNotFound) {
		return &Error{Code: NotFound, Message: "there is no such request, or somebody has answered it"}
	}
	return err
}

func personRequestPath(request string) string {
	return "/v1/people-requests/" + url.PathEscape(request)
}

// PersonRequests lists who asks to become a member.
func (c *Client) PersonRequests(ctx context.Context) ([]PersonRequest, error) {
	var l PersonRequestList
	err := c.call(ctx, http.MethodGet, "/v1/people-requests", nil, nil, &l)
	return l.Requests, err
}

// ApprovePersonRequest answers a request with an invitation.
func (c *Client) ApprovePersonRequest(ctx context.Context, request string) (i PersonInvitation, err error) {
	return i, c.call(ctx, http.MethodPost, personRequestPath(request)+"/approve", nil, nil, &i)
}

// DismissPersonRequest forgets a request.
func (c *Client) DismissPersonRequest(ctx context.Context, request string) error {
	return c.call(ctx, http.MethodDelete, personRequestPath(request), nil, nil, nil)
}
