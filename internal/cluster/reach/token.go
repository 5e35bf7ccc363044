package reach

import (
	"bytes"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/netip"
	"strings"

	"grange/internal/lib/id"
)

// A probe is one line, whatever the protocol of the port, and so is its answer:
//
//	GRANGE-PROBE <nonce> <mac> <padding>
//	GRANGE-FOUND <node> <service> <address that the probe came from> <mac>
//
// The answer may follow a greeting of the port's protocol. The padding makes a probe longer than its answer, so that
// UDP amplifies nothing.
const (
	probePrefix  = "GRANGE-PROBE "
	answerPrefix = "GRANGE-FOUND "
	probeBytes   = 200
	macBytes     = 16
)

// ProbeKey is the cluster's id. It keeps a router's pages, a foreign server or another cluster from passing for a
// member, and other clients from learning which node they talk to.
type ProbeKey [16]byte

func (k ProbeKey) mac(parts ...string) string {
	h := hmac.New(sha256.New, k[:])
	h.Write([]byte(strings.Join(parts, " ")))
	return hex.EncodeToString(h.Sum(nil)[:macBytes])
}

func (k ProbeKey) newProbe() (nonce string, line []byte) {
	nonce = rand.Text()
	return nonce, fmt.Appendf(nil, "%-*s\r\n", probeBytes-2, probePrefix+nonce+" "+k.mac(probePrefix, nonce))
}

// probeAnswer is who has answered a probe.
type probeAnswer struct {
	node    string
	service string
	source  netip.Addr // of the probe
}

// answer returns the answer to a probe of this cluster, and nil for all other data.
func (k ProbeKey) answer(data []byte, node id.Node, service string, source netip.Addr) []byte {
	if len(data) != probeBytes || !bytes.HasPrefix(data, []byte(probePrefix)) {
		return nil
	}
	fields := strings.Fields(string(data))
	if len(fields) != 3 || !hmac.Equal([]byte(fields[2]), []byte(k.mac(probePrefix, fields[1]))) {
		return nil
	}
	facts := fmt.Sprint(node.String(), " ", service, " ", source.Unmap().WithZone("").String())
	return fmt.Appendf(nil, "%s%s %s\r\n", answerPrefix, facts, k.mac(answerPrefix, fields[1], facts))
}

// findAnswer looks for the answer to the probe with a nonce in what a server has sent so far.
func (k ProbeKey) findAnswer(data []byte, nonce string) (a probeAnswer, ok bool) {
	_, rest, _ := bytes.Cut(data, []byte(answerPrefix))
	line, _, complete := bytes.Cut(rest, []byte("\r\n"))
	fields := strings.Fields(string(line))
	if !complete || len(fields) != 4 {
		return a, false
	}
	if !hmac.Equal([]byte(fields[3]), []byte(k.mac(answerPrefix, nonce, strings.Join(fields[:3], " ")))) {
		return a, false
	}
	source, _ := netip.ParseAddr(fields[2]) // the zero address is ignored later
	return probeAnswer{node: fields[0], service: fields[1], source: source}, true
}
