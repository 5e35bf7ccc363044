package id

import "strings"

// NodeNameMax is the longest name of a node, in bytes.
const NodeNameMax = 32

// ValidNodeName tells whether a node may have that name: 1 to NodeNameMax of a-z, 0-9, '.' and '-', with a letter or a
// digit at both ends, and nothing that reads as the beginning of a node's id.
func ValidNodeName(name string) bool {
	const letters = "abcdefghijklmnopqrstuvwxyz0123456789"
	if name == "" || len(name) > NodeNameMax || strings.Trim(name, letters+".-") != "" || strings.Trim(name,
		".-") != name {
		return false
	}
	return len(name) < len(Node{}.Short()) || strings.Trim(name, "0123456789abcdef") != ""
}

// ZoneMax is the longest name of a zone, in bytes.
const ZoneMax = 64

// ValidZone tells whether a zone may have that name: 1 to ZoneMax of A-Z, a-z, 0-9, '.', '_' and '-'.
func ValidZone(name string) bool {
	const allowed = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-"
	return name != "" && len(name) <= ZoneMax &&
		!strings.ContainsFunc(name, func(r rune) bool { return !strings.ContainsRune(allowed, r) })
}
