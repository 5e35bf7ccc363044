package accounts

import (
	"fmt"
	"slices"
	"strings"

	"github.com/go-ldap/ldap/v3"
)

// maxEntries bounds a directory, which is held in memory.
const maxEntries = 100_000

var errTooManyEntries = fmt.Errorf("the directory has more than %d entries", maxEntries)

// Attributes by what they mean, in lower case, the preferred one first.
var (
	addressAttributes = strings.Fields("mail maillocaladdress mailalias mailalternateaddress gosamailalternateaddress")
	forwardAttributes = []string{"maildrop", "mailforwardingaddress", "mailforward", "gosamailforwardingaddress"}
	memberAttributes  = []string{"member", "uniquemember"}
	otherAttributes   = strings.Fields(`objectclass uid samaccountname cn displayname givenname sn gecos description o
		preferredlanguage userpassword entryuuid uidnumber gidnumber homedirectory loginshell memberuid owner
		virtualdomain rfc822mailmember pwdaccountlockedtime nsaccountlock shadowexpire useraccountcontrol accountstatus
		mailuserquota`)
	// bookkeepingAttributes are kept by the server, or repeat what other attributes say. Nothing is lost with them.
	bookkeepingAttributes = strings.Fields(`structuralobjectclass creatorsname createtimestamp modifiersname
		modifytimestamp entrycsn contextcsn entrydn subschemasubentry hassubordinates numsubordinates memberof permission
		pwdchangedtime pwdfailuretime pwdhistory pwdlastsuccess pwdpolicysubentry authtimestamp shadowlastchange shadowmin
		shadowmax shadowwarning shadowinactive shadowflag`)
)

// entry is an entry of a directory.
type entry struct {
	dn string
	// values has the attributes that are read, by their names in lower case without options.
	values map[string][]string
	// unread names the other attributes.
	unread []string
}

// attributeFilter decides which attributes of an entry are kept.
type attributeFilter struct {
	loginAttribute string
	ignored        []string
}

func (f attributeFilter) add(e *entry, attribute, value string) {
	attribute, _, _ = strings.Cut(attribute, ";")
	name := strings.ToLower(attribute)
	switch {
	case value == "" || containsFold(f.ignored, name):
	case slices.Contains(otherAttributes, name), slices.Contains(addressAttributes, name),
		slices.Contains(forwardAttributes, name), slices.Contains(memberAttributes, name),
		strings.EqualFold(name, f.loginAttribute):
		if e.values == nil {
			e.values = map[string][]string{}
		}
		e.values[name] = append(e.values[name], value)
	case !slices.Contains(bookkeepingAttributes, name) && !containsFold(e.unread, name):
		e.unread = append(e.unread, attribute)
	}
}

// all returns the values of the attributes, without surrounding spaces.
func (e *entry) all(attributes ...string) (values []string) {
	for _, attribute := range attributes {
		for _, value := range e.values[attribute] {
			values = append(values, strings.TrimSpace(value))
		}
	}
	return values
}

// first returns the first value among the attributes, or "".
func (e *entry) first(attributes ...string) string {
	if values := e.all(attributes...); len(values) > 0 {
		return values[0]
	}
	return ""
}

func (e *entry) hasClass(classes ...string) bool {
	return slices.ContainsFunc(e.all("objectclass"), func(class string) bool { return containsFold(classes, class) })
}

// normalDN is the form in which DNs are compared; empty if the text is no DN.
func normalDN(dn string) string {
	parsed, err := ldap.ParseDN(dn)
	if err != nil {
		return ""
	}
	return strings.ToLower(parsed.String())
}

// isAtOrBelow compares normalized DNs.
func isAtOrBelow(dn, ancestor string) bool {
	return ancestor != "" && (dn == ancestor || strings.HasSuffix(dn, ","+ancestor))
}

// firstPart returns the attribute, in lower case, and the value with which a DN begins.
func firstPart(dn string) (attribute, value string) {
	parsed, err := ldap.ParseDN(dn)
	if err != nil || len(parsed.RDNs) == 0 {
		return "", ""
	}
	part := parsed.RDNs[0].Attributes[0]
	return strings.ToLower(part.Type), part.Value
}

// parentDN drops the first part of a DN.
func parentDN(dn string) string {
	for i := 0; i < len(dn); i++ {
		switch dn[i] {
		case '\\':
			i++
		case ',':
			return strings.TrimSpace(dn[i+1:])
		}
	}
	return ""
}
