package membership

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// SharedSettings are the settings of one node that must agree with those of all others. Nodes exchange them at a join
// and with each status. They hold no secret.
type SharedSettings struct {
	// Keys are the ids of the keys in encryption_key_file, in the file's order: the first one encrypts.
	Keys []string `json:"keys,omitempty"`
	// KeyEpoch is a random value that changes whenever the node gains a key or encrypts with another one. While it
	// stays, the node has encrypted with Keys[0] only. It is empty until the cluster has format.Five.
	KeyEpoch string `json:"key_epoch,omitempty"`
	// Values are the other settings by their names in the file. Those of services that are off are absent.
	Values map[string]string `json:"values,omitempty"`
}

// WriteKey is the id of the key that the node encrypts with; empty without a key file.
func (s *SharedSettings) WriteKey() string {
	if len(s.Keys) == 0 {
		return ""
	}
	return s.Keys[0]
}

// CanRead reports whether the node can decrypt what the other one writes.
func (s *SharedSettings) CanRead(other *SharedSettings) bool {
	return other.WriteKey() == "" || slices.Contains(s.Keys, other.WriteKey())
}

// SameKeys reports whether two nodes have the same keys and encrypt with the same one.
func (s *SharedSettings) SameKeys(other *SharedSettings) bool {
	return s.WriteKey() == other.WriteKey() &&
		slices.Equal(slices.Sorted(slices.Values(s.Keys)), slices.Sorted(slices.Values(other.Keys)))
}

// Differences lists, sorted, the names of the Values that both nodes have and disagree on.
func (s *SharedSettings) Differences(other *SharedSettings) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(s.Values)) {
		if value, ok := other.Values[name]; ok && value != s.Values[name] {
			names = append(names, name)
		}
	}
	return names
}

// checkApplicant refuses a joining node whose key file is not this node's. An older program sends no settings and
// passes; it is the status that notices then.
func (s *SharedSettings) checkApplicant(applicant *SharedSettings) error {
	const again = ", and start it again with the same invitation"
	switch {
	case applicant == nil || s.SameKeys(applicant):
		return nil
	case len(applicant.Keys) == 0:
		return errNeedsKeyFile
	case len(s.Keys) == 0:
		return errors.New("the cluster has no encryption_key_file: take that setting from the new node" + again)
	default:
		return fmt.Errorf("the new node's encryption_key_file differs from the cluster's (key ids %s): give it a copy%s",
			strings.Join(s.Keys[:min(len(s.Keys), 3)], ", "), again)
	}
}
