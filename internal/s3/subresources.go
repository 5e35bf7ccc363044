package s3

import (
	"encoding/xml"
	"net/http"
)

// Sub-resources that a bucket can be configured with on AWS and not yet here. They answer as for a bucket or object
// without them, which is what clients ask on their way; to configure one is NotImplemented, unless it says what holds
// anyway.

// absent answers that nothing is configured.
func absent(code Code) func(*call) error {
	return func(*call) error { return fail(code) }
}

// emptyDocument answers with a root element and nothing in it.
func emptyDocument(root string) func(*call) error {
	return func(c *call) error {
		d := newDocument(root)
		d.close(root)
		return c.send(d)
	}
}

// emptyList answers a list of configurations, of which there are none; one that is named by ?id does not exist.
func emptyList(root string) func(*call) error {
	return func(c *call) error {
		if c.param("id") != "" {
			return fail(NoSuchConfiguration)
		}
		d := newDocument(root)
		d.bool("IsTruncated", false)
		d.close(root)
		return c.send(d)
	}
}

// unavailable refuses to configure what is not there.
func unavailable(c *call) error {
	return failf(NotImplemented, "%s is not available yet.", c.route.name).with("Operation", c.route.name)
}

// nothingToDelete answers the removal of a configuration that is not there, which succeeds on AWS.
func nothingToDelete(c *call) error { return c.empty(http.StatusNoContent) }

// onObject makes sure that the object is there before something is said about it.
func onObject(next func(*call) error) func(*call) error {
	return func(c *call) error {
		o, err := c.openObject()
		if err != nil {
			return err
		}
		o.Close()
		return next(c)
	}
}

// fixed answers with one element within a root: a setting that cannot be changed.
func fixed(root, name, value string) func(*call) error {
	return func(c *call) error {
		d := newDocument(root)
		d.text(name, value)
		d.close(root)
		return c.send(d)
	}
}

// acceptFixed accepts a document that sets what fixed says, and refuses others.
func acceptFixed(root, name, value string) func(*call) error {
	return func(c *call) error {
		var e element
		if _, err := c.requireXML(xmlBodyMax, &e); err != nil {
			return err
		}
		if e.XMLName.Local != root {
			return fail(MalformedXML)
		}
		for _, child := range e.leaves(nil) {
			if child.XMLName.Local != name || child.Text != value {
				return unavailable(c)
			}
		}
		return c.empty(http.StatusOK)
	}
}

// element is any XML element.
type element struct {
	XMLName  xml.Name
	Text     string    `xml:",chardata"`
	Children []element `xml:",any"`
}

// leaves appends the elements without children.
func (e *element) leaves(found []element) []element {
	for i := range e.Children {
		if child := &e.Children[i]; len(child.Children) > 0 {
			found = child.leaves(found)
		} else {
			found = append(found, *child)
		}
	}
	return found
}

// restoreObject has nothing to restore: all storage classes are read in the same way.
func restoreObject(*call) error {
	return failf(InvalidObjectState, "Restore is not allowed for the object's current storage class")
}
