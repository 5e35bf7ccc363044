package hostname

import (
	"testing"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
)

func TestWhoMayClaimAName(t *testing.T) {
	ada, bob := id.Account{1}, id.Account{2}
	held := []Holder{
		{"example.org", MailDomain, id.Account{}},
		{"ada.example", MailDomain, ada},
		{"ada.example.org", MailDomain, ada},
		{"autoconfig.ada.example", MailServer, id.Account{}},
		{"blog.example", Site, ada},
		{"chat.example", Route, id.Account{}},
	}
	registry := Registry{
		Fixed(Service, "login.example.net", ""), Fixed(MailServer, "mx.example.net"), Subtrees(Service, "s3.example.net"),
		func(_ catalog.View, name string) (all []Holder, _ error) {
			for _, h := range held {
				if h.Name == name {
					all = append(all, h)
				}
			}
			return all, nil
		},
	}
	const free, proof, taken = "free", "proof", "taken"
	for name, want := range map[string][3]string{ // for a site of ada, of bob, and of bob by an operator
		"new.example":            {proof, proof, free},
		"example.org":            {taken, taken, free},
		"www.example.org":        {taken, taken, free},
		"mx.example.net":         {taken, taken, free},
		"ada.example":            {free, taken, free},
		"www.ada.example":        {free, proof, free},
		"www.ada.example.org":    {free, taken, free},
		"autoconfig.ada.example": {taken, taken, free},
		"www.blog.example":       {proof, proof, free},
		"login.example.net":      {taken, taken, taken},
		"a.login.example.net":    {taken, taken, free},
		"photos.s3.example.net":  {taken, taken, taken},
		"chat.example":           {taken, taken, taken},
	} {
		for i, claim := range []Claim{
			{Holder{name, Site, ada}, false}, {Holder{name, Site, bob}, false}, {Holder{name, Site, bob}, true},
		} {
			got := free
			if needsProof, err := registry.Check(catalog.View{}, claim); err != nil {
				got = taken
			} else if needsProof {
				got = proof
			}
			if got != want[i] {
				t.Errorf("%s, claim %d: got %s, want %s", name, i, got, want[i])
			}
		}
	}
}
