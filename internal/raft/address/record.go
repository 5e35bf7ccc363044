package address

import (
	"crypto/ed25519"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"grange/internal/lib/id"
	tlsnet "grange/internal/raft/transport/tls"
)

const (
	// RecordMax is how many addresses a record has at most.
	RecordMax = 8
	// recordBytesMax lets a record fit into one datagram on every network (RFC 8200, 5, with room for headers).
	recordBytesMax = 1200
	recordVersion  = 1
	recordFixed    = 1 + ed25519.PublicKeySize + 8 + 1
	// recordDomain begins what is signed, so that no other signature of the key can be taken for one of a record.
	recordDomain = "grange address record\x00"
)

// ErrBadRecord reports bytes that are no record, or one that its node did not sign.
var ErrBadRecord = errors.New("address: not a record of a node")

// Record is where a node says that it is.
type Record struct {
	Node      id.Node
	Counter   uint64   // grows with each record of the node
	Addresses []string // host:port, the likeliest first
	raw       []byte
}

// Bytes are the record as it is sent.
func (r Record) Bytes() []byte { return r.raw }

// sign makes a record. Addresses for which there is no room are left out.
func sign(key ed25519.PrivateKey, cluster [16]byte, counter uint64, addresses []string) Record {
	public := key.Public().(ed25519.PublicKey)
	r := Record{Node: tlsnet.NodeOf(public), Counter: counter}
	room := recordBytesMax - recordFixed - ed25519.SignatureSize
	for _, a := range addresses {
		if room -= 1 + len(a); room >= 0 && len(r.Addresses) < RecordMax && Valid(a) {
			r.Addresses = append(r.Addresses, a)
		}
	}
	b := append([]byte{recordVersion}, public...)
	b = appendAddresses(binary.BigEndian.AppendUint64(b, counter), r.Addresses)
	r.raw = append(b, ed25519.Sign(key, signed(cluster, b))...)
	return r
}

func signed(cluster [16]byte, b []byte) []byte {
	return slices.Concat([]byte(recordDomain), cluster[:], b)
}

// parse reads a record without looking at its signature.
func parse(raw []byte) (r Record, err error) {
	if len(raw) < recordFixed+ed25519.SignatureSize || len(raw) > recordBytesMax || raw[0] != recordVersion {
		return r, ErrBadRecord
	}
	r.Node = tlsnet.NodeOf(raw[1 : 1+ed25519.PublicKeySize])
	r.Counter = binary.BigEndian.Uint64(raw[1+ed25519.PublicKeySize:])
	addresses, rest, err := readAddresses(raw[recordFixed-1:])
	if err != nil || len(rest) != ed25519.SignatureSize || len(addresses) > RecordMax {
		return r, ErrBadRecord
	}
	r.Addresses = addresses
	r.raw = slices.Clone(raw)
	return r, nil
}

// verify tells whether the node signed the record for the cluster.
func (r Record) verify(cluster [16]byte) error {
	end := len(r.raw) - ed25519.SignatureSize
	if !ed25519.Verify(r.raw[1:1+ed25519.PublicKeySize], signed(cluster, r.raw[:end]), r.raw[end:]) {
		return fmt.Errorf("%w: signature of node %s", ErrBadRecord, r.Node.Short())
	}
	return nil
}

// appendAddresses writes a number of addresses (1 byte), and each with its length (1) before it.
func appendAddresses(b []byte, addresses []string) []byte {
	b = append(b, byte(len(addresses)))
	for _, a := range addresses {
		b = append(append(b, byte(len(a))), a...)
	}
	return b
}

func readAddresses(b []byte) (addresses []string, rest []byte, err error) {
	if len(b) == 0 {
		return nil, nil, ErrBadRecord
	}
	n, b := int(b[0]), b[1:]
	for range n {
		if len(b) == 0 || len(b) < 1+int(b[0]) {
			return nil, nil, ErrBadRecord
		}
		a := string(b[1 : 1+b[0]])
		if !Valid(a) {
			return nil, nil, ErrBadRecord
		}
		addresses, b = append(addresses, a), b[1+b[0]:]
	}
	return addresses, b, nil
}
