//go:build !linux

package reach

import (
	"errors"
	"net/netip"
)

// UnstableAddresses fails: only on Linux are temporary IPv6 addresses told from stable ones.
func UnstableAddresses() ([]netip.Addr, error) { return nil, errors.ErrUnsupported }
