package contentline

import "bytes"

// ParsedSize is an upper estimate of the memory that data takes as a tree of properties, in bytes. A short line with a
// parameter takes fifty times its length. It reads data once, and allocates nothing.
func ParsedSize(data []byte) int64 {
	const (
		perLine      = 300 // a property, its share of the map of its component, or a component
		perParameter = 400 // the first one makes a map
		perValue     = 40
	)
	count := func(c byte) int64 { return int64(bytes.Count(data, []byte{c})) }
	folds := int64(bytes.Count(data, []byte("\n ")))
	lines := count('\n') - folds + count('\r') - int64(bytes.Count(data, []byte("\r\n")))
	return 2*int64(len(data)) + lines*perLine + count(';')*perParameter + count(',')*perValue
}
