package config

import (
	"testing"
	"time"
)

func TestHoursOfTheDay(t *testing.T) {
	for text, want := range map[string]string{
		"":      "0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 ",
		"7-10":  "7 8 9 ",
		"22-2":  "0 1 22 23 ",
		"21-24": "21 22 23 ",
	} {
		h, err := ParseHours(text)
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for hour := range 24 {
			if at := time.Date(2026, 12, 17, hour, 59, 0, 0, time.Local); h.Has(at) {
				got += at.Format("15 ")
			}
		}
		if got != pad(want) {
			t.Errorf("%q: got %q, want %q", text, got, pad(want))
		}
	}
	for _, text := range []string{"7", "7-", "7-7", "0-24", "-1-5", "7-25", "7:30-9", "7-23 h", "night"} {
		if _, err := ParseHours(text); err == nil {
			t.Errorf("%q was taken", text)
		}
	}
}

// pad writes each hour with two digits.
func pad(s string) (out string) {
	var hour int
	for i := 0; i < len(s); i++ {
		if s[i] == ' ' {
			out += time.Date(2026, 12, 17, hour, 0, 0, 0, time.UTC).Format("15 ")
			hour = 0
			continue
		}
		hour = 10*hour + int(s[i]-'0')
	}
	return out
}
