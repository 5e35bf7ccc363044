package userdata

// ExportDuty is ExportedTo, LeftOut or NotApplicable. The export is a client of the admin API, so the code that writes
// and reads it is in package migrate.
type ExportDuty interface{ answersExport() }

// ExportedTo is the path in an export that has the data.
type ExportedTo string

func (ExportedTo) answersExport()    {}
func (LeftOut) answersExport()       {}
func (NotApplicable) answersExport() {}

// NotExported lists what "grange export" lacks.
func (all Kinds) NotExported() []Omission {
	return all.omissions(func(k *Kind) any { return k.Export })
}

func (all Kinds) omissions(answer func(*Kind) any) (found []Omission) {
	for i := range all {
		if reason, ok := answer(&all[i]).(LeftOut); ok {
			found = append(found, Omission{all[i].Name, all[i].Title, string(reason)})
		}
	}
	return found
}
