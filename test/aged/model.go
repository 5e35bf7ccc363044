//go:build linux

package aged

import (
	"fmt"
	"maps"
	"slices"
)

// steward manages every group. No event closes or renames her account.
const steward = "ada"

type memberState int

const (
	active memberState = iota
	closed
	erased
)

// modelMember is a person. The model knows her by her first login, which is also in her mail address.
type modelMember struct {
	login string
	state memberState
}

// modelThing is a folder, a message or an event. It is known by a marker that stands in its content.
type modelThing struct {
	kind  string // "folder", "mail" or "event"
	owner string // a member or a group
	// bucket and title are those of a folder.
	bucket, title string
}

type pair struct{ first, second string }

// model says who may read what.
type model struct {
	members map[string]modelMember
	things  map[string]modelThing // by marker
	// joined has members with their groups, and shared has markers with their recipients.
	joined, shared map[pair]bool
	// links has the marker that each public link shows.
	links map[string]string
	// seen has the marker that a member has found at a path.
	seen map[pair]string
}

func newModel() model {
	return model{
		map[string]modelMember{},
		map[string]modelThing{},
		map[pair]bool{},
		map[pair]bool{},
		map[string]string{},
		map[pair]string{},
	}
}

func (m model) clone() model {
	return model{
		maps.Clone(m.members), maps.Clone(m.things), maps.Clone(m.joined), maps.Clone(m.shared), maps.Clone(m.links),
		maps.Clone(m.seen),
	}
}

func (m model) membersIn(state memberState) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.members)),
		func(name string) bool { return m.members[name].state != state })
}

// manager is the member who decides about what an owner has.
func (m model) manager(owner string) string {
	if _, isMember := m.members[owner]; isMember {
		return owner
	}
	return steward
}

// available lists the markers of a kind whose owners are active.
func (m model) available(kind string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.things)), func(marker string) bool {
		thing := m.things[marker]
		return thing.kind != kind || m.members[m.manager(thing.owner)].state != active
	})
}

// readable lists the markers of a kind that a member may read.
func (m model) readable(member, kind string) []string {
	includesHer := func(party string) bool { return party == member || m.joined[pair{member, party}] }
	return slices.DeleteFunc(m.available(kind), func(marker string) bool {
		for share := range m.shared {
			if share.first == marker && includesHer(share.second) {
				return false
			}
		}
		return !includesHer(m.things[marker].owner)
	})
}

// freeTitle makes a title unique among an owner's folders.
func (m model) freeTitle(owner, title string) string {
	for _, thing := range m.things {
		if thing.owner == owner && thing.title == title {
			return m.freeTitle(owner, fmt.Sprint(title, "-bis"))
		}
	}
	return title
}
