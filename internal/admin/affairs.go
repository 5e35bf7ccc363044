package admin

// CSVFile is a file to import.
type CSVFile struct {
	Content []byte `json:"content"`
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
