package route

import (
	"context"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// User is who sends a request, where the route asks for a login.
type User struct {
	Name   string // what she logs in with
	Title  string // what others call her
	Email  string // may be empty
	Groups []string
	// Holds tells whether she may still use the program. It is asked again and again while her request lasts.
	Holds func(ctx context.Context) bool
}

// Client is the address that a request comes from. Each proxy appends whom it heard, so the last address that is no
// trusted proxy's is the client's; what stands before it may be invented.
func Client(r *http.Request, trusted func(netip.Addr) bool) netip.Addr {
	client := AddressIn(r.RemoteAddr)
	if !trusted(client) {
		return client
	}
	heard := strings.Split(strings.Join(r.Header["X-Forwarded-For"], ","), ",")
	for _, text := range slices.Backward(heard) {
		a := AddressIn(text)
		if !a.IsValid() {
			break
		}
		if client = a; !trusted(a) {
			break
		}
	}
	return client
}

// AddressIn reads an address that may have a port, brackets and quotes.
func AddressIn(text string) netip.Addr {
	text = strings.Trim(text, ` "`)
	if a, err := netip.ParseAddrPort(text); err == nil {
		return a.Addr().Unmap().WithZone("")
	}
	a, _ := netip.ParseAddr(strings.Trim(text, "[]")) // none for what is no address
	return a.Unmap().WithZone("")
}
