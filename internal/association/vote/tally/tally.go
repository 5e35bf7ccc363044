// Package tally counts ballots, by majority judgment or as yes, no and abstain, and reads and writes the files in which
// they are published. It needs no node: the console and the command line count with the same code.
//
// Majority judgment is that of Balinski and Laraki, "A theory of measuring, electing, and ranking", PNAS 104 (2007).
package tally

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	gradesMax     = 128
	candidatesMax = 1000
)

// Majority is what a motion needs: Simple, Absolute, or a fraction such as "2/3", which is the least share of yes among
// yes and no.
type Majority string

// Simple is more yes than no. Absolute is more yes than no and abstentions together.
const (
	Simple   Majority = "simple"
	Absolute Majority = "absolute"
)

// Fraction reads one such as "2/3", of at most 1.
func Fraction(text string) (part, whole int, ok bool) {
	above, below, _ := strings.Cut(text, "/")
	p, err := strconv.ParseUint(above, 10, 8)
	w, failure := strconv.ParseUint(below, 10, 8)
	return int(p), int(w), err == nil && failure == nil && 0 < p && p <= w
}

// Rules say how ballots are counted. Those of a motion have a Majority; those of a judgment have the rest.
type Rules struct {
	Majority   Majority `json:"majority,omitempty"`
	Grades     []string `json:"grades,omitempty"` // the best first
	Candidates []string `json:"candidates,omitempty"`
	Seats      int      `json:"seats,omitempty"`
}

// IsMotion tells whether the answers are yes, no and abstain.
func (r Rules) IsMotion() bool { return r.Majority != "" }

// Check refuses rules that cannot be counted by, or not be written to a file.
func (r Rules) Check() error {
	if r.IsMotion() {
		if len(r.Grades)+len(r.Candidates) > 0 || r.Seats != 0 {
			return errors.New("a motion has no grades, candidates or seats")
		}
		if part, whole, ok := Fraction(string(r.Majority)); ok && 2*part > whole {
			return nil
		}
		if r.Majority != Simple && r.Majority != Absolute {
			return fmt.Errorf("the majority %q is not simple, absolute, or a fraction above 1/2", r.Majority)
		}
		return nil
	}
	if len(r.Grades) < 2 || len(r.Grades) > gradesMax || len(r.Candidates) > candidatesMax || r.Seats < 1 {
		return fmt.Errorf("it takes 2 to %d grades, at most %d candidates, and a seat", gradesMax, candidatesMax)
	}
	for _, names := range [][]string{r.Grades, r.Candidates} {
		for i, name := range names {
			if err := checkName(name, names[:i]); err != nil {
				return err
			}
		}
	}
	return nil
}

func checkName(name string, others []string) error {
	if name == "" || name != strings.TrimSpace(name) || strings.ContainsAny(name, ",=#\ufeff") ||
		strings.ContainsFunc(name, unicode.IsControl) || !utf8.ValidString(name) {
		return fmt.Errorf("%q cannot be a name", name)
	}
	if slices.Contains(others, name) {
		return fmt.Errorf("%q is there twice", name)
	}
	return nil
}

// Marks are what a ballot says: for each candidate the number of a grade, or for a motion one answer.
type Marks []byte

// The answers to a motion.
const (
	Yes = iota
	No
	Abstain
)

var answers = []string{"yes", "no", "abstain"}

// Fits tells whether marks are a whole ballot.
func (r Rules) Fits(m Marks) bool {
	if r.IsMotion() {
		return len(m) == 1 && m[0] <= Abstain
	}
	return len(m) > 0 && len(m) == len(r.Candidates) && int(slices.Max(m)) < len(r.Grades)
}

// Ballot is one of a file. Its note is not counted: a tracking code, and in an open vote a name.
type Ballot struct {
	Marks Marks
	Note  string
}

// Result has a Motion or a Ranking.
type Result struct {
	Ballots int     `json:"ballots"`
	Motion  *Motion `json:"motion,omitempty"`
	Ranking []Place `json:"ranking,omitempty"`
}

// Motion is how one was answered.
type Motion struct {
	Yes     int  `json:"yes"`
	No      int  `json:"no"`
	Abstain int  `json:"abstain"`
	Adopted bool `json:"adopted"`
}

// Place is that of a candidate.
type Place struct {
	// Rank is 1 and the number of those who are better.
	Rank      int    `json:"rank"`
	Candidate string `json:"candidate"`
	Median    string `json:"median"`
	Counts    []int  `json:"counts"` // of each grade
	// Tied says that another has the very same counts. If there are seats for only some of them, they are Undecided.
	Tied      bool `json:"tied"`
	Elected   bool `json:"elected"`
	Undecided bool `json:"undecided"`
}

// Count takes ballots that fit. Without any, nobody is ranked.
func (r Rules) Count(ballots []Ballot) Result {
	result := Result{Ballots: len(ballots)}
	if r.IsMotion() {
		var n [3]int
		for _, b := range ballots {
			n[b.Marks[0]]++
		}
		adopted := n[Yes] > n[No]
		if part, whole, ok := Fraction(string(r.Majority)); ok {
			adopted = adopted && n[Yes]*whole >= (n[Yes]+n[No])*part
		} else if r.Majority == Absolute {
			adopted = n[Yes] > n[No]+n[Abstain]
		}
		result.Motion = &Motion{n[Yes], n[No], n[Abstain], adopted}
	} else if len(ballots) > 0 {
		result.Ranking = r.rank(ballots)
	}
	return result
}

func (r Rules) rank(ballots []Ballot) []Place {
	places, values := make([]Place, len(r.Candidates)), make([]string, len(r.Candidates))
	for c, name := range r.Candidates {
		grades, counts := make([]byte, len(ballots)), make([]int, len(r.Grades))
		for i, b := range ballots {
			grades[i] = b.Marks[c]
			counts[grades[i]]++
		}
		values[c] = majorityValue(grades)
		places[c] = Place{Candidate: name, Median: r.Grades[values[c][0]], Counts: counts}
	}
	order := slices.Sorted(slices.Values(values))
	for c, value := range values {
		better, _ := slices.BinarySearch(order, value)
		notWorse, _ := slices.BinarySearch(order, value+"\x00")
		p := &places[c]
		p.Rank, p.Tied, p.Elected = better+1, notWorse-better > 1, notWorse <= r.Seats
		p.Undecided = !p.Elected && better < r.Seats
	}
	slices.SortStableFunc(places, func(a, b Place) int { return a.Rank - b.Rank })
	return places
}

// majorityValue is the median, then the median of what is left without it, and so on. Of two grades in the middle the
// median is the worse one. The better candidate has the smaller value.
func majorityValue(grades []byte) string {
	slices.Sort(grades)
	half := (len(grades) + 1) / 2
	better, worse := grades[:half], grades[half:]
	var value strings.Builder
	for range grades {
		if len(better) > len(worse) {
			value.WriteByte(better[len(better)-1])
			better = better[:len(better)-1]
		} else {
			value.WriteByte(worse[0])
			worse = worse[1:]
		}
	}
	return value.String()
}
