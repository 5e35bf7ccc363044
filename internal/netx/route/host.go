package route

import (
	"fmt"
	"strings"

	"golang.org/x/net/idna"
)

// anyLabel before a name stands for any one label: *.example.org is a.example.org, and not a.b.example.org.
const anyLabel = "*."

// hostMax is the longest name, since that of a setting has 128 bytes.
const hostMax = 120

// names are those of the domain name system, as browsers look them up.
var names = idna.New(idna.MapForLookup(), idna.BidiRule(), idna.StrictDomainName(true), idna.VerifyDNSLength(true))

// ParseHost reads a host name as people write it, and gives it the form in which routes are kept: lower case, in ASCII
// ("xn--…"), without a trailing dot. It may begin with "*.". The error is ErrInvalid.
func ParseHost(text string) (string, error) {
	name, wildcard := strings.CutPrefix(strings.TrimSuffix(strings.TrimSpace(text), "."), anyLabel)
	ascii, err := names.ToASCII(name)
	last := ascii[strings.LastIndexByte(ascii, '.')+1:]
	if err != nil || !strings.Contains(ascii, ".") || strings.Trim(last, "0123456789") == "" { // the last: a number
		return "", fmt.Errorf("%w: host %q: write a name alone, such as chat.example.org", ErrInvalid, text)
	}
	if wildcard {
		ascii = anyLabel + ascii
	}
	if len(ascii) > hostMax {
		return "", fmt.Errorf("%w: host %q is longer than %d characters", ErrInvalid, text, hostMax)
	}
	return ascii, nil
}

// Names are those under which the route of a request is kept, the first that there is: that of its Host header, and the
// wildcard above it.
func Names(hostHeader string) [2]string {
	name := hostHeader
	if i := strings.LastIndexByte(name, ':'); i >= 0 {
		name = name[:i]
	}
	name = strings.ToLower(strings.TrimSuffix(name, "."))
	_, above, _ := strings.Cut(name, ".")
	return [2]string{name, anyLabel + above}
}
