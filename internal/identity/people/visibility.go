package people

import "slices"

// Knows reports that p may see another person's full name and main address without her consent: as herself, as an
// administrator, or with a group in common. p is nil for a visitor.
func (p *Person) Knows(other *Person) bool {
	return p != nil && (p.ID == other.ID || p.IsAdministrator() || slices.ContainsFunc(other.Groups, p.Belongs))
}

// LabelFor is what a viewer sees of p: the full name if he knows her or she is in the members' directory, and else the
// username. viewer is nil for a visitor.
func (p *Person) LabelFor(viewer *Person) string {
	if viewer.Knows(p) || viewer != nil && p.Profile != nil {
		return p.Label()
	}
	return p.Name
}
