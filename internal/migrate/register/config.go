// Package register migrates the association's affairs: a member list in any table, or what Export has written.
package register

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"grange/internal/association/archive"
	"grange/internal/lib/table"
	"grange/internal/migrate"
)

// Config is one [[register]] entry of a plan. It has either File or Export.
type Config struct {
	// File is a member list in CSV, xlsx or ods.
	File string `toml:"file,omitempty"`
	// Export is the folder that Export wrote, with the settings, the register and the books.
	Export string `toml:"export,omitempty"`

	// The rest says how File is read, like the flags of "grange association members import".
	Sheet        string            `toml:"sheet,omitempty"`
	Encoding     string            `toml:"encoding,omitempty"`
	HeaderLine   int               `toml:"header_line,omitempty"`
	DateOrder    string            `toml:"date_order,omitempty"`
	Columns      map[string]string `toml:"columns,omitempty"`
	Values       map[string]string `toml:"values,omitempty"`
	IncludeLines []int             `toml:"include_lines,omitempty"`
	ExcludeLines []int             `toml:"exclude_lines,omitempty"`
}

// New returns the source of an entry.
func New(c Config, base migrate.Base) (migrate.Source, error) {
	if (c.File == "") == (c.Export == "") {
		return nil, errors.New("give either file or export")
	}
	if c.Export != "" {
		if _, err := os.Stat(filepath.Join(base.Path(c.Export), archive.RecordsFile)); err != nil {
			return nil, fmt.Errorf("export: %w", err)
		}
		return &exportSource{name: c.Export, dir: base.Path(c.Export)}, nil
	}
	if _, err := os.Stat(base.Path(c.File)); err != nil {
		return nil, fmt.Errorf("file: %w", err)
	}
	return &listSource{name: c.File, path: base.Path(c.File), choices: table.Choices{
		Sheet: c.Sheet, Encoding: c.Encoding, HeaderLine: c.HeaderLine,
		Lines:  table.LineChoices(c.IncludeLines, c.ExcludeLines),
		Layout: table.Layout{Columns: c.Columns, Values: c.Values, DateOrder: table.DateOrder(c.DateOrder)},
	}}, nil
}
