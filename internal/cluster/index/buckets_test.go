package index

import (
	"testing"

	"grange/internal/lib/id"
)

func TestCommandsNameTheirBuckets(t *testing.T) {
	for what, c := range map[string]struct {
		command Command
		want    bool
	}{
		"its bucket":      {SealBucket{Bucket: 7}, true},
		"another one":     {SealBucket{Bucket: 8}, false},
		"that of a model": {ModelCommand{Model: 1, Bucket: 7, Body: []byte("x")}, true},
	} {
		got, err := Names(Encode(c.command), func(b id.Bucket) bool { return b == 7 })
		if got != c.want || err != nil {
			t.Errorf("%s: got %t, %v", what, got, err)
		}
	}
}
