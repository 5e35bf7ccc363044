package admin

import "grange/internal/lib/table"

// CSVFile is a table to import: CSV, xlsx or ods.
type CSVFile struct {
	Content []byte `json:"content"`
	// Choices override the guesses about the sheet, the header, the columns, dates and amounts.
	Choices *table.Choices `json:"choices,omitempty"`
	// Logins replaces the login names of a member list, given in lower case. "" leaves a line without a login.
	Logins map[string]string `json:"logins,omitempty"`
}

// TablePreview tells how a table is read, and what importing it would do.
type TablePreview struct {
	Sheet string `json:"sheet,omitempty"`
	// HeaderLine is -1 for a table without a header.
	HeaderLine int           `json:"header_line"`
	Columns    []TableColumn `json:"columns"`
	Lines      []TableLine   `json:"lines,omitempty"`
	// Notes name what is guessed and what is left out.
	Notes []string `json:"notes,omitempty"`
	// Problem is why the import would be refused; "": it would not.
	Problem string `json:"problem,omitempty"`
}

// TableColumn is a column with its first values. Its field is "ignore" if it is left out.
type TableColumn struct {
	Number  int      `json:"number"`
	Heading string   `json:"heading"`
	Field   string   `json:"field"`
	Samples []string `json:"samples"`
	// Chosen reports that the field was given or remembered, not guessed.
	Chosen bool `json:"chosen,omitempty"`
}

// TableLine is a record as it is understood.
type TableLine struct {
	Line int `json:"line"`
	// Effect is "added", "changed" or "unchanged".
	Effect  string `json:"effect"`
	Summary string `json:"summary"`
}

// ExportedFile is a file to save.
type ExportedFile struct {
	Name    string `json:"name"`
	Content []byte `json:"content"`
}

// ImportedLines counts those of a file. Known ones were left out, since the books have them already.
type ImportedLines struct {
	Imported int `json:"imported"`
	Known    int `json:"known"`
	// Reversed ones were left out, too: they were imported before, and their entries reversed.
	Reversed int `json:"reversed,omitempty"`
	// Notes name lines that a human should look at.
	Notes   []string `json:"notes,omitempty"`
	Warning string   `json:"warning,omitempty"`
}

// Reversal has the numbers of an entry and of its opposite.
type Reversal struct {
	Entry      string `json:"entry"`
	ReversedBy string `json:"reversed_by"`
}

// Balance is the annual accounts. Amounts are texts such as "-37891.79", which no reader rounds.
type Balance struct {
	Year    int    `json:"year"`
	First   string `json:"first"`
	Last    string `json:"last"`
	Closed  bool   `json:"closed"`
	Entries int    `json:"entries"`
	// Opening and Closing are the money in all accounts.
	Opening  string           `json:"opening"`
	Income   string           `json:"income"`
	Expenses string           `json:"expenses"`
	Result   string           `json:"result"`
	Closing  string           `json:"closing"`
	Accounts []AccountBalance `json:"accounts"`
	Warning  string           `json:"warning,omitempty"`
}

// AccountBalance is a line of the statement or of the balance sheet.
type AccountBalance struct {
	Part   string `json:"part"` // income, expenses, assets or liabilities
	Number string `json:"number"`
	Name   string `json:"name"`
	Amount string `json:"amount"`
}
