package vcard

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Merge returns a card with the UID of into and the values of both. Where a card can have only one value, such as a
// birthday, a different one of other goes into the note.
func Merge(into, other Card) Card {
	merged, known, groups := Card{}, map[string]bool{}, map[string]bool{}
	for name, fields := range into {
		for _, f := range fields {
			merged.Add(name, clone(f))
			known[essence(name, f)], groups[strings.ToLower(f.Group)] = true, true
		}
	}
	// A group ties a value to its label. It is taken as a whole if anything in it is new, under a name that is free.
	names, renamed, next := slices.Sorted(maps.Keys(other)), map[string]string{}, 0
	for _, name := range names {
		for _, f := range other[name] {
			for f.Group != "" && !known[essence(name, f)] && (renamed[f.Group] == "" || groups[renamed[f.Group]]) {
				next++
				renamed[f.Group] = "item" + strconv.Itoa(next)
			}
		}
	}
	var notes []string
	for _, name := range names {
		single := slices.Contains([]string{"FN", "N", "BDAY", "ANNIVERSARY", "GENDER", "KIND"}, name)
		for _, f := range other[name] {
			switch {
			case slices.Contains([]string{"UID", "VERSION", "PRODID", "REV"}, name), strings.Trim(f.Value, "; ") == "":
			case known[essence(name, f)] && renamed[f.Group] == "":
			case name == "NOTE":
				notes = append(notes, f.Value)
			case single && strings.Trim(merged.Value(name), "; ") != "":
				notes = append(notes, name+": "+strings.Trim(Text(name, f), ";"))
			default:
				if single {
					delete(merged, name)
				}
				f = clone(f)
				f.Group = renamed[f.Group]
				merged.Add(name, f)
			}
		}
	}
	if note := merged.Get("NOTE"); note != nil {
		note.Value = strings.Join(slices.Insert(notes, 0, note.Value), "\n")
	} else if len(notes) > 0 {
		merged.SetValue("NOTE", strings.Join(notes, "\n"))
	}
	return merged
}

func clone(f *Field) *Field {
	params := Params{}
	for name, values := range f.Params {
		params[name] = slices.Clone(values)
	}
	return &Field{Group: f.Group, Params: params, Value: f.Value}
}

var numberMarks = strings.NewReplacer("tel:", "", " ", "", "-", "", ".", "", "(", "", ")", "", "/", "")

// essence is the same for two ways to write one value.
func essence(name string, f *Field) string {
	value := strings.TrimRight(f.Value, "; ")
	switch name {
	case "TEL", "BDAY":
		value = numberMarks.Replace(value)
	case "EMAIL", "FN", "N":
		value = strings.ToLower(value)
	}
	return name + ":" + value
}
