package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/apps/application"
)

// appPollInterval is how often a command that waits for a change asks for the status.
const appPollInterval = time.Second

func (a *app) appListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the installed applications and the shipped recipes", Args: exactly(),
		RunE: a.called(func(ctx context.Context, client *adminclient.Client, _ []string) error {
			overview, err := client.Apps(ctx)
			if err != nil {
				return err
			}
			return a.show(overview, func(w io.Writer) { writeAppList(w, overview) })
		}),
	}
}

func writeAppList(w io.Writer, overview application.Overview) {
	if len(overview.Applications) > 0 {
		fmt.Fprintln(w, "NAME\tSTATE\tHOST\tRUNS IN\tSTANDBYS\tNOTE")
		for _, s := range overview.Applications {
			var standbys []string
			for _, site := range s.Sites {
				if site.Role == "standby" {
					standbys = append(standbys, site.Zone)
				}
			}
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", s.Name, s.State, s.Host, cmp.Or(s.Zone, "-"),
				cmp.Or(strings.Join(standbys, ","), "-"), appNote(s))
		}
		fmt.Fprintln(w)
	}
	fmt.Fprintln(w, "RECIPE\tPROGRAM\tMEMORY\tUNTRIED")
	for _, r := range overview.Recipes {
		fmt.Fprintf(w, "%s\t%s\t%d MiB\t%s\n", r.Name, r.Title, r.MemoryMiB, cmp.Or(r.Untried, "-"))
	}
	if len(overview.Machines) == 0 {
		fmt.Fprintln(w, "\nNo machine runs applications yet: run \"sudo grange app enable\" on each that should.")
	}
}

func appNote(s application.Status) string {
	switch {
	case s.Change != "":
		return fmt.Sprintf("%s under way", s.Change)
	case s.State == application.Failed:
		return "failed at the step " + s.Failure.Step
	case s.Failure != nil:
		return "the last change failed at the step " + s.Failure.Step
	case s.Outdated && s.State != application.Removed:
		return "has a newer recipe"
	}
	return "-"
}

func (a *app) appStatusCommand() *cobra.Command {
	return &cobra.Command{
		Use: "status NAME", Short: "Show an application with its machines and snapshots", Args: exactly("NAME"),
		RunE: a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
			status, err := client.App(ctx, args[0])
			if err != nil {
				return err
			}
			return a.show(status, func(w io.Writer) { writeAppStatus(w, status) })
		}),
	}
}

func writeAppStatus(w io.Writer, s application.Status) {
	line := func(label, value string) {
		if value != "" {
			fmt.Fprintf(w, "%s\t%s\n", label, value)
		}
	}
	line("name", s.Name)
	line("state", string(s.State))
	line("address", s.URL)
	line("recipe", cmp.Or(s.Recipe, "your own"))
	if s.Outdated {
		line("note", fmt.Sprintf(`this Grange ships a newer recipe: see "grange app upgrade %s"`, s.Name))
	}
	line("untried", s.Untried)
	for _, container := range slices.Sorted(maps.Keys(s.Images)) {
		image := s.Images[container]
		line("image", strings.TrimSpace(fmt.Sprintf("%s (%s) %s", image.Name, container, image.Digest)))
	}
	if s.Database != "" {
		line("database", s.Database+" in "+s.Postgres)
	}
	if s.Change != "" {
		line(string(s.Change), appPhases[s.Phase])
	}
	line("stuck", s.Stuck)
	if s.Failure != nil {
		line("failed", s.Failure.Step+": "+s.Failure.Error)
	}
	line("last exit", s.LastExit)
	if r := s.Rollback; r != nil {
		text := "to before " + r.Time.Local().Format(time.RFC3339)
		if !r.HasData {
			text += ", only with --keep-data"
		}
		line("rollback", text)
	}
	for _, snapshot := range s.Snapshots {
		line("snapshot", snapshot.Local().Format(time.RFC3339))
	}
	if len(s.Sites) > 0 {
		fmt.Fprintln(w, "\nZONE\tNODE\tROLE\tREADY")
	}
	for _, site := range s.Sites {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", site.Zone, site.Node, cmp.Or(site.Role, "-"), describeReadiness(site.Readiness))
	}
}

var appPhases = map[application.Phase]string{
	application.PhaseFetch:        "the machines fetch the images",
	application.PhaseSnapshot:     "stopping, and taking a snapshot",
	application.PhaseRestore:      "restoring the data",
	application.PhaseTrial:        "starting, and waiting for the health probe",
	application.PhaseRevert:       "going back to the snapshot",
	application.PhaseDropDatabase: "waiting for an enabled machine to drop the database",
	application.PhaseErase:        "deleting the directory",
}

func describeReadiness(r application.Readiness) string {
	switch {
	case r.Ready:
		return "yes"
	case r.Error != "":
		return "no: " + r.Step + ": " + r.Error
	}
	return "not yet: " + cmp.Or(r.Step, "about to begin")
}

func (a *app) appLogsCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "logs NAME", Short: "Show the end of an application's log", Args: exactly("NAME"),
		Long: `Show the log from the machine where an application runs, or where it last failed.
On that machine, "journalctl -u grange-app-NAME" has all of it.`,
	}
	site := c.Flags().String("site", "", "read the log of the machine with this node name or `ZONE`")
	lines := c.Flags().Int("lines", 100, "show the last `N` lines")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		log, err := client.AppLog(ctx, args[0], *site, strconv.Itoa(*lines))
		if err != nil {
			return err
		}
		if a.json {
			return a.show(log, nil)
		}
		fmt.Fprintf(a.err, "From %s in %s:\n", log.Node, log.Zone)
		_, err = fmt.Fprintln(a.out, strings.Map(withoutControl, log.Text))
		return err
	})
	return c
}

// withoutControl keeps what visitors have put into a log from steering the terminal.
func withoutControl(r rune) rune {
	if unicode.IsControl(r) && r != '\n' && r != '\t' {
		return unicode.ReplacementChar
	}
	return r
}

// followApp prints the steps of an installation or change until it has ended. It outlasts a restart of the node.
func (a *app) followApp(ctx context.Context, client *adminclient.Client, status application.Status, what string) error {
	said := map[string]bool{}
	for status.Stuck == "" && (status.Change != "" || status.State == application.Installing) {
		for _, line := range appProgress(status) {
			if !said[line] && !a.json {
				fmt.Fprintln(a.err, line)
			}
			said[line] = true
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf(`the %s goes on: see "grange app status %s"`, what, status.Name)
		case <-time.After(appPollInterval):
		}
		next, err := client.App(ctx, status.Name)
		if errors.Is(err, &admin.Error{Code: admin.NotFound}) || errors.Is(err, &admin.Error{Code: admin.Unauthorized}) {
			return err
		}
		if err == nil {
			status = next
		}
	}
	if err := appOutcome(status, what); err != nil {
		return err
	}
	return a.show(status, func(w io.Writer) { fmt.Fprintf(w, "%s runs at %s\n", status.Title, status.URL) })
}

func appProgress(s application.Status) (lines []string) {
	if s.Change != "" {
		lines = append(lines, string(s.Change)+": "+appPhases[s.Phase])
	}
	for _, site := range s.Sites {
		switch {
		case site.Error != "":
			lines = append(lines, site.Node+": "+site.Step+": "+site.Error)
		case site.Step != "":
			lines = append(lines, site.Node+": "+site.Step)
		case site.Role == "holder" && s.Change == "":
			lines = append(lines, site.Node+": starting, and waiting for the health probe")
		}
	}
	return lines
}

func appOutcome(s application.Status, what string) error {
	switch {
	case s.State == application.Removed:
		return fmt.Errorf("%s was removed meanwhile", s.Name)
	case s.Stuck != "":
		return fmt.Errorf(`the %s failed, and so did the way back, which is being repeated: %s`, what, s.Stuck)
	case s.Failure == nil:
		return nil
	}
	logs := "grange app logs " + s.Name
	if s.Failure.Node != "" {
		logs += " --site " + s.Failure.Node
	}
	advice := fmt.Sprintf("%s keeps its earlier version and data: see %q", s.Name, logs)
	if s.State == application.Failed {
		advice = fmt.Sprintf("see %q, and repeat this command when the cause is gone", logs)
	}
	return fmt.Errorf("the %s failed at the step %q: %s\n%s", what, s.Failure.Step, s.Failure.Error, advice)
}
