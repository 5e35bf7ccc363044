package admin

import "time"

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
