// Package aclpb holds the generated code of acl.proto, the stored form of access control lists. Only package acl uses
// it.
package aclpb

//go:generate protoc --proto_path=. --go_out=. --go_opt=paths=source_relative acl.proto
