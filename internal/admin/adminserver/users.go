package adminserver

import (
	"net/http"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/store/access"
	"grange/internal/store/access/policy"
)

func toUser(account catalog.Account, u *catalog.User) admin.User {
	out := admin.User{
		ID: u.ID, Name: u.Name, ARN: access.UserARN(u), Account: account.Name, Created: u.Created,
		Policies: []string{},
	}
	for _, p := range u.Policies {
		out.Policies = append(out.Policies, p.Name)
	}
	return out
}

func (s *Server) listUsers(r *http.Request) (admin.UserList, error) {
	p, err := pageOf(r)
	if err != nil {
		return admin.UserList{}, err
	}
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return admin.UserList{}, err
	}
	a, err := findAccount(v, r.PathValue("account"))
	if err != nil {
		return admin.UserList{}, err
	}
	users, next, err := v.Users(a.ID, p)
	l := admin.UserList{Users: []admin.User{}, Next: next}
	for i := range users {
		l.Users = append(l.Users, toUser(a, &users[i]))
	}
	return l, err
}

func (s *Server) createUser(r *http.Request, n admin.NewUser) (admin.User, error) {
	a, err := s.accountOf(r)
	if err != nil {
		return admin.User{}, err
	}
	u, err := s.o.People.CreateUser(r.Context(), operator(r), a.ID, n.Name)
	if err != nil {
		return admin.User{}, err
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

func (s *Server) getUser(r *http.Request) (admin.User, error) {
	v, a, u, err := s.userOf(r)
	if err != nil {
		return admin.User{}, err
	}
	keys, _, err := v.UserKeys(a.ID, u.Name, catalog.Page{})
	out := toUser(a, u)
	for _, k := range keys {
		out.Keys = append(out.Keys, k.ID)
	}
	return out, err
}

func (s *Server) deleteUser(r *http.Request) error {
	a, err := s.accountOf(r)
	if err != nil {
		return err
	}
	return s.o.People.DeleteUser(r.Context(), operator(r), a.ID, r.PathValue("user"))
}

func (s *Server) getUserPolicy(r *http.Request) (admin.JSONObject, error) {
	_, _, u, err := s.userOf(r)
	if err != nil {
		return admin.JSONObject{}, err
	}
	for _, p := range u.Policies {
		if p.Name == r.PathValue("policy") {
			return admin.JSONObject{RawMessage: p.Document}, nil
		}
	}
	return admin.JSONObject{}, &admin.Error{
		Code: admin.NotFound, Message: "the user has no policy " + r.PathValue("policy"),
	}
}

func (s *Server) putUserPolicy(r *http.Request, document admin.JSONObject) (admin.User, error) {
	p, err := policy.ParseIdentity(document.RawMessage)
	if err == nil {
		err = p.CheckIdentity(access.Vocabulary)
	}
	if err != nil {
		return admin.User{}, invalid("the policy is not taken: %v", err)
	}
	a, err := s.accountOf(r)
	if err != nil {
		return admin.User{}, err
	}
	u, err := s.o.People.SetUserPolicy(r.Context(), operator(r), a.ID, r.PathValue("user"), r.PathValue("policy"),
		document.RawMessage)
	if err != nil {
		return admin.User{}, err
	}
	return toUser(a, &u), nil
}

func (s *Server) deleteUserPolicy(r *http.Request) error {
	a, err := s.accountOf(r)
	if err != nil {
		return err
	}
	_, err = s.o.People.SetUserPolicy(r.Context(), operator(r), a.ID, r.PathValue("user"), r.PathValue("policy"), nil)
	return err
}
