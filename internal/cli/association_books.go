package cli

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/association/books"
)

func (a *app) booksCommand() *cobra.Command {
	return a.onNode(group("books", "Import, report on and close the association's books",
		a.booksImportCommand(), a.booksBalanceCommand(), a.booksExportCommand(), a.booksReverseCommand(),
		a.booksCloseCommand()))
}

func (a *app) membersCommand() *cobra.Command {
	return a.onNode(group("members", "Import and export the member register",
		a.membersImportCommand(), a.membersExportCommand()))
}

func (a *app) membersImportCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "import FILE", Short: "Add or update members and users from a table", Args: exactly("FILE"),
		Long: `Add or update members and users from a CSV, xlsx or ods file, such as the one that
"export" writes, or the list of another program. Only "name" is required. Use
"-" to read standard input. Choices are remembered for files with the same header.

Fields: reference, name, first_name, email, address, postal_code, city, country,
people, login, vote, status, since, until, paid_until, order_date, order_state.`,
	}
	flags, dryRun := addImportFlags(c), dryRunFlag(c)
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		file, err := a.readTable(args[0], flags)
		switch {
		case err != nil:
			return err
		case *dryRun:
			return a.showPreview(client.PreviewMembers(ctx, file))
		}
		return a.showImported(client.ImportMembers(ctx, file))
	})
	return c
}

func (a *app) membersExportCommand() *cobra.Command {
	c := &cobra.Command{Use: "export", Short: "Print the member register as CSV", Args: exactly()}
	spreadsheet := spreadsheetFlag(c)
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, _ []string) error {
		return a.printFile(client.ExportMembers(ctx, *spreadsheet))
	})
	return c
}

func dryRunFlag(c *cobra.Command) *bool {
	return c.Flags().Bool("dry-run", false, "show how the file is read and what would change, and import nothing")
}

func (a *app) readTable(path string, flags *tableFlags) (admin.CSVFile, error) {
	choices, err := flags.parse()
	if err != nil {
		return admin.CSVFile{}, err
	}
	in := a.in
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return admin.CSVFile{}, err
		}
		defer func() { _ = f.Close() }()
		in = f
	}
	file, err := io.ReadAll(io.LimitReader(in, books.FileMax+1))
	if len(file) > books.FileMax {
		err = usage("%s is larger than %d KiB: split it", path, books.FileMax>>10)
	}
	return admin.CSVFile{Content: file, Choices: choices}, err
}

// showPreview fails if the import would.
func (a *app) showPreview(p admin.TablePreview, err error) error {
	if err == nil {
		err = a.show(p, func(w io.Writer) { printTablePreview(w, p) })
	}
	if err == nil && p.Problem != "" {
		err = &admin.Error{Code: admin.Invalid, Message: p.Problem}
	}
	return err
}

func (a *app) showImported(n admin.ImportedLines, err error) error {
	if err != nil {
		return err
	}
	return a.show(n, func(w io.Writer) {
		if fmt.Fprintf(w, "lines imported\t%d\n", n.Imported); n.Known > 0 {
			fmt.Fprintf(w, "in the books already\t%d\n", n.Known)
		}
		if n.Reversed > 0 {
			fmt.Fprintf(w, "reversed earlier\t%d\n", n.Reversed)
		}
		for _, note := range n.Notes {
			fmt.Fprintf(w, "note\t%s\n", note)
		}
		if n.Warning != "" {
			fmt.Fprintf(w, "warning\t%s\n", n.Warning)
		}
	})
}

func (a *app) printFile(f admin.ExportedFile, err error) error {
	if err != nil {
		return err
	}
	if a.json {
		return a.show(f, nil)
	}
	_, err = a.out.Write(f.Content)
	return err
}

func (a *app) booksImportCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "import FILE", Short: "Import transactions from a table", Args: exactly("FILE"),
		Long: `Import transactions from a CSV, xlsx or ods file with the columns date, text,
amount and category. The header is optional. Use "-" to read standard input. One
invalid line rejects the whole file; lines that are already booked are skipped.

Expenses are negative. The category is an account number of the French chart of
accounts, its English or French name, a name of your own, or "opening" for the
opening balance.

    2022-01-01,Bank account,53122.70,opening
    2022-03-14,Ada Lovelace,15.00,dues
    2022-04-02,Two disks,-189.90,6063`,
	}
	account := c.Flags().String("account", string(books.Bank),
		"`NUMBER` of the bank or cash account; 530 is cash")
	flags, dryRun := addImportFlags(c), dryRunFlag(c)
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
		file, err := a.readTable(args[0], flags)
		switch {
		case err != nil:
			return err
		case *dryRun:
			return a.showPreview(client.PreviewBooks(ctx, *account, file))
		}
		return a.showImported(client.ImportBooks(ctx, *account, file))
	})
	return c
}

func yearFlag(c *cobra.Command) *string {
	return c.Flags().String("year", "", "`YEAR` in which the financial year starts (default: the current one)")
}

func (a *app) booksBalanceCommand() *cobra.Command {
	c := &cobra.Command{Use: "balance", Short: "Show a year's income statement and balance sheet", Args: exactly()}
	year := yearFlag(c)
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, _ []string) error {
		b, err := client.Balance(ctx, *year)
		if err != nil {
			return err
		}
		return a.show(b, func(w io.Writer) {
			state := map[bool]string{false: "provisional", true: "final"}[b.Closed]
			fmt.Fprintf(w, "year\t%d (%s to %s), %s\n", b.Year, b.First, b.Last, state)
			fmt.Fprintf(w, "opening balance\t%12s\nincome\t%12s\nexpenses\t%12s\nresult\t%12s\nclosing balance\t%12s\n",
				b.Opening, b.Income, b.Expenses, b.Result, b.Closing)
			if b.Warning != "" {
				fmt.Fprintf(w, "warning\t%s\n", b.Warning)
			}
			fmt.Fprintf(w, "\nPART\tACCOUNT\tNAME\t%12s\n", "AMOUNT")
			for _, line := range b.Accounts {
				fmt.Fprintf(w, "%s\t%s\t%s\t%12s\n", line.Part, line.Number, line.Name, line.Amount)
			}
		})
	})
	return c
}

func (a *app) booksExportCommand() *cobra.Command {
	c := &cobra.Command{Use: "export", Short: "Export a year's accounts or entries", Args: exactly()}
	year := yearFlag(c)
	format := c.Flags().String("format", string(books.Entries),
		"output `FORMAT`: pdf or csv (annual accounts); entries, fec or hledger (all entries)")
	spreadsheet := spreadsheetFlag(c)
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, _ []string) error {
		return a.printFile(client.ExportBooks(ctx, *year, *format, *spreadsheet))
	})
	return c
}

func (a *app) booksReverseCommand() *cobra.Command {
	return &cobra.Command{
		Use: "reverse NUMBER", Short: "Cancel an entry, such as 2025-0017, with a reversing entry", Args: exactly("NUMBER"),
		RunE: a.called(func(ctx context.Context, client *adminclient.Client, args []string) error {
			r, err := client.ReverseEntry(ctx, args[0])
			if err != nil {
				return err
			}
			return a.show(r, func(w io.Writer) { fmt.Fprintf(w, "%s is reversed by %s\n", r.Entry, r.ReversedBy) })
		}),
	}
}

func (a *app) booksCloseCommand() *cobra.Command {
	c := &cobra.Command{Use: "close", Short: "Close a financial year permanently", Args: exactly()}
	year := c.Flags().String("year", "", "`YEAR` in which the financial year starts")
	yes := c.Flags().Bool("yes", false, "confirm; a closed year cannot be reopened")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, _ []string) error {
		if *year == "" || !*yes {
			return usage("nobody can open a closed year again: name it with --year, and say --yes")
		}
		b, err := client.CloseYear(ctx, *year)
		if err != nil {
			return err
		}
		return a.show(b, func(w io.Writer) { fmt.Fprintf(w, "%d is closed, with a result of %s\n", b.Year, b.Result) })
	})
	return c
}
