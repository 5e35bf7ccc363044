package people

import (
	"net/url"
	"strings"
)

// Recipe is how one program of an association is connected to the logins: what its client is like here, and what is to
// be written there.
type Recipe struct {
	ID    string // for addresses of pages
	Title string
	// Where says in which place of the program the text belongs.
	Where string
	// Paths behind the program's base URL.
	redirects, logouts []string
	backchannel        string // empty: it takes no logout tokens
	text               string
}

// Recipes are those that there are, by title. Each keys the program's accounts on the claim sub, and none links a login
// to an existing account by name or mail address (OpenID Connect Core, 5.7).
var Recipes = []Recipe{
	{
		ID: "cryptpad", Title: "CryptPad", Where: "the file config/sso.js, with the plugin cryptpad/sso",
		redirects: []string{"/ssoauth"},
		text: `// Accounts are keyed on sub; username_claim only names them.
module.exports = {
  enabled: true,
  enforced: false,
  cpPassword: true,
  forceCpPassword: false,
  list: [{
    name: 'login',
    type: 'oidc',
    url: '{issuer}',
    client_id: '{client}',
    client_secret: '{secret}',
    id_token_alg: 'RS256',
    username_claim: 'preferred_username',
    use_pkce: true,
    use_nonce: true
  }]
};
`,
	},
	{
		ID: "forgejo", Title: "Forgejo", Where: "a shell, as the user that Forgejo runs as",
		redirects: []string{"/user/oauth2/login/callback"},
		text: `forgejo admin auth add-oauth --name login --provider openidConnect \
  --key '{client}' --secret '{secret}' \
  --auto-discover-url '{issuer}/.well-known/openid-configuration' \
  --scopes profile --scopes email --scopes groups --group-claim-name groups --admin-group admins
# Accounts are keyed on sub. In app.ini, section [oauth2_client], also set:
#   ENABLE_AUTO_REGISTRATION = true
#   ACCOUNT_LINKING = login
# Never set ACCOUNT_LINKING to auto: it hands over a local account of the same name or address without its password.
`,
	},
	{
		ID: "grafana", Title: "Grafana", Where: "the file grafana.ini",
		redirects: []string{"/login/generic_oauth"}, logouts: []string{"/login"},
		text: `[server]
root_url = {base}/

[auth]
# Accounts are keyed on sub. With true, a login takes over the account that has the same mail address.
oauth_allow_insecure_email_lookup = false

[auth.generic_oauth]
enabled = true
name = Login
client_id = {client}
client_secret = {secret}
scopes = openid profile email groups
auth_url = {issuer}/oauth/authorize
token_url = {issuer}/oauth/token
api_url = {issuer}/oauth/userinfo
signout_redirect_url = {issuer}/oauth/logout?client_id={client}&post_logout_redirect_uri={base}/login
use_pkce = true
use_refresh_token = true
login_attribute_path = preferred_username
name_attribute_path = name
# Grafana refuses a login without an address: a member who has no verified address gets a placeholder.
email_attribute_path = email || join('@', [sub, 'no-address.invalid'])
role_attribute_path = contains(groups[*], 'admins') && 'Admin' || 'Viewer'
`,
	},
	{
		ID: "jitsi", Title: "Jitsi Meet", Where: "the environment of jitsi-contrib/jitsi-oidc-adapter and of Jitsi",
		redirects: []string{"/oidc/tokenize"},
		text: `# For the adapter. Set both JWT_APP_SECRET to the same output of "openssl rand -hex 32".
# If it is left empty, the adapter signs with a default that is public.
OIDC_ISSUER_URL={issuer}
OIDC_CLIENT_ID={client}
OIDC_CLIENT_SECRET={secret}
JWT_APP_ID=jitsi
JWT_APP_SECRET=

# For Jitsi, which passes /oidc/ on to the adapter
ENABLE_AUTH=true
JICOFO_ENABLE_AUTH=false
ENABLE_GUESTS=true
XMPP_MODULES=persistent_lobby
XMPP_MUC_MODULES=muc_wait_for_host
AUTH_TYPE=jwt
JWT_APP_ID=jitsi
JWT_APP_SECRET=
TOKEN_AUTH_URL={base}/oidc/auth?state={state}
`,
	},
	{
		ID: "mastodon", Title: "Mastodon", Where: "the file .env.production",
		redirects: []string{"/auth/auth/openid_connect/callback"},
		text: `OIDC_ENABLED=true
OIDC_DISPLAY_NAME=Login
OIDC_DISCOVERY=true
OIDC_ISSUER={issuer}
OIDC_SCOPE=openid,profile,email
# Mastodon keys accounts on this claim and also makes the public handle from it: with sub, 26 random characters.
# For readable handles, see "Mastodon handles" in docs/operate/oidc.md, and decide before the first login.
OIDC_UID_FIELD=sub
ALLOW_UNSAFE_AUTH_PROVIDER_REATTACH=false
OIDC_CLIENT_ID={client}
OIDC_CLIENT_SECRET={secret}
OIDC_REDIRECT_URI={base}/auth/auth/openid_connect/callback
`,
	},
	{
		ID: "matrix", Title: "Matrix (Synapse)", Where: "the file homeserver.yaml",
		redirects: []string{"/_synapse/client/oidc/callback"}, backchannel: "/_synapse/client/oidc/backchannel_logout",
		text: `oidc_providers:
  - idp_id: login
    idp_name: Login
    issuer: "{issuer}"
    client_id: "{client}"
    client_secret: "{secret}"
    scopes: ["openid", "profile", "email"]
    backchannel_logout_enabled: true
    user_mapping_provider:
      config:
        # Accounts are keyed on sub. If the name is taken at the first login, Synapse appends a number.
        subject_template: "{{ user.sub }}"
        localpart_template: "{{ user.preferred_username }}"
        display_name_template: "{{ user.name }}"
        email_template: "{{ user.email }}"
`,
	},
	{
		ID: "nextcloud", Title: "Nextcloud", Where: "a shell on the server, in the folder of Nextcloud",
		redirects: []string{"/apps/user_oidc/code", "/index.php/apps/user_oidc/code"}, logouts: []string{"", "/"},
		backchannel: "/index.php/apps/user_oidc/backchannel-logout/login",
		text: `sudo -u www-data php occ app:install user_oidc
sudo -u www-data php occ config:system:set user_oidc soft_auto_provision --type=boolean --value=false
# If members already log in with another --mapping-uid, keep that: changing it gives them new, empty accounts.
sudo -u www-data php occ user_oidc:provider login \
  --clientid='{client}' --clientsecret='{secret}' \
  --discoveryuri='{issuer}/.well-known/openid-configuration' \
  --scope='openid profile email groups' --unique-uid=0 --mapping-uid=sub \
  --group-provisioning=1 --group-whitelist-regex='/^(?!admin$)/' --send-id-token-hint=1
`,
	},
	{
		ID: "proxmox", Title: "Proxmox VE", Where: "a shell on one of its nodes",
		redirects: []string{""},
		text: `pveum realm add login --type openid --issuer-url '{issuer}' \
  --client-id '{client}' --client-key '{secret}' \
  --scopes 'openid profile email groups' --username-claim sub \
  --autocreate 1 --groups-claim groups --groups-autocreate 1 --groups-overwrite 1
# Needs Proxmox VE 8.4 or later. Users are named SUB@login: grant permissions to groups, such as admins-login.
`,
	},
}

// RecipeFor looks a recipe up by its id; ErrNotFound when there is none.
func RecipeFor(recipeID string) (*Recipe, error) {
	for i := range Recipes {
		if Recipes[i].ID == recipeID {
			return &Recipes[i], nil
		}
	}
	return nil, ErrNotFound
}

// baseURL reads where a program is, as somebody types it.
func baseURL(text string) (string, error) {
	text = strings.TrimRight(strings.TrimSpace(text), "/")
	if !strings.Contains(text, "://") {
		text = "https://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.RawQuery != "" || strings.ContainsAny(text, "'$ ") {
		return "", refuse(AddressInvalid, "the address of a program is like https://cloud.example.org")
	}
	return text, checkURI(text, false)
}

// Settings are those of the client of a program at a base URL, such as "https://cloud.example.org".
func (r *Recipe) Settings(base string) (ClientSettings, error) {
	base, err := baseURL(base)
	if err != nil {
		return ClientSettings{}, err
	}
	s := ClientSettings{Name: r.Title, Recipe: r.ID, RecipeURL: base}
	for _, path := range r.redirects {
		s.RedirectURIs = append(s.RedirectURIs, base+path)
	}
	for _, path := range r.logouts {
		s.PostLogoutRedirectURIs = append(s.PostLogoutRedirectURIs, base+path)
	}
	if r.backchannel != "" {
		s.BackchannelLogoutURI = base + r.backchannel
	}
	return s, nil
}

// Text is what is to be written in the program, ready to be pasted. issuer is the URL of the logins.
func (r *Recipe) Text(base, issuer string, c *Client, secret string) (string, error) {
	base, err := baseURL(base)
	if err != nil {
		return "", err
	}
	return strings.NewReplacer(
		"{base}", base, "{issuer}", strings.TrimRight(issuer, "/"), "{client}", c.ID, "{secret}", secret,
	).Replace(r.text), nil
}
