package admin

import (
	"encoding/json"
	"net/http"

	"grange/internal/cluster/catalog"
	"grange/internal/store/access"
	"grange/internal/store/access/policy"
)

func toUser(account catalog.Account, u *catalog.User) User {
	out := User{
		ID: u.ID, Name: u.Name, ARN: access.UserARN(u), Account: account.Name, Created: u.Created,
		Policies: []string{},
	}
	for _, p := range u.Policies {
		out.Policies = append(out.Policies, p.Name)
	}
	return out
}

func (s *Server) listUsers(r *http.Request) (any, error) {
	p, err := pageOf(r)
	if err != nil {
		return nil, err
	}
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return nil, err
	}
	a, err := findAccount(v, r.PathValue("account"))
	if err != nil {
		return nil, err
	}
	users, next, err := v.Users(a.ID, p)
	l := UserList{Users: []User{}, Next: next}
	for i := range users {
		l.Users = append(l.Users, toUser(a, &users[i]))
	}
	return l, err
}

func (s *Server) createUser(r *http.Request) (any, error) {
	n, err := body[NewUser](r)
	if err != nil {
		return nil, err
	}
	a, err := s.accountOf(r)
	if err != nil {
		return nil, err
	}
	u, err := s.o.People.CreateUser(r.Context(), operator(r), a.ID, n.Name)
	if err != nil {
		return nil, err
	}
	return toUser(a, &u), nil
}

// userOf looks up the user that the path names, and its account.
func (s *Server) userOf(r *http.Request) (v catalog.View, a catalog.Account, u *catalog.User, err error) {
	if v, err = s.o.Catalog.Read(r.Context()); err != nil {
		return v, a, nil, err
	}
	if a, err = findAccount(v, r.PathValue("account")); err != nil {
		return v, a, nil, err
	}
	u, err = v.User(a.ID, r.PathValue("user"))
	return v, a, u, err
}

func (s *Server) getUser(r *http.Request) (any, error) {
	v, a, u, err := s.userOf(r)
	if err != nil {
		return nil, err
	}
	keys, _, err := v.UserKeys(a.ID, u.Name, catalog.Page{})
	out := toUser(a, u)
	for _, k := range keys {
		out.Keys = append(out.Keys, k.ID)
	}
	return out, err
}

func (s *Server) deleteUser(r *http.Request) (any, error) {
	a, err := s.accountOf(r)
	if err != nil {
		return nil, err
	}
	return nil, s.o.People.DeleteUser(r.Context(), operator(r), a.ID, r.PathValue("user"))
}

func (s *Server) getUserPolicy(r *http.Request) (any, error) {
	_, _, u, err := s.userOf(r)
	if err != nil {
		return nil, err
	}
	for _, p := range u.Policies {
		if p.Name == r.PathValue("policy") {
			return json.RawMessage(p.Document), nil
		}
	}
	return nil, &Error{Code: NotFound, Message: "the user has no policy " + r.PathValue("policy")}
}

func (s *Server) putUserPolicy(r *http.Request) (any, error) {
	document, err := body[json.RawMessage](r)
	if err != nil {
		return nil, err
	}
	p, err := policy.ParseIdentity(document)
	if err == nil {
		err = p.CheckIdentity(access.Vocabulary)
	}
	if err != nil {
		return nil, invalid("the policy is not taken: %v", err)
	}
	a, err := s.accountOf(r)
	if err != nil {
		return nil, err
	}
	u, err := s.o.People.SetUserPolicy(r.Context(), operator(r), a.ID, r.PathValue("user"), r.PathValue("policy"),
		document)
	if err != nil {
		return nil, err
	}
	return toUser(a, &u), nil
}

func (s *Server) deleteUserPolicy(r *http.Request) (any, error) {
	a, err := s.accountOf(r)
	if err != nil {
		return nil, err
	}
	_, err = s.o.People.SetUserPolicy(r.Context(), operator(r), a.ID, r.PathValue("user"), r.PathValue("policy"), nil)
	return nil, err
}
