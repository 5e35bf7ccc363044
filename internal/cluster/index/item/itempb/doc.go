// Package itempb holds the stored and sent messages of package item.
package itempb

//go:generate protoc -I . -I ../../indexpb --go_out=../../../../.. --go_opt=module=grange item.proto
