// Package admin declares the HTTP API with which operators manage a cluster: its wire types, errors and operations.
// Package adminserver implements the API, and package adminclient calls it.
//
// Each operation is one [Operation] value in an ops_*.go file. That declaration gives the route, the required
// permission, the audit action, the client method, the OpenAPI description and the row of the reference page. To add
// an operation, declare it, bind a handler in adminserver/routes.go, and run "make generate".
//
// The API is JSON under /v1. Every request carries the node's bearer token, except /health, and /metrics when the
// configuration opens it. A failure is an [Error]; programs branch on its code.
package admin
