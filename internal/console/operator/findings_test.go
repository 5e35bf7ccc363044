package operator

import (
	"strings"
	"testing"
	"time"

	"grange/internal/admin"
	"grange/internal/cluster/layout"
	"grange/internal/lib/phrase"
	"grange/internal/ops/health"
)

func TestFindingsAreSaidInFrenchUnlessAnotherVersionMadeThem(t *testing.T) {
	now := time.Now()
	missing := health.Found(admin.Degraded, "segments-missing", 1200, "/srv")
	missing.Node = "a1"
	s := admin.Status{
		Whole: &admin.ClusterStatus{Nodes: []admin.NodeInfo{
			{ID: "a1", Role: layout.Role{Zone: "lyon"}, Up: true},
			{ID: "b2", Role: layout.Role{Zone: "lille"}, Since: now.Add(-3 * time.Hour)},
		}},
		Findings: []admin.Finding{
			missing,
			{Node: "a1", Text: "it is older", Remedy: "Upgrade it."},
			{Node: "a1", Kind: "newer", Text: "it is newer", TextPhrase: &phrase.Phrase{Key: "newer"}},
		},
	}
	s.Conclude(now)
	french := testLanguages().Find("fr")
	var got strings.Builder
	for _, f := range s.Findings {
		got.WriteString(f.Kind + "/" + f.Subject + " " + translated(french, f).String() + "\n")
	}
	for _, want := range []string{
		"node-down/b2 La machine b2 (zone lille) ne répond plus depuis 3 heures. Vérifiez son alimentation",
		"segments-missing/ La machine a1 (zone lyon)\u00a0: il manque 1\u202f200 segments sur le disque /srv.\n",
		"/ Node a1 (zone lyon): it is older. Upgrade it.\n",
		"newer/ Node a1 (zone lyon): it is newer.\n",
	} {
		if !strings.Contains(got.String(), want) {
			t.Errorf("%q is not in\n%s", want, &got)
		}
	}
}
