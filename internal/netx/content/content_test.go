package content

import (
	"fmt"
	"testing"
)

func FuzzETags(f *testing.F) {
	f.Add(`W/"a", "b"`)
	f.Add("*")
	f.Add(`"unclosed`)
	f.Fuzz(func(t *testing.T, etags string) {
		if got := parseTags(etags); len(got) > len(etags) {
			t.Errorf("%q has %d tags", etags, len(got))
		}
	})
}

func TestETagListsAreReadAsClientsWriteThem(t *testing.T) {
	for text, want := range map[string][]entityTag{
		`"a"`:           {{text: "a"}},
		`a`:             {{text: "a"}},
		`"a", W/"b" ,c`: {{text: "a"}, {text: "b", weak: true}, {text: "c"}},
		`"a,b"`:         {{text: "a,b"}},
		`*`:             {{text: "*"}},
		` , ,`:          nil,
		`"unclosed`:     {{text: "unclosed"}},
		`""`:            {{}},
	} {
		if got := parseTags(text); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
	}
}
