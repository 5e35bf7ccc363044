// Package table reads the tables that people keep in spreadsheets or download from other programs, and writes CSV that
// spreadsheets open correctly.
//
// [Parse] takes CSV in any common separator and encoding, xlsx or ods, and a [Schema] that names the fields an importer
// wants. It finds the sheet and the header, maps columns to fields, and separates records from titles, subheadings,
// totals and notes. The resulting [Table] is also the preview: it keeps every guess and everything that was left out.
// [Choices] override the guesses.
//
// An importer has two duties. It writes nothing while [Table.Problem] returns an error, and it shows [Table.Notes] and
// [Table.UnusedColumns] to the user:
//
//	t, err := table.Parse(data, schema, table.Choices{})
//	if err == nil {
//		err = t.Problem()
//	}
//	…
//	for _, r := range t.Records {
//		name, since := r.Get("name"), r.Date("since")
//	}
//
// All errors are a *phrase.Error. Input beyond the limits in sheet.go is refused before it uses much memory.
package table
