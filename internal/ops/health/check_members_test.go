package health

import (
	"strings"
	"testing"

	"grange/internal/lib/id"
)

func TestATwinIsNamed(t *testing.T) {
	member := id.Node{1}
	got := CheckTwins([]id.Node{member})
	if len(got) != 1 || !strings.Contains(got[0].Text, "node "+member.Short()+" runs twice") {
		t.Errorf("got %q", got)
	}
}
