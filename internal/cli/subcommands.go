package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// verbSynonyms maps a subcommand's name to the other verb that is accepted for it.
var verbSynonyms = map[string]string{"add": "create", "create": "add", "remove": "delete", "delete": "remove"}

// suggestedCommands maps commands that do not exist to the siblings that may be meant. Such a command is always
// refused, so an entry also keeps a verb from becoming a synonym where it could mean something else.
var suggestedCommands = map[string][]string{
	"grange audit":              {"journal"},
	"grange member":             {"person", "association"},
	"grange oidc":               {"login"},
	"grange people":             {"person"},
	"grange sso":                {"login"},
	"grange users":              {"person", "user"},
	"grange backup delete":      {"forget"},
	"grange backup remove":      {"forget"},
	"grange disk delete":        {"drain", "forget"},
	"grange disk remove":        {"drain", "forget"},
	"grange kms key delete":     {"disable", "destroy"},
	"grange kms key remove":     {"disable", "destroy"},
	"grange list add":           {"subscribe", "create"},
	"grange list list":          {"show"},
	"grange list remove":        {"unsubscribe", "delete"},
	"grange mail relay add":     {"set"},
	"grange mail relay create":  {"set"},
	"grange node add":           {"invite"},
	"grange node create":        {"invite"},
	"grange node delete":        {"forget"},
	"grange node remove":        {"forget"},
	"grange person delete":      {"close", "erase"},
	"grange person remove":      {"close", "erase"},
	"grange app delete":         {"remove"},
	"grange postgres add":       {"add-database", "configure", "create"},
	"grange postgres delete":    {"remove-member", "remove"},
	"grange recovery-key add":   {"create"}, // which supersedes the present key
	"grange token delete":       {"revoke"},
	"grange token remove":       {"revoke"},
	"grange user policy add":    {"put"},
	"grange user policy create": {"put"},
	"grange webhook add":        {"set"},
	"grange webhook create":     {"set"},
}

// subcommand returns the child of c with that name or alias, or nil.
func subcommand(c *cobra.Command, name string) *cobra.Command {
	for _, child := range c.Commands() {
		if child.Name() == name || child.HasAlias(name) {
			return child
		}
	}
	return nil
}

// commandTree returns c and every command below it, parents first.
func commandTree(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, child := range c.Commands() {
		all = append(all, commandTree(child)...)
	}
	return all
}

// isAction reports whether a command does more than list its subcommands. It may have subcommands as well, as
// "grange backup" does.
func isAction(c *cobra.Command) bool { return c.HasParent() && c.Runnable() && c.Args != nil }

// acceptSynonyms gives each subcommand of c its synonym as an alias, unless that verb is a command of its own, as in
// "group remove" and "group delete", or is in suggestedCommands.
func acceptSynonyms(c *cobra.Command) {
	for _, child := range c.Commands() {
		synonym, ok := verbSynonyms[child.Name()]
		if ok && subcommand(c, synonym) == nil && suggestedCommands[c.CommandPath()+" "+synonym] == nil {
			child.Aliases = append(child.Aliases, synonym)
		}
	}
}

// execute runs the command that args name. It looks for a mistyped subcommand first, because cobra would blame that
// subcommand's flags instead, or answer --help with the parent's help and success.
func execute(ctx context.Context, root *cobra.Command, args []string) error {
	parent, word := unmatchedWord(root, args)
	if word != "" && !isAction(parent) {
		return unknownCommand(parent, word)
	}
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	if err != nil && word != "" { // it was taken for an argument, such as the TARGET of "grange backup"
		return fmt.Errorf("%w%s", err, suggestCommand(parent, word))
	}
	return err
}

// unmatchedWord returns the first word of args that stands in the place of a subcommand of parent and is none. The word
// is empty if there is no such word before "--" or an unknown flag.
func unmatchedWord(root *cobra.Command, args []string) (parent *cobra.Command, word string) {
	parent = root
	for i := 0; i < len(args) && parent.HasSubCommands(); i++ {
		switch arg := args[i]; {
		case arg == cobra.ShellCompRequestCmd, arg == cobra.ShellCompNoDescRequestCmd:
			return parent, ""
		case arg == "--help", arg == "-h", arg == "help" && parent == root:
		case strings.HasPrefix(arg, "-"):
			name, _, hasValue := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
			flag := parent.Flag(name)
			if flag == nil {
				return parent, ""
			}
			if !hasValue && flag.NoOptDefVal == "" {
				i++
			}
		case subcommand(parent, arg) == nil:
			return parent, arg
		default:
			parent = subcommand(parent, arg)
		}
	}
	return parent, ""
}

func unknownCommand(parent *cobra.Command, word string) error {
	return usage("unknown command %q%s; see \"%s --help\"", word, suggestCommand(parent, word), parent.CommandPath())
}

// suggestCommand returns the end of an error message that names the subcommands which word may mean, or "".
func suggestCommand(parent *cobra.Command, word string) string {
	if meant, ok := suggestedCommands[parent.CommandPath()+" "+word]; ok {
		return `; did you mean "` + strings.Join(meant, `" or "`) + `"?`
	}
	var names []string
	for _, child := range parent.Commands() {
		names = slices.Concat(names, []string{child.Name()}, child.Aliases)
	}
	if name := nearest(word, names); name != "" {
		return fmt.Sprintf("; did you mean %q?", name)
	}
	return ""
}
