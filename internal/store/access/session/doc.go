// Package session is temporary credentials: an access key id, a secret and a token, which hold for a while and give at
// most what the access key may do for which they were made (AWS: "Temporary security credentials in IAM").
//
// Nothing of them is stored. The token is the session itself, sealed under a [Key] that all nodes of the cluster know;
// id and secret are derived from the token's salt and that key. So every node can check them at once, and nobody else
// can make them or read them.
//
// What revokes a session: its end; the deletion of its access key, another secret for it, or another key under the same
// id, since the token holds a hash over all of these; whatever takes rights from the key or its user, since these are
// looked up anew with each request.
//
// The package computes, and looks at no clock. Everything may be used concurrently. docs/formats/session.md draws the
// token.
package session
