package config

import (
	"strings"
	"testing"
)

func TestSettingsForRoutersAndRelaysAreChecked(t *testing.T) {
	for variable, refusedAs := range map[string]string{
		"GRANGE_PORT_MAPPING=nat-pmp":                     "",
		"GRANGE_PORT_MAPPING=on":                          "public.port_mapping",
		"GRANGE_PUBLIC_ROUTER=192.168.1.1":                "",
		"GRANGE_PUBLIC_ROUTER=fritz.box":                  "public.router",
		"GRANGE_PUBLIC_ROUTER=2001:db8::1":                "public.router",
		"GRANGE_PROXY_PROTOCOL_FROM=192.0.2.7,fd00::/64":  "",
		"GRANGE_PROXY_PROTOCOL_FROM=192.0.2.7,0.0.0.0/0":  "public.proxy_protocol_from",
		"GRANGE_PROXY_PROTOCOL_FROM=::/0":                 "public.proxy_protocol_from",
		"GRANGE_PROXY_PROTOCOL_FROM=relay.example.org:80": "public.proxy_protocol_from",
	} {
		_, err := Load(Sources{Environ: []string{"GRANGE_DATA_DIR=" + t.TempDir(), variable}, UID: 1000})
		if (err == nil) != (refusedAs == "") || err != nil && !strings.Contains(err.Error(), refusedAs) {
			t.Errorf("%s: got %v, want an error about %q", variable, err, refusedAs)
		}
	}
}
