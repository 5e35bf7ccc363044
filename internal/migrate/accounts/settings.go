package accounts

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/migrate"
)

const (
	settingsFileName = "settings.jsonl"
	leftOutFileName  = "left-out.txt"
)

// SettingsConfig is a [[settings]] entry of a plan.
type SettingsConfig struct {
	// File is the settings.jsonl of an export.
	File string `toml:"file"`
}

// settingLine is one line of that file.
type settingLine struct {
	// Owner is for readers. UUID decides, so that nothing goes to a namesake.
	Owner   string          `json:"owner"`
	UUID    string          `json:"uuid,omitempty"`
	Setting string          `json:"setting"`
	Value   json.RawMessage `json:"value"`
}

// ExportSettings writes the settings that the kinds of data declare, and names the kinds that no export carries.
func ExportSettings(ctx context.Context, run *migrate.Run, dir string) ([]SettingsConfig, error) {
	all, err := listDirectory(ctx, run.Target, false)
	if err != nil {
		return nil, err
	}
	owners := []settingLine{{Owner: "the association"}} // first: its rules say when a closed account is erased
	for _, g := range all.Groups {
		owners = append(owners, settingLine{Owner: "group " + g.Name, UUID: g.Identity.UUID})
	}
	for _, p := range all.People {
		owners = append(owners, settingLine{Owner: "person " + p.Name, UUID: p.Identity.UUID})
	}
	var lines, leftOut bytes.Buffer
	for _, line := range owners {
		found, err := migrate.Call(ctx, run.Target, func(c *adminclient.Client) (admin.ExportedSettings, error) {
			return c.ExportSettings(ctx, admin.SettingsExport{UUID: line.UUID, RecoveryKey: run.RecoveryKey})
		})
		if migrate.IsFatal(err) {
			return nil, err
		} else if err != nil {
			run.Omit(line.Owner, err.Error())
		}
		for _, name := range found.Sealed {
			run.Omit(line.Owner+": "+name, "it is sealed to its owner")
		}
		for _, title := range slices.Sorted(maps.Keys(found.LeftOut)) {
			run.Notice("left out: "+title, found.LeftOut[title])
			fmt.Fprintf(&leftOut, "%s: %s\n", title, found.LeftOut[title])
		}
		for _, name := range slices.Sorted(maps.Keys(found.Values)) {
			line.Setting = name
			line.Value = json.RawMessage(found.Values[name])
			if err := json.NewEncoder(&lines).Encode(line); err != nil {
				return nil, fmt.Errorf("encode %s of %s: %w", name, line.Owner, err)
			}
			run.Count("settings", migrate.Created, 1, 0)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, leftOutFileName), leftOut.Bytes(), 0o600); err != nil || lines.Len() == 0 {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(dir, settingsFileName), lines.Bytes(), 0o600); err != nil {
		return nil, fmt.Errorf("write the settings: %w", err)
	}
	return []SettingsConfig{{File: settingsFileName}}, nil
}

// settingsSource reads back what ExportSettings wrote.
type settingsSource struct{ path string }

// NewSettings checks a [[settings]] entry.
func NewSettings(c SettingsConfig, base migrate.Base) (migrate.Source, error) {
	if c.File == "" {
		return nil, errors.New("file must name the " + settingsFileName + " of an export")
	}
	return settingsSource{base.Path(c.File)}, nil
}

// Name implements migrate.Source.
func (s settingsSource) Name() string { return "settings " + filepath.Base(s.path) }

// Sync implements migrate.Source.
func (s settingsSource) Sync(ctx context.Context, run *migrate.Run) error {
	content, err := readFile(s.path)
	if err != nil {
		return err
	}
	for i, text := range strings.Split(string(content), "\n") {
		if strings.TrimSpace(text) == "" {
			continue
		}
		var line settingLine
		if err := json.Unmarshal([]byte(text), &line); err != nil {
			run.Omit(fmt.Sprint("line ", i+1), err.Error())
		} else if err := line.sync(ctx, run); err != nil {
			return err
		}
	}
	return nil
}

// sync returns only errors that end the run.
func (l *settingLine) sync(ctx context.Context, run *migrate.Run) error {
	in := admin.SettingImport{UUID: l.UUID, Name: l.Setting, Value: string(l.Value), DryRun: run.Mode != migrate.Apply}
	outcome, err := migrate.Call(ctx, run.Target, func(c *adminclient.Client) (admin.SettingOutcome, error) {
		return c.ImportSetting(ctx, in)
	})
	if in.DryRun && errors.Is(err, &admin.Error{Code: admin.NotFound}) { // its owner, list or folder is yet to come
		outcome.Changed, err = true, nil
	}
	switch label := l.Owner + ": " + l.Setting; {
	case migrate.IsFatal(err):
		return fmt.Errorf("%s: %w", label, err)
	case errors.Is(err, &admin.Error{Code: admin.Exists}):
		run.Conflict(label, strings.ReplaceAll(err.Error(), "\n", "; "))
	case err != nil:
		run.Omit(label, strings.ReplaceAll(err.Error(), "\n", "; "))
	case !outcome.Changed:
		run.Count("settings", migrate.Unchanged, 1, 0)
	case run.Mode == migrate.Verify:
		run.Differ(label, "missing")
	default:
		run.Count("settings", migrate.Created, 1, 0)
	}
	return nil
}
