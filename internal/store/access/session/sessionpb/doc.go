// Package sessionpb is the sealed form of sessions, generated from session.proto; docs/formats/session.md explains it.
package sessionpb

//go:generate protoc --proto_path=. --go_out=. --go_opt=paths=source_relative session.proto
