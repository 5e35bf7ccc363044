package recipe

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/template"
	"text/template/parse"
)

const (
	sampleHost = "app.example.org"
	// maxRenderedBytes bounds one filled-in text.
	maxRenderedBytes = 64 << 10
)

// Values are what templates can name. A part that the recipe has not asked for is nil.
type Values struct {
	Host string `json:"host"`
	// URL has no final slash.
	URL      string            `json:"url"`
	Secrets  map[string]string `json:"secrets,omitempty"`
	Database *DatabaseValues   `json:"database,omitempty"`
	Login    *LoginValues      `json:"login,omitempty"`
	// Mail is also nil while the cluster takes no mail from programs.
	Mail *MailValues `json:"mail,omitempty"`
}

// DatabaseValues lead to the application's database.
type DatabaseValues struct {
	// Socket is the directory of the server's Unix socket, which PostgreSQL's clients take as the host.
	Socket   string `json:"socket"`
	Name     string `json:"name"`
	User     string `json:"user"`
	Password string `json:"password"`
}

// LoginValues describe the application's OIDC client.
type LoginValues struct {
	Issuer       string `json:"issuer"`
	ClientID     string `json:"client_id"`
	ClientSecret string `json:"client_secret"`
}

// MailValues describe the application's account for mail submission with STARTTLS.
type MailValues struct {
	Host     string `json:"host"`
	Port     int    `json:"port"`
	User     string `json:"user"`
	Password string `json:"password"`
	From     string `json:"from"`
}

// URLWithSuffix is the URL of a route that has a host suffix.
func (v Values) URLWithSuffix(suffix string) string {
	return strings.Replace(v.URL, v.Host, withSuffix(v.Host, suffix), 1)
}

func sampleValues(r *Recipe, hasMail bool) Values {
	v := Values{Host: sampleHost, URL: "https://" + sampleHost, Secrets: map[string]string{}}
	for _, name := range r.Secrets {
		v.Secrets[name] = "secret"
	}
	if r.Database != nil {
		v.Database = new(DatabaseValues)
	}
	if r.Login != nil {
		v.Login = new(LoginValues)
	}
	if hasMail {
		v.Mail = new(MailValues)
	}
	return v
}

// Render returns a copy of the recipe whose scripts, variables, files and probe paths are filled in. A variable whose
// template gives nothing is left out.
func (r *Recipe) Render(v Values) (*Recipe, error) {
	rendered, failure := r.render(v)
	if failure != nil {
		return nil, fmt.Errorf("fill in %s of the recipe: %s", failure.key, failure.message)
	}
	return rendered, nil
}

// templateFailure is a mistake in the template at a key. line counts from 1 within the template.
type templateFailure struct {
	key, message string
	line         int
}

func (r *Recipe) render(v Values) (_ *Recipe, failure *templateFailure) {
	fill := func(key, text string) string {
		filled, err := execute(text, v)
		if err != nil && failure == nil {
			failure = describeFailure(key, err)
		}
		return filled
	}
	out := *r
	out.Probes = slices.Clone(r.Probes)
	for i, probe := range r.Probes {
		out.Probes[i].Path = fill(fmt.Sprint("probe.", i, ".path"), probe.Path)
	}
	out.Containers = slices.Clone(r.Containers)
	for i, source := range r.Containers {
		key := fmt.Sprint("container.", i)
		c := &out.Containers[i]
		c.Script = fill(key+".script", source.Script)
		c.Env = map[string]string{}
		for _, name := range slices.Sorted(maps.Keys(source.Env)) {
			value := fill(key+".env."+name, source.Env[name])
			if strings.ContainsAny(value, "\r\n\x00") && failure == nil {
				failure = &templateFailure{key + ".env." + name, "the value of a variable must be one line", 1}
			}
			if value != "" || source.Env[name] == "" {
				c.Env[name] = value
			}
		}
		c.Files = slices.Clone(source.Files)
		for j, file := range source.Files {
			c.Files[j].Content = fill(fmt.Sprint(key, ".file.", j, ".content"), file.Content)
		}
	}
	return &out, failure
}

// execute fills in one template. Its delimiters leave {{ }} and ${ } to the programs, which use them themselves.
func execute(text string, v Values) (string, error) {
	t, err := template.New("t").Delims("<%", "%>").Option("missingkey=error").Parse(text)
	if err != nil {
		return "", err
	}
	if t.Tree == nil {
		return "", nil
	}
	if node := findUnbounded(t.Root); node != nil {
		location, _ := t.ErrorContext(node)
		return "", fmt.Errorf("template: %s: a template can only have values, if, with and else", location)
	}
	var out strings.Builder
	if err := t.Execute(&out, v); err != nil {
		return "", err
	}
	if out.Len() > maxRenderedBytes {
		return "", errors.New("the text becomes too long")
	}
	return out.String(), nil
}

// findUnbounded returns the first loop, call or computed value, with which a recipe could stall a node.
func findUnbounded(list *parse.ListNode) parse.Node {
	if list == nil {
		return nil
	}
	for _, node := range list.Nodes {
		var branch parse.BranchNode
		switch n := node.(type) {
		case *parse.TextNode:
			continue
		case *parse.ActionNode:
			branch.Pipe = n.Pipe
		case *parse.IfNode:
			branch = n.BranchNode
		case *parse.WithNode:
			branch = n.BranchNode
		default:
			return node
		}
		if !isPlainValue(branch.Pipe) {
			return node
		}
		for _, inner := range []*parse.ListNode{branch.List, branch.ElseList} {
			if found := findUnbounded(inner); found != nil {
				return found
			}
		}
	}
	return nil
}

func isPlainValue(pipe *parse.PipeNode) bool {
	return len(pipe.Decl) == 0 && len(pipe.Cmds) == 1 && !slices.ContainsFunc(pipe.Cmds[0].Args, func(n parse.Node) bool {
		return n.Type() != parse.NodeField && n.Type() != parse.NodeString && n.Type() != parse.NodeDot
	})
}

var templateMessage = regexp.MustCompile(`^template: t:(\d+)(?::\d+)?: (?:executing "t" at <(.*?)>: )?(.*)`)

func describeFailure(key string, err error) *templateFailure {
	match := templateMessage.FindStringSubmatch(err.Error())
	if match == nil {
		return &templateFailure{key, err.Error(), 1}
	}
	line, _ := strconv.Atoi(match[1]) // digits
	name, message := match[2], match[3]
	switch {
	case strings.HasPrefix(name, ".Mail.") && strings.HasPrefix(message, "nil pointer"):
		message = name + " needs mail = true, and must stand inside <% if .Mail %>"
	case strings.HasPrefix(message, "nil pointer"):
		message = name + " needs its table in the recipe"
	case name != "":
		message = "there is no value " + name
	}
	return &templateFailure{key, message, line}
}
