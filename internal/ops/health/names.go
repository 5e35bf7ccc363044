package health

import "regexp"

// Names are those of the nodes, by the short forms of their ids. The parts below the API know nodes by their ids only;
// where their texts go to people, the names are put in.
type Names map[string]string

var shortIDs = regexp.MustCompile(`\b[0-9a-f]{8}\b`)

// In puts the names of nodes into a text that has their short ids.
func (n Names) In(text string) string {
	if len(n) == 0 {
		return text
	}
	return shortIDs.ReplaceAllStringFunc(text, func(short string) string {
		if name, ok := n[short]; ok {
			return name
		}
		return short
	})
}

// Called is how people know a node: by its name, or by the beginning of its id where it has none.
func Called(name, id string) string {
	if name != "" {
		return name
	}
	return ShortID(id)
}

// UseNames puts the names of nodes into all that a status says.
func (s *Status) UseNames(n Names) {
	for _, list := range [][]Finding{s.Findings, s.Warnings} {
		for i, f := range list {
			list[i].Text, list[i].Remedy = n.In(f.Text), n.In(f.Remedy)
			list[i].TextPhrase, list[i].RemedyPhrase = f.TextPhrase.Replace(n.In), f.RemedyPhrase.Replace(n.In)
		}
	}
	for i, p := range s.Problems {
		s.Problems[i] = n.In(p)
	}
}
