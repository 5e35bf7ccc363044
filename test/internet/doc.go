// Package internet builds a small internet in network namespaces, for tests that look at a cluster from outside.
//
// A [World] has a core router, a root name server and one for the top-level domains (NSD), a resolver that every host
// uses (Unbound), and a certificate authority (pebble) under the name of Let's Encrypt. Tests add sites behind NAT
// routers (nftables), servers with public addresses, and visitors. No namespace has a route to the machine's own
// network, and all addresses are from the ranges for documentation. Everything ends with the test.
//
//	w := internet.New(t)
//	lyon := w.AddSite("lyon", internet.SiteOptions{})
//	lyon.Forward(lyon.Machine, 53, 80, 443, 3901)
//	node := lyon.Machine.StartNode(program, "--zone", "lyon", "--dns-listen", ":53")
//	w.Publish("example.org. NS ns-lyon.example.org.", "ns-lyon.example.org. A "+lyon.Address.String())
//	lyon.Cut()
//
// It needs root and the tools of scripts/test-deps. Methods fail the test when they cannot do their work, so they
// belong on the test's goroutine unless they return an error.
package internet
