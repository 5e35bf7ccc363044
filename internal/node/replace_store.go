package node

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"strings"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/membership"
	"grange/internal/identity/people"
	"grange/internal/lib/atomicfile"
	"grange/internal/lib/textfile"
	"grange/internal/node/clusterconfig"
	"grange/internal/node/config"
	"grange/internal/node/datadir"
	"grange/internal/store"
)

// configAPI adds ReplaceStore to the operations on the cluster-wide settings.
type configAPI struct {
	*clusterconfig.Service
	n *node
}

func invalidRequest(format string, args ...any) error {
	return &admin.Error{Code: admin.Invalid, Message: fmt.Sprintf(format, args...)}
}

// ReplaceStore implements adminserver.Configuration.
func (c configAPI) ReplaceStore(ctx context.Context) error {
	n := c.n
	next, err := c.Standalone()
	if err != nil {
		return err
	}
	token, err := invitationOf(next)
	if err != nil {
		return invalidRequest("the node has no invitation in its setting join: %v", err)
	}
	if token.Cluster == n.cluster.ID {
		return invalidRequest("the node is a member of the invitation's cluster already")
	}
	use, err := n.storeUse(ctx)
	if err != nil {
		return err
	}
	if use != "" {
		return &admin.Error{Code: admin.InUse, Message: "this node cannot join another cluster, since " + use +
			": stop it, and start it with an empty data directory"}
	}
	folder := datadir.ReplacedPrefix + strings.ToLower(rand.Text()[:8])
	if err := atomicfile.Write(n.dir.File(datadir.ReplaceMarkName), []byte(folder), 0o600); err != nil {
		return fmt.Errorf("mark the store as unused: %w", err)
	}
	n.log.LogAttrs(ctx, slog.LevelWarn, "the unused store is set aside, to join another cluster",
		slog.String("folder", n.dir.File(folder)))
	n.restart()
	return nil
}

func invitationOf(l *config.Loaded) (membership.Token, error) {
	if l.Join == "" || membership.IsToken(l.Join) {
		return membership.ParseToken(l.Join)
	}
	text, err := textfile.ReadSecret(l.Join)
	if err != nil {
		return membership.Token{}, err
	}
	return membership.ParseToken(strings.TrimSpace(string(text)))
}

// storeUse says why the store may hold something; empty: it holds nothing. Whatever is stored belongs to an account
// or a person.
func (n *node) storeUse(ctx context.Context) (string, error) {
	s, err := n.clusterAdmin.Fresh(ctx)
	if err != nil {
		return "", err
	}
	if len(s.Nodes) > 1 {
		return "its cluster has other nodes", nil
	}
	if len(n.c.BlockDirs) > 0 {
		return "it has used block_dirs, which have to be emptied too", nil
	}
	accounts, _, err := n.catalog.View().Accounts(catalog.Page{})
	if err != nil {
		return "", fmt.Errorf("list the accounts: %w", err)
	}
	for _, a := range accounts {
		if a.Name != store.SystemAccount {
			return fmt.Sprintf("its store has the account %q", a.Name), nil
		}
	}
	use := ""
	err = n.people.People(ctx, func(p *people.Person) error {
		use = fmt.Sprintf("its store has the person %q", p.Name)
		return nil
	})
	return use, err
}
