package cli

import (
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

var (
	// inlineCommand matches a code span that begins with the program's name, also across a line break.
	inlineCommand = regexp.MustCompile("`grange\\s([^`]+)`")
	// blockCommand matches a line of an indented block, or one behind a prompt such as "lyon# ".
	blockCommand = regexp.MustCompile(`(?m)^(?: {4,}| *\w*[#$] +)grange (.+)$`)
	commandWord  = regexp.MustCompile(`^[a-z][a-z-]*$`)
	longFlag     = regexp.MustCompile(`^--([a-z0-9-]+)`)
)

// checkCommandLine reports the first subcommand or long flag of a documented command line that root does not have.
func checkCommandLine(root *cobra.Command, line string) error {
	command := root
	for word := range strings.FieldsSeq(line) {
		if word == "#" || word == "|" || word == "&&" || word == "--" {
			break
		}
		if m := longFlag.FindStringSubmatch(word); m != nil {
			if m[1] != "help" && command.Flag(m[1]) == nil {
				return fmt.Errorf("%q has no flag --%s", command.CommandPath(), m[1])
			}
			continue
		}
		if !command.HasSubCommands() || !commandWord.MatchString(word) {
			continue
		}
		child, _, _ := command.Find([]string{word})
		if child == nil || child == command {
			return fmt.Errorf("%q has no subcommand %q", command.CommandPath(), word)
		}
		command = child
	}
	return nil
}

func TestCommandsInTheManualExist(t *testing.T) {
	root := (&app{}).root()
	for _, wrong := range []string{"nodes list", "node lust", "node invite --valid", "backup /mnt --at 03:00"} {
		if checkCommandLine(root, wrong) == nil {
			t.Errorf("the check accepts %q", wrong)
		}
	}

	repository := os.DirFS("../..")
	checked := 0
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md", "docs/*/*/*.md"} {
		pages, err := fs.Glob(repository, pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, page := range pages {
			if strings.HasPrefix(page, "docs/formats/") {
				continue // these pages quote labels of key derivations, such as "grange session token v1"
			}
			content, err := fs.ReadFile(repository, page)
			if err != nil {
				t.Fatal(err)
			}
			text := strings.ReplaceAll(string(content), "\\\n", " ")
			for _, m := range append(inlineCommand.FindAllStringSubmatch(text, -1),
				blockCommand.FindAllStringSubmatch(text, -1)...) {
				checked++
				if err := checkCommandLine(root, m[1]); err != nil {
					t.Errorf("%s: grange %s: %v", page, m[1], err)
				}
			}
		}
	}
	if checked < 300 {
		t.Errorf("only %d commands were found in the manual", checked)
	}
}
