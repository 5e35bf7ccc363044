package accounts

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"grange/internal/identity/people"
	"grange/internal/migrate"
)

// account is a person of the source. Name and Groups of the embedded person are filled in last.
type account struct {
	people.ImportedPerson
	login               string
	groups, manages     []*group
	addresses, forwards []string
	passwordError       error // why a stored password does not move
	isReader            bool
}

// group is a group of the source. The embedded Name is filled in last, and is empty if the group does not move.
type group struct {
	people.ImportedGroup
	cn                  string
	addresses, forwards []string
}

// directory is all that a source has.
type directory struct {
	accounts []*account
	groups   []*group
	domains  []string            // that the source itself calls mail domains
	aliases  map[string][]string // forwards, by address
}

func (a *account) label() string { return "person " + a.login }
func (g *group) label() string   { return "group " + g.cn }

func (a *account) join(g *group) {
	if !slices.Contains(a.groups, g) {
		a.groups = append(a.groups, g)
	}
}

// interpreter turns entries into a directory.
type interpreter struct {
	*source
	report *migrate.Report
	directory

	accountsByDN    map[string]*account
	accountsByLogin map[string]*account // in lower case
	groupEntries    map[string]*entry   // by DN
	isKnownDN       map[string]bool
	unread          map[string][]string // who has each attribute that does not move
}

// interpret names each entry and attribute that does not move.
func (s *source) interpret(entries []*entry, report *migrate.Report) *directory {
	in := &interpreter{
		source: s, report: report, directory: directory{aliases: map[string][]string{}},
		accountsByDN: map[string]*account{}, accountsByLogin: map[string]*account{}, groupEntries: map[string]*entry{},
		isKnownDN: map[string]bool{}, unread: map[string][]string{},
	}
	var groupEntries []*entry
	for _, e := range entries {
		dn := normalDN(e.dn)
		if in.isKnownDN[dn] {
			report.Omit(e.dn, "a second entry with this DN")
			continue
		}
		in.isKnownDN[dn] = true
		if in.addEntry(e, dn) {
			in.groupEntries[dn] = e
			groupEntries = append(groupEntries, e)
		}
	}
	for _, e := range groupEntries {
		in.addGroup(e)
	}
	in.addReaders()
	for _, attribute := range slices.Sorted(maps.Keys(in.unread)) {
		holders := in.unread[attribute]
		report.Omit("attribute "+attribute, fmt.Sprintf("Grange has no place for it (entries: %d, first: %s); "+
			"list it in ignore_attributes to accept that", len(holders), holders[0]))
	}
	return &in.directory
}

// addEntry sorts an entry by its classes. It reports whether that is a group, which needs all people to be known.
func (in *interpreter) addEntry(e *entry, dn string) (isGroup bool) {
	isExcluded := slices.ContainsFunc(in.Exclude, func(item string) bool { return isAtOrBelow(dn, normalDN(item)) })
	isPerson := e.hasClass("inetOrgPerson", "organizationalPerson", "person", "posixAccount", "account", "nsPerson")
	switch {
	case isExcluded:
	case slices.ContainsFunc(in.Readers, func(r ReaderConfig) bool { return normalDN(r.DN) == dn }):
		in.addAccount(e, true)
	case e.hasClass("organizationalRole", "applicationProcess"), e.hasClass("simpleSecurityObject") && !isPerson:
		in.report.Omit(e.dn, "an account of a program: list it in readers if one searches with it, or else in exclude")
	case isPerson && !e.hasClass("computer"):
		in.addAccount(e, false)
	case e.hasClass("permissionYnh"):
		in.report.Omit(e.dn, "YunoHost's permissions have no counterpart: list their container in exclude to accept that")
	case e.hasClass("groupOfNames", "groupOfUniqueNames", "groupOfEntries", "groupOfMembers", "posixGroup", "group",
		"groupOfNamesYnh"):
		return true
	case e.first("virtualdomain") != "":
		in.domains = append(in.domains, e.first("virtualdomain"))
	case e.hasClass("nisMailAlias"):
		in.aliases[strings.ToLower(e.first("cn"))] = e.all("rfc822mailmember")
	case dn == "", e.hasClass("organizationalUnit", "organization", "dcObject", "domain", "country", "locality",
		"container", "nsContainer"):
	default:
		in.report.Omit(e.dn, "neither a person nor a group ("+strings.Join(e.all("objectclass"), ", ")+
			"): list it in exclude to accept that")
	}
	return false
}

// loginOf is empty for an entry of an address book.
func (in *interpreter) loginOf(e *entry) string {
	if in.LoginAttribute != "" {
		return e.first(strings.ToLower(in.LoginAttribute))
	}
	attribute, value := firstPart(e.dn)
	if attribute == "uid" {
		return value
	}
	login := e.first("uid", "samaccountname")
	if login == "" && (e.first("userpassword") != "" || !strings.Contains(value, " ")) { // as in Bottin
		return value
	}
	return login
}

func (in *interpreter) addAccount(e *entry, isReader bool) {
	login := in.loginOf(e)
	if isReader && login == "" {
		_, login = firstPart(e.dn)
	}
	switch {
	case login == "":
		in.report.Omit(e.dn, "it has no login name: set login_attribute, or list the entry in exclude")
		return
	case containsFold(in.Exclude, login):
		return
	case in.accountsByLogin[strings.ToLower(login)] != nil:
		in.report.Conflict(e.dn, "another entry has the login name "+login+" too")
		return
	}
	a := &account{
		login: login, isReader: isReader, addresses: e.all(addressAttributes...), forwards: e.all(forwardAttributes...),
	}
	a.Identity = people.OldIdentity{
		Name: login, UUID: strings.ToLower(e.first("entryuuid")), DN: e.dn, GID: in.numberOf(e, "gidnumber"),
		Home: e.first("homedirectory"), Shell: e.first("loginshell"), GivenName: oneLine(e.first("givenname")),
		Surname: oneLine(e.first("sn")),
	}
	a.Number = in.numberOf(e, "uidnumber")
	a.Title = titleOf(e, login)
	a.Language = languageOf(e.first("preferredlanguage"))
	a.Locked = isLocked(e)
	a.setPassword(e.values["userpassword"], true)
	if secret, ok := in.readerPasswords[normalDN(e.dn)]; ok {
		a.PasswordHash, a.passwordError = hashCleartext(secret, e.dn)
	}
	in.accounts = append(in.accounts, a)
	in.accountsByDN[normalDN(e.dn)] = a
	in.accountsByLogin[strings.ToLower(login)] = a
	in.noteUnread(e)
}

func (in *interpreter) noteUnread(e *entry) {
	unread := e.unread
	if strings.Trim(e.first("mailuserquota"), "0") != "" {
		unread = append(unread, "mailuserquota")
	}
	for _, attribute := range unread {
		in.unread[attribute] = append(in.unread[attribute], e.dn)
	}
}

func (in *interpreter) numberOf(e *entry, attribute string) uint32 {
	text := e.first(attribute)
	number, err := strconv.ParseUint(cmp.Or(text, "0"), 10, 32)
	if err != nil {
		in.report.Omit(e.dn, fmt.Sprintf("the %s %q is no number", attribute, text))
		return 0
	}
	return uint32(number)
}

// oneLine replaces line breaks, no-break spaces and invisible characters, which names here cannot have.
func oneLine(text string) string {
	isSeparator := func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }
	return strings.Join(strings.FieldsFunc(text, isSeparator), " ")
}

func titleOf(e *entry, login string) string {
	fullName := strings.TrimSpace(e.first("givenname") + " " + e.first("sn"))
	gecos, _, _ := strings.Cut(e.first("gecos"), ",")
	others := slices.DeleteFunc(append(e.all("cn"), fullName, gecos), func(title string) bool { return title == login })
	return oneLine(cmp.Or(e.first("displayname"), cmp.Or(others...)))
}

// languageOf reads the first language of a list such as "fr-FR, en;q=0.8", without its region.
func languageOf(text string) string {
	if end := strings.IndexAny(text, "-_,; "); end >= 0 {
		text = text[:end]
	}
	return strings.ToLower(text)
}

// isLocked knows the password policy of OpenLDAP, shadow(5), 389 Directory Server, Samba and qmail's schema.
func isLocked(e *entry) bool {
	const secondsPerDay, accountDisabled = 24 * 60 * 60, 2
	expiryDay, _ := strconv.ParseInt(e.first("shadowexpire"), 10, 64)
	control, _ := strconv.Atoi(e.first("useraccountcontrol"))
	return e.first("pwdaccountlockedtime") != "" || strings.EqualFold(e.first("nsaccountlock"), "true") ||
		expiryDay > 0 && expiryDay <= time.Now().Unix()/secondsPerDay || control&accountDisabled != 0 ||
		containsFold([]string{"disabled", "inactive", "noaccess", "deleted"}, e.first("accountstatus"))
}

func (in *interpreter) addGroup(e *entry) {
	attribute, cn := firstPart(e.dn)
	if attribute != "cn" {
		cn = cmp.Or(e.first("cn"), cn)
	}
	if containsFold(in.Exclude, cn) {
		return
	}
	members := in.membersOf(e, map[*entry]bool{})
	namesake := in.accountsByLogin[strings.ToLower(cn)]
	if namesake != nil && !slices.ContainsFunc(members, func(a *account) bool { return a != namesake }) {
		return // her private Unix group, of which she keeps the gidNumber
	}
	g := &group{cn: cn, addresses: e.all(addressAttributes...), forwards: e.all(forwardAttributes...)}
	g.Identity = people.OldIdentity{Name: cn, UUID: strings.ToLower(e.first("entryuuid")), DN: e.dn}
	g.Number = in.numberOf(e, "gidnumber")
	g.Title = oneLine(e.first("displayname"))
	g.Description = oneLine(e.first("description"))
	in.groups = append(in.groups, g)
	for _, a := range members {
		a.join(g)
	}
	for _, dn := range e.all("owner") {
		if a := in.accountsByDN[normalDN(dn)]; a != nil && slices.Contains(members, a) {
			a.manages = append(a.manages, g)
		}
	}
	in.noteUnread(e)
}

// membersOf lists the people in a group and in the groups within it.
func (in *interpreter) membersOf(e *entry, visited map[*entry]bool) (members []*account) {
	if visited[e] {
		return nil
	}
	isOutermost := len(visited) == 0
	visited[e] = true
	for _, value := range e.all(memberAttributes...) {
		value, _, _ = strings.Cut(value, "#'") // the optional UID of a uniqueMember
		dn := normalDN(value)
		switch {
		case in.accountsByDN[dn] != nil:
			members = append(members, in.accountsByDN[dn])
		case in.groupEntries[dn] != nil:
			members = append(members, in.membersOf(in.groupEntries[dn], visited)...)
		case isOutermost && !in.isKnownDN[dn]:
			in.report.Notice(e.dn, "its member "+value+" is not in the source")
		}
	}
	for _, login := range e.all("memberuid") {
		if a := in.accountsByLogin[strings.ToLower(login)]; a != nil {
			members = append(members, a)
		} else if isOutermost && !containsFold(in.Exclude, login) {
			in.report.Notice(e.dn, "its member "+login+" is not in the source")
		}
	}
	return members
}

// addReaders makes the accounts of programs that have no entry, and lets all of them read the directory.
func (in *interpreter) addReaders() {
	var readers *group
	for _, reader := range in.Readers {
		dn := normalDN(reader.DN)
		if !in.isKnownDN[dn] && reader.PasswordFile == "" {
			in.report.Omit(reader.DN, "this reader has no entry: give it a password_file")
		} else if !in.isKnownDN[dn] {
			in.addAccount(&entry{dn: reader.DN}, true)
		}
		a := in.accountsByDN[dn]
		if a == nil {
			continue
		}
		if readers == nil {
			readers = &group{cn: people.DirectoryReaders}
			readers.Merge = true
			in.groups = slices.Insert(in.groups, 0, readers)
		}
		a.join(readers)
	}
}
