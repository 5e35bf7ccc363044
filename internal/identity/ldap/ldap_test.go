package ldap_test

import (
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	client "github.com/go-ldap/ldap/v3"
	"github.com/google/go-cmp/cmp"

	"grange/internal/identity/ldap"
	"grange/internal/lib/admission"
)

const base = "dc=example,dc=org"

// server is one on a free port of the loopback interface, behind a gate as in a node.
type server struct {
	*ldap.Server
	t       testing.TB
	address string
	gate    *admission.Gate
	done    chan error
}

func serve(t testing.TB, o ldap.Options, secure *tls.Config) *server {
	t.Helper()
	o.Base = base
	s, err := ldap.New(o)
	if err != nil {
		t.Fatal(err)
	}
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	gate := admission.New(admission.Options{Bytes: 4 << 20, Connections: 200, Patience: 10 * time.Second})
	done := make(chan error, 1)
	go func() { done <- s.Serve(gate.Listener(l), secure) }()
	t.Cleanup(func() { _ = s.Close() })
	return &server{s, t, l.Addr().String(), gate, done}
}

func (s *server) dial() *client.Conn {
	s.t.Helper()
	c, err := client.DialURL("ldap://" + s.address)
	if err != nil {
		s.t.Fatal(err)
	}
	c.SetTimeout(20 * time.Second)
	s.t.Cleanup(func() { _ = c.Close() })
	return c
}

func dnOf(person string) string { return "uid=" + person + ",ou=people," + base }

// as signs somebody in.
func (s *server) as(person, password string) *client.Conn {
	s.t.Helper()
	c := s.dial()
	if err := c.Bind(dnOf(person), password); err != nil {
		s.t.Fatal(err)
	}
	return c
}

// names searches below the whole tree, and gives the first parts of the names that are found.
func names(t *testing.T, c *client.Conn, in string, scope int, filter string, attributes ...string) []string {
	t.Helper()
	r, err := c.Search(client.NewSearchRequest(in, scope, client.NeverDerefAliases, 0, 0, false, filter, attributes, nil))
	if err != nil {
		t.Fatalf("%s in %q: %v", filter, in, err)
	}
	found := []string{}
	for _, e := range r.Entries {
		first, _, _ := strings.Cut(e.DN, ",")
		found = append(found, first)
	}
	return found
}

// code is the result code of an error.
func code(err error) ldap.Code {
	if e, ok := errors.AsType[*client.Error](err); ok {
		return ldap.Code(e.ResultCode)
	}
	if err != nil {
		return ldap.Other
	}
	return ldap.Success
}

func TestFilters(t *testing.T) {
	d := association()
	c := serve(t, ldap.Options{Directory: d}, nil).as("nextcloud", "reads")
	people := []string{"uid=ada", "uid=bob", "uid=nextcloud"}
	everything := slices.Concat([]string{"dc=example", "ou=people"}, people,
		[]string{"ou=groups", "cn=Board", "cn=everybody", "cn=readers"})
	cases := map[string]struct {
		want   []string
		passes int // through all people or all groups
	}{
		// What programs ask at a login.
		"(&(objectClass=inetOrgPerson)(uid=ada))":                                  {[]string{"uid=ada"}, 0},
		"(|(uid=ada)(mail=ada))":                                                   {[]string{"uid=ada"}, 0},
		"(|(uid=bob@example.org)(mail=bob@example.org))":                           {[]string{"uid=bob"}, 0},
		"(&(objectClass=posixAccount)(uid=bob))":                                   {nil, 0},
		"(&(objectClass=posixGroup)(cn=board))":                                    {[]string{"cn=Board"}, 0},
		"(&(objectClass=posixGroup)(memberUid=ada))":                               {[]string{"cn=Board"}, 0},
		"(memberOf=cn=everybody,ou=groups,dc=example,dc=org)":                      {[]string{"uid=ada", "uid=bob"}, 0},
		"(memberOf=CN=Board, OU=groups, DC=Example, DC=org)":                       {[]string{"uid=ada"}, 0},
		"(memberOf:1.2.840.113556.1.4.1941:=cn=board,ou=groups," + base + ")":      {[]string{"uid=ada"}, 0},
		"(&(objectClass=groupOfNames)(member=uid=bob,ou=people," + base + "))":     {[]string{"cn=everybody"}, 0},
		"(memberOf=cn=board,ou=groups,dc=example,dc=com)":                          {nil, 0},
		"(memberOf=cn=nobody,ou=groups,dc=example,dc=org)":                         {nil, 0},
		"(&(|(objectClass=person)(objectClass=group))(mail=COUNTESS@example.org))": {[]string{"uid=ada"}, 0},

		"(objectClass=person)":                  {people, 1},
		"(objectClass=2.16.840.1.113730.3.2.2)": {people, 1},
		"(&(objectClass=person)(mail=*))":       {people[:2], 1},
		"(&(objectClass=person)(!(mail=*)))":    {people[2:], 1},
		"(&(objectClass=person)(!(uid=ada)))":   {people[1:], 1},
		"(uid=*)":                               {people, 1},
		"(sn=LOVELACE)":                         {people[:1], 1},
		"(displayName=ada  lovelace )":          {people[:1], 1},
		"(cn=ada*)":                             {people[:1], 2},
		"(mail=*example*)":                      {people[:2], 1},
		"(cn=*love*la*ce)":                      {people[:1], 2},
		"(cn=*lace*lace)":                       {nil, 2},
		"(cn=bob \\28the, builder\\29)":         {people[1:2], 1},
		"(uidNumber=010001)":                    {people[:1], 1},
		"(uidNumber>=9999)":                     {people[:1], 1},
		"(uidNumber<=9999)":                     {nil, 1},
		"(uidNumber=ada)":                       {nil, 0},
		"(givenName~=ADA)":                      {people[:1], 1},
		"(createTimestamp>=20260101000000Z)":    {[]string{"uid=ada", "cn=Board"}, 2},
		"(uid:caseExactMatch:=ada)":             {people[:1], 1},
		"(uid:caseExactMatch:=Ada)":             {nil, 1},
		"(uid:2.5.13.99:=ada)":                  {nil, 0},
		"(ou=people)":                           {[]string{"ou=people"}, 0},
		"(&)":                                   {everything, 2},
		"(|)":                                   {nil, 0},
		"(shoeSize=42)":                         {nil, 0},
		"(!(shoeSize=42))":                      {nil, 2}, // undecided
		"(|(shoeSize=42)(uid=ada))":             {people[:1], 0},
		"(userPassword=*)":                      {nil, 0},
		"(entryUUID=6B86B273-FF34-8CE1-9D6B-804EFF5A3F57)": {people[:1], 2},
	}
	for filter, want := range cases {
		d.passes = 0
		got := names(t, c, base, client.ScopeWholeSubtree, filter)
		if !slices.Equal(got, want.want) {
			t.Errorf("%s finds %v, want %v", filter, got, want.want)
		}
		if d.passes != want.passes {
			t.Errorf("%s took %d passes, want %d", filter, d.passes, want.passes)
		}
	}
}

func TestScopes(t *testing.T) {
	c := serve(t, ldap.Options{Directory: association()}, nil).as("nextcloud", "reads")
	const any = "(objectClass=*)"
	people, groups := []string{"uid=ada", "uid=bob", "uid=nextcloud"}, []string{"cn=Board", "cn=everybody", "cn=readers"}
	all := slices.Concat([]string{"dc=example", "ou=people"}, people, []string{"ou=groups"}, groups)
	cases := []struct {
		in             string
		self, one, sub []string
	}{
		{"", []string{""}, []string{"dc=example"}, all},
		{base, []string{"dc=example"}, []string{"ou=people", "ou=groups"}, all},
		{"ou=people," + base, []string{"ou=people"}, people, all[1:5]},
		{"OU=Groups, DC=example,DC=ORG", []string{"ou=groups"}, groups, all[5:]},
		{dnOf("ada"), people[:1], nil, people[:1]},
		{"userid=\\41da,ou=people," + base, people[:1], nil, people[:1]},
		{"cn=BOARD,ou=groups," + base, groups[:1], nil, groups[:1]},
		{"cn=subschema", []string{"cn=subschema"}, []string{"cn=subschema"}, []string{"cn=subschema"}},
	}
	for _, test := range cases {
		for scope, want := range [][]string{test.self, test.one, test.sub} {
			if got := names(t, c, test.in, scope, any); !slices.Equal(got, want) {
				t.Errorf("below %q, scope %d: %v, want %v", test.in, scope, got, want)
			}
		}
	}
	for in, want := range map[string]ldap.Code{
		"dc=org": ldap.NoSuchObject, "dc=example,dc=com": ldap.NoSuchObject, dnOf("eve"): ldap.NoSuchObject,
		"cn=ada,ou=people," + base: ldap.NoSuchObject, "ou=cellar," + base: ldap.NoSuchObject,
		"ada": ldap.InvalidDNSyntax, "uid=ada,": ldap.InvalidDNSyntax, "uid=ada\\": ldap.InvalidDNSyntax,
	} {
		if _, err := c.Search(client.NewSearchRequest(in, 2, 0, 0, 0, false, any, nil, nil)); code(err) != want {
			t.Errorf("a search in %q: %v, want %d", in, err, want)
		}
	}
}

// entry reads one with the given attributes.
func entry(t *testing.T, c *client.Conn, dn string, attributes ...string) map[string][]string {
	t.Helper()
	r, err := c.Search(client.NewSearchRequest(dn, 0, 0, 0, 0, false, "(objectClass=*)", attributes, nil))
	if err != nil || len(r.Entries) != 1 {
		t.Fatalf("%s: %v", dn, err)
	}
	all := map[string][]string{}
	for _, a := range r.Entries[0].Attributes {
		all[a.Name] = a.Values
	}
	return all
}

func TestWhatIsToldOfAPersonAndAGroup(t *testing.T) {
	c := serve(t, ldap.Options{Directory: association()}, nil).as("nextcloud", "reads")
	stamp, schema := []string{"20260301120000Z"}, []string{"cn=subschema"}
	person := map[string][]string{
		"objectClass": {"inetOrgPerson", "organizationalPerson", "person", "posixAccount", "top"},
		"uid":         {"ada"}, "cn": {"Ada Lovelace"}, "sn": {"Lovelace"}, "givenName": {"Ada"},
		"displayName": {"Ada Lovelace"},
		"mail":        {"ada@example.org", "countess@example.org"}, "preferredLanguage": {"en"},
		"memberOf":  {"cn=Board,ou=groups," + base, "cn=everybody,ou=groups," + base},
		"uidNumber": {"10001"}, "gidNumber": {"10000"}, "homeDirectory": {"/home/ada"}, "loginShell": {"/bin/bash"},
		"gecos": {"Ada Lovelace"},
	}
	operational := map[string][]string{
		"entryUUID": {"6b86b273-ff34-8ce1-9d6b-804eff5a3f57"}, "entryDN": {dnOf("ada")}, "subschemaSubentry": schema,
		"structuralObjectClass": {"inetOrgPerson"}, "createTimestamp": stamp,
		"hasSubordinates": {"FALSE"},
	}
	group := map[string][]string{
		"objectClass": {"groupOfNames", "posixGroup", "top"}, "cn": {"Board"}, "description": {"who decides"},
		"member": {dnOf("ada")}, "memberUid": {"ada"}, "gidNumber": {"10000"},
	}
	cases := map[string]struct {
		dn         string
		attributes []string
		want       map[string][]string
	}{
		"a person":               {dnOf("ada"), nil, person},
		"the same by *":          {dnOf("ada"), []string{"*"}, person},
		"operational attributes": {dnOf("ada"), []string{"+"}, operational},
		"named ones": {
			dnOf("ada"),
			[]string{"SurName", "entryuuid", "shoeSize", "userPassword"},
			map[string][]string{"sn": {"Lovelace"}, "entryUUID": operational["entryUUID"]},
		},
		"none":    {dnOf("ada"), []string{"1.1"}, map[string][]string{}},
		"a group": {"cn=board,ou=groups," + base, nil, group},
		"somebody with nothing but a name": {
			dnOf("nextcloud"),
			[]string{"cn", "sn", "mail", "uidNumber"},
			map[string][]string{"cn": {"nextcloud"}, "sn": {"nextcloud"}},
		},
	}
	for name, test := range cases {
		if d := cmp.Diff(test.want, entry(t, c, test.dn, test.attributes...)); d != "" {
			t.Errorf("%s (-want +got):\n%s", name, d)
		}
	}
	r, err := c.Search(client.NewSearchRequest(dnOf("ada"), 0, 0, 0, 0, true, "(uid=ada)", []string{"mail"}, nil))
	if err != nil || len(r.Entries[0].Attributes) != 1 || len(r.Entries[0].Attributes[0].Values) != 0 {
		t.Errorf("types only: %+v, %v", r, err)
	}
}

func TestWhoMaySeeWhat(t *testing.T) {
	s := serve(t, ldap.Options{Directory: association()}, nil)
	anonymous, ada := s.dial(), s.as("ada", "lovelace")
	root := entry(t, anonymous, "", "+")
	if root["namingContexts"][0] != base || root["supportedLDAPVersion"][0] != "3" || len(root["supportedControl"]) != 2 {
		t.Errorf("the root DSE: %v", root)
	}
	schema := entry(t, anonymous, root["subschemaSubentry"][0], "attributeTypes", "objectClasses")
	if len(schema["attributeTypes"]) < 30 || len(schema["objectClasses"]) < 10 {
		t.Errorf("the schema: %v", schema)
	}
	for _, in := range []string{base, dnOf("ada"), dnOf("eve")} {
		_, err := anonymous.Search(client.NewSearchRequest(in, 2, 0, 0, 0, false, "(uid=ada)", nil, nil))
		if code(err) != ldap.InsufficientAccessRights {
			t.Errorf("an anonymous search in %s: %v", in, err)
		}
		if _, err = anonymous.Compare(in, "uid", "ada"); code(err) != ldap.InsufficientAccessRights {
			t.Errorf("an anonymous comparison with %s: %v", in, err)
		}
	}
	seen := []string{"dc=example", "ou=people", "uid=ada", "ou=groups"}
	if got := names(t, ada, base, 2, "(&)"); !slices.Equal(got, seen) {
		t.Errorf("ada sees %v", got)
	}
	for _, in := range []string{dnOf("bob"), "cn=board,ou=groups," + base} {
		_, err := ada.Search(client.NewSearchRequest(in, 0, 0, 0, 0, false, "(&)", nil, nil))
		if code(err) != ldap.NoSuchObject {
			t.Errorf("ada sees %s: %v", in, err)
		}
	}
}

func TestBind(t *testing.T) {
	d := association()
	s := serve(t, ldap.Options{Directory: d}, nil)
	for name, test := range map[string]struct {
		dn, password string
		want         ldap.Code
	}{
		"right":                        {dnOf("ada"), "lovelace", ldap.Success},
		"in other letters":             {"UID=Ada, ou=People, dc=EXAMPLE, dc=org", "lovelace", ldap.Success},
		"wrong password":               {dnOf("ada"), "byron", ldap.InvalidCredentials},
		"nobody":                       {dnOf("eve"), "byron", ldap.InvalidCredentials},
		"a group":                      {"cn=board,ou=groups," + base, "byron", ldap.InvalidCredentials},
		"somebody elsewhere":           {"uid=ada,dc=example,dc=com", "lovelace", ldap.InvalidCredentials},
		"a name that is none":          {"ada", "lovelace", ldap.InvalidDNSyntax},
		"a password for nobody at all": {"", "lovelace", ldap.InvalidCredentials},
	} {
		c := s.dial()
		if err := c.Bind(test.dn, test.password); code(err) != test.want {
			t.Errorf("%s: %v, want %d", name, err, test.want)
		}
	}
	c := s.as("ada", "lovelace")
	if err := c.UnauthenticatedBind(dnOf("ada")); code(err) != ldap.UnwillingToPerform {
		t.Errorf("a name without a password: %v", err)
	}
	if r, err := c.WhoAmI(nil); err != nil || r.AuthzID != "" {
		t.Errorf("after a bind that failed: %+v, %v", r, err)
	}
	if err := c.UnauthenticatedBind(""); err != nil {
		t.Errorf("an anonymous bind: %v", err)
	}
	for err, want := range map[error]ldap.Code{
		&ldap.SlowError{Wait: time.Minute}: ldap.Busy, admission.ErrBusy: ldap.Busy, errors.New("disk"): ldap.Other,
	} {
		d.slow = err
		if got := c.Bind(dnOf("ada"), "lovelace"); code(got) != want || strings.Contains(got.Error(), "disk") {
			t.Errorf("%v became %v", err, got)
		}
	}
}

// Connections live for days. Who has left, or has lost a password, is told at the next request.
func TestABindHoldsAsLongAsThePassword(t *testing.T) {
	d := association()
	c := serve(t, ldap.Options{Directory: d}, nil).as("ada", "lovelace")
	if r, err := c.WhoAmI(nil); err != nil || r.AuthzID != "dn:"+dnOf("ada") {
		t.Fatalf("%+v, %v", r, err)
	}
	d.mu.Lock()
	d.secrets["ada"] = "byron"
	d.mu.Unlock()
	if _, err := c.WhoAmI(nil); err == nil {
		t.Error("the old password still holds")
	}
}

func TestCompare(t *testing.T) {
	c := serve(t, ldap.Options{Directory: association()}, nil).as("nextcloud", "reads")
	board := "cn=board,ou=groups," + base
	for _, test := range []struct {
		dn, attribute, value string
		want                 ldap.Code
	}{
		{board, "member", "UID=ada,ou=people, " + base, ldap.CompareTrue},
		{board, "member", dnOf("bob"), ldap.CompareFalse},
		{board, "member", "bob", ldap.UndefinedAttributeType},
		{board, "mail", "bob", ldap.NoSuchAttribute},
		{board, "shoeSize", "42", ldap.UndefinedAttributeType},
		{dnOf("ada"), "userPassword", "lovelace", ldap.NoSuchAttribute},
		{dnOf("eve"), "uid", "eve", ldap.NoSuchObject},
		{"", "namingContexts", base, ldap.CompareTrue},
	} {
		is, err := c.Compare(test.dn, test.attribute, test.value)
		got := code(err)
		if err == nil {
			got = map[bool]ldap.Code{true: ldap.CompareTrue, false: ldap.CompareFalse}[is]
		}
		if got != test.want {
			t.Errorf("%s: %s=%s gives %d, %v; want %d", test.dn, test.attribute, test.value, got, err, test.want)
		}
	}
}

func TestNothingCanBeChanged(t *testing.T) {
	c := serve(t, ldap.Options{Directory: association()}, nil).as("ada", "lovelace")
	modify := client.NewModifyRequest(dnOf("ada"), nil)
	modify.Replace("sn", []string{"Byron"})
	_, password := c.PasswordModify(client.NewPasswordModifyRequest("", "lovelace", "byron"))
	_, unknown := c.Extended(client.NewExtendedRequest("1.2.3", nil))
	for name, test := range map[string]struct {
		err  error
		want ldap.Code
	}{
		"add":      {c.Add(client.NewAddRequest(dnOf("eve"), nil)), ldap.UnwillingToPerform},
		"modify":   {c.Modify(modify), ldap.UnwillingToPerform},
		"delete":   {c.Del(client.NewDelRequest(dnOf("ada"), nil)), ldap.UnwillingToPerform},
		"rename":   {c.ModifyDN(client.NewModifyDNRequest(dnOf("ada"), "uid=eve", true, "")), ldap.UnwillingToPerform},
		"password": {password, ldap.UnwillingToPerform},
		"unknown":  {unknown, ldap.ProtocolError},
	} {
		if code(test.err) != test.want {
			t.Errorf("%s: %v, want %d", name, test.err, test.want)
		}
	}
}

func TestLimitsAndControls(t *testing.T) {
	d := large(50, 5)
	s := serve(t, ldap.Options{Directory: d}, nil)
	c := s.as("nextcloud", "reads")
	search := func(size int, controls ...client.Control) (*client.SearchResult, error) {
		return c.Search(client.NewSearchRequest(base, 2, 0, size, 0, false, "(objectClass=*)", []string{"1.1"}, controls))
	}
	if r, err := search(7); code(err) != ldap.SizeLimitExceeded || len(r.Entries) != 7 {
		t.Errorf("size limit: %v", err)
	}
	whole, err := search(0)
	if err != nil || len(whole.Entries) != 3+53+8 {
		t.Fatalf("%v", err)
	}
	if r, err := search(64); err != nil || len(r.Entries) != 64 {
		t.Errorf("a size limit that is just enough: %v", err)
	}
	for _, size := range []uint32{1, 7, 32, 64, 1000} {
		request := client.NewSearchRequest(base, 2, 0, 0, 0, false, "(objectClass=*)", []string{"1.1"}, nil)
		r, err := c.SearchWithPaging(request, size)
		if err != nil || cmp.Diff(whole.Entries, r.Entries) != "" {
			t.Errorf("pages of %d: %v", size, err)
		}
	}
	if _, err := search(0, client.NewControlString("1.2.3", true, "")); code(err) != ldap.UnavailableCriticalExtension {
		t.Errorf("an unknown critical control: %v", err)
	}
	unknown := []client.Control{client.NewControlString("1.2.3", true, "")}
	bind := client.NewSimpleBindRequest(dnOf("ada"), "lovelace", unknown)
	other := s.as("ada", "lovelace")
	if _, err := other.SimpleBind(bind); code(err) != ldap.UnavailableCriticalExtension {
		t.Errorf("a bind with one: %v", err)
	}
	if r, err := other.WhoAmI(nil); err != nil || r.AuthzID != "" {
		t.Errorf("after it: %+v, %v", r, err)
	}
	if _, err := search(0, client.NewControlString("1.2.3", false, ""), client.NewControlManageDsaIT(true)); err != nil {
		t.Errorf("controls that may be ignored: %v", err)
	}
}

func BenchmarkSearch(b *testing.B) {
	for name, filter := range map[string]string{
		"by name": "(&(objectClass=inetOrgPerson)(uid=p01234))", "through all": "(&(objectClass=person)(sn=nobody))",
		"everybody": "(objectClass=person)",
	} {
		b.Run(name, func(b *testing.B) {
			c := serve(b, ldap.Options{Directory: large(2000, 200)}, nil).as("nextcloud", "reads")
			b.ReportAllocs()
			for b.Loop() {
				request := client.NewSearchRequest(base, 2, 0, 0, 0, false, filter, []string{"uid", "mail"}, nil)
				if _, err := c.Search(request); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
