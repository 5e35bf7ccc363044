package people

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/store/db"
)

// Client is a program that has members log in here: a client of OpenID Connect. Whoever asks for one with the id of a
// client that was deleted finds none, on any node.
type Client struct {
	ID      string    `json:"id"`
	Created time.Time `json:"created"`
	// Secret is the hash of what the client proves itself with. A public one has none: it runs where others can read it,
	// in browsers and on phones, and has to use PKCE.
	Secret []byte `json:"secret,omitempty"`
	ClientSettings

	revision uint64
}

// ClientSettings are what an administrator says of a client.
type ClientSettings struct {
	Name string `json:"name"` // for people
	// RedirectURIs are where a browser may be sent after the login, letter by letter.
	RedirectURIs []string `json:"redirect_uris"`
	// PostLogoutRedirectURIs are the same after the logout.
	PostLogoutRedirectURIs []string `json:"post_logout_redirect_uris,omitempty"`
	// BackchannelLogoutURI is where the client wants to be told that somebody has logged out; empty: nowhere.
	BackchannelLogoutURI string `json:"backchannel_logout_uri,omitempty"`
	// Groups are the ids of those whose members may log in to the client; none: all members may.
	Groups []string `json:"groups,omitempty"`
	// Consent: people are asked before the client learns who they are. It is for clients of others.
	Consent bool `json:"consent,omitempty"`
	// Recipe is the id of the one that it was made by, and RecipeURL the address of the program then; empty: none.
	Recipe    string `json:"recipe,omitempty"`
	RecipeURL string `json:"recipe_url,omitempty"`
}

const (
	uriMax  = 500 // characters
	urisMax = 20
)

// Public tells whether the client has no secret.
func (c *Client) Public() bool { return len(c.Secret) == 0 }

// Opens tells whether a secret is that of the client.
func (c *Client) Opens(secret string) bool {
	sum := sha256.Sum256([]byte(secret))
	return !c.Public() && subtle.ConstantTimeCompare(sum[:], c.Secret) == 1
}

// Admits tells whether a person may log in to the client.
func (c *Client) Admits(p *Person) bool {
	return p.State == Active && (len(c.Groups) == 0 || slices.ContainsFunc(c.Groups, p.Belongs))
}

// RedirectsTo tells whether a browser may be sent to the URI after the login.
func (c *Client) RedirectsTo(uri string) bool { return c.knows(c.RedirectURIs, uri) }

// LogsOutTo tells the same for after the logout.
func (c *Client) LogsOutTo(uri string) bool { return c.knows(c.PostLogoutRedirectURIs, uri) }

// knows compares letter by letter, since every other comparison has been got round (RFC 9700, 4.1). Only the port is
// free for programs that listen on the loopback interface, since they take the one that they get (RFC 8252, 7.3).
func (c *Client) knows(uris []string, uri string) bool {
	return slices.ContainsFunc(uris, func(own string) bool {
		return own == uri || c.Public() && withoutPort(own) == withoutPort(uri) && withoutPort(uri) != ""
	})
}

// withoutPort is a URI of the loopback interface without its port; "" for any other.
func withoutPort(uri string) string {
	u, err := url.Parse(uri)
	if err != nil || u.Scheme != "http" || u.User != nil || !isLoopback(u.Hostname()) || u.String() != uri {
		return ""
	}
	u.Host = u.Hostname()
	return u.String()
}

func isLoopback(host string) bool {
	a, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && a.IsLoopback()
}

// check checks what an administrator says of a client.
func (s *ClientSettings) check(public bool) error {
	if err := checkTexts(s.Name); err != nil {
		return err
	}
	if strings.TrimSpace(s.Name) == "" {
		return refuse(TextInvalid, "a client needs a name that people know it by")
	}
	if len(s.RedirectURIs) == 0 {
		return refuse(AddressInvalid, "a client needs an address to which browsers return after the login")
	}
	if len(s.RedirectURIs)+len(s.PostLogoutRedirectURIs) > urisMax {
		return refuse(TooMany, "a client has at most %d addresses", urisMax)
	}
	for _, uri := range slices.Concat(s.RedirectURIs, s.PostLogoutRedirectURIs) {
		if err := checkURI(uri, public); err != nil {
			return err
		}
	}
	if s.BackchannelLogoutURI == "" {
		return nil
	}
	return checkURI(s.BackchannelLogoutURI, false)
}

// checkURI checks an address of a client. A public one has nothing but its address to show who it is, so that must be
// one that nobody on the way can have: HTTPS, the own machine, or a scheme that is a domain backwards (RFC 8252, 7.1).
func checkURI(uri string, public bool) error {
	u, err := url.Parse(uri)
	strange := strings.ContainsFunc(uri, func(r rune) bool {
		return r <= ' ' || r >= 0x7f || strings.ContainsRune("#\"<>\\^`{|}", r)
	})
	if err != nil || strange || len(uri) > uriMax || u.User != nil {
		return refuse(AddressInvalid, "an address of a client is like https://cloud.example.org/login, without a #")
	}
	switch {
	case u.Scheme == "https" && u.Host != "", u.Scheme == "http" && isLoopback(u.Hostname()):
		return nil
	case u.Scheme == "http" && u.Host != "" && !public:
		return nil // the client has a secret, which a code is worth nothing without (RFC 6749, 3.1.2.1)
	case public && strings.Contains(u.Scheme, "."):
		return nil
	default:
		return refuse(AddressInvalid, "the address %s does not begin with https://", uri)
	}
}

// newClientSecret draws a secret, and its hash. It is long and random, so that a plain hash does.
func newClientSecret() (text string, hash []byte) {
	text = base64.RawURLEncoding.EncodeToString(random(32))
	sum := sha256.Sum256([]byte(text))
	return text, sum[:]
}

// CreateClient makes a client, and gives its secret, which is shown once. A public client has none.
func (s *People) CreateClient(
	ctx context.Context, by Actor, settings ClientSettings, public bool,
) (c *Client, secret string, err error) {
	c = &Client{ID: newID(), ClientSettings: settings}
	if err := settings.check(public); err != nil {
		return nil, "", err
	}
	if !public {
		secret, c.Secret = newClientSecret()
	}
	err = s.change(ctx, by, func(e *edit) error {
		if _, err := loadClient(e.View, c.ID); err == nil {
			return nil // it was made, and nobody was told
		}
		if err := e.groupsExist(settings.Groups); err != nil {
			return err
		}
		c.Created = e.now
		e.write(clientSetting.Change(c.ID, c, 0))
		e.note(audit.Entry{Action: audit.ClientCreated, Name: c.Name, Detail: c.ID})
		return nil
	})
	return c, secret, err
}

// UpdateClient changes what is said of a client.
func (s *People) UpdateClient(
	ctx context.Context, by Actor, clientID string, change func(*ClientSettings),
) (*Client, error) {
	return s.changeClient(ctx, by, clientID, func(e *edit, c *Client) error {
		change(&c.ClientSettings)
		if err := c.check(c.Public()); err != nil {
			return err
		}
		return e.groupsExist(c.Groups)
	})
}

// RenewClientSecret gives a client another secret. The one before holds no more.
func (s *People) RenewClientSecret(ctx context.Context, by Actor, clientID string) (secret string, err error) {
	secret, hash := newClientSecret()
	_, err = s.changeClient(ctx, by, clientID, func(_ *edit, c *Client) error {
		if c.Public() {
			return refuse(NotNow, "%s is a public client, and has no secret", c.Name)
		}
		c.Secret = hash
		return nil
	})
	return secret, err
}

func (s *People) changeClient(
	ctx context.Context, by Actor, clientID string, f func(*edit, *Client) error,
) (c *Client, err error) {
	err = s.change(ctx, by, func(e *edit) error {
		if c, err = loadClient(e.View, clientID); err != nil {
			return err
		}
		if err := f(e, c); err != nil {
			return err
		}
		e.write(clientSetting.Change(c.ID, c, c.revision))
		e.note(audit.Entry{Action: audit.ClientChanged, Name: c.Name, Detail: c.ID})
		return nil
	})
	return c, err
}

// DeleteClient ends all that a client may do, on all nodes.
func (s *People) DeleteClient(ctx context.Context, by Actor, clientID string) error {
	return s.change(ctx, by, func(e *edit) error {
		c, err := loadClient(e.View, clientID)
		if err != nil {
			return err
		}
		e.write(clientSetting.Change(c.ID, nil, c.revision))
		e.note(audit.Entry{Action: audit.ClientDeleted, Name: c.Name, Detail: c.ID})
		return nil
	})
}

var clientSetting = db.Setting[Client]{Prefix: catalog.PeopleSettings + "client/"}

func loadClient(v catalog.View, clientID string) (*Client, error) {
	if !isID(clientID) {
		return nil, ErrNotFound
	}
	c, revision, err := load(v, clientSetting, clientID)
	if err == nil {
		c.revision = revision
	}
	return c, err
}

// Client looks a client up by id.
func (s *People) Client(ctx context.Context, clientID string) (*Client, error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	return loadClient(v, clientID)
}

// Clients lists all of them, by name.
func (s *People) Clients(ctx context.Context) (clients []*Client, err error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	err = clientSetting.Scan(v, "", func(row db.Row[Client]) error {
		row.Value.revision = row.Revision
		clients = append(clients, row.Value)
		return nil
	})
	slices.SortFunc(clients, func(a, b *Client) int { return strings.Compare(a.Name+a.ID, b.Name+b.ID) })
	return clients, err
}
