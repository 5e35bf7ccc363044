package application

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"grange/internal/apps/recipe"
	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
	"grange/internal/store/db"
)

// itself is who finishes a change that an operator has begun.
var itself = people.Actor{Name: "grange app"}

// publish makes the routes and the OIDC client match the current release, or deletes the routes of a removed
// application. DNS records and certificates follow from the routes.
func (s *Service) publish(ctx context.Context, by people.Actor, name string) error {
	defer s.Node.ReloadRoutes(ctx)
	return db.Retry(ctx, func() error {
		v, r, err := s.find(ctx, name)
		if err != nil {
			return err
		}
		parsed := new(recipe.Recipe)
		if !r.Removed {
			if parsed, err = r.Current.Parse(); err != nil {
				return err
			}
		}
		if err := s.provideClient(ctx, by, r, parsed); err != nil {
			return inStep("login", err)
		}
		changes, err := s.routeChanges(v, r, parsed)
		for _, change := range changes {
			err = cmp.Or(err, db.WriteSetting(ctx, s.Catalog, change))
		}
		if err != nil {
			return inStep("routes", err)
		}
		_, err = s.update(ctx, name, func(now *Record) error {
			if now.toPublish() != r.toPublish() {
				return catalog.ErrConflict
			}
			now.Published = r.toPublish()
			if !now.Removed {
				now.SavedRoutes = nil
			}
			return nil
		})
		return err
	})
}

// toPublish is what Published should be.
func (r *Record) toPublish() string {
	if r.Removed {
		return ""
	}
	return r.Current.ID
}

// provideClient gives an application the OIDC client of its recipe. The client lasts as long as the data, because some
// programs tie their accounts to its ID, and because it says which groups may log in.
func (s *Service) provideClient(ctx context.Context, by people.Actor, r *Record, parsed *recipe.Recipe) error {
	if parsed.Login == nil {
		return nil
	}
	base := s.Node.HostURL(r.Host)
	describe := func(settings *people.ClientSettings) {
		settings.Name = cmp.Or(settings.Name, parsed.Title)
		settings.RedirectURIs = []string{base + parsed.Login.Redirect}
		settings.RecipeURL = base + parsed.StartPage
		settings.BackchannelLogoutURI = ""
		if parsed.Login.BackchannelLogout != "" {
			settings.BackchannelLogoutURI = base + parsed.Login.BackchannelLogout
		}
	}
	_, err := s.People.UpdateClient(ctx, by, r.Credentials.ClientID, describe)
	if !errors.Is(err, people.ErrNotFound) {
		return err
	}
	var settings people.ClientSettings
	describe(&settings)
	clientID, secret, isNew, err := s.takeClient(ctx, by, settings)
	if err != nil {
		return err
	}
	hasAnother := false
	_, err = s.update(ctx, r.Name, func(now *Record) error {
		hasAnother = now.Credentials.ClientID != r.Credentials.ClientID && now.Credentials.ClientID != clientID
		client, err := s.People.Client(ctx, clientID)
		if hasAnother || errors.Is(err, people.ErrNotFound) || err == nil && !client.Opens(secret) {
			return catalog.ErrConflict // another node was first, or has taken this client since
		}
		now.Credentials.ClientID = clientID
		now.Credentials.ClientSecret = secret
		return err
	})
	if hasAnother && isNew {
		return cmp.Or(s.People.DeleteClient(ctx, by, clientID), err)
	}
	return err
}

// takeClient returns the client that has the redirect URI of settings with a new secret, or else a new client. Such a
// client is that of an adopted set-up, or of an interrupted installation.
func (s *Service) takeClient(
	ctx context.Context, by people.Actor, settings people.ClientSettings,
) (clientID, secret string, isNew bool, _ error) {
	clients, err := s.People.Clients(ctx)
	if err != nil {
		return "", "", false, err
	}
	for _, client := range clients {
		if !client.Public() && slices.Contains(client.RedirectURIs, settings.RedirectURIs[0]) {
			secret, err = s.People.RenewClientSecret(ctx, by, client.ID)
			return client.ID, secret, false, err
		}
	}
	client, secret, err := s.People.CreateClient(ctx, by, settings, false)
	if err != nil {
		return "", "", false, err
	}
	return client.ID, secret, true, nil
}
