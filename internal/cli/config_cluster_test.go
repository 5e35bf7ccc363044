package cli

import (
	"strings"
	"testing"

	"grange/internal/admin"
)

func TestTheListOfSettingsHidesBlockListKeys(t *testing.T) {
	const path, key = "mail.block_lists", "abcdefghij0123456789"
	var out strings.Builder
	writeClusterConfig(&out, admin.ClusterConfig{
		Values: map[string]string{path: "open.list.test," + key + ".list.test", "web.domain": "long-first-label.web.test"},
		Nodes: []admin.NodeConfig{{
			Name: "barn", Settings: map[string]admin.ConfigValue{path: {Value: key + ".other.test", Origin: "file"}},
		}},
	})
	for _, want := range []string{"open.list.test,xxxxx.list.test", "xxxxx.other.test", "long-first-label.web.test"} {
		if got := out.String(); !strings.Contains(got, want) || strings.Contains(got, key) {
			t.Errorf("want %s and no key in:\n%s", want, got)
		}
	}
}
