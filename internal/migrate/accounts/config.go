package accounts

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"grange/internal/identity/ldapclient"
	"grange/internal/lib/textfile"
	"grange/internal/migrate"
)

// Config is a [[people]] entry of a plan. It names an LDAP server, an LDIF file or a table.
type Config struct {
	URL          string `toml:"url,omitempty"`
	BindDN       string `toml:"bind_dn,omitempty"`
	PasswordFile string `toml:"password_file,omitempty"`
	// Base is the DN below which the server is read.
	Base string `toml:"base,omitempty"`
	migrate.Security

	LDIF string `toml:"ldif,omitempty"`
	// CSV is a table in CSV, xlsx or ods. Columns assigns fields to its headings or column numbers.
	CSV     string            `toml:"csv,omitempty"`
	Columns map[string]string `toml:"columns,omitempty"`
	// Sheet and Encoding override what the table reader would guess.
	Sheet    string `toml:"sheet,omitempty"`
	Encoding string `toml:"encoding,omitempty"`
	// Sections are the subheadings of the table whose people move.
	Sections []string `toml:"sections,omitempty"`

	// LoginAttribute has the login names. Default: uid, or else the first part of the DN.
	LoginAttribute string `toml:"login_attribute,omitempty"`
	// IgnoreAttributes are neither read nor reported.
	IgnoreAttributes []string `toml:"ignore_attributes,omitempty"`
	// Exclude has login names, group names, and DNs with all that is below them.
	Exclude []string `toml:"exclude,omitempty"`
	// Merge has the login names and group names that stand for whoever has that name in the cluster already.
	Merge []string `toml:"merge,omitempty"`
	// Rename gives login names and group names another name in the cluster.
	Rename  map[string]string `toml:"rename,omitempty"`
	Readers []ReaderConfig    `toml:"readers,omitempty"`

	// MissingPasswords says how those without a usable hash log in: by "link", "bind" or "none". Default: "link".
	MissingPasswords string `toml:"missing_passwords,omitempty"`
	// LinkDays is how long a mailed link is valid. Default: 14.
	LinkDays int `toml:"link_days,omitempty"`

	// MailDomains are hosted by the cluster: addresses there become mailboxes, all others are contact addresses.
	MailDomains []string `toml:"mail_domains,omitempty"`
	// DomainOwners gives mail domains to people or groups. The others are the association's.
	DomainOwners map[string]string `toml:"domain_owners,omitempty"`
	// MembersOnly are addresses of groups to which only their members may write.
	MembersOnly []string `toml:"members_only,omitempty"`
}

// ReaderConfig is the account with which a connected program searches the directory.
type ReaderConfig struct {
	DN string `toml:"dn"`
	// PasswordFile is for an account whose password is in no entry, such as slapd's rootdn.
	PasswordFile string `toml:"password_file,omitempty"`
}

// The values of Config.MissingPasswords.
const (
	byLink = "link"
	byBind = "bind"
	byNone = "none"
)

const (
	defaultLinkDays = 14
	maxLinkDays     = 90
)

type source struct {
	Config
	base            migrate.Base
	server          ldapclient.Server
	bindPassword    string
	readerPasswords map[string]string // by normalized DN
}

// New checks an entry of a plan and reads its secrets. It connects to nothing.
func New(c Config, base migrate.Base) (migrate.Source, error) {
	if err := c.validate(); err != nil {
		return nil, err
	}
	s := &source{Config: c, base: base, readerPasswords: map[string]string{}}
	s.LinkDays = cmp.Or(c.LinkDays, defaultLinkDays)
	if err := s.prepareServer(); err != nil {
		return nil, err
	}
	for _, reader := range c.Readers {
		if normalDN(reader.DN) == "" {
			return nil, fmt.Errorf("readers: %q is no DN", reader.DN)
		}
		if reader.PasswordFile == "" {
			continue
		}
		secret, err := base.ReadSecret(reader.PasswordFile)
		if err != nil {
			return nil, fmt.Errorf("password_file of the reader %s: %w", reader.DN, err)
		}
		s.readerPasswords[normalDN(reader.DN)] = secret
	}
	return s, nil
}

func (c *Config) validate() error {
	switch {
	case c.CSV != "" && (c.LDIF != "" || c.URL != ""), c.CSV == "" && c.LDIF == "" && c.URL == "":
		return errors.New("name one of url, ldif and csv")
	case c.LDIF != "" && c.URL != "" && c.MissingPasswords != byBind:
		return errors.New(`name either url or ldif; both go together only with missing_passwords = "bind"`)
	case !slices.Contains([]string{"", byLink, byBind, byNone}, c.MissingPasswords):
		return errors.New(`missing_passwords is "link", "bind" or "none"`)
	case c.MissingPasswords == byBind && c.URL == "":
		return errors.New(`missing_passwords = "bind" needs the url of the directory`)
	case c.LinkDays < 0 || c.LinkDays > maxLinkDays:
		return fmt.Errorf("link_days is from 1 to %d", maxLinkDays)
	case c.URL != "" && c.LDIF == "" && normalDN(c.Base) == "":
		return errors.New("base must be the DN below which to read, such as dc=example,dc=org")
	case (c.BindDN == "") != (c.PasswordFile == ""):
		return errors.New("bind_dn and password_file go together")
	}
	return nil
}

func (s *source) prepareServer() error {
	if s.URL == "" {
		return nil
	}
	s.server = ldapclient.Server{URL: s.URL, AllowPlaintext: s.AllowPlaintext}
	if s.CAFile != "" {
		pem, err := textfile.Read(s.base.Path(s.CAFile))
		if err != nil {
			return fmt.Errorf("ca_file: %w", err)
		}
		s.server.CA = string(pem)
	}
	if err := s.server.Validate(); err != nil || s.PasswordFile == "" {
		return err
	}
	var err error
	if s.bindPassword, err = s.base.ReadSecret(s.PasswordFile); err != nil {
		return fmt.Errorf("password_file: %w", err)
	}
	return nil
}

// Name implements migrate.Source.
func (s *source) Name() string { return "people " + cmp.Or(s.LDIF, s.CSV, s.URL) }

func containsFold(list []string, text string) bool {
	return slices.ContainsFunc(list, func(one string) bool { return strings.EqualFold(one, text) })
}
