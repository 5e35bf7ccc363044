package ldap

import (
	"context"
	"net"
	"testing"

	client "github.com/go-ldap/ldap/v3"

	"grange/internal/lib/admission"
)

// Whatever a client sends: nothing panics, and what is read of it is within bounds. guard would hide a panic, so the
// operations are read here without it.
func FuzzRequest(f *testing.F) {
	for _, text := range []string{
		"(&(objectClass=person)(|(uid=a*b*c)(mail=x)))", "(!(uidNumber>=5))", "(memberOf:1.2.840.113556.1.4.1941:=cn=a,dc=b)",
	} {
		filter, err := client.CompileFilter(text)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(append([]byte("\x02\x01\x01\x63\x7f\x04\x00\x0a\x01\x02\x0a\x01\x00\x02\x01\x00\x02\x01\x00\x01\x01\x00"),
			filter.Bytes()...))
		f.Add(filter.Bytes())
	}
	f.Add([]byte("\x02\x01\x01\x60\x07\x02\x01\x03\x04\x00\x80\x00"))
	f.Add([]byte("\x02\x01\x01\x77\x18\x80\x16" + startTLS))
	s, err := New(Options{Base: "dc=example,dc=org"})
	if err != nil {
		f.Fatal(err)
	}
	here, there := net.Pipe()
	f.Cleanup(func() { _, _ = here.Close(), there.Close() })
	everyone := s.tree.person(&Person{Name: "ada", Mail: []string{"a@b"}, Groups: []string{"board"}})
	f.Fuzz(func(t *testing.T, packet []byte) {
		d := decoder{rest: packet}
		if filter, err := new(filterReader).read(&d, 1); err == nil {
			_ = filter.match(everyone)
			_, _ = filter.narrow(ofPerson), filter.narrow(ofGroup)
		}
		c := &call{conn: newConn(s, here), share: admission.NewBudget(1, 1).Share()}
		if c.parse(packet) != nil || c.readControls() != nil {
			return
		}
		_ = c.op.do(c, context.Background()) // nobody has bound, so the directory is not asked
	})
}

// What is written as a name is read as the same one, also by others.
func FuzzName(f *testing.F) {
	for _, name := range []string{"ada", " a,b+c=d\\e ", "#1", "é\x00"} {
		f.Add(name)
	}
	t1, _ := newTree("dc=example,dc=org")
	f.Fuzz(func(t *testing.T, name string) {
		_, _ = parseDN(name)
		_, _ = t1.find(name)
		if name == "" || ignoreCase(name) != name {
			return
		}
		written := t1.dn(place{aGroup, name})
		if got, err := t1.find(written); err != nil || got != (place{aGroup, name}) {
			t.Errorf("%q is written as %q and read as %+v, %v", name, written, got, err)
		}
		theirs, err := client.ParseDN(written)
		if err != nil || theirs.RDNs[0].Attributes[0].Value != name {
			t.Errorf("%q is written as %q, and go-ldap reads %v, %v", name, written, theirs, err)
		}
	})
}
