package accounts

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"grange/internal/identity/people"
	"grange/internal/lib/table"
	"grange/internal/migrate"
)

func tableSchema() *table.Schema {
	return &table.Schema{
		Fields: []table.Field{
			{Name: "login", Unique: true, Headings: "uid,username,user name,user,identifiant,nom d utilisateur," +
				"utilisateur,benutzername,pseudo"},
			{Name: "email", Repeatable: true, Headings: "mail,e mail,email address,mail address,courriel,adresse mail," +
				"adresse e mail,adresse email,e mail adresse"},
			{Name: "aliases", Repeatable: true, Headings: "alias,mail alias,mail aliases"},
			{Name: "forward", Repeatable: true, Headings: "forwards,mail forward,maildrop,redirection"},
			{Name: "given_name", Unique: true, Headings: "firstname,first name,givenname,prenom,vorname"},
			{Name: "surname", Unique: true, Headings: "lastname,last name,family name,sn,nom de famille,nachname,nom"},
			{Name: "name", Headings: "full name,fullname,display name,displayname,cn,nom complet"},
			{Name: "groups", Repeatable: true, Headings: "group,groupes,groupe,gruppen,gruppe"},
			{Name: "language", Unique: true, Headings: "langue,sprache,lang"},
			{Name: "password_hash", Unique: true, Headings: "hash,userpassword,empreinte"},
			{Name: "password", Unique: true, Headings: "mot de passe,passwort"},
			{Name: "uid_number", Unique: true, Headings: "uidnumber"},
			{Name: "gid_number", Unique: true, Headings: "gidnumber"},
			{Name: "uuid", Unique: true, Headings: "entryuuid"},
			{Name: "locked", Unique: true, Headings: "disabled,suspended,suspendu,bloque,desactive,gesperrt"},
		},
		Required: [][]string{{"login", "email"}},
		Classify: func(r table.Record, suggested table.RowKind) table.RowKind {
			if suggested == table.DoubtfulRow { // named below, and no reason to refuse the file
				return table.ExcludedRow
			}
			return suggested
		},
	}
}

// tableReader turns the records of a table into a directory.
type tableReader struct {
	*source
	report *migrate.Report
	directory
	groupsByName map[string]*group // in lower case
	logins       map[string]bool   // in lower case
}

func (s *source) readTable(report *migrate.Report) (*directory, error) {
	raw, err := readFile(s.base.Path(s.CSV))
	if err != nil {
		return nil, err
	}
	choices := table.Choices{Sheet: s.Sheet, Encoding: s.Encoding, Layout: table.Layout{Columns: s.Columns}}
	t, err := table.Parse(raw, tableSchema(), choices)
	if err == nil {
		err = t.Problem()
	}
	if err != nil {
		return nil, fmt.Errorf("read the table: %w", err)
	}
	if len(t.Records) == 0 {
		return nil, errors.New("the table has no people")
	}
	for _, guess := range t.Guesses() {
		report.Notice(s.CSV, guess.String())
	}
	if unused := t.UnusedColumns(); unused != nil {
		report.Omit(s.CSV, unused.String()+`: give each a field, or "ignore", in columns`)
	}
	for _, row := range t.Skipped {
		label := fmt.Sprint("line ", row.Line)
		if row.Kind == table.ExcludedRow { // not quoted, since it may hold a password
			report.Omit(label, "it is unclear whether this is a person or a note: fill in more cells, or delete it")
		} else {
			report.Notice(label, "is no person, but a "+string(row.Kind))
		}
	}
	r := &tableReader{source: s, report: report, groupsByName: map[string]*group{}, logins: map[string]bool{}}
	for _, record := range t.Records {
		if err := r.addRecord(record); err != nil {
			report.Omit(fmt.Sprint("line ", record.Line), err.Error())
		}
	}
	return &r.directory, nil
}

// splitList reads cells with several values each.
func splitList(cells ...string) (values []string) {
	isSeparator := func(r rune) bool { return strings.ContainsRune(",;|\n", r) }
	for _, value := range strings.FieldsFunc(strings.Join(cells, ","), isSeparator) {
		if trimmed := oneLine(value); trimmed != "" {
			values = append(values, trimmed)
		}
	}
	return values
}

func (r *tableReader) addRecord(record table.Record) error {
	a := &account{
		addresses: splitList(append(record.All("email"), record.All("aliases")...)...),
		forwards:  splitList(record.All("forward")...), login: oneLine(record.Get("login")),
	}
	if a.login == "" && len(a.addresses) > 0 && isAddress(a.addresses[0]) {
		a.login = a.addresses[0]
	}
	switch {
	case a.login == "":
		return errors.New("there is neither a login name nor a mail address")
	case containsFold(r.Exclude, a.login), record.Section != "" && containsFold(r.Exclude, record.Section):
		return nil
	case record.Section != "" && !containsFold(r.Sections, record.Section):
		return fmt.Errorf("%s stands below the heading %q: list that in sections or in exclude", a.login, record.Section)
	case r.logins[strings.ToLower(a.login)]:
		return fmt.Errorf("an earlier line has the login name %s too", a.login)
	}
	if err := a.readCells(record); err != nil {
		return fmt.Errorf("%s: %w", a.login, err)
	}
	for _, name := range splitList(record.All("groups")...) {
		if !containsFold(r.Exclude, name) {
			a.join(r.groupNamed(name))
		}
	}
	r.logins[strings.ToLower(a.login)] = true
	r.accounts = append(r.accounts, a)
	return nil
}

func (a *account) readCells(record table.Record) error {
	a.Identity = people.OldIdentity{
		Name: a.login, UUID: strings.ToLower(record.Get("uuid")), GivenName: oneLine(record.Get("given_name")),
		Surname: oneLine(record.Get("surname")),
	}
	a.Title = oneLine(a.Identity.GivenName + " " + a.Identity.Surname)
	if name := oneLine(record.Get("name")); name != "" && a.Identity.GivenName != "" && a.Identity.Surname == "" &&
		!strings.Contains(name, a.Identity.GivenName) { // "Name" beside "First name" is the surname
		a.Identity.Surname = name
		a.Title += " " + name
	} else if name != "" {
		a.Title = name
	}
	a.Language = languageOf(record.Get("language"))
	for field, number := range map[string]*uint32{"uid_number": &a.Number, "gid_number": &a.Identity.GID} {
		parsed, err := strconv.ParseUint(cmp.Or(record.Get(field), "0"), 10, 32)
		if err != nil {
			return fmt.Errorf("the %s %q is no number", field, record.Get(field))
		}
		*number = uint32(parsed)
	}
	switch word := table.Normalize(record.Get("locked")); {
	case table.InList(word, "1,x,yes,y,true,oui,vrai,ja,wahr"):
		a.Locked = true
	case word != "" && !table.InList(word, "0,no,n,false,non,faux,nein,falsch"):
		return fmt.Errorf("locked is %q, which is neither yes nor no", record.Get("locked"))
	}
	a.setPassword(record.All("password_hash"), false)
	a.setPassword(record.All("password"), true)
	return nil
}

func (r *tableReader) groupNamed(name string) *group {
	g := r.groupsByName[strings.ToLower(name)]
	if g == nil {
		g = &group{cn: name}
		g.Identity.Name = name
		r.groupsByName[strings.ToLower(name)] = g
		r.groups = append(r.groups, g)
	}
	return g
}
