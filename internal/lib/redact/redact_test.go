package redact_test

import (
	"testing"

	"grange/internal/lib/redact"
)

func TestMessagesLoseCredentialsAndKeepTheRest(t *testing.T) {
	for message, want := range map[string]string{
		`URL "ftp://ada:pw@host/x": use https`: `URL "ftp://xxxxx@host/x": use https`,
		`s3://KEY:a/b?c@d@bucket is wrong`:     `s3://xxxxx@bucket is wrong`,
		`Post "https://host/p?token=pw": EOF`:  `Post "https://host/p?xxxxx": EOF`,
		`"http://a:p\"w@host" is wrong`:        `"http://xxxxx@host" is wrong`,
		`zone = "grange1_AbC-9_x"`:             `zone = "grange1_xxxxx"`,
		`ask ada@example.org at http://host/?`: `ask ada@example.org at http://host/?`,
	} {
		if got := redact.Text(message); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if got := redact.URL("ada:two words@host:80"); got != "xxxxx@host:80" {
		t.Errorf("without a scheme: %s", got)
	}
	if got := redact.Values("a hunter2 b", []string{"", "a", "hunter2\n"}); got != "a xxxxx b" {
		t.Errorf("values: %s", got)
	}
}
