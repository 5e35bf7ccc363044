package cli

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"grange/internal/admin"
)

func (t *backupTarget) drillCommand() *cobra.Command {
	job := admin.BackupJob{Do: "drill"}
	c := &cobra.Command{
		Use: "drill TARGET", Short: "Restore a backup into a scratch store, and read all of it", Args: exactly("TARGET"),
		Long: "Drill proves that a backup can be restored with nothing but its passphrase. It restores into a scratch " +
			"store, reads each service's data,\nand removes the store again. It reads the whole backup, and needs disk " +
			"space for its metadata only.\n\nOPENED was decrypted and read. SEALED is complete and as it was stored, but " +
			"needs a key that the operator lacks, as private mail does.\n\n" + targetHelp,
		RunE: t.run(func([]string) (admin.BackupJob, error) { return job, nil }, writeDrill),
	}
	c.Flags().StringVar(&job.Restore.Backup, "backup", "", "`NAME` of the backup, or its beginning (default the last one)")
	return c
}

func writeDrill(w io.Writer, r admin.BackupResult) error {
	report := r.Drilled
	fmt.Fprintln(w, "SERVICE\tOPENED\tSEALED\tFAILED")
	for _, s := range report.Services {
		fmt.Fprintf(w, "%s\t%d\t%d\t%d\n", s.Service, s.Opened, s.Sealed, s.Failed)
	}
	fmt.Fprintln(w)
	for _, failure := range report.Failures {
		fmt.Fprintf(w, "FAILED  %s\n", failure)
	}
	if report.Failed > 0 {
		return fmt.Errorf("%d records of the backup %s cannot be restored: look at \"grange status\", run "+
			"\"grange backup check --read-data\", and make a new backup", report.Failed, report.Backup)
	}
	fmt.Fprintf(w, "The backup %s can be restored.\n", report.Backup)
	return nil
}
