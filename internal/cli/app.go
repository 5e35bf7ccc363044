package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/node/config"
	"grange/internal/node/datadir"
)

// app is the command line: what all commands share.
type app struct {
	out, err io.Writer
	in       io.Reader
	terminal bool // in is one: a person can be asked
	environ  []string
	uid      int

	json      bool   // --json
	adminURL  string // --admin
	tokenFile string // --admin-token-file
	dataDir   string // --data-dir
}

// main runs one command and returns the exit code.
func (a *app) main(ctx context.Context, args []string) int {
	err := execute(ctx, a.root(), args)
	switch {
	case err == nil:
	case a.json || slices.Contains(args, "--json"): // which may stand behind what was wrong
		refusal := toJSONError(err)
		refusal.Message = a.withoutSecrets(refusal.Message, args)
		_ = json.NewEncoder(a.err).Encode(refusal) // there is no other place to say that this fails
	default:
		for line := range strings.SplitSeq(a.withoutSecrets(err.Error(), args), "\n") {
			fmt.Fprintln(a.err, "grange: "+line)
		}
	}
	return exitCode(err)
}

func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:   "grange",
		Short: "Self-hosted files, websites, mail, calendars and logins on replicated storage",
		Long: `Grange hosts an association's files, websites, mail, calendars and logins on
replicated, S3-compatible storage that spans several sites.

Run "grange server" to start a node, "grange setup" to prepare it for
production, and "grange status" to check the cluster.`,
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          cobra.ArbitraryArgs, // holder says what is wrong with them
		RunE:          holder,
	}
	root.SetOut(a.out)
	root.SetErr(a.err)
	root.PersistentFlags().BoolVar(&a.json, "json", false, "print output and errors as JSON")
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		return usage("%w%s; see \"%s --help\"", err, unknownFlag(c, err), c.CommandPath())
	})
	root.AddCommand(
		a.serverCommand(), a.configCommand(), a.statusCommand(),
		a.accountCommand(), a.userCommand(), a.bucketCommand(), a.siteCommand(), a.keyCommand(), a.kmsCommand(),
		a.keyFileCommand(), a.secretCommand(), a.tokenCommand(),
		a.abuseCommand(),
		a.personCommand(), a.groupCommand(), a.loginCommand(), a.journalCommand(), a.recoveryKeyCommand(),
		a.associationCommand(),
		a.webhookCommand(), a.alertCommand(), a.routeCommand(), a.mailCommand(), a.listCommand(),
		a.workerCommand(), a.applicationCommand(), a.runCommand(), a.leaseCommand(), a.postgresCommand(), a.etcdCommand(),
		a.nodeCommand(), a.layoutCommand(), a.diskCommand(), a.upgradeCommand(), a.recoverCommand(),
		a.generationCommand(),
		a.backupCommand(), a.restoreCommand(), a.migrateCommand(), a.exportCommand(),
		a.setupCommand(), a.dnsCommand(), a.domainCommand(), a.reachCommand(), a.clockCommand(),
		a.supportBundleCommand(), a.inspectCommand(), a.benchCommand(), a.presignCommand(), a.versionCommand(),
	)
	a.complete(root)
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	for _, c := range commandTree(root) {
		groupSubcommands(c)
		acceptSynonyms(c)
	}
	attachExamples(root)
	appendRootHelp(root)
	return root
}

// group is a command that only holds others.
func group(use, short string, children ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, RunE: holder}
	c.AddCommand(children...)
	return c
}

// holder runs a command that only holds others: alone it shows its help.
func holder(c *cobra.Command, args []string) error {
	if len(args) > 0 {
		return unknownCommand(c, args[0])
	}
	return c.Help()
}

// onNode gives a command the flags that say which node it speaks to.
func (a *app) onNode(c *cobra.Command) *cobra.Command {
	f := c.PersistentFlags()
	f.StringVar(&a.dataDir, "data-dir", "", "use the local node whose data directory is `DIR`")
	f.StringVar(&a.adminURL, "admin", "",
		"admin API `URL`, instead of the local node (or GRANGE_ADMIN)")
	f.StringVar(&a.tokenFile, "admin-token-file", "",
		"read the admin token from `FILE` (or set GRANGE_ADMIN_TOKEN)")
	return c
}

// exactly makes the check of a command's arguments, whose names are shown when they are missing.
func exactly(names ...string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if len(args) < len(names) {
			return usage("%s is missing: %s", names[len(args)], c.UseLine())
		}
		if len(args) > len(names) {
			return usage("%q is too much: %s", args[len(names)], c.UseLine())
		}
		return nil
	}
}

// settings are those of the node on this machine, as far as a command needs them to find it.
func (a *app) settings() (*config.Loaded, error) {
	environ := a.environ
	if a.dataDir != "" {
		environ = append(slices.Clip(environ), "GRANGE_DATA_DIR="+a.dataDir)
	}
	if a.tokenFile != "" {
		environ = append(slices.Clip(environ), "GRANGE_ADMIN_TOKEN_FILE="+a.tokenFile)
	}
	return loadForClient(config.Sources{Environ: environ, UID: a.uid})
}

// loadForClient leaves the cluster-wide settings out if they do not fit: they may rely on flags of the server.
func loadForClient(sources config.Sources) (*config.Loaded, error) {
	l, err := config.Load(sources)
	if err == nil {
		return l, nil
	}
	sources.Cluster = &config.ClusterCopy{}
	if l, alone := config.Load(sources); alone == nil {
		return l, nil
	}
	return nil, err
}

// client speaks to the node that the flags, the environment or the data directory name.
func (a *app) client() (*adminclient.Client, error) {
	l, err := a.settings()
	if err != nil {
		return nil, err
	}
	base := a.adminURL
	if base == "" {
		base = a.getenv("GRANGE_ADMIN")
	}
	if base == "" {
		runtime, err := datadir.ReadRuntime(l.DataDir)
		if err != nil {
			return nil, err
		}
		base = runtime.Admin
	}
	if !strings.Contains(base, "://") {
		base = "http://" + base
	}
	token, err := datadir.ReadToken(l)
	if err != nil {
		return nil, err
	}
	return adminclient.New(strings.TrimSuffix(base, "/"), token), nil
}

func (a *app) getenv(name string) string {
	for _, v := range a.environ {
		if value, ok := strings.CutPrefix(v, name+"="); ok {
			return value
		}
	}
	return ""
}

// show writes v: as JSON if that was asked for, else as text makes it.
func (a *app) show(v any, text func(w io.Writer)) error {
	if a.json {
		e := json.NewEncoder(a.out)
		e.SetIndent("", "  ")
		return e.Encode(v)
	}
	return tabulated(a.out, text)
}

// tabulated writes text with its columns below each other.
func tabulated(out io.Writer, text func(w io.Writer)) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	text(w)
	return w.Flush()
}

// called makes a command's function out of one that speaks to the node.
func (a *app) called(
	f func(ctx context.Context, c *adminclient.Client, args []string) error,
) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		c, err := a.client()
		if err != nil {
			return err
		}
		err = didYouMean(cmd.Context(), cmd, c, args, f(cmd.Context(), c, args))
		if errors.Is(err, adminclient.ErrUnreachable) {
			return fmt.Errorf("no node answers at %s: start it with \"grange server\", or name another with --data-dir or "+
				"--admin (%w)", c.Base(), err)
		}
		if errors.Is(err, &admin.Error{Code: admin.Unauthorized}) {
			return &refusedTokenError{c.Base(), c.HasPersonalToken(), err}
		}
		return err
	}
}

// refusedTokenError says what to do here, where the node's own words are for those who write HTTP.
type refusedTokenError struct {
	base       string
	isPersonal bool
	err        error
}

func (e *refusedTokenError) Error() string {
	if e.isPersonal {
		return "the node at " + e.base + " refuses this personal admin token, which may have expired or been revoked: " +
			`"grange token create" on a node makes a new one`
	}
	return "the node at " + e.base +
		" refuses the admin token: give the one in its data directory with --admin-token-file, or in GRANGE_ADMIN_TOKEN"
}

func (e *refusedTokenError) Unwrap() error { return e.err }
