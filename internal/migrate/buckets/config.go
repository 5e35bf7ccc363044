package buckets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/migrate"
)

// Config is one [[buckets]] entry of a plan. With Directory it reads an export, with GarageAdmin a Garage cluster, and
// otherwise any S3 store.
type Config struct {
	// Directory is the folder "buckets" of an export.
	Directory string `toml:"directory,omitempty"`

	// URL is the source's S3 endpoint, which is addressed in path style.
	URL string `toml:"url,omitempty"`
	// Region is the one that requests are signed for. Default: "garage" for Garage, else "us-east-1".
	Region string `toml:"region,omitempty"`
	// Account is to own the buckets and keys, and is made if need be. Default for Garage: "garage".
	Account string `toml:"account,omitempty"`

	// GarageAdmin is the URL of Garage's admin API, and TokenFile holds its token.
	GarageAdmin string `toml:"garage_admin,omitempty"`
	TokenFile   string `toml:"token_file,omitempty"`
	// K2VURL is Garage's K2V endpoint. Without it no items move.
	K2VURL string `toml:"k2v_url,omitempty"`
	// WebDomain is the root_domain of Garage's [s3_web], below which each site is to keep its name.
	WebDomain string `toml:"web_domain,omitempty"`

	// AccessKey and SecretFile are the key with which another S3 store is read.
	AccessKey  string `toml:"access_key,omitempty"`
	SecretFile string `toml:"secret_file,omitempty"`
	// Keys are access keys of that store which are to work here. S3 cannot list them.
	Keys []KeyConfig `toml:"keys,omitempty"`
	// Websites moves that store's website configurations too, which makes all objects of those buckets public.
	Websites bool `toml:"websites,omitempty"`

	// Only names the buckets to move. Default: all.
	Only []string `toml:"only,omitempty"`
	// Rename gives the new name for a bucket name that is taken here.
	Rename map[string]string `toml:"rename,omitempty"`

	migrate.Security
}

// KeyConfig is an access key of an S3 store, with what it may do here.
type KeyConfig struct {
	ID         string `toml:"id"`
	SecretFile string `toml:"secret_file"`
	// Rights are some of "read", "write" and "owner".
	Rights []admin.Right `toml:"rights"`
	// Buckets are the source's names of those on which it has the rights. Default: all that the entry moves.
	Buckets []string `toml:"buckets,omitempty"`
}

// inventoryReader lists what a source has, and names in the report what it cannot tell.
type inventoryReader interface {
	readInventory(ctx context.Context, report *migrate.Report) (*inventory, error)
}

// bucketSource is the migrate.Source of a Config.
type bucketSource struct {
	name   string
	config Config
	reader inventoryReader
}

// New checks an entry and reads its secrets. It connects to nothing.
func New(config Config, base migrate.Base) (migrate.Source, error) {
	for _, name := range slices.Sorted(maps.Values(config.Rename)) {
		if err := catalog.ValidBucketName(name); err != nil {
			return nil, fmt.Errorf("rename: %s", strings.TrimPrefix(err.Error(), "catalog: invalid: "))
		}
	}
	if err := config.checkKind(); err != nil {
		return nil, err
	}
	source := &bucketSource{config: config}
	var err error
	switch {
	case config.Directory != "":
		source.name = "buckets " + config.Directory
		source.reader = &exportSource{dir: base.Path(config.Directory)}
	case config.GarageAdmin != "":
		source.name = "buckets " + config.GarageAdmin
		source.reader, err = newGarageSource(config, base)
	default:
		source.name = "buckets " + config.URL
		source.reader, err = newS3Source(config, base)
	}
	return source, err
}

// checkKind refuses settings that the entry's kind of source would ignore.
func (c Config) checkKind() error {
	forGarage := cmp.Or(c.GarageAdmin, c.TokenFile, c.K2VURL, c.WebDomain) != ""
	forS3 := cmp.Or(c.AccessKey, c.SecretFile) != "" || len(c.Keys) > 0 || c.Websites
	switch {
	case c.Directory != "" && (forGarage || forS3 || cmp.Or(c.URL, c.Region, c.Account) != ""):
		return errors.New("an entry with directory takes no other setting but only and rename")
	case c.Directory == "" && c.URL == "":
		return errors.New("name the S3 endpoint in url, or an export in directory")
	case forGarage && c.GarageAdmin == "":
		return errors.New("token_file, k2v_url and web_domain need garage_admin")
	case forGarage && forS3:
		return errors.New("access_key, secret_file, keys and websites do not go with garage_admin, which tells them")
	}
	return nil
}

// parseEndpoint checks a URL of the plan. Its errors do not repeat the URL, which may hold a password.
func (c Config) parseEndpoint(setting, text string) (*url.URL, error) {
	u, err := url.Parse(strings.TrimRight(text, "/"))
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || u.RawQuery != "" ||
		u.Fragment != "" {
		return nil, fmt.Errorf("%s must be a URL such as https://s3.example.org, without a login", setting)
	}
	if u.Scheme == "http" {
		if err := c.CheckPlaintext(u.Hostname()); err != nil {
			return nil, fmt.Errorf("%s: %w", setting, err)
		}
	}
	return u, nil
}

// selects reports whether the entry moves a bucket that has these names at the source.
func (c Config) selects(names ...string) bool {
	return len(c.Only) == 0 || slices.ContainsFunc(names, func(name string) bool { return slices.Contains(c.Only, name) })
}

// Name implements migrate.Source.
func (s *bucketSource) Name() string { return s.name }

// Sync implements migrate.Source.
func (s *bucketSource) Sync(ctx context.Context, run *migrate.Run) error {
	listed, err := s.reader.readInventory(ctx, run.Report)
	if err != nil {
		return err
	}
	listed.narrow(s.config, run.Report)
	return newSyncer(run, s).syncInventory(ctx, listed)
}
