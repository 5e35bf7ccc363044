// Package mailboxes moves mail into a cluster, for all accounts of an IMAP server or of a tree of Maildirs, with Sieve
// scripts and aliases, and steers the gradual cut-over. It also exports mail as Maildirs.
//
// The cluster keeps a ledger of what was copied (see mailbox.Importer). For each account a run lists the source and the
// ledgers, copies what is missing, and then applies flag changes and expunges.
package mailboxes

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"grange/internal/migrate"
)

// loginPlaceholder stands for an account's login name in the paths and in the login of a Config.
const loginPlaceholder = "{login}"

// The values of Config.Deletions.
const (
	deleteGuarded = "guarded"
	deleteAll     = "all"
	deleteNone    = "none"
)

// Config is a [[mail]] table of a plan.
type Config struct {
	// URL is that of an IMAP server: imaps://host or imap://host.
	URL          string `toml:"url,omitempty"`
	MasterUser   string `toml:"master_user,omitempty"`
	PasswordFile string `toml:"password_file,omitempty"`
	// MasterSeparator has the client log in as "user*master". Without it, the user is the authorization identity of SASL
	// PLAIN.
	MasterSeparator string `toml:"master_separator,omitempty"`
	// Login is the user name at the server, such as "{login}@example.org". Default: "{login}".
	Login string `toml:"login,omitempty"`
	migrate.Security

	// Maildir is the path of each account's Maildir, such as "/var/vmail/{login}/Maildir".
	Maildir string `toml:"maildir,omitempty"`

	// Sieve is sieve://host for ManageSieve, or the path of each account's directory of scripts.
	Sieve string `toml:"sieve,omitempty"`
	// SieveActive is the path of the link to the active script. Default: .dovecot.sieve beside that directory.
	SieveActive string `toml:"sieve_active,omitempty"`

	// Aliases is a file in the format of Postfix's virtual(5).
	Aliases string `toml:"aliases,omitempty"`
	// ForwardOnly lists aliases that are not to become a person's own, so that they can change hands.
	ForwardOnly []string `toml:"forward_only,omitempty"`

	// Only and Skip choose among the accounts, by login name.
	Only []string `toml:"only,omitempty"`
	Skip []string `toml:"skip,omitempty"`
	// People and Groups give accounts, by login name, to a person of another name or to a group.
	People map[string]string `toml:"people,omitempty"`
	Groups map[string]string `toml:"groups,omitempty"`

	// Deletions says whether mail that was deleted at the source is deleted here: "guarded" (default), "all" or "none".
	Deletions string `toml:"deletions,omitempty"`
	// Parallel is how many accounts are moved at a time. Default: 4.
	Parallel int `toml:"parallel,omitempty"`

	Cutover *CutoverConfig `toml:"cutover,omitempty"`
}

// CutoverConfig has the cluster pass mail on to the old server for all who are not switched yet.
type CutoverConfig struct {
	Domains []string `toml:"domains"`
	// OldServer takes that mail: smtp://host, on port 25 unless another is given.
	OldServer string `toml:"old_server"`
	// Switched are the accounts, by login name, whose mail is delivered here; "*" stands for all.
	Switched []string `toml:"switched,omitempty"`
	// Finished switches everybody, and ends the cut-over.
	Finished bool `toml:"finished,omitempty"`
}

const (
	defaultParallel = 4
	maxParallel     = 32
)

// server is an IMAP or ManageSieve server with the master user's credentials.
type server struct {
	host, port string
	// implicitTLS is false for STARTTLS.
	implicitTLS bool
	tls         *tls.Config
	security    migrate.Security

	master, password, separator string
}

// New checks an entry of a plan.
func New(c Config, base migrate.Base) (migrate.Source, error) {
	c.Login = cmp.Or(c.Login, loginPlaceholder)
	c.Deletions = cmp.Or(c.Deletions, deleteGuarded)
	c.Parallel = cmp.Or(c.Parallel, defaultParallel)
	if err := c.check(); err != nil {
		return nil, err
	}
	s := &source{Config: c, base: base}
	var err error
	if c.URL != "" {
		s.imap, err = c.server(base, c.URL, map[string]string{"imap": "143", "imaps": "993"})
		if err != nil {
			return nil, fmt.Errorf("url: %w", err)
		}
	}
	if strings.Contains(c.Sieve, "://") {
		s.manageSieve, err = c.server(base, c.Sieve, map[string]string{"sieve": "4190"})
		if err != nil {
			return nil, fmt.Errorf("sieve: %w", err)
		}
	}
	if c.Cutover != nil {
		s.oldServer, err = c.Cutover.serverURL()
	}
	return s, err
}

func (c *Config) check() error {
	hasMailboxes := c.URL != "" || c.Maildir != ""
	switch {
	case c.URL != "" && c.Maildir != "":
		return errors.New("give url or maildir, not both")
	case !hasMailboxes && (c.Aliases == "" || c.Sieve != "" || c.Cutover != nil):
		return errors.New("give the url of an IMAP server, or the path of the Maildirs in maildir")
	case !slices.Contains([]string{deleteGuarded, deleteAll, deleteNone}, c.Deletions):
		return fmt.Errorf("deletions is %q, %q or %q", deleteGuarded, deleteAll, deleteNone)
	case len(c.Only) > 0 && c.Cutover != nil && c.Cutover.Finished:
		return errors.New("finished switches everybody, so it cannot go with only")
	case c.Parallel < 1 || c.Parallel > maxParallel:
		return fmt.Errorf("parallel is 1 to %d", maxParallel)
	}
	templates := [][2]string{{"login", c.Login}, {"maildir", c.Maildir}, {"sieve_active", c.SieveActive}}
	if !strings.Contains(c.Sieve, "://") {
		templates = append(templates, [2]string{"sieve", c.Sieve})
	}
	for _, t := range templates {
		if t[1] != "" && strings.Count(t[1], loginPlaceholder) != 1 {
			return fmt.Errorf("%s needs %s once, which stands for each account's login name", t[0], loginPlaceholder)
		}
	}
	return nil
}

// server reads a URL. ports has the default port of each scheme that is allowed.
func (c *Config) server(base migrate.Base, address string, ports map[string]string) (*server, error) {
	u, err := url.Parse(address)
	if err != nil || ports[u.Scheme] == "" || u.Hostname() == "" || u.User != nil || strings.Trim(u.Path, "/") != "" {
		if ports["sieve"] != "" {
			return nil, errors.New("write it as sieve://host, without a user")
		}
		return nil, errors.New("write it as imaps://host or imap://host, without a user")
	}
	if c.MasterUser == "" {
		return nil, errors.New("master_user is missing")
	}
	s := &server{
		host: u.Hostname(), port: cmp.Or(u.Port(), ports[u.Scheme]), implicitTLS: u.Scheme == "imaps",
		security: c.Security, master: c.MasterUser, separator: c.MasterSeparator,
	}
	s.password, err = base.ReadSecret(c.PasswordFile)
	if err != nil {
		return nil, fmt.Errorf("password_file: %w", err)
	}
	s.tls, err = c.TLSConfig(base)
	if err != nil {
		return nil, err
	}
	s.tls.ServerName = s.host
	return s, nil
}

// serverURL is OldServer as the cluster shows it.
func (c *CutoverConfig) serverURL() (string, error) {
	if len(c.Domains) == 0 {
		return "", errors.New("cutover: domains is missing")
	}
	ports := map[string]string{"smtp": "25", "smtps": "465"}
	u, err := url.Parse(c.OldServer)
	if err != nil || ports[u.Scheme] == "" || u.Hostname() == "" || u.User != nil {
		return "", errors.New("cutover: write old_server as smtp://host or smtps://host, without a user")
	}
	return u.Scheme + "://" + net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), ports[u.Scheme])), nil
}

func fillLogin(template, login string) string {
	return strings.Replace(template, loginPlaceholder, login, 1)
}

func containsFold(list []string, text string) bool {
	return slices.ContainsFunc(list, func(one string) bool { return strings.EqualFold(one, text) })
}
