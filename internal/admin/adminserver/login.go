package adminserver

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"grange/internal/admin"
	"grange/internal/identity/people"
)

// LoginClients is what the API needs of a *people.People for the programs that log people in here.
type LoginClients interface {
	CreateClient(
		ctx context.Context, by people.Actor, s people.ClientSettings, public bool,
	) (*people.Client, string, error)
	Client(ctx context.Context, clientID string) (*people.Client, error)
	Clients(ctx context.Context) ([]*people.Client, error)
	RenewClientSecret(ctx context.Context, by people.Actor, clientID string) (string, error)
	DeleteClient(ctx context.Context, by people.Actor, clientID string) error
}

func (s *Server) toLoginClient(ctx context.Context, c *people.Client) (admin.LoginClient, error) {
	groups, err := s.groupNames(ctx, c.Groups)
	return admin.LoginClient{
		ID: c.ID, Name: c.Name, Created: c.Created, Public: c.Public(), RedirectURIs: c.RedirectURIs,
		PostLogoutRedirectURIs: c.PostLogoutRedirectURIs, BackchannelLogoutURI: c.BackchannelLogoutURI, Groups: groups,
		Consent: c.Consent, Issuer: s.o.PeopleURL(),
	}, err
}

func (s *Server) listLoginClients(r *http.Request) (admin.LoginClientList, error) {
	all, err := s.o.LoginClients.Clients(r.Context())
	if err != nil {
		return admin.LoginClientList{}, err
	}
	l := admin.LoginClientList{Clients: []admin.LoginClient{}}
	for _, c := range all {
		shown, err := s.toLoginClient(r.Context(), c)
		if err != nil {
			return admin.LoginClientList{}, err
		}
		l.Clients = append(l.Clients, shown)
	}
	return l, nil
}

func (s *Server) createLoginClient(r *http.Request, n admin.NewLoginClient) (admin.LoginClient, error) {
	settings := people.ClientSettings{
		Name: n.Name, RedirectURIs: n.RedirectURIs, PostLogoutRedirectURIs: n.PostLogoutRedirectURIs,
		BackchannelLogoutURI: n.BackchannelLogoutURI, Consent: n.Consent,
	}
	if n.Recipe != "" {
		recipe, err := people.RecipeFor(n.Recipe)
		if err != nil {
			return admin.LoginClient{}, invalid("there is no recipe %q", n.Recipe)
		}
		if settings, err = recipe.Settings(n.URL); err != nil {
			return admin.LoginClient{}, err
		}
		settings.Name = cmp.Or(n.Name, settings.Name)
	}
	groups, err := s.groupIDs(r.Context(), n.Groups)
	if err != nil {
		return admin.LoginClient{}, err
	}
	settings.Groups = groups
	c, secret, err := s.o.LoginClients.CreateClient(r.Context(), operator(r), settings, n.Public)
	if err != nil {
		return admin.LoginClient{}, err
	}
	return s.withSecret(r.Context(), c, secret)
}

// withSecret shows a client with its new secret, also in the text of its recipe.
func (s *Server) withSecret(ctx context.Context, c *people.Client, secret string) (admin.LoginClient, error) {
	out, err := s.toLoginClient(ctx, c)
	out.Secret = secret
	if recipe, unknown := people.RecipeFor(c.Recipe); err == nil && unknown == nil {
		out.Where = recipe.Where
		out.Text, err = recipe.Text(c.RecipeURL, out.Issuer, c, secret)
	}
	return out, err
}

// loginClient looks up the client that the path names, by id or name.
func (s *Server) loginClient(r *http.Request) (*people.Client, error) {
	text := r.PathValue("client")
	c, err := s.o.LoginClients.Client(r.Context(), text)
	if !errors.Is(err, people.ErrNotFound) {
		return c, err
	}
	all, err := s.o.LoginClients.Clients(r.Context())
	if err != nil {
		return nil, err
	}
	for _, one := range all {
		if one.Name == text {
			return one, nil
		}
	}
	return nil, &admin.Error{Code: admin.NotFound, Message: "no program " + text + " logs people in here"}
}

func (s *Server) getLoginClient(r *http.Request) (admin.LoginClient, error) {
	c, err := s.loginClient(r)
	if err != nil {
		return admin.LoginClient{}, err
	}
	return s.toLoginClient(r.Context(), c)
}

func (s *Server) renewLoginClient(r *http.Request) (admin.LoginClient, error) {
	c, err := s.loginClient(r)
	if err != nil {
		return admin.LoginClient{}, err
	}
	secret, err := s.o.LoginClients.RenewClientSecret(r.Context(), operator(r), c.ID)
	if err != nil {
		return admin.LoginClient{}, err
	}
	return s.withSecret(r.Context(), c, secret)
}

func (s *Server) deleteLoginClient(r *http.Request) error {
	c, err := s.loginClient(r)
	if err != nil {
		return err
	}
	return s.o.LoginClients.DeleteClient(r.Context(), operator(r), c.ID)
}
