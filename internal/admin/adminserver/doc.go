// Package adminserver serves the operations that package admin declares.
//
// routes.go binds one handler to each operation. The server checks the declared permission, sets the deadline, decodes
// the request body, writes the declared audit entry and encodes the response; a handler does the rest.
package adminserver
