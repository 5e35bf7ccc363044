package cli

import (
	"errors"
	"fmt"
	"path/filepath"

	"grange/internal/apps/runner"
	"grange/internal/apps/volume"
)

// attachDirectory adds the directory of --dir to a runner's options, after checking that this site could mount it.
func attachDirectory(o *runner.Options, flags runFlags) error {
	if flags.dir == "" {
		if flags.dirSync || flags.dirSyncOnClose {
			return usage("--dir-sync and --dir-sync-on-close need --dir")
		}
		return nil
	}
	path, err := filepath.Abs(flags.dir)
	if err != nil {
		return fmt.Errorf("--dir: %w", err)
	}
	err = volume.Check(path)
	if errors.Is(err, volume.ErrNotEmpty) {
		user := ""
		if flags.user != "" {
			user = " --user " + flags.user
		}
		return fmt.Errorf("--dir: %w: rename it to %[2]s.old; if the program has never run with --dir, import it with "+
			`"grange run %[3]s%[4]s --dir %[2]s -- cp -a %[2]s.old/. %[2]s"`, err, path, o.Name, user)
	}
	if err != nil {
		return fmt.Errorf("--dir: %w", err)
	}
	o.Attach = volume.Attach(volume.MountOptions{
		Path: path, SyncAll: flags.dirSync, SyncOnClose: flags.dirSyncOnClose, Log: o.Logger,
	})
	o.Directory = volume.Unmounted(o.Logger)
	return nil
}
