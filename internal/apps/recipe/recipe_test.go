package recipe

import (
	"errors"
	"strings"
	"testing"
)

const smallRecipe = `title = "Wiki"
memory_mib = 128
secrets = ["key"]

[directory]
path = "/data"

[[route]]
port = 80

[[probe]]
port = 80
path = "/"

[[container]]
name = "first"
image = "docker.io/library/nginx:1.28"
user = 0

[[container]]
name = "second"
image = "localhost/wiki:2"
user = 100

[container.env]
KEY = "<% .Secrets.key %>"
MAIL = "<% with .Mail %><% .Host %><% end %>"

[[container.file]]
path = "/a"
content = "{{ kept }} ${kept}"

[[container.file]]
path = "/b"
content = '''
one
url = <% .URLWithSuffix "-two" %>
'''
`

func TestAWrongRecipeIsRefusedWithItsLine(t *testing.T) {
	for name, c := range map[string]struct {
		old, new string
		line     int
		words    string
	}{
		"syntax":              {`memory_mib = 128`, `memory_mib = `, 2, ""},
		"a size as text":      {`memory_mib = 128`, `memory_mib = "1G"`, 2, "takes a number"},
		"a user by name":      {`user = 100`, `user = "www-data"`, 23, "takes a number"},
		"a privilege":         {`user = 100`, "user = 100\nprivileged = true", 24, "privileged"},
		"a host path":         {`path = "/data"`, "path = \"/data\"\nsource = \"/etc\"", 7, "source"},
		"mount options":       {`path = "/data"`, `path = "/data:rshared"`, 6, "absolute path"},
		"a path that climbs":  {`path = "/b"`, `path = "/b/../c"`, 34, "absolute path"},
		"an image in a file":  {`localhost/wiki:2`, `oci-archive:/root/x`, 22, "full name"},
		"an image as a flag":  {`localhost/wiki:2`, `--privileged`, 22, "full name"},
		"a short image name":  {`docker.io/library/nginx:1.28`, `nginx`, 17, "full name"},
		"no user":             {"user = 100\n", "", 20, "user"},
		"a user outside":      {`user = 100`, `user = 70000`, 23, "user"},
		"a name twice":        {`name = "second"`, `name = "first"`, 21, "earlier container"},
		"a route twice":       {"[[probe]]", "[[route]]\nport = 81\n[[probe]]", 11, "earlier route"},
		"a reserved path":     {"[[route]]", "[[route]]\npath = \"/.well-known/acme-challenge\"", 9, "route"},
		"a privileged port":   {"[[probe]]", "[[port]]\nnumber = 22\nprotocol = \"tcp\"\n[[probe]]", 12, "1024"},
		"an unknown value":    {`.URLWithSuffix "-two"`, `.Hots`, 37, "no value .Hots"},
		"an unknown secret":   {`.Secrets.key`, `.Secrets.other`, 26, "no value .Secrets.other"},
		"an undeclared table": {`.Secrets.key`, `.Database.Name`, 26, "needs its table"},
		"mail without a test": {`.Secrets.key`, `.Mail.Host`, 26, "if .Mail"},
		"a loop":              {`<% .URLWithSuffix "-two" %>`, `<% range 1000000000000 %><% end %>`, 37, "only have values"},
		"a function":          {`.URLWithSuffix "-two"`, `printf "%999999999d" 1`, 37, "only have values"},
		"two lines in env":    {`<% .Secrets.key %>`, `a\nB=c`, 26, "one line"},
	} {
		for _, lineEnd := range []string{"\n", "\r\n"} {
			text := strings.Replace(smallRecipe, c.old, c.new, 1)
			_, err := Parse(strings.ReplaceAll(text, "\n", lineEnd))
			mistake, ok := errors.AsType[*Error](err)
			if !ok || mistake.Line != c.line || !strings.Contains(mistake.Message, c.words) {
				t.Errorf("%s: got %v, want line %d with %q", name, err, c.line, c.words)
			}
		}
	}
}

func TestTemplatesAreFilledIn(t *testing.T) {
	r, err := Parse("\ufeff" + strings.ReplaceAll(smallRecipe, "\n", "\r\n"))
	if err != nil {
		t.Fatal(err)
	}
	filled, err := r.Render(Values{
		Host: "wiki.example.org", URL: "https://wiki.example.org:8443", Secrets: map[string]string{"key": "<% .Host %>"},
	})
	if err != nil {
		t.Fatal(err)
	}
	c := filled.Containers[1]
	if len(c.Env) != 1 || c.Env["KEY"] != "<% .Host %>" {
		t.Errorf("got the variables %q", c.Env)
	}
	if c.Files[0].Content != "{{ kept }} ${kept}" ||
		c.Files[1].Content != "one\nurl = https://wiki-two.example.org:8443\n" {
		t.Errorf("got the files %q", c.Files)
	}
	if r.Containers[1].Env["KEY"] != "<% .Secrets.key %>" {
		t.Error("Render has changed the recipe")
	}
}

func TestShippedRecipesAreValid(t *testing.T) {
	if got := strings.Join(Names(), " "); got != "cryptpad forgejo jitsi synapse vaultwarden writefreely" {
		t.Errorf("got the recipes %s", got)
	}
	for _, name := range Names() {
		text, _ := Shipped(name)
		if _, err := Parse(text); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(smallRecipe)
	for _, name := range Names() {
		text, _ := Shipped(name)
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		r, err := Parse(text)
		if mistake, ok := errors.AsType[*Error](err); ok && mistake.Line < 1 {
			t.Errorf("no line: %v", err)
		}
		if err != nil {
			return
		}
		if _, err := r.Render(sampleValues(r, r.Mail)); err != nil {
			t.Errorf("a checked recipe cannot be filled in: %v", err)
		}
	})
}
