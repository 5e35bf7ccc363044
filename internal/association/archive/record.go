// Package archive exports all of the association's affairs as files, and restores them in another cluster.
//
// An export has CSV files and documents for people, and one file of JSON records from which the settings, the register
// and the books are restored. Votes and the circles' notes are exported only. The layout is in
// docs/formats/association-export.md.
//
// Both directions need the admin token, because no office may read or write all of this.
package archive

import (
	"fmt"
	"path"
	"strconv"
	"strings"

	"grange/internal/association"
	"grange/internal/association/books"
)

// Names of files in an export.
const (
	RecordsFile = "records.jsonl"
	VotesFile   = "votes/results.csv"
	NotesFile   = "circles/notes.csv"
	// OmittedFile has a line for each thing that is not in the export, with a tab before the reason.
	OmittedFile = "omitted.txt"
)

// Record is one line of RecordsFile. Exactly one field is set. Where a stored record has the ID of a person or a group,
// it has the name here, because IDs differ between clusters.
type Record struct {
	Settings *association.Settings `json:"settings,omitempty"`
	Party    *association.Party    `json:"party,omitempty"`
	Year     *YearRecord           `json:"year,omitempty"`
	Entry    *books.Entry          `json:"entry,omitempty"`
	Closing  *ClosingRecord        `json:"closing,omitempty"`
}

// YearRecord comes before the entries of a financial year.
type YearRecord struct {
	Name  int             `json:"name"`
	First association.Day `json:"first"`
	Last  association.Day `json:"last"`
	// Limits are those of the budgets, by group.
	Limits map[string]association.Cents `json:"limits,omitempty"`
}

// ClosingRecord comes after the entries of a closed year.
type ClosingRecord struct {
	Year    int           `json:"year"`
	Entries int           `json:"entries"`
	Closing books.Closing `json:"closing"`
}

// IsOfBooks reports whether the record is a part of the books.
func (r Record) IsOfBooks() bool { return r.Year != nil || r.Entry != nil || r.Closing != nil }

// Describe returns a plural noun for records of this kind, and the name of this record.
func (r Record) Describe() (kind, name string) {
	switch {
	case r.Settings != nil:
		return "settings", "settings"
	case r.Party != nil:
		return "register entries", fmt.Sprintf("%s (%s)", r.Party.Name, r.Party.ID)
	case r.Year != nil:
		return "financial years", "year " + strconv.Itoa(r.Year.Name)
	case r.Entry != nil:
		return "bookkeeping entries", "entry " + r.Entry.Number
	case r.Closing != nil:
		return "closed years", "closing of " + strconv.Itoa(r.Closing.Year)
	}
	return "records", "empty record"
}

// Documents returns those that the record refers to.
func (r Record) Documents() (documents []association.Document) {
	if r.Closing != nil {
		return r.Closing.Closing.Documents
	}
	if r.Entry != nil {
		for _, attached := range r.Entry.Documents {
			documents = append(documents, attached.Document)
		}
	}
	return documents
}

// Translated returns a copy in which each reference to a person and to a group has gone through a function. A function
// drops a reference by returning "".
func (r Record) Translated(person, group func(string) string) Record {
	switch {
	case r.Settings != nil:
		settings := *r.Settings
		settings.Officers = map[association.Office][]string{}
		for office, holders := range r.Settings.Officers {
			for _, holder := range holders {
				holder = person(holder)
				if holder != "" {
					settings.Officers[office] = append(settings.Officers[office], holder)
				}
			}
		}
		r.Settings = &settings
	case r.Party != nil && r.Party.Person != "":
		r.Party = new(*r.Party)
		r.Party.Person = person(r.Party.Person)
	case r.Year != nil:
		year := *r.Year
		year.Limits = map[string]association.Cents{}
		for circle, limit := range r.Year.Limits {
			circle = group(circle)
			if circle != "" {
				year.Limits[circle] = limit
			}
		}
		r.Year = &year
	case r.Entry != nil && r.Entry.Circle != "":
		r.Entry = new(*r.Entry)
		r.Entry.Circle = group(r.Entry.Circle)
	}
	return r
}

// DocumentPath is where an export has a document. The name is kept in the records; only a plain extension is kept here.
func DocumentPath(d association.Document) string {
	extension := strings.ToLower(path.Ext(d.Name))
	if len(extension) > len(".jpeg") || strings.Trim(extension, ".abcdefghijklmnopqrstuvwxyz0123456789") != "" {
		extension = ""
	}
	return "documents/" + d.SHA256 + extension
}
