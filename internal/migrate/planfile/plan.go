package planfile

import (
	"context"

	"grange/internal/migrate/accounts"
	"grange/internal/migrate/buckets"
	"grange/internal/migrate/davsource"
	"grange/internal/migrate/lists"
	"grange/internal/migrate/mailboxes"
	"grange/internal/migrate/register"
)

// Plan is the content of a plan file.
type Plan struct {
	Nodes []Node `toml:"nodes,omitempty"`

	People []accounts.Config `toml:"people,omitempty"`

	Buckets []buckets.Config `toml:"buckets,omitempty"`

	Mail []mailboxes.Config `toml:"mail,omitempty"`

	Calendars []davsource.CalendarsConfig `toml:"calendars,omitempty"`
	Files     []davsource.FilesConfig     `toml:"files,omitempty"`

	Register []register.Config `toml:"register,omitempty"`

	Lists []lists.Config `toml:"lists,omitempty"`

	Settings []accounts.SettingsConfig `toml:"settings,omitempty"`
}

// addSources lists the sources in the order in which they run: people first, because the others refer to them.
func (p *Plan) addSources(list *sourceList) {
	addEntries(list, "people", p.People, accounts.New)

	addEntries(list, "buckets", p.Buckets, buckets.New)

	addEntries(list, "mail", p.Mail, mailboxes.New)

	addEntries(list, "calendars", p.Calendars, davsource.NewCalendars)
	addEntries(list, "files", p.Files, davsource.NewFiles)

	addEntries(list, "register", p.Register, register.New)

	addEntries(list, "lists", p.Lists, lists.New)

	addEntries(list, "settings", p.Settings, accounts.NewSettings)
}

// exportAreas exports each area, and fills the plan with the entries that read it back.
func (p *Plan) exportAreas(ctx context.Context, e *exporter) {
	p.People = exportArea(ctx, e, "people", accounts.Export)

	p.Buckets = exportArea(ctx, e, "buckets", buckets.Export)

	p.Mail = exportArea(ctx, e, "mail", mailboxes.Export)

	p.Calendars = exportArea(ctx, e, "calendars", davsource.Export)

	p.Register = exportArea(ctx, e, "association", register.Export)

	p.Lists = exportArea(ctx, e, "lists", lists.Export)

	p.Settings = exportArea(ctx, e, "settings", accounts.ExportSettings)
}
