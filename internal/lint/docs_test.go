package lint

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode"
)

var (
	markdownLink = regexp.MustCompile(`\]\(([^)#\s]*)(?:#([^)\s]*))?\)`)
	codeFence    = regexp.MustCompile("(?ms)^```.*?^```")
	headingLine  = regexp.MustCompile(`(?m)^#+ (.+)$`)
)

// markdownPages returns the text of every Markdown file without its fenced code, by path from the repository's root.
func markdownPages(t *testing.T) map[string]string {
	t.Helper()
	pages := map[string]string{}
	walk(t, ".md", func(name string, text []byte) {
		pages[name] = codeFence.ReplaceAllString(string(text), "")
	})
	return pages
}

func headings(page string) (titles []string) {
	for _, m := range headingLine.FindAllStringSubmatch(page, -1) {
		titles = append(titles, m[1])
	}
	return titles
}

// hasAnchor reports whether a heading of the page gets the fragment as its id, by the rule of GitHub and Forgejo.
func hasAnchor(page, fragment string) bool {
	for _, title := range headings(page) {
		id := strings.Map(func(r rune) rune {
			switch {
			case r == ' ':
				return '-'
			case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
				return unicode.ToLower(r)
			}
			return -1
		}, title)
		if id == fragment {
			return true
		}
	}
	return false
}

func TestLinksInTheDocumentsLeadSomewhere(t *testing.T) {
	pages := markdownPages(t)
	for name, text := range pages {
		for _, m := range markdownLink.FindAllStringSubmatch(text, -1) {
			if strings.Contains(m[1], "://") || strings.HasPrefix(m[1], "mailto:") {
				continue
			}
			target, fragment := name, m[2]
			if m[1] != "" {
				target = path.Join(path.Dir(name), m[1])
			}
			if _, err := os.Stat(filepath.Join(root, target)); err != nil {
				t.Errorf("%s links to %s, which does not exist", name, m[1])
			} else if fragment != "" && !hasAnchor(pages[target], fragment) {
				t.Errorf("%s links to #%s, which is no heading of %s", name, fragment, target)
			}
		}
	}
}

// The index is docs/README.md, together with the README.md of a subdirectory if the index links to that.
func TestTheIndexListsEveryPage(t *testing.T) {
	pages := markdownPages(t)
	listed := map[string]bool{"docs/README.md": true}
	for indexes := []string{"docs/README.md"}; len(indexes) > 0; indexes = indexes[1:] {
		for _, m := range markdownLink.FindAllStringSubmatch(pages[indexes[0]], -1) {
			target := path.Join(path.Dir(indexes[0]), m[1])
			if !listed[target] && strings.HasPrefix(target, "docs/") && path.Base(target) == "README.md" {
				indexes = append(indexes, target)
			}
			listed[target] = true
		}
	}
	for name := range pages {
		if strings.HasPrefix(name, "docs/") && !listed[name] {
			t.Errorf("%s is not in the index <- please link it from docs/README.md", name)
		}
	}
}

// What a system administrator searches for must be in a heading of the page that answers it.
func TestSearchTermsFindTheirPage(t *testing.T) {
	terms := map[string][]string{
		"start/requirements":        {"requirements"},
		"operate/alerts":            {"alerts", "notifications"},
		"operate/audit-log":         {"audit log"},
		"operate/authentication":    {"2FA", "MFA", "TOTP", "password reset", "brute-force", "fail2ban"},
		"operate/backup":            {"backup", "off-site"},
		"operate/disaster-recovery": {"disaster recovery"},
		"operate/disks":             {"capacity", "disk full", "failed disk"},
		"operate/dns":               {"DNS", "DNSSEC"},
		"operate/encryption":        {"encryption at rest", "key rotation"},
		"operate/failover":          {"failover", "high availability"},
		"operate/install":           {"installation", "uninstall"},
		"operate/ldap":              {"LDAP"},
		"operate/mail":              {"aliases", "mail queue"},
		"operate/monitoring":        {"monitoring", "Prometheus", "health checks", "logs"},
		"operate/nat":               {"NAT", "port forwarding"},
		"operate/oidc":              {"single sign-on", "SSO", "OpenID Connect"},
		"operate/outages":           {"quorum", "network partition"},
		"operate/people":            {"user management"},
		"operate/departures":        {"GDPR"},
		"operate/ports":             {"ports", "firewall"},
		"operate/quotas":            {"quotas"},
		"operate/replication":       {"replication factor"},
		"operate/restore":           {"restore"},
		"operate/reverse-proxy":     {"reverse proxy", "load balancer", "nginx"},
		"operate/security-model":    {"security model", "threat model", "hardening"},
		"operate/smarthost":         {"smarthost", "DKIM"},
		"operate/spam":              {"spam", "greylisting"},
		"operate/tls":               {"TLS", "HTTPS", "ACME", "Let's Encrypt"},
		"operate/troubleshooting":   {"troubleshooting"},
		"operate/upgrade":           {"upgrade", "rollback", "downgrade"},
		"reference/glossary":        {"glossary"},
	}
	pages := markdownPages(t)
	for name, wanted := range terms {
		titles := strings.Join(headings(pages["docs/"+name+".md"]), "\n")
		for _, term := range wanted {
			if !regexp.MustCompile(`(?i)\b` + regexp.QuoteMeta(term) + `\b`).MatchString(titles) {
				t.Errorf("no heading of docs/%s.md has %q <- please use the term that people search for", name, term)
			}
		}
	}
}

// diaryPhrase matches reports of what the authors did or aimed at, which do not describe the product.
var diaryPhrase = regexp.MustCompile(`(?i)\b(untried|no test repeats|could not be obtained|what was (tested|tried)|` +
	`(was|were|been) (not )?(tested|tried)|(was|were) not run|tested against|` +
	`the goals? (is|are|was))\b|\*\*misse[ds]\*\*`)

func TestTheManualIsNoDiary(t *testing.T) {
	for name, text := range markdownPages(t) {
		if path.Base(name) == "DESIGN.md" {
			continue // these record the alternatives that were tried
		}
		for _, found := range diaryPhrase.FindAllString(strings.Join(strings.Fields(text), " "), -1) {
			if strings.EqualFold(found, "untried") && path.Dir(name) == "docs/apps" {
				continue // a recipe's key, which its page repeats as a warning to operators
			}
			t.Errorf("%s has %q <- please state the fact, or add a row to docs/reference/tested.md", name, found)
		}
	}
}
