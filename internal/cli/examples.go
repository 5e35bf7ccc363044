package cli

import (
	_ "embed"
	"strings"

	"github.com/spf13/cobra"
)

//go:embed examples.txt
var examplesFile string

// parseExamples returns the command lines of a text in the form of examples.txt, each with its continuation lines.
func parseExamples(text string) []string {
	var examples []string
	for line := range strings.SplitSeq(text, "\n") {
		switch {
		case line == "" || strings.HasPrefix(line, "#"):
		case strings.HasPrefix(line, " "):
			examples[len(examples)-1] += "\n" + line
		default:
			examples = append(examples, line)
		}
	}
	return examples
}

// attachExamples adds each example to the help of the command that it runs.
func attachExamples(root *cobra.Command) {
	for _, example := range parseExamples(examplesFile) {
		_, args, _ := strings.Cut(example, "grange ")
		c, _ := unmatchedWord(root, strings.Fields(args))
		if c.HasExample() {
			c.Example += "\n"
		}
		c.Example += "  " + strings.ReplaceAll(example, "\n", "\n  ")
	}
}
