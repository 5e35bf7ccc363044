//go:build cluster

package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"grange/internal/admin"
	"grange/test/cluster/fleet"
	"grange/test/cluster/s3"
	"grange/test/geonet/wan"
)

// The films fill several segments, so that deleting a copy of them gives space back.
const (
	filmBytes = 8 << 20
	filmsMade = 27
	// segmentBytes is a 64th of the disk. The active segment is preallocated.
	segmentBytes = 32 << 20
	indexBytes   = 16 << 20 // at most
)

// Films are kept in two homes and letters in three, as docs/operate/replication.md says. The numbers are lowered and
// raised while clients write, and while a home is away. No request fails, no content is lost, and the disks have their
// room again.
func TestFilmsInTwoHomesAndLettersInThree(t *testing.T) {
	longFormOnly(t, "waits for data to be rebalanced")
	s := begin(t, fleet.Config{
		AsInstalled: true, Capacity: "1500MB", SmallDisks: disks(3, 2<<30), Names: []string{"ada", "bob", "cleo"},
		Network: wan.Config{Hosts: 3, RTT: 10 * time.Millisecond, Jitter: 2 * time.Millisecond},
		Args:    []string{"--gc-grace", "1s"},
	})
	const three = 3 * filmsMade * filmBytes // what films alone take in all homes together
	s.chapter("three homes, with films and letters", func(s *story) {
		s.starts(ada)
		s.joins(bob, s.types(ada, "grange node invite --accept"))
		s.joins(cleo, s.types(ada, "grange node invite --accept"))
		s.types(ada, "grange layout apply --yes")
		makeBucket(s.t, s.f, "films")
		// Before the clients come: their writes between the films would keep segments under the compaction threshold.
		s.uploadsFilms()
		s.clientsCome(ada, bob, cleo)
		s.timePasses()
	})
	s.chapter("films are kept in two of them", func(s *story) {
		all := s.keptUntil(func(kept int64) bool { return kept >= three })
		freed := s.oneCopyFreed()
		s.choosesCopies(bob, "films", "2")
		s.choosesCopies(bob, "one", "2") // which clients write to meanwhile
		s.hasCopies(cleo, "films", "2")
		s.timePasses()
		s.clientsGo(ada, bob, cleo) // what they write takes room, too
		left := s.keptUntil(freed)
		s.t.Logf("the homes kept %d MiB, and keep %d MiB now", all>>20, left>>20)
		s.clientsCome(ada, bob, cleo)
	})
	s.chapter("a home is away, and the numbers change and change back", func(s *story) {
		s.clientsGo(bob)
		s.dies(bob)
		s.isWrong("bob's home is away")
		s.hasFilms(ada, cleo)
		s.choosesCopies(ada, "films", "3")
		s.choosesCopies(cleo, "one", "default")
		s.choosesCopies(ada, "two", "2")
		s.timePasses()
		s.choosesCopies(cleo, "one", "2")
		s.choosesCopies(cleo, "films", "2")
		s.choosesCopies(ada, "films", "3")
		s.timePasses()
		s.isMended()
		s.starts(bob)
		s.works(bob)
		s.clientsCome(bob)
		s.hasCopies(bob, "films", "3")
	})
	s.chapter("each of the homes has all films now", func(s *story) {
		s.keptUntil(func(kept int64) bool { return kept >= three })
		s.clientsGo(ada, bob, cleo) // without a majority, bob's writes are refused
		s.dies(ada, cleo)
		s.types(bob, "grange recover reads on")
		s.reads(bob)
		s.hasFilms(bob)
		s.types(bob, "grange recover reads off")
		s.starts(ada, cleo)
		s.works(ada, bob, cleo)
		s.clientsCome(ada, bob, cleo)
	})
	s.chapter("back to two, and any home can be away", func(s *story) {
		freed := s.oneCopyFreed()
		s.choosesCopies(cleo, "films", "2")
		s.hasCopies(ada, "films", "2")
		s.clientsGo(ada, bob, cleo)
		s.keptUntil(freed)
		s.clientsCome(ada, bob, cleo)
		for _, n := range []int{ada, bob, cleo} {
			s.clientsGo(n)
			s.dies(n)
			s.hasFilms(s.up...)
			s.starts(n)
			s.works(n)
			s.clientsCome(n)
		}
	})
}

// film is what the film of a number is.
func film(number int) []byte {
	content := make([]byte, filmBytes)
	_, _ = rand.NewChaCha8([32]byte{'f', byte(number)}).Read(content) // never fails
	return content
}

func (s *story) uploadsFilms() {
	s.t.Helper()
	for i := range filmsMade {
		r := s3.Request{Method: http.MethodPut, Bucket: "films", Key: fmt.Sprint(i), Body: film(i)}
		if a, err := clientAt(s.f.Node(ada)).Do(s.t.Context(), r); err != nil || !a.OK() {
			s.t.Fatalf("upload film %d: %v, %v", i, a, err)
		}
	}
}

// hasFilms compares all films through each of the nodes.
func (s *story) hasFilms(nodes ...int) {
	s.t.Helper()
	for _, n := range nodes {
		for i := range filmsMade {
			a, err := clientAt(s.f.Node(n)).Do(s.t.Context(), s3.Request{
				Method: http.MethodGet, Bucket: "films",
				Key: fmt.Sprint(i),
			})
			if err != nil || !a.OK() || !bytes.Equal(a.Body, film(i)) {
				s.t.Errorf("film %d through node %d: %v, status %d, %d bytes", i, n, err, a.Status, len(a.Body))
			}
		}
	}
}

func (s *story) choosesCopies(node int, bucket, number string) {
	s.t.Helper()
	s.types(node, "grange bucket copies "+bucket+" "+number)
}

// hasCopies waits until a bucket is proven to have its number of copies.
func (s *story) hasCopies(node int, bucket, number string) {
	s.t.Helper()
	soon(s.t, bucket+" has "+number+" copies", func() error {
		out := s.types(node, "grange bucket show "+bucket)
		if !strings.Contains(out, number+", chosen for this bucket") || strings.Contains(out, "not proven") {
			return errors.New(out)
		}
		return nil
	})
}

// blockBytes adds up what the nodes say of their disks.
func (s *story) blockBytes() (live, garbage int64) {
	s.t.Helper()
	for _, n := range s.members {
		out, err := s.f.Node(n).Grange(s.t.Context(), "status", "--json")
		must(s.t, err)
		var status struct {
			Disks []struct{ Live, Garbage int64 }
		}
		must(s.t, json.Unmarshal([]byte(out), &status))
		for _, disk := range status.Disks {
			live += disk.Live
			garbage += disk.Garbage
		}
	}
	return live, garbage
}

// oneCopyFreed returns a condition for keptUntil: since the call, the nodes have deleted most of one copy of the films,
// and their files have shrunk as far as compaction promises. Compaction leaves the active segments alone, and those
// that are less than a quarter garbage.
func (s *story) oneCopyFreed() func(kept int64) bool {
	liveBefore, _ := s.blockBytes()
	clientsBefore := s.clientBytes()
	last := ""
	return func(kept int64) bool {
		live, garbage := s.blockBytes()
		written := 3 * (s.clientBytes() - clientsBefore) // in all homes
		deleted := live-written <= liveBefore-filmsMade*filmBytes*2/3
		compacted := garbage <= live/3+2*segmentBytes && kept <= live+garbage+3*(segmentBytes+indexBytes)
		state := fmt.Sprintf("MiB: %d live (%d before, %d new), %d garbage", live>>20, liveBefore>>20, written>>20,
			garbage>>20)
		if state != last {
			s.t.Log(state)
			last = state
		}
		return deleted && compacted
	}
}

// clientBytes is the size of the buckets that the clients write to.
func (s *story) clientBytes() (total int64) {
	s.t.Helper()
	for _, name := range clientBuckets {
		out, err := s.f.Node(s.up[0]).Grange(s.t.Context(), "bucket", "show", name, "--json")
		must(s.t, err)
		var b admin.Bucket
		must(s.t, json.Unmarshal([]byte(out), &b))
		total += b.Bytes + b.UploadBytes
	}
	return total
}

// keptUntil is how many bytes the files of all homes with content take on their disks, as soon as that is as it
// should be.
func (s *story) keptUntil(right func(int64) bool) (kept int64) {
	s.t.Helper()
	for end := time.Now().Add(3 * time.Minute); ; time.Sleep(time.Second) {
		kept = 0
		for _, n := range s.members {
			err := filepath.WalkDir(filepath.Join(s.f.Node(n).DataDir(), "blocks"),
				func(_ string, d fs.DirEntry, err error) error {
					if errors.Is(err, fs.ErrNotExist) {
						return nil // it has just gone
					}
					if err != nil || d.IsDir() {
						return err
					}
					if info, err := d.Info(); err == nil {
						kept += info.Sys().(*syscall.Stat_t).Blocks * 512
					}
					return nil
				})
			must(s.t, err)
		}
		if right(kept) {
			return kept
		}
		if time.Now().After(end) {
			s.t.Fatalf("the disks of the homes keep %d MiB, for %d MiB of films", kept>>20, filmsMade*filmBytes>>20)
		}
	}
}
