//go:build linux

package aged

import (
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Event changes the cluster and the model alike. It chooses by the association's seed whom it happens to.
type Event struct {
	Name  string
	Apply func(*Association)
}

// titles are few, so that they clash. One is a valid bucket name, and one is where phones put their pictures.
var titles = []string{"Documents", "scans", "Photos"}

// EverydayEvents are what members and administrators do.
var EverydayEvents = []Event{
	{"join or leave a group", func(a *Association) {
		member, group := a.anyMember(), pick(a, groups)
		if a.model.joined[pair{member, group}] {
			a.leave(member, group)
		} else {
			a.join(member, group)
		}
	}},
	{"make a folder", func(a *Association) { a.addFolder(a.anyParty(), pick(a, titles)) }},
	{"rename a folder", func(a *Association) { a.renameFolder(a.anyFolder(), pick(a, titles)) }},
	{"delete a folder and make it again", func(a *Association) {
		marker := a.anyFolder()
		old := a.model.things[marker]
		a.deleteFolder(marker)
		a.addFolder(old.owner, old.title)
	}},
	{"share a folder", func(a *Association) { a.shareWithAnybody(a.anyFolder()) }},
	{"share a calendar", func(a *Association) { a.shareWithAnybody(pick(a, a.model.available("event"))) }},
	{"make a link", func(a *Association) { a.publish(a.anyFolder()) }},
	{"rename a member", func(a *Association) { a.renameMember(a.anyMember()) }},
	{"close an account", func(a *Association) { a.setState(a.anyMember(), closed) }},
	{"reinstate a member", func(a *Association) { a.setState(a.anyClosedMember(), active) }},
	{"erase a member", func(a *Association) { a.setState(a.anyClosedMember(), erased) }},
	{"hand over a shared folder and leave", (*Association).handOverAndLeave},
	{"hand over a folder and delete its group", (*Association).dissolveGroup},
}

const clockLeap = "clock leap"

// RareEvents are what happens to a whole cluster.
var RareEvents = []Event{
	{clockLeap, (*Association).leapClock},
	{"restore onto a used node", func(a *Association) { a.RestoreLosing(a.liveOn) }},
	{"forced recovery", func(a *Association) { a.RecoverLosing(a.liveOn) }},
	{"export and import", (*Association).exportAndImport},
}

func pick[T any](a *Association, from []T) T { return from[a.random.IntN(len(from))] }

// anyMember is an active member other than the steward. Somebody new arrives if too few are left.
func (a *Association) anyMember() string {
	if len(a.model.membersIn(active)) < 3 {
		a.addMember(a.unique("newcomer"))
	}
	return pick(a, slices.DeleteFunc(a.model.membersIn(active), func(name string) bool { return name == steward }))
}

func (a *Association) anyClosedMember() string {
	if len(a.model.membersIn(closed)) == 0 {
		a.setState(a.anyMember(), closed)
	}
	return pick(a, a.model.membersIn(closed))
}

func (a *Association) anyParty() string { return pick(a, []string{a.anyMember(), pick(a, groups)}) }

func (a *Association) anyFolder() string { return pick(a, a.model.available("folder")) }

func (a *Association) shareWithAnybody(marker string) {
	recipient := a.anyParty()
	for recipient == a.model.things[marker].owner {
		recipient = a.anyParty()
	}
	a.share(marker, recipient)
}

func (a *Association) handOverAndLeave() {
	heir, recipient, leaver := a.anyMember(), a.anyParty(), a.unique("leaver")
	a.addMember(leaver)
	marker := a.addFolder(leaver, pick(a, titles))
	a.share(marker, recipient)
	a.Check()
	before := a.Run("bucket list")
	a.setState(leaver, closed)
	a.Run("person hand-over", leaver, "--to", a.login(heir))
	thing := a.model.things[marker]
	thing.owner = heir
	for _, copied := range regexp.MustCompile(`folder-\w+`).FindAllString(a.Run("bucket list"), -1) {
		if !strings.Contains(before, copied) {
			thing.bucket = copied
		}
	}
	a.model.things[marker] = thing
	a.setState(leaver, erased)
}

func (a *Association) dissolveGroup() {
	heir, member, group := a.anyMember(), a.anyMember(), a.unique("committee")
	a.addGroup(group)
	a.join(member, group)
	marker := a.addFolder(group, pick(a, titles))
	link := a.publish(marker)
	a.Check()
	a.leave(member, group)
	a.leave(steward, group)
	a.Run("group hand-over", group, "--to", a.login(heir))
	a.Run("group delete", group)
	thing := a.model.things[marker]
	thing.owner = heir
	a.model.things[marker] = thing
	delete(a.model.links, link)
}

// liveOn makes a piece of history that is about to be lost.
func (a *Association) liveOn() {
	a.publish(a.addFolder(a.anyParty(), pick(a, titles)))
	pick(a, EverydayEvents).Apply(a)
}

// RestoreLosing makes a backup, calls lose, and restores the backup into a new cluster.
func (a *Association) RestoreLosing(lose func()) {
	target, saved := a.Backup(), a.model.clone()
	a.Run("backup drill", target)
	lose()
	a.Restore(target)
	a.model = saved
}

// RecoverLosing forces a new cluster from a node that was down while lose ran.
func (a *Association) RecoverLosing(lose func()) {
	saved := a.model.clone()
	a.Recover(lose)
	a.model = saved
}

// leapClock boots all nodes once with next year's date, while a member is leaving, and has all workers run.
func (a *Association) leapClock() {
	leaving := a.anyClosedMember()
	a.ClockOffset = 366 * 24 * time.Hour
	a.Restart()
	a.AwaitOutput("status", "clock confirm")
	for _, n := range a.nodes {
		a.runWorkers(n)
	}
	a.ClockOffset = 0
	a.Restart()
	a.setState(leaving, active)
}

// runWorkers starts all workers of a node, and waits until none is busy.
func (c *Cluster) runWorkers(n *nodeProcess) {
	list := func() string {
		out, err := c.runAt(n, "worker list --json")
		c.Must(err)
		return out
	}
	for _, match := range regexp.MustCompile(`"name": *"([^"]+)"`).FindAllStringSubmatch(list(), -1) {
		_, err := c.runAt(n, "worker run "+match[1])
		c.Must(err)
	}
	c.Await("idle workers", func() error {
		if out := list(); strings.Contains(out, `"busy"`) {
			return errors.New(out)
		}
		return nil
	})
}

// exportAndImport moves a copy of the association into another cluster. An export has no file shares, so there each
// member must find the folders that she manages, and nothing that she may not read here.
func (a *Association) exportAndImport() {
	dir := filepath.Join(a.TempDir(), "export")
	if _, err := a.Try("export", dir); err != nil && !strings.Contains(err.Error(), "left out") { // as sealed mail is
		a.Fatal(err)
	}
	other := &Association{Cluster: NewCluster(a.T, a.Program), model: a.model}
	defer other.Kill()
	other.Run("migrate run", dir+"/plan.toml")
	other.CheckDeparted()
	for _, member := range a.model.membersIn(active) {
		login := a.login(member)
		for kind, got := range map[string][]string{
			"folder": markersOf(other.readCollections(login, driveRoot)), "mail": other.readMail(login),
			"event": markersOf(other.readCollections(login, "/dav/calendars/"+login+"/")),
		} {
			want := slices.DeleteFunc(a.model.readable(member, kind), func(marker string) bool {
				isPromised := kind == "folder" && a.model.manager(a.model.things[marker].owner) == member
				return !isPromised && !slices.Contains(got, marker)
			})
			a.expect(member, "the imported "+kind, got, want)
		}
	}
}
