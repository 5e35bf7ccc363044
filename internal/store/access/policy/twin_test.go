package policy

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// slowVerdict evaluates a policy as IAM's manual reads, from the plain JSON, with regular expressions: it shares
// nothing with the package but the forms of Request. It takes any document for sound that Parse took.
func slowVerdict(t *testing.T, document []byte, r Request) Verdict {
	t.Helper()
	var doc map[string]any
	if err := json.Unmarshal(document, &doc); err != nil {
		t.Fatal(err)
	}
	w := &slow{request: r, variables: doc["Version"] == "2012-10-17"}
	allowed := false
	for _, one := range slowList(doc["Statement"]) {
		s := one.(map[string]any)
		w.allow = s["Effect"] == "Allow"
		if !w.statement(s) {
			continue
		}
		if !w.allow {
			return Denied
		}
		allowed = true
	}
	if allowed {
		return Allowed
	}
	return Silent
}

type slow struct {
	request   Request
	variables bool
	allow     bool
}

func slowList(v any) []any {
	if l, ok := v.([]any); ok {
		return l
	}
	return []any{v}
}

func (w *slow) statement(s map[string]any) bool {
	if p, ok := s["Principal"]; ok {
		if !w.principal(p) {
			return false
		}
	} else if p, ok := s["NotPrincipal"]; ok && w.exempt(p) {
		return false
	}
	if a, ok := s["Action"]; ok {
		if !w.anyAction(a) {
			return false
		}
	} else if w.anyAction(s["NotAction"]) {
		return false
	}
	if res, ok := s["Resource"]; ok {
		if matches, _ := w.anyResource(res); !matches {
			return false
		}
	} else if matches, missing := w.anyResource(s["NotResource"]); matches || missing && w.allow {
		return false
	}
	conditions, _ := s["Condition"].(map[string]any)
	for name, keys := range conditions {
		for key, operands := range keys.(map[string]any) {
			if !w.condition(name, key, slowList(operands)) {
				return false
			}
		}
	}
	return true
}

// named lists all names under which the principals element speaks of who asks: "all", "user", "account".
func (w *slow) named(v any) (names []string) {
	who := w.request.Principal
	if v == "*" {
		return []string{"all"}
	}
	for kind, list := range v.(map[string]any) {
		for _, item := range slowList(list) {
			switch {
			case kind == "AWS" && item == "*":
				names = append(names, "all")
			case who.Anonymous:
			case kind == "AWS" && item == who.User:
				names = append(names, "user")
			case (kind == "AWS" || kind == "CanonicalUser") && item == who.Account, kind == "AWS" && item == "arn:aws:iam::"+
				who.Account+":root":
				names = append(names, "account")
			}
		}
	}
	return names
}

func (w *slow) principal(v any) bool {
	names := w.named(v)
	return slices.Contains(names, "all") || slices.Contains(names, "user") ||
		slices.Contains(names, "account") && (!w.allow || w.request.Principal.Whole || w.request.Principal.Delegated)
}

func (w *slow) exempt(v any) bool {
	names := w.named(v)
	return slices.Contains(names, "all") || slices.Contains(names, "user") ||
		slices.Contains(names, "account") && (w.allow || w.request.Principal.Whole)
}

func (w *slow) anyAction(v any) bool {
	return slices.ContainsFunc(slowList(v), func(a any) bool {
		return slowMatch(strings.ToLower(a.(string)), true, strings.ToLower(w.request.Action))
	})
}

func (w *slow) anyResource(v any) (matches, missing bool) {
	for _, one := range slowList(v) {
		expression, ok := w.expression(one.(string), true)
		missing = missing || !ok
		matches = matches || ok && regexp.MustCompile(expression).MatchString(w.request.Resource)
	}
	return matches, missing
}

// slowMatch matches without variables.
func slowMatch(pattern string, wild bool, text string) bool {
	expression := "(?s)^"
	for _, c := range pattern {
		switch {
		case wild && c == '*':
			expression += ".*"
		case wild && c == '?':
			expression += "."
		default:
			expression += regexp.QuoteMeta(string(c))
		}
	}
	return regexp.MustCompile(expression + "$").MatchString(text)
}

var slowVariable = regexp.MustCompile(`\$\{([^},]*)(?:,\s*'([^']*)')?\}`)

// expression is the regular expression of a text with variables.
func (w *slow) expression(text string, wild bool) (expression string, ok bool) {
	quote := func(s string) string {
		e := regexp.QuoteMeta(s)
		if wild {
			e = strings.ReplaceAll(strings.ReplaceAll(e, `\*`, ".*"), `\?`, ".")
		}
		return e
	}
	if !w.variables {
		return "(?s)^" + quote(text) + "$", true
	}
	ok = true
	from := 0
	for _, m := range slowVariable.FindAllStringSubmatchIndex(text, -1) {
		expression += quote(text[from:m[0]])
		from = m[1]
		name := strings.TrimSpace(text[m[2]:m[3]])
		values := w.request.Context.Values(slowKey(name))
		switch {
		case name == "*" || name == "?" || name == "$":
			expression += regexp.QuoteMeta(name)
		case len(values) == 1:
			expression += regexp.QuoteMeta(values[0])
		case len(values) == 0 && m[4] >= 0:
			expression += regexp.QuoteMeta(text[m[4]:m[5]])
		default:
			ok = false
		}
	}
	return "(?s)^" + expression + quote(text[from:]) + "$", ok
}

func slowKey(key string) string {
	name, tag, tagged := strings.Cut(key, "/")
	if tagged {
		return strings.ToLower(name) + "/" + tag
	}
	return strings.ToLower(name)
}

func (w *slow) condition(name, key string, operands []any) bool {
	values := w.request.Context.Values(slowKey(key))
	if name == "Null" {
		for _, o := range operands {
			if fmt.Sprint(o) == fmt.Sprint(len(values) == 0) {
				return true
			}
		}
		return false
	}
	all, any := false, false
	if rest, ok := strings.CutPrefix(name, "ForAllValues:"); ok {
		name, all = rest, true
	}
	if rest, ok := strings.CutPrefix(name, "ForAnyValue:"); ok {
		name, any = rest, true
	}
	name, optional := strings.CutSuffix(name, "IfExists")
	negated := strings.Contains(name, "Not")
	if len(values) == 0 {
		return optional || all || negated && !any
	}
	good := 0
	for _, v := range values {
		equal := false
		for _, o := range operands {
			same, missing := w.compare(strings.Replace(name, "Not", "", 1), v, fmt.Sprint(o))
			if missing && negated && w.allow {
				return false
			}
			equal = equal || same
		}
		if equal != negated {
			good++
		}
	}
	if all || negated && !any {
		return good == len(values)
	}
	return good > 0
}

// compare compares by an operator without Not.
func (w *slow) compare(operator, value, operand string) (same, missing bool) {
	switch {
	case strings.HasPrefix(operator, "String"):
		expression, ok := w.expression(operand, operator == "StringLike")
		if operator == "StringEqualsIgnoreCase" {
			expression = "(?i)" + expression
		}
		return ok && regexp.MustCompile(expression).MatchString(value), !ok
	case strings.HasPrefix(operator, "Arn"):
		a, b := strings.SplitN(operand, ":", 6), strings.SplitN(value, ":", 6)
		same = len(a) == 6 && len(b) == 6
		for i := 0; same && i < 6; i++ {
			same = slowMatch(a[i], true, b[i])
		}
		return same, false
	case strings.HasPrefix(operator, "Numeric"):
		a, errA := strconv.ParseFloat(value, 64)
		b, errB := strconv.ParseFloat(operand, 64)
		return errA == nil && errB == nil && slowOrder(strings.TrimPrefix(operator, "Numeric"), a, b), false
	case strings.HasPrefix(operator, "Date"):
		a, errA := time.Parse(time.RFC3339, value)
		b, errB := time.Parse(time.RFC3339, operand)
		return errA == nil && errB == nil && slowOrder(strings.TrimPrefix(operator, "Date"), float64(a.Unix()),
			float64(b.Unix())), false
	case operator == "Bool":
		return value == operand, false
	default: // IpAddress
		prefix, err := netip.ParsePrefix(operand)
		if err != nil {
			return value == operand, false
		}
		address, err := netip.ParseAddr(value)
		return err == nil && prefix.Contains(address), false
	}
}

func slowOrder(relation string, a, b float64) bool {
	switch relation {
	case "LessThan":
		return a < b
	case "LessThanEquals":
		return a <= b
	case "GreaterThan":
		return a > b
	case "GreaterThanEquals":
		return a >= b
	default:
		return a == b
	}
}

// dice makes policies and requests of few words, so that they often meet.
type dice struct{ *rand.Rand }

func (d dice) of(list ...string) string { return list[d.IntN(len(list))] }

func (d dice) list(most int, one func() string) any {
	var items []any
	for range 1 + d.IntN(most) {
		items = append(items, one())
	}
	if len(items) == 1 && d.IntN(2) == 0 {
		return items[0]
	}
	return items
}

func (d dice) policy(identity bool) []byte {
	var statements []any
	for range 1 + d.IntN(3) {
		s := d.statement()
		if identity {
			delete(s, "Principal")
			delete(s, "NotPrincipal")
		}
		statements = append(statements, s)
	}
	doc := map[string]any{"Version": d.of("2012-10-17", "2012-10-17", "2008-10-17"), "Statement": statements}
	text, err := json.Marshal(doc)
	if err != nil {
		panic(err)
	}
	return text
}

func (d dice) statement() map[string]any {
	s := map[string]any{"Effect": d.of("Allow", "Allow", "Deny")}
	not := func() string {
		if d.IntN(5) == 0 {
			return "Not"
		}
		return ""
	}
	s[not()+"Principal"] = d.principal()
	s[not()+"Action"] = d.list(2, func() string {
		return d.of("*", "s3:*", "s3:Get*", "s3:GetObject", "S3:putobject", "s3:?etObject", "s3:ListBucket", "s3:*Object")
	})
	s[not()+"Resource"] = d.list(2, func() string {
		return d.of("*", "arn:aws:s3:::box", "arn:aws:s3:::box/*", "arn:aws:s3:::box/a*", "arn:aws:s3:::box/?",
			"arn:aws:s3:::box/*a*b",
			"arn:aws:s3:::box/${aws:username}", "arn:aws:s3:::box/${aws:username, 'a'}*", "arn:aws:s3:::box/${*}",
			"arn:aws:s3:::box*")
	})
	if d.IntN(2) == 0 {
		conditions := make(map[string]any)
		for range 1 + d.IntN(2) {
			name, keys := d.condition()
			conditions[name] = keys
		}
		s["Condition"] = conditions
	}
	return s
}

func (d dice) principal() any {
	switch d.IntN(5) {
	case 0:
		return "*"
	case 1:
		return map[string]any{"CanonicalUser": d.list(2, func() string { return d.of(alice, bob) })}
	default:
		return map[string]any{"AWS": d.list(2, func() string {
			return d.of("*", alice, bob, "arn:aws:iam::"+alice+":root", UserARN(alice, "ann"), UserARN(bob, "bob"))
		})}
	}
}

var (
	twinTexts   = []string{"a", "b", "A", "ab", "", "*", "a*", "?"}
	twinTextOps = []string{
		"StringEquals", "StringNotEquals", "StringEqualsIgnoreCase", "StringNotEqualsIgnoreCase",
		"StringLike", "StringNotLike",
	}
)

func (d dice) condition() (operator string, keys map[string]any) {
	var key string
	var operand func() string
	switch d.IntN(7) {
	case 0, 1:
		operator = d.of(twinTextOps...)
		key = d.of("aws:Referer", "aws:UserAgent", "S3:prefix", "s3:ExistingObjectTag/K", "s3:RequestObjectTagKeys")
		operand = func() string {
			return d.of(append(twinTexts, "${aws:username}", "${aws:username}*", "x${s3:prefix, 'a'}")...)
		}
	case 2:
		operator = d.of("NumericEquals", "NumericNotEquals", "NumericLessThan", "NumericLessThanEquals", "NumericGreaterThan",
			"NumericGreaterThanEquals")
		key, operand = "s3:max-keys", func() string { return d.of("1", "2", "3", "2.5", "-1") }
	case 3:
		operator = d.of("DateEquals", "DateNotEquals", "DateLessThan", "DateLessThanEquals", "DateGreaterThan",
			"DateGreaterThanEquals")
		key, operand = "aws:CurrentTime", func() string { return d.of("2030-01-01T00:00:00Z", "2030-01-02T01:00:00+01:00") }
	case 4:
		operator, key = d.of("IpAddress", "NotIpAddress"), "aws:SourceIp"
		operand = func() string { return d.of("10.0.0.0/8", "10.1.2.3", "2001:db8::/32", "0.0.0.0/0") }
	case 5:
		operator, key = d.of("ArnLike", "ArnEquals", "ArnNotLike", "ArnNotEquals"), "aws:PrincipalArn"
		operand = func() string { return d.of("arn:aws:iam::*:user/*", UserARN(alice, "a*"), UserARN(bob, "bob")) }
	default:
		if d.IntN(2) == 0 {
			return "Null", map[string]any{d.of("aws:Referer", "s3:prefix"): d.of("true", "false")}
		}
		operator, key, operand = "Bool", "aws:SecureTransport", func() string { return d.of("true", "false") }
	}
	switch d.IntN(6) {
	case 0:
		operator = "ForAllValues:" + operator
	case 1:
		operator = "ForAnyValue:" + operator
	}
	if d.IntN(5) == 0 {
		operator += "IfExists"
	}
	return operator, map[string]any{key: d.list(2, operand)}
}

func (d dice) request() Request {
	context := values{}
	put := func(key string, list ...string) {
		if d.IntN(3) > 0 {
			context[key] = []string{d.of(list...)}
		}
	}
	put("aws:referer", twinTexts...)
	put("aws:useragent", twinTexts...)
	put("s3:prefix", twinTexts...)
	put("s3:existingobjecttag/K", twinTexts...)
	put("s3:max-keys", "1", "2", "3", "many")
	put("aws:currenttime", "2030-01-01T00:00:00Z", "2030-01-02T00:00:00Z", "2031-01-01T00:00:00Z")
	put("aws:sourceip", "10.1.2.3", "11.0.0.1", "2001:db8::1", "nowhere")
	put("aws:securetransport", "true", "false")
	for range d.IntN(3) {
		context["s3:requestobjecttagkeys"] = append(context["s3:requestobjecttagkeys"], d.of(twinTexts...))
	}
	r := Request{Action: d.of("s3:GetObject", "s3:PutObject", "s3:ListBucket", "s3:GetObjectAcl"), Context: context}
	r.Resource = ResourceARN("box", d.of("", "a", "b", "ab", "aab", "*", "ann", "a/b", "ä"))
	switch account := d.of("", alice, bob); account {
	case "":
		r.Principal.Anonymous = true
	default:
		name := d.of("ann", "bob", "a*")
		r.Principal = Principal{
			Account: account, User: UserARN(account, name), Whole: d.IntN(2) == 0,
			Delegated: d.IntN(3) == 0,
		}
		context["aws:principalarn"], context["aws:username"] = []string{r.Principal.User}, []string{name}
	}
	return r
}

// TestSlowEvaluatorAgrees asks both about random policies. It also wants each verdict to be frequent, lest they agree
// on nothing.
func TestSlowEvaluatorAgrees(t *testing.T) {
	seed := rand.Uint64()
	d := dice{rand.New(rand.NewPCG(seed, 0))}
	count := make(map[Verdict]int)
	rounds, questions := 1200, 8
	for round := range rounds {
		read, identity := Parse, round%2 == 0
		if identity {
			read = ParseIdentity
		}
		text := d.policy(identity)
		p, err := read(text)
		if err != nil {
			t.Fatalf("seed %d: %v\n%s", seed, err, text)
		}
		for range questions {
			r := d.request()
			got, want := p.Evaluate(r), slowVerdict(t, text, r)
			if got != want {
				t.Fatalf("seed %d: got %v, want %v\npolicy %s\nrequest %+v", seed, got, want, text, r)
			}
			count[got]++
		}
	}
	for _, v := range []Verdict{Silent, Allowed, Denied} {
		if count[v] < rounds*questions/20 {
			t.Errorf("seed %d: only %d of %d verdicts are %v", seed, count[v], rounds*questions, v)
		}
	}
}

// FuzzPolicy takes any text. Whatever Parse takes, both evaluators must agree on, so that no change of a policy allows
// what it does not say.
func FuzzPolicy(f *testing.F) {
	for seed := range uint64(40) {
		f.Add(dice{rand.New(rand.NewPCG(seed, 1))}.policy(seed%4 == 0), seed)
	}
	f.Add([]byte(allow(`"Condition":{"ForAnyValue:StringLikeIfExists":{"aws:Referer":["${*}","a${aws:username, 'x'}?"]}}`)), uint64(1))
	f.Add([]byte(`{"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:*","Resource":"${`), uint64(2))
	f.Fuzz(func(t *testing.T, text []byte, seed uint64) {
		p, err := Parse(text)
		if err != nil {
			p, err = ParseIdentity(text)
		}
		if err != nil {
			return
		}
		_ = p.Check("box", vocabulary) // must not panic, whatever they say
		_ = p.CheckIdentity(vocabulary)
		if !slowUnderstands(text) {
			return
		}
		d := dice{rand.New(rand.NewPCG(seed, 0))}
		for range 8 {
			r := d.request()
			if got, want := p.Evaluate(r), slowVerdict(t, text, r); got != want {
				t.Errorf("got %v, want %v\npolicy %s\nrequest %+v", got, want, text, r)
			}
			if p.Evaluate(r) == Allowed && r.Principal.Anonymous && !p.Public() && !fixesAddress(text) {
				t.Errorf("not public, and allowed to nobody\npolicy %s\nrequest %+v", text, r)
			}
		}
	})
}

// fixesAddress tells whether a condition may keep the policy from being public and still hold for somebody without a
// key.
func fixesAddress(text []byte) bool { return strings.Contains(strings.ToLower(string(text)), "source") }

// slowUnderstands tells whether the slow evaluator knows everything in the document: it has no forms of dates,
// addresses, letters and variables but the common ones.
func slowUnderstands(text []byte) bool {
	s := string(text)
	for _, c := range s {
		if c < ' ' && c != '\n' || c > '~' {
			return false
		}
	}
	for _, special := range []string{"Date", "Ip", "Numeric", "Bool", "Binary", "Null", `\`, "Arn"} {
		if strings.Contains(s, special) {
			return false
		}
	}
	plain := slowVariable.ReplaceAllString(s, "")
	return !strings.Contains(plain, "$") && !strings.Contains(plain, "\n")
}

func (v Verdict) String() string { return [...]string{"silent", "allowed", "denied"}[v] }
