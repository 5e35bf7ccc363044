package console

import (
	"slices"
	"strings"

	"grange/internal/identity/people"
)

// Clients are the programs of the association that log members in here. Pages call them programs.

func showClients(c *call) error {
	all, err := c.server.o.People.Clients(c.ctx)
	if err != nil {
		return err
	}
	return c.show("clients", all)
}

// clientPage is a client with what can be chosen for it.
type clientPage struct {
	*people.Client
	Choices []*people.Group // whose members alone may log in
	Recipes []people.Recipe
}

// Lines are addresses as a form has them.
func (clientPage) Lines(uris []string) string { return strings.Join(uris, "\n") }

// For tells whether a client is for the members of a group.
func (p clientPage) For(groupID string) bool { return slices.Contains(p.Groups, groupID) }

func (c *call) clientPage(name string, client *people.Client) error {
	groups, err := c.server.o.People.Groups(c.ctx)
	if err != nil {
		return err
	}
	return c.show(name, clientPage{client, groups, people.Recipes})
}

func showNewClient(c *call) error { return c.clientPage("new-client", &people.Client{}) }

func showClient(c *call) error {
	client, err := c.server.o.People.Client(c.ctx, c.r.PathValue("program"))
	if err != nil {
		return err
	}
	return c.clientPage("client", client)
}

// clientSettings are what a form says of a client.
func (c *call) clientSettings() people.ClientSettings {
	return people.ClientSettings{
		Name: strings.TrimSpace(c.field("name")), RedirectURIs: strings.Fields(c.field("redirects")),
		PostLogoutRedirectURIs: strings.Fields(c.field("logouts")),
		BackchannelLogoutURI:   strings.TrimSpace(c.field("backchannel")),
		Groups:                 c.r.PostForm["group"], Consent: c.field("consent") != "",
	}
}

// connectPage is what to enter in a program. It is shown once, since it has the secret.
type connectPage struct {
	*people.Client
	Issuer, Secret string
	Text           string // of the recipe
}

func createClient(c *call) error {
	return c.connect(c.clientSettings(), c.field("public") != "")
}

func createClientByRecipe(c *call) error {
	recipe, err := people.RecipeFor(c.field("recipe"))
	if err != nil {
		return errForm
	}
	settings, err := recipe.Settings(c.field("address"))
	if err != nil {
		return err
	}
	settings.Groups = c.r.PostForm["group"]
	return c.connect(settings, false)
}

// connect makes a client, and shows what to enter in the program.
func (c *call) connect(settings people.ClientSettings, public bool) error {
	client, secret, err := c.server.o.People.CreateClient(c.ctx, c.actor(), settings, public)
	if err != nil {
		return err
	}
	return c.showConnection(client, secret)
}

// showConnection shows a new secret, also in the text of the client's recipe.
func (c *call) showConnection(client *people.Client, secret string) error {
	p := connectPage{Client: client, Issuer: c.server.o.URL, Secret: secret}
	if recipe, err := people.RecipeFor(client.Recipe); err == nil {
		if p.Text, err = recipe.Text(client.RecipeURL, p.Issuer, client, secret); err != nil {
			return err
		}
	}
	return c.showOnce("connect", p)
}

func (c *call) clientPath() string { return "/programs/" + c.r.PathValue("program") }

func updateClient(c *call) error {
	_, err := c.server.o.People.UpdateClient(c.ctx, c.actor(), c.r.PathValue("program"), func(s *people.ClientSettings) {
		changed := c.clientSettings()
		if slices.Equal(changed.RedirectURIs, s.RedirectURIs) { // else the recipe would name an old address
			changed.Recipe, changed.RecipeURL = s.Recipe, s.RecipeURL
		}
		*s = changed
	})
	if err != nil {
		return err
	}
	return c.done("saved", c.clientPath())
}

func renewClientSecret(c *call) error {
	client, err := c.server.o.People.Client(c.ctx, c.r.PathValue("program"))
	if err != nil {
		return err
	}
	secret, err := c.server.o.People.RenewClientSecret(c.ctx, c.actor(), client.ID)
	if err != nil {
		return err
	}
	return c.showConnection(client, secret)
}

func deleteClient(c *call) error {
	if err := c.server.o.People.DeleteClient(c.ctx, c.actor(), c.r.PathValue("program")); err != nil {
		return err
	}
	return c.done("client-deleted", "/programs")
}
