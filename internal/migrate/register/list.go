package register

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"strings"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/association"
	"grange/internal/lib/table"
	"grange/internal/migrate"
)

// maxListBytes is the largest file that fits into a request of the admin API.
const maxListBytes = 700 << 10

const registerEntries = "register entries"

// listSource adds the people of a member list to the register. The register does not record where an entry came from,
// so a line that would change an entry is a conflict.
type listSource struct {
	name, path string
	choices    table.Choices
}

func (s *listSource) Name() string { return "register " + s.name }

func (s *listSource) Sync(ctx context.Context, run *migrate.Run) error {
	content, err := s.read()
	if err != nil {
		return err
	}
	choices := s.choices
	choices.Lines = maps.Clone(choices.Lines)
	file := admin.CSVFile{Content: content, Choices: &choices}
	if file.Logins, err = s.resolveLogins(ctx, run, content); err != nil {
		return err
	}
	preview, err := migrate.Call(ctx, run.Target, func(c *adminclient.Client) (admin.TablePreview, error) {
		return c.PreviewMembers(ctx, file)
	})
	if err != nil {
		return fmt.Errorf("preview the list: %w", err)
	}
	if preview.Problem != "" {
		return fmt.Errorf("%s; in the plan, such flags are the keys columns, values, date_order, include_lines and "+
			"exclude_lines", preview.Problem)
	}
	s.reportTable(run, preview)
	var added int64
	for _, line := range preview.Lines {
		item := fmt.Sprintf("line %d: %s", line.Line, line.Summary)
		switch effect := association.Effect(line.Effect); {
		case effect == association.PartyUnchanged:
			run.Count(registerEntries, migrate.Unchanged, 1, 0)
		case run.Mode == migrate.Verify && effect == association.PartyAdded:
			run.Differ(item, "it is not in the register")
		case run.Mode == migrate.Verify:
			run.Differ(item, "the register says something else")
		case effect == association.PartyChanged:
			run.Conflict(item, `the register says something else; "grange association members import" overwrites it`)
			choices.Lines[line.Line] = false
		default:
			added++
		}
	}
	if run.Mode == migrate.Apply && added > 0 {
		_, err = migrate.Call(ctx, run.Target, func(c *adminclient.Client) (admin.ImportedLines, error) {
			return c.ImportMembers(ctx, file)
		})
		if err != nil {
			return fmt.Errorf("import the list: %w", err)
		}
	}
	run.Count(registerEntries, migrate.Created, added, 0)
	return nil
}

func (s *listSource) read() ([]byte, error) {
	f, err := os.Open(s.path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	content, err := io.ReadAll(io.LimitReader(f, maxListBytes+1))
	if len(content) > maxListBytes {
		return nil, fmt.Errorf("the file is larger than %d KiB: split it", maxListBytes>>10)
	}
	return content, err
}

// reportTable names what is left out. A column is an omission until the plan ignores it.
func (s *listSource) reportTable(run *migrate.Run, preview admin.TablePreview) {
	for _, note := range preview.Notes {
		run.Notice("", note)
	}
	for _, c := range preview.Columns {
		if c.Field == table.Ignore && len(c.Samples) > 0 && !c.Chosen {
			run.Omit(fmt.Sprintf("column %d %q", c.Number, c.Heading),
				`the register has no field for it; under columns, give it one or "ignore"`)
		}
	}
}

// resolveLogins maps the list's login names to those that the people have in the cluster, or to "" where the cluster
// has nobody for a name.
func (s *listSource) resolveLogins(ctx context.Context, run *migrate.Run, content []byte) (map[string]string, error) {
	parsed, err := table.Parse(content, association.RegisterSchema, s.choices)
	if err != nil {
		return nil, err
	}
	logins := map[string]string{}
	for _, r := range parsed.Records {
		login := strings.ToLower(r.Get("login"))
		if _, seen := logins[login]; seen || login == "" {
			continue
		}
		item := fmt.Sprintf("line %d: login %s", r.Line, login)
		name, expected := run.ExpectedPerson(login)
		if expected && name == "" {
			run.Conflict(item, "that name is somebody else's in the cluster, so the entry gets no login")
			logins[login] = ""
			continue
		}
		if !expected {
			name = login
		}
		err := run.Target.Do(ctx, func(c *adminclient.Client) error {
			_, err := c.Person(ctx, name)
			return err
		})
		switch {
		case err == nil:
			logins[login] = name
		case !errors.Is(err, &admin.Error{Code: admin.NotFound}):
			return nil, fmt.Errorf("look up %s: %w", name, err)
		case expected && run.Mode == migrate.Preview:
			logins[login] = ""
		default:
			run.Omit(item, "the cluster has no such person, so the entry gets no login")
			logins[login] = ""
		}
	}
	return logins, nil
}
