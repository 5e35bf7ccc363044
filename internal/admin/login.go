package admin

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"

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

// LoginClient is a program that has people log in here: a client of OpenID Connect.
type LoginClient struct {
	ID      string    `json:"id"`
	Name    string    `json:"name"`
	Created time.Time `json:"created"`
	Public  bool      `json:"public"` // it has no secret, and uses PKCE
	// RedirectURIs are where browsers return after the login, PostLogoutRedirectURIs after the logout.
	RedirectURIs           []string `json:"redirect_uris"`
	PostLogoutRedirectURIs []string `json:"post_logout_redirect_uris,omitempty"`
	BackchannelLogoutURI   string   `json:"backchannel_logout_uri,omitempty"`
	Groups                 []string `json:"groups"` // names of those who may log in; none: all members
	Consent                bool     `json:"consent"`
	// Issuer is what the program asks for as the provider. Secret and Text are shown once, when the secret is made: Text
	// is what to write in the program, and Where says in which place.
	Issuer string `json:"issuer"`
	Secret string `json:"secret,omitempty"`
	Text   string `json:"text,omitempty"`
	Where  string `json:"where,omitempty"`
}

// LoginClientList is all clients, by name.
type LoginClientList struct {
	Clients []LoginClient `json:"clients"`
}

// NewLoginClient is the body of POST /v1/login-clients.
type NewLoginClient struct {
	// Recipe is that of a known program, whose address is URL. All else follows from it then, but Groups.
	Recipe string `json:"recipe,omitempty"`
	URL    string `json:"url,omitempty"`

	Name                   string   `json:"name,omitempty"`
	RedirectURIs           []string `json:"redirect_uris,omitempty"`
	PostLogoutRedirectURIs []string `json:"post_logout_redirect_uris,omitempty"`
	BackchannelLogoutURI   string   `json:"backchannel_logout_uri,omitempty"`
	Groups                 []string `json:"groups,omitempty"` // names
	Public                 bool     `json:"public,omitempty"`
	Consent                bool     `json:"consent,omitempty"`
}

func (s *Server) toLoginClient(ctx context.Context, c *people.Client) (LoginClient, error) {
	groups, err := s.groupNames(ctx, c.Groups)
	return LoginClient{
		ID: c.ID, Name: c.Name, Created: c.Created, Public: c.Public(), RedirectURIs: c.RedirectURIs,
		PostLogoutRedirectURIs: c.PostLogoutRedirectURIs, BackchannelLogoutURI: c.BackchannelLogoutURI, Groups: groups,
		Consent: c.Consent, Issuer: s.o.PeopleURL(),
	}, err
}

func (s *Server) listLoginClients(r *http.Request) (any, error) {
	all, err := s.o.LoginClients.Clients(r.Context())
	if err != nil {
		return nil, err
	}
	l := LoginClientList{Clients: []LoginClient{}}
	for _, c := range all {
		shown, err := s.toLoginClient(r.Context(), c)
		if err != nil {
			return nil, err
		}
		l.Clients = append(l.Clients, shown)
	}
	return l, nil
}

func (s *Server) createLoginClient(r *http.Request) (any, error) {
	n, err := body[NewLoginClient](r)
	if err != nil {
		return nil, err
	}
	settings := people.ClientSettings{
		Name: n.Name, RedirectURIs: n.RedirectURIs, PostLogoutRedirectURIs: n.PostLogoutRedirectURIs,
		BackchannelLogoutURI: n.BackchannelLogoutURI, Consent: n.Consent,
	}
	if n.Recipe != "" {
		recipe, err := people.RecipeFor(n.Recipe)
		if err != nil {
			return nil, invalid("there is no recipe %q", n.Recipe)
		}
		if settings, err = recipe.Settings(n.URL); err != nil {
			return nil, err
		}
		settings.Name = cmp.Or(n.Name, settings.Name)
	}
	if settings.Groups, err = s.groupIDs(r.Context(), n.Groups); err != nil {
		return nil, err
	}
	c, secret, err := s.o.LoginClients.CreateClient(r.Context(), operator(r), settings, n.Public)
	if err != nil {
		return nil, err
	}
	return s.withSecret(r.Context(), c, secret)
}

// withSecret shows a client with its new secret, also in the text of its recipe.
func (s *Server) withSecret(ctx context.Context, c *people.Client, secret string) (LoginClient, error) {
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
	return nil, &Error{Code: NotFound, Message: "no program " + text + " logs people in here"}
}

func (s *Server) getLoginClient(r *http.Request) (any, error) {
	c, err := s.loginClient(r)
	if err != nil {
		return nil, err
	}
	return s.toLoginClient(r.Context(), c)
}

func (s *Server) renewLoginClient(r *http.Request) (any, error) {
	c, err := s.loginClient(r)
	if err != nil {
		return nil, err
	}
	secret, err := s.o.LoginClients.RenewClientSecret(r.Context(), operator(r), c.ID)
	if err != nil {
		return nil, err
	}
	return s.withSecret(r.Context(), c, secret)
}

func (s *Server) deleteLoginClient(r *http.Request) (any, error) {
	c, err := s.loginClient(r)
	if err != nil {
		return nil, err
	}
	return nil, s.o.LoginClients.DeleteClient(r.Context(), operator(r), c.ID)
}

func loginClientPath(client string) string { return "/v1/login-clients/" + url.PathEscape(client) }

// CreateLoginClient lets a program log people in here.
func (c *Client) CreateLoginClient(ctx context.Context, n NewLoginClient) (l LoginClient, err error) {
	return l, c.call(ctx, http.MethodPost, "/v1/login-clients", nil, n, &l)
}

// LoginClients lists the programs that log people in here.
func (c *Client) LoginClients(ctx context.Context) ([]LoginClient, error) {
	var l LoginClientList
	err := c.call(ctx, http.MethodGet, "/v1/login-clients", nil, nil, &l)
	return l.Clients, err
}

// LoginClient looks one up by id or name.
func (c *Client) LoginClient(ctx context.Context, client string) (l LoginClient, err error) {
	return l, c.call(ctx, http.MethodGet, loginClientPath(client), nil, nil, &l)
}

// RenewLoginClient draws another secret for a program; the one before holds no more.
func (c *Client) RenewLoginClient(ctx context.Context, client string) (l LoginClient, err error) {
	return l, c.call(ctx, http.MethodPost, loginClientPath(client)+"/secret", nil, nil, &l)
}

// DeleteLoginClient ends all that a program may do.
func (c *Client) DeleteLoginClient(ctx context.Context, client string) error {
	return c.call(ctx, http.MethodDelete, loginClientPath(client), nil, nil, nil)
}
