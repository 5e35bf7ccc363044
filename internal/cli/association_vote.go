package cli

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"grange/internal/association/vote/tally"
	"grange/internal/lib/table"
)

func (a *app) voteCommand() *cobra.Command {
	var given tally.Rules
	var grades string
	var flags *tableFlags
	c := &cobra.Command{
		Use: "tally FILE", Short: "Count the ballots in a file, offline", Args: exactly("FILE"),
		Long: `Count the ballots in a file, or on standard input with "-". No node is needed.

Each line is one ballot: "ada=Excellent,bob=Good" for majority judgment, or
"yes", "no" or "abstain" for a motion. A candidate missing from a ballot gets
the lowest grade. A ballot file published by the console needs no flags.

A table (CSV, xlsx or ods) has one ballot in each row, under a header: a column
of grades for each candidate, or one column of answers to a motion.`,
		RunE: func(_ *cobra.Command, args []string) error {
			from := a.in
			if args[0] != "-" {
				file, err := os.Open(args[0])
				if err != nil {
					return err
				}
				defer func() { _ = file.Close() }()
				from = file
			}
			given.Grades = tally.List(grades)
			f, err := a.readBallots(from, given, flags)
			if err != nil {
				return fmt.Errorf("%s: %w", args[0], err)
			}
			for c, ballots := range f.Ungraded { // a mistyped name shows here
				if ballots > 0 {
					fmt.Fprintf(a.err, "note: %s has no grade on %d of %d ballots, which counts as %s\n",
						f.Candidates[c], ballots, len(f.Ballots), f.Grades[len(f.Grades)-1])
				}
			}
			result := f.Count(f.Ballots)
			return a.show(struct {
				tally.Rules
				tally.Result
			}{f.Rules, result}, func(w io.Writer) { printTally(w, f.Rules, result) })
		},
	}
	flags = addTableFlags(c)
	c.Flags().StringVar(&grades, "grades", "", "comma-separated `GRADES`, best first")
	c.Flags().IntVar(&given.Seats, "seats", 0, "`NUMBER` of candidates to elect (default 1)")
	c.Flags().StringVar((*string)(&given.Majority), "majority", "",
		"`MAJORITY` for a motion: simple, absolute or a fraction such as 2/3 (default simple)")
	return group("vote", "Verify the result of a vote", c)
}

// readBallots reads a ballot file, which can be far larger than a table, or else a table.
func (a *app) readBallots(from io.Reader, given tally.Rules, flags *tableFlags) (*tally.File, error) {
	choices, err := flags.parse()
	if err != nil {
		return nil, err
	}
	start, err := io.ReadAll(io.LimitReader(from, table.MaxBytes+1))
	if err != nil {
		return nil, err
	}
	if choices == nil && !tally.IsTable(start) {
		return tally.Read(io.MultiReader(bytes.NewReader(start), from), given)
	}
	f, notes, err := tally.ReadTable(start, given, *cmp.Or(choices, &table.Choices{}))
	for _, note := range notes {
		fmt.Fprintln(a.err, "note:", note)
	}
	return f, err
}

func printTally(w io.Writer, rules tally.Rules, r tally.Result) {
	if m := r.Motion; m != nil {
		outcome := "Rejected"
		if m.Adopted {
			outcome = "Adopted"
		}
		fmt.Fprintf(w, "%s: %d yes, %d no, %d abstain (%s majority)\n", outcome, m.Yes, m.No, m.Abstain, rules.Majority)
		return
	}
	out := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(out, "RANK\tCANDIDATE\tMEDIAN\tRESULT")
	for _, p := range r.Ranking {
		var result []string
		if p.Elected {
			result = append(result, "elected")
		} else if p.Undecided {
			result = append(result, "undecided")
		}
		if p.Tied {
			result = append(result, "tied")
		}
		fmt.Fprintf(out, "%d\t%s\t%s\t%s\n", p.Rank, p.Candidate, p.Median, cmp.Or(strings.Join(result, ", "), "-"))
	}
	_ = out.Flush() // as with all that is printed
	fmt.Fprintf(w, "Ballots: %d. Seats: %d.\n", r.Ballots, rules.Seats)
}
