// Package planfile reads and writes the TOML file that names the sources of a migration.
package planfile

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"grange/internal/admin/adminclient"
	"grange/internal/lib/textfile"
	"grange/internal/migrate"
)

// Node is a further node that a run uses when the first one fails.
type Node struct {
	// Admin is the URL of the node's admin API.
	Admin string `toml:"admin"`
	// TokenFile holds that node's admin token.
	TokenFile string `toml:"token_file"`
}

// Loaded is a plan that is ready to run.
type Loaded struct {
	Sources []migrate.Source
	// Fallbacks are clients of the plan's further nodes.
	Fallbacks []*adminclient.Client
}

// Load reads a plan file and checks each entry. It connects to nothing.
func Load(path string) (*Loaded, error) {
	text, err := textfile.Read(path)
	if err != nil {
		return nil, fmt.Errorf("read the plan: %w", err)
	}
	var plan Plan
	if err := toml.NewDecoder(bytes.NewReader(text)).DisallowUnknownFields().Decode(&plan); err != nil {
		return nil, decodeError(path, err)
	}
	directory, err := filepath.Abs(filepath.Dir(path))
	if err != nil {
		return nil, fmt.Errorf("resolve %s: %w", path, err)
	}
	list := &sourceList{base: migrate.Base(directory)}
	plan.addSources(list)
	loaded := &Loaded{Sources: list.sources}
	for i, node := range plan.Nodes {
		client, err := node.client(list.base)
		if err != nil {
			list.errs = append(list.errs, fmt.Errorf("[[nodes]] entry %d: %w", i+1, err))
		}
		loaded.Fallbacks = append(loaded.Fallbacks, client)
	}
	if len(list.errs) > 0 {
		return nil, fmt.Errorf("%s: %w", path, errors.Join(list.errs...))
	}
	if len(loaded.Sources) == 0 {
		return nil, fmt.Errorf("%s names no source: see docs/migrate/README.md", path)
	}
	return loaded, nil
}

func (n Node) client(base migrate.Base) (*adminclient.Client, error) {
	if !strings.HasPrefix(n.Admin, "http://") && !strings.HasPrefix(n.Admin, "https://") {
		return nil, errors.New("admin must be a URL that begins with http:// or https://")
	}
	token, err := base.ReadSecret(n.TokenFile)
	if err != nil {
		return nil, fmt.Errorf("token_file: %w", err)
	}
	return adminclient.New(strings.TrimSuffix(n.Admin, "/"), strings.TrimSpace(token)), nil
}

// decodeError names the line and the key. It never quotes the line, which may hold a password by mistake.
func decodeError(path string, err error) error {
	if unknown, ok := errors.AsType[*toml.StrictMissingError](err); ok {
		var errs []error
		for _, e := range unknown.Errors {
			line, _ := e.Position()
			errs = append(errs, fmt.Errorf("%s:%d: unknown key %s", path, line, strings.Join(e.Key(), ".")))
		}
		return errors.Join(errs...)
	}
	if syntax, ok := errors.AsType[*toml.DecodeError](err); ok {
		line, _ := syntax.Position()
		return fmt.Errorf("%s:%d: %w", path, line, err)
	}
	return fmt.Errorf("%s: %w", path, err)
}

// sourceList collects the sources of a plan, and the errors of all its entries.
type sourceList struct {
	base    migrate.Base
	sources []migrate.Source
	errs    []error
}

// addEntries builds a source from each entry of one array of tables.
func addEntries[C any](
	list *sourceList, table string, entries []C, build func(C, migrate.Base) (migrate.Source, error),
) {
	for i, entry := range entries {
		source, err := build(entry, list.base)
		if err != nil {
			list.errs = append(list.errs, fmt.Errorf("[[%s]] entry %d: %w", table, i+1, err))
			continue
		}
		list.sources = append(list.sources, source)
	}
}
