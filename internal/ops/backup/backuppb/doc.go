// Package backuppb holds the generated code of backup.proto, the messages of a backup. Only package backup and what is
// below it use it; docs/formats/backup.md describes the bytes.
package backuppb

//go:generate protoc --proto_path=. --go_out=. --go_opt=paths=source_relative backup.proto
