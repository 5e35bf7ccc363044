package cli

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

var rewriteReference = flag.Bool("reference", false, "write the reference page")

const (
	referenceDir = "../../docs/reference/"
	commandsPage = referenceDir + "commands.md"
)

// allCommands returns the root and every command below it, parents first, without those that cobra provides.
func allCommands() []*cobra.Command {
	root := (&app{environ: []string{"HOME=/home/ada"}}).root()
	root.RemoveCommand(subcommand(root, "help"), subcommand(root, "completion"))
	return commandTree(root)
}

const referenceHead = `# Command reference

<!-- Generated from the commands themselves. Do not edit: run "make generate". -->

Every command takes '--help' and '--json'. 'grange completion SHELL' prints a completion script for bash, zsh, fish or
PowerShell. Commands that talk to a node also take these flags:

'''
%s'''

%s

%s

| Task | Command | Purpose |
| --- | --- | --- |
`

// reference renders the page of all commands.
func reference() string {
	var b strings.Builder
	commands := allCommands()
	nodeFlags := (&app{}).onNode(&cobra.Command{}).PersistentFlags()
	fmt.Fprintf(&b, strings.ReplaceAll(referenceHead, "'", "`"), nodeFlags.FlagUsages(), exitHelp, identitiesHelp)
	for _, g := range commands[0].Groups() {
		task := g.ID
		for _, c := range commands[0].Commands() {
			if c.GroupID == g.ID {
				fmt.Fprintf(&b, "| %s | [%s](#grange-%[2]s) | %s |\n", task, c.Name(), c.Short)
				task = ""
			}
		}
	}
	for _, c := range commands[1:] {
		heading := "###"
		if !c.Parent().HasParent() {
			heading = "##"
		}
		description := strings.TrimSuffix(c.Long, "\n\n"+identitiesHelp)
		if description == "" {
			description = c.Short + "."
		}
		fmt.Fprintf(&b, "\n%s %s\n\n%s\n", heading, c.CommandPath(), description)
		for _, alias := range c.Aliases {
			fmt.Fprintf(&b, "\nAlias: `%s %s`.\n", c.Parent().CommandPath(), alias)
		}
		if !isAction(c) {
			continue
		}
		flags := referenceFlags(c, nodeFlags) // first, since merging the parents' flags changes the usage line
		fmt.Fprintf(&b, "\n```\n%s\n%s```\n", c.UseLine(), flags.FlagUsages())
		if c.Flags().Lookup("s3-listen") != nil {
			b.WriteString("\nEvery [setting](configuration.md) is a flag of this command, too.\n")
		}
		if c.HasExample() {
			fmt.Fprintf(&b, "\nExamples:\n\n```\n%s\n```\n", c.Example)
		}
	}
	return b.String()
}

// referenceFlags returns a command's own and inherited flags, except those that are documented once for all commands.
func referenceFlags(c *cobra.Command, nodeFlags *pflag.FlagSet) *pflag.FlagSet {
	all := pflag.NewFlagSet("", pflag.ContinueOnError)
	all.AddFlagSet(c.LocalFlags())
	all.AddFlagSet(c.InheritedFlags())
	if all.Lookup("s3-listen") != nil {
		all = withoutSettings(all)
	}
	shown := pflag.NewFlagSet("", pflag.ContinueOnError)
	all.VisitAll(func(f *pflag.Flag) {
		common := nodeFlags.Lookup(f.Name)
		if f.Name != "json" && (common == nil || common.Usage != f.Usage) {
			shown.AddFlag(f)
		}
	})
	return shown
}

func TestReferencePageIsCurrent(t *testing.T) {
	if *rewriteReference {
		if err := os.WriteFile(commandsPage, []byte(reference()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if readPage(t, commandsPage) != reference() {
		t.Errorf("%s is not what the commands say <- please run make generate", commandsPage)
	}
}

func TestEveryCommandAndFlagIsInTheReference(t *testing.T) {
	page := readPage(t, commandsPage)
	introduction, _, _ := strings.Cut(page, "\n## ")
	settings := readPage(t, referenceDir+"configuration.md")
	for _, c := range allCommands()[1:] {
		_, section, found := strings.Cut(page, "# "+c.CommandPath()+"\n")
		if !found {
			t.Errorf("%s has no section", c.CommandPath())
			continue
		}
		if c.Args == nil {
			continue // it only lists its subcommands
		}
		section, _, _ = strings.Cut(section, "\n##")
		if !strings.Contains(section, "```\n"+c.CommandPath()) {
			t.Errorf("%s has no usage line", c.CommandPath())
		}
		places := []string{section, introduction}
		if strings.Contains(section, "(configuration.md)") {
			places = append(places, settings)
		}
		for _, f := range flagsOf(c) {
			if !slices.ContainsFunc(places, func(text string) bool { return strings.Contains(text, "--"+f.Name) }) {
				t.Errorf("%s --%s is not documented", c.CommandPath(), f.Name)
			}
		}
	}
}

// flagsOf returns a command's own and inherited flags.
func flagsOf(c *cobra.Command) []*pflag.Flag {
	var all []*pflag.Flag
	for _, set := range []*pflag.FlagSet{c.LocalFlags(), c.InheritedFlags()} {
		set.VisitAll(func(f *pflag.Flag) { all = append(all, f) })
	}
	return all
}

func readPage(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
