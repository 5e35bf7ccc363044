package accesslog

import (
	"errors"
	"strings"
	"testing"
	"time"

	"grange/internal/lib/id"
)

var when = time.Date(2019, 2, 6, 0, 0, 38, 0, time.UTC)

// TestLineIsThatOfS3 compares with the shape of the examples in S3's manual.
func TestLineIsThatOfS3(t *testing.T) {
	s := Source{"owner", "us-east-1", "box"}
	cases := map[string]struct {
		record Record
		want   string
	}{
		"a read of a configuration": {
			Record{
				Time: when, Address: "192.0.2.3", Requester: "owner", RequestID: "3E57427F3EXAMPLE",
				Operation: "REST.GET.VERSIONING", Method: "GET",
				URI: "/box?versioning", Protocol: "HTTP/1.1", Status: 200, Sent: 113, Size: -1, Total: 7 * time.Millisecond,
				TurnAround: -1, UserAgent: "S3Console/0.4",
				HostID: "host", Signature: "SigV4", Cipher: "ECDHE-RSA-AES128-GCM-SHA256", Auth: "AuthHeader",
				Host: "s3.example.org", TLS: "TLSv1.2",
			},
			`owner box [06/Feb/2019:00:00:38 +0000] 192.0.2.3 owner 3E57427F3EXAMPLE REST.GET.VERSIONING - "GET /box?versioning HTTP/1.1" 200 - 113 - 7 - "-" "S3Console/0.4" - host SigV4 ECDHE-RSA-AES128-GCM-SHA256 AuthHeader s3.example.org TLSv1.2 - - us-east-1`,
		},
		"one key of a deletion of many": {
			Record{
				Time: when, Address: "192.0.2.3", RequestID: "ID", Operation: "BATCH.DELETE.OBJECT", Key: "a/b", Status: 204,
				Size: -1, Total: -1, TurnAround: -1,
			},
			`owner box [06/Feb/2019:00:00:38 +0000] 192.0.2.3 - ID BATCH.DELETE.OBJECT a/b - 204 - - - - - - - - - - - - - - - - us-east-1`,
		},
		"a client that would like to write lines of its own": {
			Record{
				Time: when, Operation: "REST.GET.OBJECT", Method: "GET", URI: "/x", Protocol: "HTTP/1.1", Status: 200, Total: 1,
				TurnAround: 1,
				Referer:    "a\" b\nowner box", UserAgent: "\x00ü", Host: "h h",
			},
			`owner box [06/Feb/2019:00:00:38 +0000] - - - REST.GET.OBJECT - "GET /x HTTP/1.1" 200 - - - 0 0 "a%22 b%0Aowner box" "%00%C3%BC" - - - - - h%20h - - - us-east-1`,
		},
	}
	for name, c := range cases {
		if got := string(c.record.line(nil, s)); got != c.want+"\n" {
			t.Errorf("%s:\ngot  %swant %s", name, got, c.want)
		}
	}
}

func TestObjectsAreNamedAsConfigured(t *testing.T) {
	s := Source{"owner", "here", "box"}
	now := when.Add(25*time.Hour + time.Minute)
	for keys, want := range map[Keys]string{
		"":           "logs/2019-02-07-01-01-38-X",
		SimpleKeys:   "logs/2019-02-07-01-01-38-X",
		EventKeys:    "logs/owner/here/box/2019/02/06/2019-02-06-00-00-00-X",
		DeliveryKeys: "logs/owner/here/box/2019/02/07/2019-02-07-01-01-38-X",
	} {
		c := Config{Target: "t", Prefix: "logs/", Keys: keys}
		if got := c.Key(s, when, now, "X"); got != want {
			t.Errorf("%q: got %s, want %s", keys, got, want)
		}
		again, err := Decode(c.Encode())
		if err != nil || *again != c {
			t.Errorf("stored and read: got %+v, %v", again, err)
		}
	}
	if _, err := Decode([]byte(`{"format":2}`)); !errors.Is(err, ErrStored) {
		t.Errorf("a newer format: got %v", err)
	}
}

func TestWaitingLinesAreBounded(t *testing.T) {
	full := 0
	l := New("here", func() { full++ })
	r := &Record{Time: when, Method: "GET", URI: "/" + strings.Repeat("x", 1000), Protocol: "HTTP/1.1"}
	const lines = 10_000
	for range lines {
		l.Add(1, id.Account{1}, "box", []byte("config"), r)
	}
	all := l.Take()
	if len(all) != 1 || len(all[0].Lines) > waitingMax || len(all[0].Lines) < waitingMax-2000 {
		t.Fatalf("got %d batches", len(all))
	}
	kept := uint64(strings.Count(string(all[0].Lines), "\n"))
	if l.Dropped() != lines-kept || full != 1 {
		t.Errorf("%d lines are kept and %d dropped of %d; called %d times", kept, l.Dropped(), lines, full)
	}
	if len(l.Take()) != 0 {
		t.Error("taken twice")
	}
	l.Return(all[0])
	if again := l.Take(); len(again) != 1 || string(again[0].Lines) != string(all[0].Lines) ||
		string(again[0].Config) != "config" {
		t.Error("what was returned is not there")
	}
}

// TestDaysAndConfigurationsAreKeptApart: a line goes where the log of its bucket went when the request ended.
func TestDaysAndConfigurationsAreKeptApart(t *testing.T) {
	l := New("here", func() {})
	for _, config := range []string{"one", "two"} {
		for _, bucket := range []id.Bucket{1, 2} {
			for day := range 2 {
				l.Add(bucket, id.Account{1}, "box", []byte(config), &Record{Time: when.AddDate(0, 0, day)})
			}
		}
	}
	if got := len(l.Take()); got != 8 {
		t.Errorf("got %d batches, want 8", got)
	}
}
