//go:build cluster

package cluster

import (
	"errors"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/test/cluster/fleet"
	"grange/test/geonet/wan"
)

// The machines, by the names that commands take.
const (
	ada = 1 + iota
	bob
	cleo
	dan
	eve
	finn
)

// A node refuses writes when less than lifeReserve is free on a lifeDisk.
const (
	lifeDisk    = 2 << 30
	lifeReserve = lifeDisk / 10
)

// The life of a cluster, from the first evening to the loss of most homes. Every command is one that docs/operate
// gives for the day.
//
// All the time clients write, read and delete through each node that is up, and repeat nothing. After each chapter no
// request of theirs has failed, every object that was acknowledged is the same through each node, and each says
// "healthy"; none had said so while something was wrong. Before a node goes down its own clients leave, and all do
// where no node can serve them: no chapter excuses a request.
func TestLifeOfACluster(t *testing.T) {
	sideBySide(t, lightLoad)
	s := begin(t, fleet.Config{
		AsInstalled: true, Capacity: "1500MB", SmallDisks: disks(6, lifeDisk),
		Names:   []string{"ada", "bob", "cleo", "dan", "eve", "finn"},
		Network: wan.Config{Hosts: 6, RTT: 10 * time.Millisecond, Jitter: 2 * time.Millisecond},
	})
	s.chapter("three machines form a cluster in one room", threeMachinesInOneRoom)
	s.chapter("they are carried to three homes", carriedHome)
	s.chapter("two more homes join", twoMoreHomes)
	s.chapter("one home leaves the cluster", oneLeaves)
	s.chapter("a machine burns, and a new one takes its place", oneBurns)
	s.chapter("a machine is stolen while it runs", oneIsStolen)
	s.chapter("an old copy of a disk is put back", anOldCopyIsPutBack)
	s.chapter("the layout changes ten times while a node is away", tenLayouts)
	s.chapter("a home is lost for good, and the others go on", oneIsLost)
	s.chapter("a witness joins, and votes for a home that is away", aWitnessJoins)
	s.chapter("all is backed up, and restored on a new machine", backedUpAndRestored)
	s.chapter("all disks are nearly full, and garbage makes room", garbageMakesRoom)
	s.chapter("most homes are lost at once, and the last one goes on", mostAreLost)
	for _, line := range s.f.Errors(math.MaxInt) {
		if strings.Contains(line, "corrupt record") || strings.Contains(line, "replica set aside") {
			t.Errorf("no disk was damaged, and yet: %s", line)
		}
	}
}

func threeMachinesInOneRoom(s *story) {
	must(s.t, s.f.Net.Gather("192.168.7", ada, bob, cleo))
	s.starts(ada)
	s.joins(bob, s.types(ada, "grange node invite --accept"))
	s.joins(cleo, s.types(ada, "grange node invite --accept"))
	s.types(ada, "grange layout apply --yes")
	s.clientsCome(ada, bob, cleo)
	s.timePasses()
}

func carriedHome(s *story) {
	s.clientsGo(ada, bob, cleo) // no node is up on the way
	s.dies(ada, bob, cleo)
	must(s.t, s.f.Net.Scatter(ada, bob, cleo))
	s.starts(ada, bob, cleo)
	s.types(ada, "grange node connect "+wan.Address(bob))
	s.types(cleo, "grange node connect "+wan.Address(ada))
	s.works(ada, bob, cleo)
	s.clientsCome(ada, bob, cleo)
	s.timePasses()
}

func twoMoreHomes(s *story) {
	s.joins(dan, s.types(ada, "grange node invite --accept"))
	s.joins(eve, s.types(bob, "grange node invite --accept"))
	s.types(cleo, "grange layout apply --yes")
	s.clientsCome(dan, eve)
	s.timePasses()
}

func oneLeaves(s *story) {
	s.types(ada, "grange layout assign eve --gateway")
	s.types(ada, "grange layout apply --yes")
	s.clientsGo(eve)
	s.typesUntilDone(ada, "grange node forget eve")
	s.retires(eve)
}

func oneBurns(s *story) {
	s.clientsGo(dan)
	s.dies(dan)
	s.isWrong("dan's machine has burnt")
	s.getsNewDisk(dan)
	s.joins(dan, s.types(ada, "grange node invite --accept")) // it is dan-2 until the old one is forgotten
	s.types(ada, "grange layout assign dan --gateway")
	s.types(ada, "grange layout apply --yes")
	s.typesUntilDone(ada, "grange node forget dan")
	s.types(ada, "grange node rename dan-2 dan")
	s.isMended()
	s.clientsCome(dan)
	s.timePasses()
}

func oneIsStolen(s *story) {
	s.clientsGo(dan)
	s.types(ada, "grange node block dan --yes")
	s.isWrong("dan's machine is in strange hands")
	s.types(ada, "grange layout apply --yes")
	s.typesUntilDone(ada, "grange node forget dan")
	s.dies(dan) // the thief switches it off at last
	s.getsNewDisk(dan)
	s.joins(dan, s.types(ada, "grange node invite --accept"))
	s.types(ada, "grange layout apply --yes")
	s.isMended()
	s.clientsCome(dan)
	s.timePasses()
}

func anOldCopyIsPutBack(s *story) {
	disk, backup := s.f.Node(bob).DataDir(), filepath.Join(s.t.TempDir(), "copy")
	s.clientsGo(bob)
	s.stops(bob)
	s.shell("cp -a " + disk + " " + backup)
	s.starts(bob)
	s.clientsCome(bob)
	s.timePasses() // what bob's node confirms now is not in the copy

	s.clientsGo(bob)
	s.dies(bob)
	s.shell("rm -r " + disk)
	s.shell("cp -a " + backup + " " + disk)
	s.starts(bob)
	s.works(bob)
	s.clientsCome(bob)
	s.timePasses()
}

func tenLayouts(s *story) {
	s.clientsGo(cleo)
	s.dies(cleo)
	s.isWrong("cleo's node is away")
	for range 5 {
		for _, capacity := range []string{"1200MB", "1500MB"} {
			s.types(ada, "grange layout assign dan --capacity "+capacity)
			s.types(ada, "grange layout apply --yes")
		}
	}
	s.timePasses()
	s.isMended()
	s.starts(cleo)
	s.works(cleo)
	s.clientsCome(cleo)
}

func oneIsLost(s *story) {
	s.clientsGo(cleo)
	s.dies(cleo)
	s.isWrong("cleo's home is lost")
	s.types(ada, "grange layout assign cleo --gateway")
	s.types(ada, "grange layout apply --yes")
	s.typesUntilDone(ada, "grange node forget cleo")
	s.retires(cleo)
	s.isMended()
	s.timePasses()
}

func aWitnessJoins(s *story) {
	s.getsNewDisk(eve)
	s.joins(eve, s.types(ada, "grange node invite --accept"), "--witness")
	s.types(ada, "grange layout apply --yes")
	s.clientsCome(eve)
	if !runsLongPart(s.t, "the witness votes") {
		return // others vote for a node after five minutes
	}
	s.clientsGo(bob)
	s.dies(bob)
	s.isWrong("bob's node is away")
	s.timePasses()
	s.clientsGo(ada, dan, eve)  // five minutes of their writes would fill these small disks
	time.Sleep(4 * time.Minute) // they are back shortly before the voters change
	s.clientsCome(ada, dan, eve)
	s.saysNoMore(ada, "no voter to spare", 3*time.Minute)
	s.isMended()
	s.starts(bob)
	s.clientsCome(bob)
}

func backedUpAndRestored(s *story) {
	usb, passphrase := filepath.Join(s.t.TempDir(), "usb"), filepath.Join(s.t.TempDir(), "backup-passphrase")
	with := "/grange --passphrase-file " + passphrase
	s.shell("mkdir " + usb)
	s.shell("openssl rand -base64 24 > " + passphrase)
	s.types(ada, "grange backup init "+usb+with)
	s.types(ada, "grange backup "+usb+with)
	s.clientsGo(ada, bob, dan, eve) // so that the next backup has the last of their objects
	s.types(ada, "grange backup "+usb+with)
	s.types(ada, "grange backup check "+usb+with)

	s.starts(finn)
	s.types(finn, "grange restore "+usb+with)
	s.hasEverything(finn)
	s.dies(finn)
	s.clientsCome(ada, bob, dan, eve)
}

// Nodes that are short of space collect garbage at once, not after its grace period of an hour.
func garbageMakesRoom(s *story) {
	s.clientsGo(ada, bob, dan, eve) // their writes would be refused
	if !s.fillsBucket(ada, "films", 12) {
		s.t.Fatal("the disks are full too early")
	}
	s.deletes(ada, "films")
	storing := s.nodes([]int{ada, bob, dan})
	for _, n := range storing {
		must(s.t, n.Occupy(lifeReserve-10<<20))
	}
	// Not each node: the garbage may be gone before the last disk is occupied.
	soon(s.t, "a node frees space", func() error {
		if !slices.ContainsFunc(storing, func(n *fleet.Node) bool { return n.Said("metadata disk has room again") }) {
			return errors.New("no log says so")
		}
		return nil
	})
	for _, n := range storing {
		must(s.t, n.Vacate())
	}
	must(s.t, s.f.HealthyAs(s.t.Context(), s.nodes(s.members)...))
	s.works(ada, bob, dan, eve)
	s.clientsCome(ada, bob, dan, eve)
}

func mostAreLost(s *story) {
	s.clientsGo(ada, bob, dan, eve)
	s.dies(bob, dan, eve)
	s.isWrong("most homes are lost")
	s.types(ada, "grange recover reads on")
	s.reads(ada)
	s.hasEverything(ada)
	s.mends(ada, "grange recover --lost bob,dan,eve")
	s.retires(bob, dan, eve)
	s.works(ada)
	s.isMended()
	s.clientsCome(ada)
	for _, n := range []int{bob, cleo} {
		s.getsNewDisk(n)
		s.joins(n, s.types(ada, "grange node invite --accept"))
	}
	s.types(ada, "grange layout apply --yes")
	s.clientsCome(bob, cleo)
	s.timePasses()
}
