// Package remote lets nodes keep and read blocks on each other: a [Server] over the node's own store, and a [Client].
//
// Content travels over streaming calls, everything else over small calls:
//
//	block/put     header, content → stored, or was there
//	block/read    address, range → content in checked chunks
//	block/raise   is there a copy? raise its epoch
//	block/stat    describe the copy
//	block/delete  drop the copies of condemned blocks
//
// Promise. A put is answered when the copy is durable over there; the receiver compares the content with the hash
// before it stores it. A receiver that has a good copy already answers without taking the content. A read gives no
// byte that was not checked by the other node's store, and checked again after the journey. The errors of package block
// keep their kind: see [ErrorCodes]. Nothing here is tried twice; block/replicated does that.
//
// Memory. The contents that a server takes in or sends at one time share [Options] PutBytes and ReadBytes; nodes that
// want memory take turns, and no node may hold more than half.
//
// All methods may be called concurrently. docs/formats/blocks.md shows each byte that is sent.
package remote

import (
	"errors"

	"grange/internal/cluster/block"
	"grange/internal/raft/transport"
)

// The methods, as they are sent.
const (
	MethodPut    = "block/put"
	MethodRead   = "block/read"
	MethodRaise  = "block/raise"
	MethodStat   = "block/stat"
	MethodDelete = "block/delete"
)

var (
	// ErrMismatch reports content that does not hash to its address: it was damaged on the way, or before. Nothing was
	// stored. The sender should look at what it has before it sends it again.
	ErrMismatch = errors.New("block/remote: content does not match its hash")
	// ErrMalformed reports bytes that no correct node sends.
	ErrMalformed = errors.New("block/remote: malformed message")
	// ErrVersion reports a message in a version that the receiver does not know: the sender has a newer program.
	ErrVersion = errors.New("block/remote: unknown version of a message")
)

// ErrorCodes are the kinds of errors that travel.
func ErrorCodes() transport.ErrorCodes {
	return transport.ErrorCodes{
		transport.Sentinel("block/not-found", block.ErrNotFound),
		transport.Sentinel("block/corrupt", block.ErrCorrupt),
		transport.Sentinel("block/no-space", block.ErrNoSpace),
		transport.Sentinel("block/read-only", block.ErrReadOnly),
		transport.Sentinel("block/mismatch", ErrMismatch),
		transport.Sentinel("block/malformed", ErrMalformed),
		transport.Sentinel("block/version", ErrVersion),
	}
}
