package bootstrap

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"strings"

	"grange/internal/admin"
	"grange/internal/admin/clusteradmin"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/join"
	"grange/internal/identity/people"
	"grange/internal/lib/atomicfile"
	"grange/internal/node/clusterconfig"
	"grange/internal/node/datadir"
	"grange/internal/store"
)

// Replacer adds ReplaceStore to the operations on the cluster-wide settings.
type Replacer struct {
	*clusterconfig.Service
	Dir          *datadir.Dir
	ClusterID    [16]byte
	HasBlockDirs bool // the setting block_dirs is used
	Catalog      *catalog.Client
	Cluster      *clusteradmin.Service
	People       *people.People
	RestartSelf  func()
	Logger       *slog.Logger
}

func invalidRequest(format string, args ...any) error {
	return &admin.Error{Code: admin.Invalid, Message: fmt.Sprintf(format, args...)}
}

// ReplaceStore implements adminserver.Configuration.
func (r Replacer) ReplaceStore(ctx context.Context) error {
	next, err := r.Standalone()
	if err != nil {
		return err
	}
	token, err := join.ReadInvitation(next.Join)
	if err != nil {
		return invalidRequest("the node has no invitation in its setting join: %v", err)
	}
	if token.Cluster == r.ClusterID {
		return invalidRequest("the node is a member of the invitation's cluster already")
	}
	use, err := r.storeUse(ctx)
	if err != nil {
		return err
	}
	if use != "" {
		return &admin.Error{Code: admin.InUse, Message: "this node cannot join another cluster, since " + use +
			": stop it, and start it with an empty data directory"}
	}
	folder := datadir.ReplacedPrefix + strings.ToLower(rand.Text()[:8])
	if err := atomicfile.Write(r.Dir.File(datadir.ReplaceMarkName), []byte(folder), 0o600); err != nil {
		return fmt.Errorf("mark the store as unused: %w", err)
	}
	r.Logger.LogAttrs(ctx, slog.LevelWarn, "the unused store is set aside, to join another cluster",
		slog.String("folder", r.Dir.File(folder)))
	r.RestartSelf()
	return nil
}

// storeUse says why the store may hold something; empty: it holds nothing. Whatever is stored belongs to an account
// or a person.
func (r Replacer) storeUse(ctx context.Context) (string, error) {
	s, err := r.Cluster.Fresh(ctx)
	if err != nil {
		return "", err
	}
	if len(s.Nodes) > 1 {
		return "its cluster has other nodes", nil
	}
	if r.HasBlockDirs {
		return "it has used block_dirs, which have to be emptied too", nil
	}
	accounts, _, err := r.Catalog.View().Accounts(catalog.Page{})
	if err != nil {
		return "", fmt.Errorf("list the accounts: %w", err)
	}
	for _, a := range accounts {
		if a.Name != store.SystemAccount {
			return fmt.Sprintf("its store has the account %q", a.Name), nil
		}
	}
	use := ""
	err = r.People.People(ctx, func(p *people.Person) error {
		use = fmt.Sprintf("its store has the person %q", p.Name)
		return nil
	})
	return use, err
}
