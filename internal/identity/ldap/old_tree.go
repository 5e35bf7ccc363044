package ldap

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Programs that used an earlier directory have its DNs in their settings and databases: to bind with, to search below,
// and in filters and lists of members. All those DNs lead to their entries here too. A client that binds with an old
// DN, or searches below one, is also answered in old DNs. People and groups who came later then stand where most of
// the imported ones do.

// importingDirectory is a Directory that can have imported entries.
type importingDirectory interface {
	// listOldNames returns the same pointer for as long as nothing changes.
	listOldNames() (*oldNames, error)
}

// oldNames are the DNs that imported people and groups had, by their names in lower case. It is never changed.
type oldNames struct {
	People, Groups map[string]string
	// Exists reports whether the directory has a person, or else a group, of a name.
	Exists func(name string, isPerson bool) bool
}

// oldTree is the layout of the earlier directory.
type oldTree struct {
	source     *oldNames
	dns        map[place]string
	places     map[string]place // by folded DN
	containers map[string]bool  // the folded DNs above entries, up to each suffix
	homes      map[section]oldHome
}

// oldHome is where most people, or most groups, stand.
type oldHome struct {
	attribute string // which has the name in the first part of the DN
	parent    string
}

// parentDN drops the first part of a DN.
func parentDN(dn string) string {
	_, rest, _ := unescape(dn)
	return strings.TrimSpace(rest)
}

func isSuffixPart(part rdn) bool {
	return part.attribute == "dc" || part.attribute == "o" || part.attribute == "c"
}

// newOldTree leaves out an old DN that is the present one of somebody else.
func (t *tree) newOldTree(names *oldNames) *oldTree {
	old := &oldTree{
		source: names, dns: map[place]string{}, places: map[string]place{}, containers: map[string]bool{},
		homes: map[section]oldHome{},
	}
	for s, dns := range map[section]map[string]string{aPerson: names.People, aGroup: names.Groups} {
		counts := make(map[oldHome]int)
		for _, name := range slices.Sorted(maps.Keys(dns)) {
			dn, at := dns[name], place{s, name}
			parts, ok := parseDN(dn)
			folded, _ := foldDN(dn)
			_, taken := old.places[folded]
			present, err := t.findPresent(dn)
			isOthers := err == nil && present != at && names.Exists(present.name, present.section == aPerson)
			if !ok || len(parts) < 2 || taken || isOthers {
				continue
			}
			old.dns[at] = dn
			old.places[folded] = at
			old.addContainers(parentDN(dn))
			home := oldHome{parts[0].attribute, parentDN(dn)}
			if s == aPerson && parts[0].value != ignoreCase(name) { // such as cn=Ada Lovelace
				home.attribute = "uid"
			}
			counts[home]++
			if counts[home] > counts[old.homes[s]] {
				old.homes[s] = home
			}
		}
	}
	return old
}

func (old *oldTree) addContainers(dn string) {
	for ; dn != ""; dn = parentDN(dn) {
		folded, _ := foldDN(dn)
		old.containers[folded] = true
		if parts, _ := parseDN(dn); len(parts) == 0 || isSuffixPart(parts[0]) {
			return
		}
	}
}

// dn is the old DN of a person or a group; empty if the old directory had none of their kind.
func (old *oldTree) dn(p place) string {
	home, ok := old.homes[p.section]
	if !ok {
		return ""
	}
	return cmp.Or(old.dns[place{p.section, strings.ToLower(p.name)}], home.attribute+"="+escape(p.name)+","+home.parent)
}

// find resolves the old DN of a person or a group. It may be called on nil.
func (old *oldTree) find(dn string) (place, bool) {
	folded, ok := foldDN(dn)
	if old == nil || !ok || folded == "" {
		return place{}, false
	}
	if at, ok := old.places[folded]; ok {
		return at, true
	}
	for _, s := range []section{aPerson, aGroup} {
		at := place{s, leafOf(folded)}
		if would, _ := foldDN(old.dn(at)); would == folded && old.source.Exists(at.name, s == aPerson) {
			return at, true
		}
	}
	return place{}, false
}

// hasEntry reports whether an imported entry had a DN. It may be called on nil.
func (old *oldTree) hasEntry(dn string) bool {
	folded, _ := foldDN(dn)
	return old != nil && old.places[folded] != place{}
}

// hasContainer may be called on nil.
func (old *oldTree) hasContainer(dn string) bool {
	folded, ok := foldDN(dn)
	return old != nil && ok && old.containers[folded]
}

// isWithin reports whether an entry is in the scope of a search below a container.
func isWithin(dn, container string, s scope) bool {
	parent, _ := foldDN(parentDN(dn))
	base, _ := foldDN(container)
	return parent == base || s == scopeAll && strings.HasSuffix(parent, "\x00"+base)
}

// oldContainer is the entry of a container.
func oldContainer(dn string) *entry {
	parts, _ := parseDN(dn)
	class := map[string]string{"ou": "organizationalUnit", "dc": "dcObject"}[parts[0].attribute]
	e := &entry{dn: dn}
	e.add("objectClass", class, "top")
	if attributeNamed(parts[0].attribute) != nil {
		e.add(parts[0].attribute, parts[0].value)
	}
	e.add("hasSubordinates", "TRUE")
	return e
}

// currentTree is the tree with the old DNs as of now, as a connection sees it.
func (c *conn) currentTree() (*tree, error) {
	t := *c.server.tree
	directory, ok := c.server.o.Directory.(importingDirectory)
	if !ok {
		return &t, nil
	}
	names, err := directory.listOldNames()
	if err != nil || len(names.People)+len(names.Groups) == 0 {
		return &t, err
	}
	t.old = c.server.oldTree.Load()
	if t.old == nil || t.old.source != names {
		t.old = t.newOldTree(names)
		c.server.oldTree.Store(t.old)
	}
	t.showsOld = c.boundByOldDN
	return &t, nil
}

// find tells which place a DN means, present or old. A DN that is only an old one has the tree answer in old DNs.
func (t *tree) find(dn string) (place, error) {
	present, err := t.findPresent(dn)
	if at, ok := t.old.find(dn); ok {
		t.showsOld = t.showsOld || err != nil
		return at, nil
	}
	return present, err
}
