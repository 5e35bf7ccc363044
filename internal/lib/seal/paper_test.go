package seal

import (
	"strings"
	"testing"
)

func keyFromLines(lines []string) (Key, error) {
	var data []byte
	for i, line := range lines {
		part, err := ParsePaperLine(i+1, line)
		if err != nil {
			return Key{}, err
		}
		data = append(data, part...)
	}
	return KeyFromPaper(data)
}

var paperKey = Key([]byte("0123456789abcdef0123456789abcdef"))

// Paper outlives programs. These lines were computed apart from this package, by docs/formats/sealed.md.
func TestThePaperFormStays(t *testing.T) {
	const want = `1: 60RK-4CSM-6MV3-E74A
2: 70WP-2RK3-CHJP-DMA5
3: 60RK-4CSM-6MV3-EWJR
4: 70WP-2RK3-CHJP-DVEE
5: 7TRV-TGWS-8ZNQ-DF8W`
	if got := strings.Join(NewRing(paperKey).Paper()[0], "\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestAKeyIsReadAsPeopleTypeIt(t *testing.T) {
	for name, change := range map[string]func(string) string{
		"as printed":         func(s string) string { return s },
		"without its number": func(s string) string { return s[3:] },
		"in lower case":      strings.ToLower,
		"with spaces":        strings.NewReplacer("-", " \u00a0").Replace,
		"with dashes":        strings.NewReplacer("-", "–").Replace,
		"letters for digits": func(s string) string { return strings.NewReplacer("0", "o", "1", "l").Replace(s[3:]) },
	} {
		lines := NewRing(paperKey).Paper()[0]
		for i := range lines {
			lines[i] = change(lines[i])
		}
		if got, err := keyFromLines(lines); err != nil || got != paperKey {
			t.Errorf("%s: got another key, or %v", name, err)
		}
	}
}

func TestEveryWrongCharacterIsFoundInItsLine(t *testing.T) {
	for i, line := range NewRing(paperKey).Paper()[0] {
		for at := 3; at < len(line); at++ {
			for _, c := range paperAlphabet + "U?" {
				typed := line[:at] + string(c) + line[at+1:]
				if _, err := ParsePaperLine(i+1, typed); err == nil && typed != line {
					t.Errorf("%q was taken for %q", typed, line)
				}
			}
		}
	}
}

func TestLinesOutOfOrderOrOfTwoKeysAreRefused(t *testing.T) {
	p := NewRing(paperKey, NewKey()).Paper()
	for name, lines := range map[string][]string{
		"swapped": {p[0][1], p[0][0], p[0][2], p[0][3], p[0][4]},
		"mixed":   {p[0][0], p[1][1], p[0][2], p[0][3], p[0][4]},
		"short":   p[0][:4],
	} {
		if _, err := keyFromLines(lines); err == nil {
			t.Errorf("%s: got a key", name)
		}
	}
}

func FuzzParsePaperLine(f *testing.F) {
	f.Add(NewRing(paperKey).Paper()[0][0])
	f.Fuzz(func(t *testing.T, line string) {
		if data, err := ParsePaperLine(1, line); err == nil && len(data) != paperDataBytes {
			t.Errorf("got %d bytes", len(data))
		}
	})
}
