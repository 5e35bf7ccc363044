package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"grange/internal/lib/phrase"
)

// Finding is one thing to know about the cluster or a node.
type Finding struct {
	// Kind names what was found, as in "node-down". It stays while words and numbers change. Older nodes tell none.
	Kind string `json:"kind,omitempty"`
	// Subject tells findings of one kind and one Node apart: the id of a node, a path, a name.
	Subject string `json:"subject,omitempty"`
	// State is what the cluster would be in if there were nothing else to say.
	State State  `json:"state"`
	Text  string `json:"text"` // a sentence or two, for people
	// Remedy is what somebody has to do; empty: it is being mended, or is only to be known.
	Remedy string `json:"remedy,omitempty"`
	// Node is the one that found it. Its Text may then be a clause without capital and full stop: Conclude makes the
	// sentence.
	Node string `json:"node,omitempty"`
	// TextPhrase and RemedyPhrase are Text and Remedy with their values apart, for other languages.
	TextPhrase   *phrase.Phrase `json:"text_phrase,omitempty"`
	RemedyPhrase *phrase.Phrase `json:"remedy_phrase,omitempty"`
}

// Found makes a finding from the key of a phrase and its values. The key up to its first dot is the kind.
func Found(s State, key string, values ...any) Finding {
	return FindingOf(s, phrase.New(key, values...))
}

// FindingOf is Found for a phrase that is made already.
func FindingOf(s State, p phrase.Phrase) Finding {
	kind, _, _ := strings.Cut(p.Key, ".")
	return Finding{Kind: kind, State: s, Text: p.String(), TextPhrase: &p}
}

// About returns the finding with a subject.
func (f Finding) About(subject string) Finding {
	f.Subject = subject
	return f
}

// Extend returns the finding with a longer text: a phrase whose first value is the text so far.
func (f Finding) Extend(key string, values ...any) Finding {
	f.TextPhrase = new(phrase.New(key, append([]any{*f.TextPhrase}, values...)...))
	f.Text = f.TextPhrase.String()
	return f
}

// Advise returns the finding with a remedy.
func (f Finding) Advise(key string, values ...any) Finding {
	f.RemedyPhrase = new(phrase.New(key, values...))
	f.Remedy = phrase.Sentence(f.RemedyPhrase.String())
	return f
}

// In returns the finding with Text and Remedy in a language. What an older or a newer program found may stay English.
func (f Finding) In(l phrase.Language) Finding {
	f.Text, f.Remedy = l.SentenceOr(f.TextPhrase, f.Text), l.SentenceOr(f.RemedyPhrase, f.Remedy)
	return f
}

// Wanted tells whether somebody has to do something about it.
func (f Finding) Wanted() bool { return f.Remedy != "" || f.State == Critical }

// String is the finding with its remedy.
func (f Finding) String() string { return strings.TrimSpace(f.Text + " " + f.Remedy) }

// Conclude sets what follows from the facts: State and Problems, and all that there is to say as Findings, the worst
// first. What the nodes found is there before.
func (s *Status) Conclude(now time.Time) {
	all := []Finding{}
	var name func(node string) phrase.Phrase // a node that is alone needs none
	if s.Whole != nil {
		s.Whole.Conclude(now)
		all = append(all, s.Whole.Summary...)
		name = newVerdict(s.Whole, now).name
	}
	s.Space = spaceOf(s.Spaces, partitionsOf(s))
	if f, ok := s.spaceFinding(now, name); ok {
		s.Findings = slices.Insert(s.Findings, 0, f)
	}
	for _, f := range s.Findings {
		if name != nil && f.Node != "" {
			f.Text = phrase.New("detail", name(f.Node), f.Text).String()
			if f.TextPhrase != nil {
				f.TextPhrase = new(phrase.New("detail", name(f.Node), *f.TextPhrase))
			}
		}
		if f.State == Healthy && f.Wanted() && f.Service() != StorageService {
			f.State = Degraded // all is not well while a service waits for its operator
		}
		f.Text = phrase.Sentence(f.Text)
		all = append(all, f)
	}
	for i := range s.Warnings {
		s.Warnings[i].Text = phrase.Sentence(s.Warnings[i].Text)
	}
	slices.SortStableFunc(all, worstFirst)
	s.State, s.Findings, s.Problems = Healthy, all, []string{}
	if len(all) > 0 {
		s.State = all[0].State
	}
	for _, f := range all {
		if f.Wanted() {
			s.Problems = append(s.Problems, f.String())
		}
	}
	s.concludeServices()
	if s.Whole != nil {
		s.Whole.State, s.Whole.Summary = s.State, all
	}
}

// partitionsOf is how many partitions there are.
func partitionsOf(s *Status) int {
	if s.Whole != nil {
		return s.Whole.Partitions
	}
	return 1
}

// worstFirst orders findings: by state, and then those first that want somebody.
func worstFirst(a, b Finding) int {
	if by := severity[b.State] - severity[a.State]; by != 0 {
		return by
	}
	wanted := func(f Finding) int {
		if f.Wanted() {
			return 1
		}
		return 0
	}
	return wanted(b) - wanted(a)
}

// Headline is how the cluster is, or the node that is alone, with the worst that there is to say.
func (s *Status) Headline() string {
	who := "This node"
	if s.Whole != nil {
		who = "The cluster"
	}
	if len(s.Findings) == 0 {
		return fmt.Sprintf("%s is %s.", who, s.State)
	}
	text := s.Findings[0].Text
	return fmt.Sprintf("%s is %s: %s", who, s.State, strings.ToLower(text[:1])+text[1:])
}
