// Package route is about the other programs of an association, such as a chat or a wiki: under which host name each is
// found, and where it runs. It holds what an operator decided and checks it; package proxy passes the requests on.
//
// A route is a setting of the catalog, so that every node has all of them; docs/formats/catalog.md describes it.
package route
