// Package replicapb holds the generated code of replica.proto: what the nodes of a cluster ask each other. Only package
// replica uses it.
package replicapb

//go:generate protoc --proto_path=. --go_out=. --go_opt=paths=source_relative replica.proto
