package postgres

import (
	"context"
	"crypto/rand"
	"fmt"

	"grange/internal/identity/userdata"
)

func newPasswords() Passwords {
	return Passwords{Superuser: rand.Text(), Replication: rand.Text(), Rewind: rand.Text(), API: rand.Text()}
}

var passwordSecret = userdata.Secret{
	Name: "postgres-passwords", Title: "PostgreSQL's administrative roles, and Patroni's API",
	InUse: userdata.IfAny(clusters, func(c *clusterRecord) bool { return !c.Removed }), Rotate: rotatePasswords,
}

// rotatePasswords changes the records only: see pgsite.Member.ApplyPasswords.
func rotatePasswords(ctx context.Context, r userdata.Rotation) (steps []string, _ error) {
	v, err := r.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	all, err := clusters.List(v)
	if err != nil {
		return nil, err
	}
	for _, listed := range all {
		c, err := clusters.Update(ctx, r.Catalog, listed.Name, func(c *clusterRecord) error {
			if !c.Removed {
				c.Passwords = newPasswords()
			}
			return nil
		})
		if err != nil {
			return steps, fmt.Errorf("change the passwords of %s: %w", listed.Name, err)
		}
		if !c.Removed {
			steps = append(steps, fmt.Sprintf(`Run "grange postgres configure %s" at each of its sites, without delay `+
				"between them. The old passwords work until the first has.", c.Name))
		}
	}
	return steps, nil
}
