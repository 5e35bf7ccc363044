package health

import (
	"time"

	"grange/internal/lib/phrase"
)

const (
	// spaceEarly is how full the cluster is, in percent, when it is time to do something about it.
	spaceEarly = 80
	// Sooner it is said when it will be full within so many days, and is half full.
	spaceSoon = 14 * 24 * time.Hour
	spaceHalf = 50
)

// NodeSpace is how full the disks of one node are with content. Sizes are in bytes.
type NodeSpace struct {
	Node       string `json:"node"`
	Partitions int    `json:"partitions"` // of all, that the node holds
	Used       int64  `json:"used"`
	Room       int64  `json:"room"`  // that it can still take
	Disks      int64  `json:"disks"` // that its disks hold in all
	// Capped tells that not the disks end its room, but the capacity that it was given.
	Capped bool `json:"capped,omitempty"`
	// Full is when there will be no room, if it goes on as in the last days; absent: not in sight.
	Full *time.Time `json:"full,omitempty"`
}

// Space is how full the cluster is. What is stored counts once, however many copies it has.
type Space struct {
	Used   int64      `json:"used"`
	Usable int64      `json:"usable"` // the used room included
	First  string     `json:"first"`  // the node that is full first
	Full   *time.Time `json:"full,omitempty"`
}

// Percent is how much of the room is used.
func (s Space) Percent() int {
	if s.Usable <= 0 {
		return 0
	}
	return int(100 * s.Used / s.Usable)
}

func (s Space) inWords() phrase.Phrase {
	p := phrase.New("space", s.Percent(), phrase.Bytes(s.Used), phrase.Bytes(s.Usable))
	if s.Full != nil {
		return phrase.New("space.until", p, s.Full.Local())
	}
	return p
}

// spaceOf sums up what nodes tell. Partitions are filled alike, so that the first node without room ends it for all.
func spaceOf(nodes []NodeSpace, partitions int) *Space {
	var used, held int64
	room := int64(-1)
	s := new(Space)
	for _, n := range nodes {
		if n.Partitions == 0 {
			continue
		}
		used, held = used+n.Used, held+int64(n.Partitions)
		if left := n.Room / int64(n.Partitions) * int64(partitions); room < 0 || left < room {
			room, s.First = left, n.Node
		}
		if n.Full != nil && (s.Full == nil || n.Full.Before(*s.Full)) {
			s.Full = n.Full
		}
	}
	if held == 0 {
		return nil
	}
	s.Used = used / held * int64(partitions)
	s.Usable = s.Used + room
	return s
}

// spaceFinding warns early, with the day on which all will be full.
func (s *Status) spaceFinding(now time.Time, name func(string) phrase.Phrase) (f Finding, ok bool) {
	if s.Space == nil {
		return f, false
	}
	soon := s.Space.Full != nil && s.Space.Full.Sub(now) < spaceSoon
	if p := s.Space.Percent(); p < spaceEarly && (p < spaceHalf || !soon) {
		return f, false
	}
	f = FindingOf(Degraded, s.Space.inWords())
	if s.Whole == nil {
		return f.Advise("do.grow-alone"), true
	}
	for _, n := range s.Spaces {
		if n.Node == s.Space.First && n.Capped {
			return f.Advise("do.raise-capacity", name(n.Node), phrase.Bytes(n.Disks), ShortID(n.Node)), true
		}
	}
	return f.Advise("do.grow", name(s.Space.First)), true
}
