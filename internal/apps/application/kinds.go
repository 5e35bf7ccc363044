package application

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/store/db"
)

// Kinds declares applications.
func (s *Service) Kinds() userdata.Kinds {
	return userdata.Kinds{userdata.ClusterKind(userdata.Kind{
		Name: "application", Title: "Applications, with their secrets and local images",
		Storage: userdata.Storage{
			Settings: []db.Schema{records},
			Buckets:  &userdata.Buckets{Pattern: imageBucket, Service: "application images", HasImmutableObjects: true},
		},
		Export: userdata.LeftOut("use each program's own export"),
		Rotation: userdata.Secrets{{
			Name: "app-credentials", Title: "applications' passwords for their database, mail and OIDC client",
			InUse: userdata.IfStored(records), Rotate: s.rotateCredentials,
		}},
	})}
}

// rotateCredentials restarts each application, whose holder gives the database the new password.
func (s *Service) rotateCredentials(ctx context.Context, rotation userdata.Rotation) (steps []string, _ error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	all, err := records.List(v)
	if err != nil {
		return nil, err
	}
	for _, r := range all {
		secret, err := s.People.RenewClientSecret(ctx, rotation.By, r.Credentials.ClientID)
		if err == nil || errors.Is(err, people.ErrNotFound) {
			_, err = s.update(ctx, r.Name, func(r *Record) error {
				r.Credentials.DatabasePassword = rand.Text()
				r.Credentials.MailPassword = rand.Text()
				r.Credentials.ClientSecret = secret
				return nil
			})
		}
		if err != nil {
			return steps, fmt.Errorf("rotate the credentials of %s: %w", r.Name, err)
		}
		if rotation.IsCompromised {
			steps = append(steps, fmt.Sprintf("The application %s keeps its own keys, which may encrypt its data: follow "+
				"its makers' advice for a stolen server.", r.Name))
		}
	}
	return steps, nil
}
