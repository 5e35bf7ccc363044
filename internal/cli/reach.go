package cli

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
)

func (a *app) reachCommand() *cobra.Command {
	var cached bool
	c := a.onNode(&cobra.Command{
		Use: "reach", Short: "Check that each node's public ports are reachable", Args: exactly(),
		Long: `Probe each node's public addresses and ports from the other zones, and show the
results with the addresses that DNS should return. Nodes also run these probes
continuously; see docs/operate/reachability.md.`,
	})
	c.Flags().BoolVar(&cached, "cached", false, "show the last results without probing")
	c.RunE = a.called(func(ctx context.Context, client *adminclient.Client, _ []string) error {
		ask := client.CheckReachability
		if cached {
			ask = client.Reachability
		}
		r, err := ask(ctx)
		if err != nil {
			return err
		}
		return a.show(r, func(w io.Writer) { writeReachability(w, r) })
	})
	return c
}

// portWords are the states of a port for people.
var portWords = map[string]string{
	"reached": "reached", "not-reached": "NOT reached", "unverified": "not verified",
	"other-node": "led to another node", "pending": "being probed",
}

// causeWords say what to do about a port that is not reached.
var causeWords = map[string]string{
	"timeout": "no answer: forward the port to this node, and open it in each firewall",
	"refused": "refused: forward the port to this node, and open it in each firewall",
	"foreign": "something else answers, perhaps the router itself: forward the port to this node",
}

func writeReachability(w io.Writer, r admin.Reachability) {
	fmt.Fprintln(w, "NODE\tZONE\tSTATE\tADDRESS\tIN DNS\tPORTS")
	unverified := false
	var closed []string
	for _, n := range r.Nodes {
		if len(n.Addresses) == 0 {
			fmt.Fprintf(w, "%s\t%s\t%s\tnone known\tno\t\n", n.Label(), n.Zone, n.State)
		}
		for _, a := range n.Addresses {
			published := "no"
			if a.Published {
				published = "yes"
			}
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", n.Label(), n.Zone, n.State, a.Address, published, describePorts(a))
			closed = append(closed, describeCauses(n, a)...)
			unverified = unverified || strings.Contains(describePorts(a), portWords["unverified"])
		}
	}
	if len(closed) > 0 {
		fmt.Fprintf(w, "\n%s\n", strings.Join(closed, "\n"))
	}
	if unverified {
		fmt.Fprintln(w, "\nNot verified: there is no other zone, or none has IPv6 or outgoing port 25 to try it with.")
	}
	if !r.HasAddresses() {
		fmt.Fprintln(w, "\nNo public address is known. A single zone behind a router needs the setting public.addresses.")
	}
}

func describePorts(a admin.PublicAddress) string {
	var parts []string
	for _, group := range a.ByState() {
		parts = append(parts, portWords[group.State]+": "+strings.Join(group.Ports, " "))
	}
	return strings.Join(parts, "; ")
}

// describeCauses returns a line for each reason why ports of an address are not reached.
func describeCauses(n admin.PublicNode, a admin.PublicAddress) (lines []string) {
	for _, cause := range []string{"timeout", "refused", "foreign"} {
		var ports []string
		for _, p := range a.Ports {
			if p.Cause == cause {
				ports = append(ports, fmt.Sprintf("%s (%s)", p.Label(), p.Service))
			}
		}
		if len(ports) > 0 {
			lines = append(lines,
				fmt.Sprintf("%s at %s, port %s: %s.", n.Label(), a.Address, strings.Join(ports, ", "), causeWords[cause]))
		}
	}
	return lines
}

// writePublicAddresses adds a line for each public address to the status.
func writePublicAddresses(w io.Writer, r *admin.Reachability) {
	if r == nil {
		return
	}
	for _, n := range r.Nodes {
		for _, a := range n.Addresses {
			published := "not in DNS"
			if a.Published {
				published = "in DNS"
			}
			text := fmt.Sprintf("%s of %s (%s), %s; %s", a.Address, n.Label(), n.State, published, describePorts(a))
			fmt.Fprintf(w, "public\t%s\n", strings.TrimSuffix(text, "; "))
		}
	}
}
