package cli

import (
	"strings"
	"testing"
)

func TestLongListsOfCommandsAreGrouped(t *testing.T) {
	const maxUngrouped = 10
	for _, c := range commandTree((&app{}).root()) {
		if len(c.Commands()) <= maxUngrouped && len(c.Groups()) == 0 {
			continue
		}
		for _, child := range c.Commands() {
			if child.GroupID == "" {
				t.Errorf("%s is in no group <- please add it to helpGroups", child.CommandPath())
			}
		}
	}
	if help := helpOf(t, "grange"); !strings.Contains(help, "\nMail:\n  list ") || strings.Contains(help, "Additional") {
		t.Errorf("the help is not grouped:\n%s", help)
	}
}

func TestHelpTellsTheFourIdentitiesApart(t *testing.T) {
	for _, path := range []string{"grange", "grange person", "grange user", "grange account", "grange login"} {
		if n := strings.Count(helpOf(t, path), identitiesHelp); n != 1 {
			t.Errorf("%s --help explains them %d times, want once", path, n)
		}
	}
}

// The list is complete, so that a new command gets a synonym only after somebody has asked what else it could mean.
func TestSynonymsAreAcceptedOnlyWhereTheyCannotDiffer(t *testing.T) {
	want := "account add, account remove, alert create, alert delete, bucket add, bucket remove, " +
		"dns provider create, dns provider delete, dns record create, dns record delete, " +
		"dns secondary create, dns secondary delete, dns zone create, dns zone delete, key add, key remove, " +
		"kms key add, lease delete, " +
		"lease snapshot add, lease snapshot remove, login create, login remove, mail address create, mail address delete, " +
		"mail allow create, mail allow delete, mail domain create, mail domain delete, mail relay delete, person add, " +
		"route create, route delete, site add, site remove, site domain create, site domain delete, " +
		"token add, user add, user remove, user policy remove, webhook remove"
	var synonyms []string
	for _, c := range allCommands() {
		for _, alias := range c.Aliases {
			path := c.Parent().CommandPath() + " " + alias
			synonyms = append(synonyms, strings.TrimPrefix(path, "grange "))
			if !strings.Contains(helpOf(t, path), "Usage:\n  "+c.CommandPath()) {
				t.Errorf("%s does not lead to %s", path, c.CommandPath())
			}
		}
	}
	if got := strings.Join(synonyms, ", "); got != want {
		t.Errorf("got the synonyms\n%s\nwant\n%s", got, want)
	}
}

func TestSuggestedCommandsExist(t *testing.T) {
	root := (&app{}).root()
	for typed, meant := range suggestedCommands {
		parent, word := unmatchedWord(root, strings.Fields(typed)[1:])
		if parent.CommandPath()+" "+word != typed {
			t.Errorf("%s exists, or its parent does not", typed)
		}
		for _, name := range meant {
			if subcommand(parent, name) == nil {
				t.Errorf("%s suggests %q, which does not exist", typed, name)
			}
		}
	}
}

func TestMistakenCommandsAreRefusedWithAdvice(t *testing.T) {
	w := &world{dir: t.TempDir(), env: []string{"HOME=" + t.TempDir()}}
	for line, want := range map[string]string{
		"persn list":                           `did you mean "person"?`,
		"persn --help":                         `did you mean "person"?`,
		"help person craete":                   `did you mean "create"?`,
		"person craete ada --title Ada":        `did you mean "create"?`,
		"person --data-dir list craete --help": `did you mean "create"?`,
		"mail domian add example.org":          `did you mean "domain"?`,
		"bucket remvoe photos":                 `did you mean "remove"?`,
		"backup chekc /mnt --read-data":        `did you mean "check"?`,
		"backup drll":                          `did you mean "drill"?`,
		"backup status":                        "neither a command nor a target",
		"recover raeds on":                     `did you mean "reads"?`,
		"completion bsah":                      `did you mean "bash"?`,
		"person delete ada --yes":              `did you mean "close" or "erase"?`,
		"list remove garden@example.org --yes": `did you mean "unsubscribe" or "delete"?`,
		"group remove choir":                   "PERSON is missing",
		"group delete choir ada":               `"ada" is too much`,
		"inspect raft 1 2":                     `"2" is too much`,
	} {
		if got := w.run(line); !strings.Contains(got, want) || !strings.HasSuffix(got, "exit code 2\n") {
			t.Errorf("%s: got %q, want %q and exit code 2", line, got, want)
		}
	}
}
