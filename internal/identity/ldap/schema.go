package ldap

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// kinds are kinds of entries.
type kinds uint8

const (
	ofPerson kinds = 1 << iota
	ofGroup
	ofOther // the entries above them, the root and the schema
	ofAll   = ofPerson | ofGroup | ofOther
)

// rule is how the values of an attribute are compared: by the same form of both. fold returns false for what is no such
// value.
type rule struct {
	syntax, equality, ordering, substrings string // as the schema names them
	fold                                   func(string) (string, bool)
}

// Syntaxes and matching rules of RFC 4517, and that of RFC 4530.
var (
	ruleIgnoreCase = &rule{
		"1.3.6.1.4.1.1466.115.121.1.15", "caseIgnoreMatch", "caseIgnoreOrderingMatch", "caseIgnoreSubstringsMatch", foldCase,
	}
	ruleExactCase = &rule{"1.3.6.1.4.1.1466.115.121.1.26", "caseExactIA5Match", "", "", foldSpace}
	ruleAddress   = &rule{
		"1.3.6.1.4.1.1466.115.121.1.26", "caseIgnoreIA5Match", "", "caseIgnoreIA5SubstringsMatch", foldCase,
	}
	ruleInteger = &rule{"1.3.6.1.4.1.1466.115.121.1.27", "integerMatch", "integerOrderingMatch", "", foldInteger}
	ruleDN      = &rule{"1.3.6.1.4.1.1466.115.121.1.12", "distinguishedNameMatch", "", "", foldDN}
	ruleOID     = &rule{"1.3.6.1.4.1.1466.115.121.1.38", "objectIdentifierMatch", "", "", foldClass}
	ruleTime    = &rule{
		"1.3.6.1.4.1.1466.115.121.1.24", "generalizedTimeMatch", "generalizedTimeOrderingMatch", "", foldCase,
	}
	ruleUUID    = &rule{"1.3.6.1.1.16.1", "UUIDMatch", "UUIDOrderingMatch", "", foldCase}
	ruleBoolean = &rule{"1.3.6.1.4.1.1466.115.121.1.7", "booleanMatch", "", "", foldCase}
	ruleSecret  = &rule{"1.3.6.1.4.1.1466.115.121.1.40", "octetStringMatch", "", "", foldSpace}
	ruleSchema  = &rule{"1.3.6.1.4.1.1466.115.121.1.15", "", "", "", foldSpace}
)

// ignoreCase folds letters, and spaces that do not count (RFC 4518).
func ignoreCase(v string) string {
	v = strings.ToLower(v)
	if strings.Contains(v, "  ") || strings.TrimSpace(v) != v {
		v = strings.Join(strings.Fields(v), " ")
	}
	return v
}

func foldCase(v string) (string, bool)  { return ignoreCase(v), true }
func foldSpace(v string) (string, bool) { return v, true }

// foldInteger gives texts whose order is that of the numbers. None here is negative.
func foldInteger(v string) (string, bool) {
	if v == "" || strings.Trim(v, "0123456789") != "" {
		return "", false
	}
	v = strings.TrimLeft(v, "0")
	return string(rune('a'+min(len(v), 25))) + v, true
}

// foldClass knows object classes by their numbers, too.
func foldClass(v string) (string, bool) {
	v = strings.ToLower(v)
	if c := objectClasses[v]; c != nil {
		v = strings.ToLower(c.name)
	}
	return v, true
}

// attributeType is what the schema says of an attribute.
type attributeType struct {
	oid   string
	names []string
	rule  *rule
	kinds kinds // of entries that can have it
	operational,
	single bool
}

func (t *attributeType) name() string { return t.names[0] }

// The first columns of the schema: RFC 4519 and 4524 for people, 2307 for Unix, 4512 for the rest.
var attributeTable = []attributeType{
	{"2.5.4.0", []string{"objectClass"}, ruleOID, ofAll, false, false},
	{"2.5.4.3", []string{"cn", "commonName"}, ruleIgnoreCase, ofAll, false, false},
	{"2.5.4.4", []string{"sn", "surname"}, ruleIgnoreCase, ofPerson, false, false},
	{"2.5.4.10", []string{"o", "organizationName"}, ruleIgnoreCase, ofOther, false, false},
	{"2.5.4.11", []string{"ou", "organizationalUnitName"}, ruleIgnoreCase, ofOther, false, false},
	{"2.5.4.13", []string{"description"}, ruleIgnoreCase, ofGroup, false, false},
	{"2.5.4.31", []string{"member"}, ruleDN, ofGroup, false, false},
	{"2.5.4.35", []string{"userPassword"}, ruleSecret, 0, false, false},
	{"2.5.4.42", []string{"givenName", "gn"}, ruleIgnoreCase, ofPerson, false, false},
	{"0.9.2342.19200300.100.1.1", []string{"uid", "userid"}, ruleIgnoreCase, ofPerson, false, false},
	{"0.9.2342.19200300.100.1.3", []string{"mail", "rfc822Mailbox"}, ruleAddress, ofPerson, false, false},
	{"0.9.2342.19200300.100.1.25", []string{"dc", "domainComponent"}, ruleAddress, ofOther, false, true},
	{"2.16.840.1.113730.3.1.241", []string{"displayName"}, ruleIgnoreCase, ofPerson, false, true},
	{"2.16.840.1.113730.3.1.39", []string{"preferredLanguage"}, ruleIgnoreCase, ofPerson, false, true},
	{"1.2.840.113556.1.2.102", []string{"memberOf"}, ruleDN, ofPerson, false, false},
	{"1.3.6.1.1.1.1.0", []string{"uidNumber"}, ruleInteger, ofPerson, false, true},
	{"1.3.6.1.1.1.1.1", []string{"gidNumber"}, ruleInteger, ofPerson | ofGroup, false, true},
	{"1.3.6.1.1.1.1.2", []string{"gecos"}, ruleAddress, ofPerson, false, true},
	{"1.3.6.1.1.1.1.3", []string{"homeDirectory"}, ruleExactCase, ofPerson, false, true},
	{"1.3.6.1.1.1.1.4", []string{"loginShell"}, ruleExactCase, ofPerson, false, true},
	{"1.3.6.1.1.1.1.12", []string{"memberUid"}, ruleExactCase, ofGroup, false, false},

	{"1.3.6.1.1.16.4", []string{"entryUUID"}, ruleUUID, ofPerson | ofGroup, true, true},
	{"1.3.6.1.1.20", []string{"entryDN"}, ruleDN, ofAll, true, true},
	{"2.5.18.1", []string{"createTimestamp"}, ruleTime, ofPerson | ofGroup, true, true},
	{"2.5.18.9", []string{"hasSubordinates"}, ruleBoolean, ofAll, true, true},
	{"2.5.18.10", []string{"subschemaSubentry"}, ruleDN, ofAll, true, true},
	{"2.5.21.9", []string{"structuralObjectClass"}, ruleOID, ofAll, true, true},

	{"2.5.21.5", []string{"attributeTypes"}, ruleSchema, ofOther, true, false},
	{"2.5.21.6", []string{"objectClasses"}, ruleSchema, ofOther, true, false},
	{"1.3.6.1.4.1.1466.101.120.5", []string{"namingContexts"}, ruleDN, ofOther, true, false},
	{"1.3.6.1.4.1.1466.101.120.7", []string{"supportedExtension"}, ruleOID, ofOther, true, false},
	{"1.3.6.1.4.1.1466.101.120.13", []string{"supportedControl"}, ruleOID, ofOther, true, false},
	{"1.3.6.1.4.1.1466.101.120.15", []string{"supportedLDAPVersion"}, ruleInteger, ofOther, true, false},
	{"1.3.6.1.4.1.4203.1.3.5", []string{"supportedFeatures"}, ruleOID, ofOther, true, false},
	{"1.3.6.1.1.4", []string{"vendorName"}, ruleIgnoreCase, ofOther, true, true},
}

// attributeTypes finds an attribute by its number and each of its names, as they are written here and in lower case.
var attributeTypes = func() map[string]*attributeType {
	all := map[string]*attributeType{}
	for i := range attributeTable {
		t := &attributeTable[i]
		for _, name := range append([]string{t.oid}, t.names...) {
			all[name], all[strings.ToLower(name)] = t, t
		}
	}
	return all
}()

func attributeNamed(name string) *attributeType {
	if t := attributeTypes[name]; t != nil {
		return t
	}
	return attributeTypes[strings.ToLower(name)]
}

// objectClass is what the schema says of a class.
type objectClass struct {
	oid, name, above, kind string
	must, may              string // names of attributes
	kinds                  kinds  // of entries that can have it
}

var classTable = []objectClass{
	{"2.5.6.0", "top", "", "ABSTRACT", "objectClass", "", ofAll},
	{"2.5.6.4", "organization", "top", "STRUCTURAL", "o", "description", ofOther},
	{"1.3.6.1.4.1.1466.344", "dcObject", "top", "AUXILIARY", "dc", "", ofOther},
	{"2.5.6.5", "organizationalUnit", "top", "STRUCTURAL", "ou", "description", ofOther},
	{"2.5.6.6", "person", "top", "STRUCTURAL", "sn cn", "userPassword description", ofPerson},
	{"2.5.6.7", "organizationalPerson", "person", "STRUCTURAL", "", "ou", ofPerson},
	{
		"2.16.840.1.113730.3.2.2", "inetOrgPerson", "organizationalPerson", "STRUCTURAL", "",
		"displayName givenName mail o preferredLanguage uid memberOf", ofPerson,
	},
	{
		"1.3.6.1.1.1.2.0", "posixAccount", "top", "AUXILIARY", "cn uid uidNumber gidNumber homeDirectory",
		"userPassword loginShell gecos description", ofPerson,
	},
	{"2.5.6.9", "groupOfNames", "top", "STRUCTURAL", "cn", "member description", ofGroup},
	{"1.3.6.1.1.1.2.2", "posixGroup", "top", "AUXILIARY", "gidNumber", "userPassword memberUid description", ofGroup},
	{"2.5.17.0", "subentry", "top", "STRUCTURAL", "cn", "", ofOther},
	{"2.5.20.1", "subschema", "top", "AUXILIARY", "", "attributeTypes objectClasses", ofOther},
}

// objectClasses finds a class by its number and its name, in lower case.
var objectClasses = func() map[string]*objectClass {
	all := map[string]*objectClass{}
	for i := range classTable {
		c := &classTable[i]
		all[c.oid], all[strings.ToLower(c.name)] = c, c
	}
	return all
}()

// String describes the attribute as RFC 4512, 4.1.2 writes it.
func (t *attributeType) String() string {
	r := t.rule
	s := fmt.Sprintf("( %s NAME ( '%s' )", t.oid, strings.Join(t.names, "' '")) + term("EQUALITY", r.equality) +
		term("ORDERING", r.ordering) + term("SUBSTR", r.substrings) + term("SYNTAX", r.syntax)
	if t.single {
		s += " SINGLE-VALUE"
	}
	if t.operational {
		s += " NO-USER-MODIFICATION USAGE directoryOperation"
	}
	return s + " )"
}

// String describes the class as RFC 4512, 4.1.1 writes it.
func (c *objectClass) String() string {
	list := func(names string) string {
		if names == "" {
			return ""
		}
		return "( " + strings.ReplaceAll(names, " ", " $ ") + " )"
	}
	return fmt.Sprintf("( %s NAME '%s'", c.oid, c.name) + term("SUP", c.above) + " " + c.kind +
		term("MUST", list(c.must)) + term("MAY", list(c.may)) + " )"
}

// term is a part of a description; "" if there is nothing to say.
func term(word, value string) string {
	if value == "" {
		return ""
	}
	return " " + word + " " + value
}

// describe gives a table of the schema in the order of its names.
func describe[T fmt.Stringer](table map[string]T) []string {
	var all []string
	for _, t := range table {
		all = append(all, t.String())
	}
	slices.SortFunc(all, func(a, b string) int { return cmp.Compare(a, b) })
	return slices.Compact(all)
}
