package s3_test

import (
	"math/rand/v2"
	"strings"
	"testing"
)

// TestHostileDocumentsNeverOpenABucket sends documents about access, sound ones and ones with bytes changed, cut out
// and spliced in, to a bucket whose public access block stays on. None of them names bob. So whatever becomes of a
// document, neither he nor somebody without a key gets anything, and the owner can always mend the policy.
func TestHostileDocumentsNeverOpenABucket(t *testing.T) {
	a := newAccessWorld(t)
	seed := rand.Uint64()
	rng := rand.New(rand.NewPCG(seed, 0))
	ownership := "<OwnershipControls><Rule><ObjectOwnership>ObjectWriter</ObjectOwnership></Rule></OwnershipControls>"
	policies := []string{
		a.policy("Allow * GetObject box/*"),
		a.policy(`Allow * * box,box/* {"StringEquals":{"aws:username":"${aws:Referer}"}}`),
		a.policy("Allow OWNER,USERGUEST Get*,List* box,box/*", "Deny * PutObject box/k"),
		a.policy(`Allow * GetObject box/${aws:username,'k'} {"NotIpAddressIfExists":{"aws:SourceIp":["10.0.0.0/8","::1"]},"Null":{"aws:Referer":"true"}}`),
		a.policy(`Allow * GetObject box/* {"IpAddress":{"aws:SourceIp":"127.0.0.0/7"},"ForAllValues:StringLike":{"s3:ExistingObjectTag/kind":"*"}}`),
	}
	lists := []string{
		a.list(a.owner, "OWNER:FULL_CONTROL", "all:READ"), a.list(a.owner, "keys:FULL_CONTROL"),
		a.list(a.owner),
	}
	kinds := []struct {
		path      string
		documents []string
	}{
		{"/box?policy", policies},
		{"/box?policy", policies},
		{"/box?acl", lists},
		{"/box/k?acl", lists},
		{"/box?ownershipControls", []string{ownership}},
	}
	taken, refusals, documents := 0, 0, 1500
	if testing.Short() {
		documents = 500
	}
	for i := range documents {
		kind := kinds[rng.IntN(len(kinds))]
		document := kind.documents[rng.IntN(len(kind.documents))]
		for range rng.IntN(4) {
			document = mutated(rng, document, kind.documents[rng.IntN(len(kind.documents))])
		}
		r := a.do(query{method: "PUT", path: kind.path, body: document})
		switch {
		case r.status >= 500:
			t.Fatalf("seed %d, %d: %s %q: got %d %s", seed, i, kind.path, document, r.status, r.body)
		case r.status < 300:
			taken++
		default:
			refusals++
		}
		for _, who := range []string{"-", "AKBOB"} {
			for _, path := range []string{"GET /box/k", "GET /box", "PUT /box/new"} {
				if r := a.by(who, path); r.status != 403 {
					t.Fatalf("seed %d, %d: after %s %q: %s: %s: got %d", seed, i, kind.path, document, who, path, r.status)
				}
			}
		}
		if rng.IntN(2) > 0 {
			continue
		}
		if r := a.by("", "DELETE /box?policy"); r.status != 204 {
			t.Fatalf("seed %d, %d: the owner cannot delete the policy: %d %s", seed, i, r.status, r.body)
		}
	}
	if least := documents / 30; taken < least || refusals < least {
		t.Errorf("%d documents were taken and %d refused", taken, refusals)
	}
	if log := a.log.String(); log != "" {
		t.Errorf("the log says %s", log)
	}
}

// mutated changes a text at one place.
func mutated(rng *rand.Rand, text, other string) string {
	if text == "" {
		return other
	}
	from := rng.IntN(len(text))
	to := min(len(text), from+rng.IntN(6))
	switch rng.IntN(4) {
	case 0:
		return text[:from] + string(rune(rng.IntN(256))) + text[min(len(text), from+1):]
	case 1:
		return text[:from] + text[to:]
	case 2:
		start := rng.IntN(len(other))
		return text[:from] + other[start:min(len(other), start+rng.IntN(20))] + text[to:]
	default:
		words := []string{
			"Allow", "Deny", "*", "Not", "GetObject", "OWNER", "READ", "IfExists", "ObjectWriter", "}", "]",
			",", "${aws:username}", "0.0.0.0/0", "s3:prefix",
		}
		word := words[rng.IntN(len(words))]
		if i := strings.Index(text, words[rng.IntN(len(words))]); i >= 0 {
			from = i
		}
		return text[:from] + word + text[min(len(text), from+len(word)):]
	}
}
