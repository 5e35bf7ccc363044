package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/lib/table"
)

// tableFlags are the choices of how a table is read.
type tableFlags struct {
	choices          table.Choices
	columns, values  []string
	include, exclude []int
}

// addTableFlags adds the flags that every table has.
func addTableFlags(c *cobra.Command) *tableFlags {
	f, flags := &tableFlags{}, c.Flags()
	flags.StringArrayVar(&f.columns, "column", nil,
		"`COLUMN=FIELD`: read a column (heading or number) as a field, or \"ignore\" it; repeatable")
	flags.StringVar(&f.choices.Sheet, "sheet", "", "`NAME` or number of the workbook's sheet")
	flags.IntVar(&f.choices.HeaderLine, "header-line", 0, "`NUMBER` of the line with the headings; -1 for none")
	flags.IntSliceVar(&f.include, "include-lines", nil, "line `NUMBERS` to read although they look like notes")
	flags.IntSliceVar(&f.exclude, "exclude-lines", nil, "line `NUMBERS` to leave out")
	flags.StringVar(&f.choices.Encoding, "encoding", "",
		"`NAME` of a legacy encoding: "+strings.Join(table.Encodings, ", "))
	return f
}

// addImportFlags adds the flags of tables with dates, amounts and words that have to be interpreted.
func addImportFlags(c *cobra.Command) *tableFlags {
	f, flags := addTableFlags(c), c.Flags()
	flags.StringArrayVar(&f.values, "value", nil, "`TEXT=MEANING`: what a word or a subheading means; repeatable")
	flags.StringVar((*string)(&f.choices.DateOrder), "date-order", "", "`ORDER` of dates such as 05/03/2026: dmy or mdy")
	flags.StringVar((*string)(&f.choices.DecimalMark), "decimal-mark", "",
		"decimal `MARK` of amounts such as 1,234: comma or point")
	return f
}

// parse returns nil if no flag was given.
func (f *tableFlags) parse() (_ *table.Choices, err error) {
	choices := f.choices
	if choices.Columns, err = parsePairs("--column", f.columns); err != nil {
		return nil, err
	}
	if choices.Values, err = parsePairs("--value", f.values); err != nil {
		return nil, err
	}
	choices.Lines = table.LineChoices(f.include, f.exclude)
	if choices.IsZero() && choices.Sheet+choices.Encoding == "" && choices.HeaderLine == 0 && len(choices.Lines) == 0 {
		return nil, nil
	}
	return &choices, nil
}

func parsePairs(flag string, pairs []string) (map[string]string, error) {
	parsed := map[string]string{}
	for _, pair := range pairs {
		i := strings.LastIndexByte(pair, '=')
		if i < 1 {
			return nil, usage("%s %q has no \"=\" between its two parts", flag, pair)
		}
		parsed[strings.TrimSpace(pair[:i])] = strings.TrimSpace(pair[i+1:])
	}
	return parsed, nil
}

func spreadsheetFlag(c *cobra.Command) *string {
	return c.Flags().String("spreadsheet", "", "write CSV for a spreadsheet in this `LANGUAGE`: fr or en")
}

func printTablePreview(w io.Writer, p admin.TablePreview) {
	if p.Sheet != "" {
		fmt.Fprintf(w, "sheet\t%q\n", p.Sheet)
	}
	fmt.Fprintln(w, "COLUMN\tHEADING\tFIELD\tVALUES")
	for _, c := range p.Columns {
		fmt.Fprintf(w, "%d\t%q\t%s\t%q\n", c.Number, c.Heading, c.Field, c.Samples)
	}
	if len(p.Lines) > 0 {
		fmt.Fprintln(w, "\nLINE\tEFFECT\tRECORD")
	}
	for _, line := range p.Lines {
		fmt.Fprintf(w, "%d\t%s\t%s\n", line.Line, line.Effect, line.Summary)
	}
	fmt.Fprintln(w)
	for _, note := range p.Notes {
		fmt.Fprintf(w, "note\t%s\n", note)
	}
}
