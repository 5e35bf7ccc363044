package dav

import (
	"encoding/xml"
	"net/http"
	"slices"
)

// propertiesMax is how many properties one request can name.
const propertiesMax = 256

var errProperties = Refuse(http.StatusRequestEntityTooLarge, "The request names too many properties.")

// Find is which properties a PROPFIND or a REPORT asks for (RFC 4918 §9.1).
type Find struct {
	// Props are those that it names, with what it says inside of them.
	Props []*Element
	// All: allprop or propname. NamesOnly: propname.
	All, NamesOnly bool
	minimal        bool
}

// ReadFind reads the body of a PROPFIND.
func (q *Request) ReadFind() (*Find, error) {
	root, err := q.ReadXML()
	if err != nil {
		return nil, err
	}
	if root != nil && !root.Is(NS, "propfind") {
		return nil, badXML("propfind is expected")
	}
	return q.FindOf(root)
}

// FindOf reads the child prop, allprop or propname of an element. Without any of them it is allprop.
func (q *Request) FindOf(parent *Element) (*Find, error) {
	f := &Find{
		All: parent.Child(NS, "prop") == nil, NamesOnly: parent.Child(NS, "propname") != nil,
		minimal: q.Prefers("return=minimal") || q.Header.Get("Brief") == "t",
	}
	for _, list := range append(parent.All(NS, "prop"), parent.All(NS, "include")...) {
		for _, p := range list.Children {
			if len(f.Props) == propertiesMax {
				return nil, errProperties
			}
			if !f.names(p.Name) {
				f.Props = append(f.Props, p)
			}
		}
	}
	return f, nil
}

func (f *Find) names(name xml.Name) bool {
	return slices.ContainsFunc(f.Props, func(p *Element) bool { return p.Name == name })
}

// Response makes the response for one resource. all are the names of what allprop gives. get is called with each
// property as the request has it, and gives the whole element, or nil if the resource does not have it.
func (f *Find) Response(path string, all []xml.Name, get func(asked *Element) (*Element, error)) (*Element, error) {
	asked := slices.Clip(f.Props)
	for _, name := range all {
		if f.All && !f.names(name) {
			asked = append(asked, &Element{Name: name})
		}
	}
	var found, missing []*Element
	for i, p := range asked {
		switch value, err := get(p); {
		case err != nil:
			return nil, err
		case value != nil && f.NamesOnly:
			found = append(found, &Element{Name: p.Name})
		case value != nil:
			found = append(found, value)
		case i < len(f.Props) && !f.minimal:
			missing = append(missing, &Element{Name: p.Name})
		}
	}
	r := D("response", Href(path))
	if len(found) > 0 || len(missing) == 0 {
		r.Children = append(r.Children, D("propstat", D("prop", found...), Status(http.StatusOK)))
	}
	if len(missing) > 0 {
		r.Children = append(r.Children, D("propstat", D("prop", missing...), Status(http.StatusNotFound)))
	}
	return r, nil
}

// Change sets or removes a property.
type Change struct {
	Prop   *Element
	Remove bool
	// Refused is set by the handler if the change cannot be made. Then it makes none of the others either.
	Refused *Error
}

// Patch is changes of properties, in their order (RFC 4918 §9.2).
type Patch []*Change

// ReadPatch reads the body of a PROPPATCH.
func (q *Request) ReadPatch() (Patch, error) {
	root, err := q.ReadXML()
	if err != nil {
		return nil, err
	}
	p, err := PatchOf(root)
	if err == nil && (!root.Is(NS, "propertyupdate") || len(p) == 0) {
		return nil, badXML("propertyupdate with a property is expected")
	}
	return p, err
}

// PatchOf reads the children set and remove of an element such as mkcol. It may be nil.
func PatchOf(parent *Element) (p Patch, err error) {
	if parent == nil {
		return nil, nil
	}
	for _, step := range parent.Children {
		if list := step.Child(NS, "prop"); list != nil && (step.Is(NS, "set") || step.Is(NS, "remove")) {
			for _, prop := range list.Children {
				prop.tail = ""
				p = append(p, &Change{Prop: prop, Remove: step.Is(NS, "remove")})
			}
		}
	}
	if len(p) > propertiesMax {
		return nil, errProperties
	}
	return p, nil
}

// Refused tells whether one of the changes is.
func (p Patch) Refused() bool {
	return slices.ContainsFunc(p, func(c *Change) bool { return c.Refused != nil })
}

// Propstats tell what has become of each change.
func (p Patch) Propstats() (all []*Element) {
	status, others := http.StatusOK, D("prop")
	for _, c := range p {
		name := &Element{Name: c.Prop.Name}
		if c.Refused == nil {
			others.Children = append(others.Children, name)
			continue
		}
		status = http.StatusFailedDependency
		all = append(all, D("propstat", D("prop", name), Status(c.Refused.Status), c.Refused.element()))
	}
	if len(others.Children) > 0 {
		all = append(all, D("propstat", others, Status(status)))
	}
	return all
}

// SendPatch answers a PROPPATCH.
func (q *Request) SendPatch(p Patch) error {
	response := D("response", append([]*Element{Href(q.URL.Path)}, p.Propstats()...)...)
	return q.SendXML(http.StatusMultiStatus, D("multistatus", response))
}
