package config

import (
	"fmt"
	"strings"
	"testing"
)

func loadPublic(env ...string) (*Loaded, error) {
	return Load(Sources{Environ: append([]string{"HOME=/home/ada"}, env...), UID: 1000})
}

func TestPublicSettingsAreRead(t *testing.T) {
	l, err := loadPublic("GRANGE_PUBLIC_ADDRESSES=::ffff:203.0.113.7,2001:db8::7", "GRANGE_PUBLIC_PORTS=imap=off,dns=53")
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(l.PublicIPs()); got != "[203.0.113.7 2001:db8::7]" {
		t.Errorf("the addresses are %s", got)
	}
	if port, ok := l.PublicPort("dns"); port != 53 || !ok {
		t.Errorf("the port of dns is %d, %v", port, ok)
	}
	if port, ok := l.PublicPort("imap"); port != 0 || !ok {
		t.Errorf("the port of imap is %d, %v", port, ok)
	}
	if l, err = loadPublic("GRANGE_PUBLIC_ADDRESSES=none"); err != nil || len(l.PublicIPs()) > 0 {
		t.Errorf("none: %v", err)
	}
}

func TestWrongPublicSettingsAreRefused(t *testing.T) {
	for setting, want := range map[string]string{
		"ADDRESSES=100.64.0.1":       "carrier-grade NAT",
		"ADDRESSES=192.168.1.1":      "private",
		"ADDRESSES=ada.example.org":  "write IP addresses",
		"ADDRESSES=203.0.113.7:443":  "without a port",
		"ADDRESSES=2001:db8::1%eth0": "write IP addresses",
		"ADDRESSES=none,203.0.113.7": `only "none"`,
		"PORTS=25":                   "smtp=25",
		"PORTS=admin=3903":           "smtp=25",
		"PORTS=smtp=0":               "smtp=25",
		"PORTS=smtp=65536":           "smtp=25",
		"PORTS=smtp=25,smtp=26":      "one port for each service",
		"STOP_DELAY=1h":              "between 0s and",
	} {
		_, err := loadPublic("GRANGE_PUBLIC_" + setting)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: got %v, want one line with %q", setting, err, want)
		}
	}
}
