package reach

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/netip"
	"testing"
	"testing/iotest"

	"grange/internal/lib/id"
)

// serveOnce greets one client on loopback as a mail server does, and tells what the server has read from it.
func serveOnce(t *testing.T, key ProbeKey, reader func(io.Reader) io.Reader) (Target, <-chan []byte) {
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	var r Responder
	r.Enable(key, id.Node{7})
	read := make(chan []byte, 1)
	go func() {
		defer close(read)
		c, err := r.Listener("smtp", l).Accept()
		if err != nil {
			return
		}
		defer c.Close()
		fmt.Fprint(c, "220 mail.example.org ESMTP\r\n")
		data, _ := io.ReadAll(io.LimitReader(reader(c), probeBytes))
		read <- data
	}()
	at := netip.MustParseAddrPort(l.Addr().String())
	return Target{Listener{Service: "smtp", Port: at.Port()}, at.Addr()}, read
}

var readers = map[string]func(io.Reader) io.Reader{
	"at once": func(r io.Reader) io.Reader { return r }, "byte by byte": iotest.OneByteReader,
}

func TestServerSeesNothingOfAProbe(t *testing.T) {
	for name, reader := range readers {
		target, read := serveOnce(t, testKey, reader)
		answer, outcome := sendProbe(t.Context(), new(net.Dialer).DialContext, testKey, target)
		if want := (probeAnswer{id.Node{7}.String(), "smtp", target.IP}); outcome != Answered || answer != want {
			t.Errorf("%s: got %v, %s", name, answer, outcome)
		}
		if data := <-read; len(data) > 0 {
			t.Errorf("%s: the server has read %q", name, data)
		}
	}
}

func TestNodeOfAnotherClusterIsForeignAndGetsAllData(t *testing.T) {
	for name, reader := range readers {
		target, read := serveOnce(t, ProbeKey{9}, reader)
		if _, outcome := sendProbe(t.Context(), new(net.Dialer).DialContext, testKey, target); outcome != Foreign {
			t.Errorf("%s: got %s", name, outcome)
		}
		if data := <-read; len(data) != probeBytes || !bytes.HasPrefix(data, []byte(probePrefix)) {
			t.Errorf("%s: the server has read %q", name, data)
		}
	}
}

func TestAnswerIsShorterThanItsProbeAndFitsNoOther(t *testing.T) {
	nonce, probe := testKey.newProbe()
	other, _ := testKey.newProbe()
	longest := netip.MustParseAddr("2001:1db8:1111:2222:3333:4444:5555:6666")
	answer := testKey.answer(probe, id.Node{7}, "submission_tls", longest)
	if _, ok := testKey.findAnswer(answer, nonce); !ok || len(answer) > len(probe) {
		t.Errorf("the answer %q has %d bytes", answer, len(answer))
	}
	if _, ok := testKey.findAnswer(answer, other); ok {
		t.Error("an old answer passes for a new probe")
	}
	if _, ok := testKey.findAnswer(probe, nonce); ok {
		t.Error("an echo passes for an answer")
	}
}

func FuzzProbeLines(f *testing.F) {
	nonce, probe := testKey.newProbe()
	f.Add(probe)
	f.Add(testKey.answer(probe, id.Node{7}, "web", netip.IPv6Loopback()))
	f.Fuzz(func(t *testing.T, data []byte) {
		if answer := (ProbeKey{9}).answer(data, id.Node{}, "web", netip.Addr{}); answer != nil {
			t.Errorf("%q is answered without the key", data)
		}
		if _, ok := (ProbeKey{9}).findAnswer(data, nonce); ok {
			t.Errorf("%q is an answer without the key", data)
		}
	})
}

func TestOnlyInternetAddressesArePublic(t *testing.T) {
	for text, want := range map[string]bool{
		"203.0.113.7": true, "2001:db8::1": true, "100.63.255.255": true, "100.128.0.0": true,
		"100.64.0.0": false, "100.101.102.103": false, "100.127.255.255": false, "10.0.0.1": false, "172.16.0.1": false,
		"192.0.0.2": false, "198.18.0.1": false, "127.0.0.1": false, "169.254.0.1": false, "224.0.0.1": false,
		"0.0.0.0": false, "255.255.255.255": false, "fd7a:115c:a1e0::1": false, "fe80::1": false, "::1": false,
		"64:ff9b::a00:1": false, "2002:a00:1::1": false, "::ffff:100.64.0.1": false,
	} {
		if Public(netip.MustParseAddr(text)) != want {
			t.Errorf("Public(%s) is not %v", text, want)
		}
	}
}
