package people_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"grange/internal/identity/people"
)

// identityRules says how a program's settings decide which account a login gets, according to the program's source.
type identityRules struct {
	keySetting string   // selects the claim that accounts are keyed on; empty if the program always uses sub
	labels     []string // settings that use a name or an address only to label an account
	required   []string // settings that keep a login out of existing local accounts and groups
}

var identityRulesByRecipe = map[string]identityRules{
	"cryptpad": {labels: []string{"username_claim"}},
	"forgejo":  {},
	"grafana": {
		labels:   []string{"login_attribute_path", "name_attribute_path", "email_attribute_path"},
		required: []string{"oauth_allow_insecure_email_lookup = false"},
	},
	"jitsi":    {},
	"mastodon": {keySetting: "OIDC_UID_FIELD", required: []string{"ALLOW_UNSAFE_AUTH_PROVIDER_REATTACH=false"}},
	"matrix": {
		keySetting: "subject_template", labels: []string{"localpart_template", "display_name_template", "email_template"},
	},
	"nextcloud": {
		keySetting: "--mapping-uid",
		required: []string{
			"soft_auto_provision --type=boolean --value=false", "--group-whitelist-regex='/^(?!admin$)/'",
		},
	},
	"proxmox": {keySetting: "--username-claim"},
}

// settingValue matches what stands between a setting and the claim that is its value, in any of the recipes' syntaxes.
const settingValue = `[ =:'"{]+(?:user\.)?`

var (
	recipeComment = regexp.MustCompile(`(?m)^\s*(#|//).*$`)
	scopeList     = regexp.MustCompile(`(?i)scopes?\b[ =:'"\[]+(?:(?:openid|profile|email|groups)[ ,"]*)+`)
	mutableClaim  = regexp.MustCompile(`([\w-]+)` + settingValue + `(preferred_username|username|name|email)\b`)
)

func TestRecipesKeyAccountsOnSubject(t *testing.T) {
	for _, r := range people.Recipes {
		t.Run(r.ID, func(t *testing.T) {
			rules, ok := identityRulesByRecipe[r.ID]
			if !ok {
				t.Fatal("read in the program's source what it keys accounts on, and add it to identityRulesByRecipe")
			}
			text, err := r.Text("app.example.org", "https://example.org", &people.Client{ID: "client"}, "secret")
			if err != nil {
				t.Fatal(err)
			}
			settings := scopeList.ReplaceAllString(recipeComment.ReplaceAllString(text, ""), "")
			if rules.keySetting != "" {
				keys := regexp.MustCompile(rules.keySetting+settingValue+`(\w+)`).FindAllStringSubmatch(settings, -1)
				if len(keys) != 1 || keys[0][1] != "sub" {
					t.Errorf("want %s set once, to sub; got %q", rules.keySetting, keys)
				}
			}
			for _, use := range mutableClaim.FindAllStringSubmatch(settings, -1) {
				if !slices.Contains(rules.labels, use[1]) {
					t.Errorf("%s uses the claim %s, and is not known to be a mere label", use[1], use[2])
				}
			}
			for _, setting := range rules.required {
				if !strings.Contains(settings, setting) {
					t.Errorf("%s is missing", setting)
				}
			}
			if strings.Contains(settings, "allow_existing_users") {
				t.Error("allow_existing_users links a login to a local account by name")
			}
		})
	}
}
