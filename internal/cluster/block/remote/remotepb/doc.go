// Package remotepb holds the generated messages of the calls about blocks; internal/cluster/block/remote converts them.
package remotepb

//go:generate protoc --proto_path=. --go_out=. --go_opt=paths=source_relative remote.proto
