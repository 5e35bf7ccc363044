package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"grange/internal/node/config"
)

// appendRootHelp ends the root's help with what applies to many commands, so that their list comes first.
func appendRootHelp(root *cobra.Command) {
	standardHelp := root.HelpFunc()
	root.SetHelpFunc(func(c *cobra.Command, args []string) {
		standardHelp(c, args)
		if c == root {
			fmt.Fprintf(c.OutOrStdout(), "\n%s\n\n%s\n", identitiesHelp, exitHelp)
		}
	})
}

// usageByTopic is the usage text of a command that takes every setting as a flag. It lists the flags under the topics
// of the configuration reference, where cobra would print one alphabetical list.
func usageByTopic(c *cobra.Command) error {
	var b strings.Builder
	fmt.Fprintf(&b, "Usage:\n  %s\n", c.UseLine())
	if c.HasExample() {
		fmt.Fprintf(&b, "\nExamples:\n%s\n", c.Example)
	}
	fmt.Fprintf(&b, "\nFlags:\n%s", withoutSettings(c.Flags()).FlagUsages())
	for _, topic := range config.Topics() {
		flags := pflag.NewFlagSet(topic.Title, pflag.ContinueOnError)
		flags.SortFlags = false
		for _, s := range topic.Settings {
			flags.AddFlag(c.Flags().Lookup(s.Flag()))
		}
		fmt.Fprintf(&b, "\n%s:\n%s", topic.Title, flags.FlagUsages())
	}
	_, err := fmt.Fprint(c.OutOrStderr(), b.String())
	return err
}

// withoutSettings returns the flags that do not stand for a setting.
func withoutSettings(all *pflag.FlagSet) *pflag.FlagSet {
	others := pflag.NewFlagSet("", pflag.ContinueOnError)
	all.VisitAll(func(f *pflag.Flag) {
		if _, err := config.Lookup(f.Name); err != nil {
			others.AddFlag(f)
		}
	})
	return others
}
