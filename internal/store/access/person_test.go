package access

import "testing"

func TestDecideAboutPeople(t *testing.T) {
	somebody := func(p Person) *Principal {
		return &Principal{Account: alice, Person: &p, Credential: Credential{Kind: BrowserSession}}
	}
	ada, boss := somebody(Person{ID: "ada"}), somebody(Person{ID: "boss", Administrator: true})
	cases := map[string]struct {
		request Request
		want    string
	}{
		"a member invites":      {Request{Who: ada, Action: PeopleInvite}, ReasonMember},
		"an access key invites": {Request{Who: signed(key(nil)), Action: PeopleInvite}, ReasonNobody},
		"a stranger invites":    {Request{Who: Anonymous, Action: PeopleInvite}, ReasonNobody},
		"a member changes herself": {
			Request{Who: ada, Action: PeopleChangePerson, Person: "ada"},
			ReasonOneself,
		},
		"a member changes another one": {
			Request{Who: ada, Action: PeopleChangePerson, Person: "bob"},
			ReasonSomebodyElse,
		},
		"a member changes nobody": {
			Request{Who: somebody(Person{}), Action: PeopleChangePerson},
			ReasonSomebodyElse,
		},
		"an administrator changes a member": {
			Request{Who: boss, Action: PeopleChangePerson, Person: "ada"},
			ReasonAdmin,
		},
		"a member manages her group": {
			Request{Who: ada, Action: PeopleManageGroup, Managers: []string{"ada"}},
			ReasonManager,
		},
		"a member manages another group": {
			Request{Who: ada, Action: PeopleManageGroup, Managers: []string{"bob"}},
			ReasonNoManager,
		},
		"a member manages people":              {Request{Who: ada, Action: PeopleManage}, ReasonNotAdmin},
		"a member manages the cluster":         {Request{Who: ada, Action: AdminManageNodes}, ReasonNotAdmin},
		"an administrator manages nodes":       {Request{Who: boss, Action: AdminManageNodes}, ReasonAdmin},
		"an administrator reads foreign files": {Request{Who: boss, Action: GetObject}, ReasonNoBucket},
	}
	for name, tc := range cases {
		if got := Decide(tc.request); got.Reason != tc.want {
			t.Errorf("%s: %+v, want %q", name, got, tc.want)
		}
	}
}
