package words

import (
	"strings"
	"testing"
)

func TestWordsAreFolded(t *testing.T) {
	for text, want := range map[string]string{
		"La RÉUNION à l’école":                "la reunion a l ecole",
		"re\u0301union Cœur Straße STRAẞE":    "reunion coeur strasse strasse",
		"Łódź Ærø İstanbul ıslak":             "lodz aero istanbul islak",
		"ΟΔΟΣ οδός Ёлка":                      "οδοσ οδοσ елка",
		"ada.l@example.org, 3,50\u00a0€ a_b":  "ada l example org 3 50 a b",
		"as\u00adsem\u00adblée a\u200bb ﬁn":   "assemblee a b fin",
		"東京タワーへ行くＡＢ":                          "東 京 タ ワ ー へ 行 く ab",
		"ｶﾞｽ ガス":                              "カ\u3099 ス カ\u3099 ス",
		"हिंदी שָׁלוֹם":                       "हिंदी שלום",
		"aujourdʼhui — «oui» 👍 \xff\u0301 ok": "aujourd hui oui ok",
		strings.Repeat("я", 99):               strings.Repeat("я", MaxBytes/2),
	} {
		var got []string
		for w := range Split(text) {
			got = append(got, string(w.Folded))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
