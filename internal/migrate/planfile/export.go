package planfile

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/pelletier/go-toml/v2"

	"grange/internal/lib/atomicfile"
	"grange/internal/migrate"
)

// ExportPlanName is the plan file at the top of an export. It is written last, so an export without it was cut short.
const ExportPlanName = "plan.toml"

// exporter is one export in progress.
type exporter struct {
	run *migrate.Run
	dir string
	err error // what ended the export
}

// Export writes the whole association into dir, which must be empty or absent, with a plan file that reads it back.
// Only the user who runs it can enter dir.
func Export(ctx context.Context, run *migrate.Run, dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("open the export directory: %w", err)
	}
	if len(entries) > 0 {
		return fmt.Errorf("%s is not empty: name a new directory", dir)
	}
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.Chmod(dir, 0o700)); err != nil {
		return fmt.Errorf("make the export directory: %w", err)
	}
	var plan Plan
	e := &exporter{run: run, dir: dir}
	plan.exportAreas(ctx, e)
	if e.err != nil {
		return e.err
	}
	text, err := toml.Marshal(plan)
	if err != nil {
		return fmt.Errorf("encode the plan: %w", err)
	}
	if err := syncFileSystem(dir); err != nil {
		return fmt.Errorf("flush the export to disk: %w", err)
	}
	header := "# An export of Grange. \"grange migrate run " + ExportPlanName + "\" reads it into a cluster.\n\n"
	if err := atomicfile.Write(filepath.Join(dir, ExportPlanName), append([]byte(header), text...), 0o600); err != nil {
		return fmt.Errorf("write the plan: %w", err)
	}
	return nil
}

// exportArea runs one area's export. export gets the top of the export, writes into folders of its own there, and
// returns plan entries whose paths are relative to the top.
func exportArea[C any](
	ctx context.Context, e *exporter, name string, export func(context.Context, *migrate.Run, string) ([]C, error),
) (entries []C) {
	if e.err != nil {
		return nil
	}
	e.err = e.run.Step(ctx, name, func() (err error) {
		entries, err = export(ctx, e.run, e.dir)
		return err
	})
	return entries
}
