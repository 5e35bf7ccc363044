package userdata

// ExportDuty is ExportedTo, PartlyExported, CarriedSettings, LeftOut or NotApplicable.
type ExportDuty interface{ answersExport() }

// ExportedTo is the path in an export that has the data. The export is a client of the admin API, so the code that
// writes and reads it is in package migrate.
type ExportedTo string

// PartlyExported names the part of the data that an export lacks.
type PartlyExported string

func (PartlyExported) answersExport() {}
func (ExportedTo) answersExport()     {}
func (LeftOut) answersExport()        {}
func (NotApplicable) answersExport()  {}

// NotExported lists what "grange export" lacks.
func (all Kinds) NotExported() []Omission {
	return all.omissions(func(k *Kind) any {
		if part, ok := k.Export.(PartlyExported); ok {
			return LeftOut("exported without " + part)
		}
		return k.Export
	})
}

func (all Kinds) omissions(answer func(*Kind) any) (found []Omission) {
	for i := range all {
		if reason, ok := answer(&all[i]).(LeftOut); ok {
			found = append(found, Omission{all[i].Name, all[i].Title, string(reason)})
		}
	}
	return found
}
