// Package repairpb holds the generated messages of repair: what nodes ask each other, and what a node keeps of its
// rounds. internal/cluster/repair converts them.
package repairpb

//go:generate protoc --proto_path=. --go_out=. --go_opt=paths=source_relative repair.proto
