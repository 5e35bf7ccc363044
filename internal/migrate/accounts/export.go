package accounts

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/go-ldap/ldap/v3"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/identity/password"
	"grange/internal/identity/people"
	"grange/internal/migrate"
)

const exportFileName = "people.ldif"

// exporter writes entries that OpenLDAP loads with the schemas core, cosine, inetorgperson, nis and misc.
type exporter struct {
	ldifWriter
	run       *migrate.Run
	base      string
	addresses []admin.MailAddress
	written   map[string]bool // normalized DNs
	plan      Config
}

// Export writes all people, groups and mail addresses into dir, and returns the plan entry that reads them back.
func Export(ctx context.Context, run *migrate.Run, dir string) ([]Config, error) {
	all, err := listDirectory(ctx, run.Target, true)
	if err != nil || len(all.People)+len(all.Groups) == 0 {
		return nil, err
	}
	x := &exporter{run: run, base: all.Base, written: map[string]bool{}, plan: Config{
		LDIF: exportFileName, MissingPasswords: byNone, Rename: map[string]string{}, DomainOwners: map[string]string{},
	}}
	if err := x.readMailSettings(ctx); err != nil {
		return nil, err
	}
	x.WriteString("# People, groups and mail addresses. Schemas: core, cosine, inetorgperson, nis, misc.\n")
	members := make(map[string][]string) // DNs, by the name of the group
	managers := make(map[string][]string)
	for i := range all.People {
		p := &all.People[i]
		dn := x.addPerson(p)
		for _, name := range p.Groups {
			members[name] = append(members[name], dn)
		}
		for _, name := range p.Manages {
			managers[name] = append(managers[name], dn)
		}
	}
	for i := range all.Groups {
		g := &all.Groups[i]
		x.addGroup(g, members[g.Name], managers[g.Name])
	}
	x.addForwards()
	if err := os.WriteFile(filepath.Join(dir, exportFileName), x.Bytes(), 0o600); err != nil {
		return nil, fmt.Errorf("write the people: %w", err)
	}
	return []Config{x.plan}, nil
}

func (x *exporter) readMailSettings(ctx context.Context) error {
	domains, err := listDomains(ctx, x.run.Target)
	if err != nil {
		return err
	}
	for _, domain := range domains {
		x.plan.MailDomains = append(x.plan.MailDomains, domain.Name)
		if owner := domain.Person + domain.Group; owner != "" {
			x.plan.DomainOwners[domain.Name] = owner
		}
	}
	x.addresses, err = migrate.Call(ctx, x.run.Target, func(c *adminclient.Client) ([]admin.MailAddress, error) {
		return listAddresses(ctx, c)
	})
	x.run.Count("addresses", migrate.Created, int64(len(x.addresses)), 0)
	return err
}

// beginEntry begins an entry, after the containers above it that are not written yet.
func (x *exporter) beginEntry(dn string, classes ...string) {
	x.addContainer(parentDN(dn))
	x.written[normalDN(dn)] = true
	x.begin(dn, classes...)
}

func (x *exporter) addContainer(dn string) {
	if dn == "" || x.written[normalDN(dn)] {
		return
	}
	x.written[normalDN(dn)] = true
	switch attribute, value := firstPart(dn); attribute {
	case "dc": // a suffix, with nothing above it
		x.begin(dn, "dcObject", "organization")
		x.add("dc", value)
		x.add("o", value)
	case "o":
		x.begin(dn, "organization")
		x.add("o", value)
	case "ou":
		x.beginEntry(dn, "organizationalUnit")
		x.add("ou", value)
	default:
		x.beginEntry(dn, "organizationalUnit", "extensibleObject")
		x.add("ou", value)
		x.add(attribute, value)
	}
}

// dnOf is the old DN of an entry, or else the one that Grange's own directory gives it.
func (x *exporter) dnOf(identity people.OldIdentity, attribute, container string) string {
	oldAttribute, oldValue := firstPart(identity.DN)
	wasRenamed := oldAttribute == attribute && oldValue != identity.Name
	if identity.DN != "" && !wasRenamed && !x.written[normalDN(identity.DN)] {
		return identity.DN
	}
	return attribute + "=" + ldap.EscapeDN(identity.Name) + ",ou=" + container + "," + x.base
}

// addressesOf appends the other addresses of an owner to those that must come first.
func (x *exporter) addressesOf(owner admin.MailOwner, first []string) []string {
	all := slices.Clone(first)
	for _, a := range x.addresses {
		if a.MailOwner == owner && !slices.Contains(all, a.Address) {
			all = append(all, a.Address)
		}
	}
	return all
}

// noteName has the plan give an entry its present name again.
func (x *exporter) noteName(name string, identity people.OldIdentity, merge bool) {
	if strings.ToLower(identity.Name) != name {
		x.plan.Rename[identity.Name] = name
	}
	if merge {
		x.plan.Merge = append(x.plan.Merge, identity.Name)
	}
}

func formatNumber(n uint32) string { return strconv.FormatUint(uint64(n), 10) }

func (x *exporter) addPerson(p *admin.DirectoryPerson) (dn string) {
	identity := p.Identity
	dn = x.dnOf(identity, "uid", "people")
	x.beginEntry(dn, "inetOrgPerson", "posixAccount", "shadowAccount")
	x.add("uid", identity.Name)
	cn := cmp.Or(p.Title, identity.Name)
	x.add("cn", cn)
	if attribute, value := firstPart(dn); attribute == "cn" && !strings.EqualFold(value, cn) {
		x.add("cn", value)
	}
	x.add("sn", cmp.Or(identity.Surname, cn))
	x.add("givenName", identity.GivenName)
	x.add("displayName", p.Title)
	x.add("preferredLanguage", p.Language)
	addresses := x.addressesOf(admin.MailOwner{Person: p.Name}, p.Addresses)
	if p.Email != "" && !slices.Contains(x.plan.MailDomains, domainOf(p.Email)) {
		addresses = append(addresses, p.Email)
	}
	x.add("mail", addresses...)
	x.add("uidNumber", formatNumber(p.Number))
	x.add("gidNumber", formatNumber(identity.GID))
	x.add("homeDirectory", identity.Home)
	x.add("loginShell", identity.Shell)
	x.add("entryUUID", identity.UUID)
	if p.Locked {
		x.add("shadowExpire", "1")
		p.PasswordHash = lockedHash(p.PasswordHash)
	}
	x.add("userPassword", p.PasswordHash)
	// The new cluster has an administrator already, and most likely under a name of this one's.
	x.noteName(p.Name, identity, slices.Contains(p.Groups, people.Administrators))
	x.reportCredentials(p)
	x.run.Count("people", migrate.Created, 1, 0)
	return dn
}

// lockedHash keeps other servers from accepting the password of a suspended person: slapd ignores shadowExpire, and
// takes a value without a scheme as cleartext.
func lockedHash(hash string) string {
	if hash == "" {
		return ""
	}
	return "{CRYPT}!" + hash
}

func (x *exporter) reportCredentials(p *admin.DirectoryPerson) {
	label := "person " + p.Name
	switch {
	case p.BindToOldDirectory:
		x.run.Omit(label+": password", "only the old directory knows it")
	case !password.IsPortable(p.PasswordHash):
		x.run.Notice(label+": password", "only Grange can check its hash, which is from an earlier release")
	}
	if len(p.OtherCredentials) > 0 {
		x.run.Omit(label+": "+strings.Join(p.OtherCredentials, ", "), "LDIF has no form for them")
	}
}

func (x *exporter) addGroup(g *people.ImportedGroup, members, managers []string) {
	// nis.schema does not let one entry be both a groupOfNames and a posixGroup.
	x.beginEntry(x.dnOf(g.Identity, "cn", "groups"), "groupOfNames", "extensibleObject")
	x.add("cn", g.Identity.Name)
	x.add("displayName", g.Title)
	x.add("description", g.Description)
	x.add("gidNumber", formatNumber(g.Number))
	x.add("mail", x.addressesOf(admin.MailOwner{Group: g.Name}, nil)...)
	x.add("entryUUID", g.Identity.UUID)
	x.add("member", members...)
	if len(members) == 0 {
		x.WriteString("member:\n") // the class demands one
	}
	x.add("owner", managers...)
	x.noteName(g.Name, g.Identity, g.Name == people.Administrators || g.Name == people.DirectoryReaders)
	x.run.Count("groups", migrate.Created, 1, 0)
}

func (x *exporter) addForwards() {
	for _, a := range x.addresses {
		if a.MembersOnly {
			x.plan.MembersOnly = append(x.plan.MembersOnly, a.Address)
		}
		if len(a.Forward) > 0 {
			x.beginEntry("cn="+ldap.EscapeDN(a.Address)+",ou=aliases,"+x.base, "nisMailAlias")
			x.add("cn", a.Address)
			x.add("rfc822MailMember", a.Forward...)
		}
	}
}
