package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/membership"
	"grange/internal/identity/people"
	"grange/internal/lib/textfile"
	"grange/internal/node/config"
	"grange/internal/store"
)

// A package starts the node when it is installed, so a machine that is to join has made a store of its own by then.
// That store is moved into a folder of the data directory, and nothing of it is deleted.
const (
	// replaceMarkName holds the name of that folder from the decision until the move is complete.
	replaceMarkName = ".replace-store"
	replacedPrefix  = ".unused-store-"
)

// ReplaceStore implements admin.Configuration.
func (c configAPI) ReplaceStore(ctx context.Context) error {
	n := c.n
	next, err := n.o.Loaded.Reload(&config.ClusterCopy{})
	if err == nil {
		err = checkStartFiles(next)
	}
	if err != nil {
		return invalidRequest("the node would not start again: %s", oneLine(err))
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
	folder := replacedPrefix + strings.ToLower(rand.Text()[:8])
	if err := writeFile(n.dir.file(replaceMarkName), []byte(folder), 0o600); err != nil {
		return fmt.Errorf("mark the store as unused: %w", err)
	}
	n.log.LogAttrs(ctx, slog.LevelWarn, "the unused store is set aside, to join another cluster",
		slog.String("folder", n.dir.file(folder)))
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
	s, err := clusterAPI{n}.fresh(ctx)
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

// setStoreAside carries out what ReplaceStore decided. It may be interrupted at any point, and goes on at the next
// start. The caller holds the directory's lock.
func setStoreAside(dir string) error {
	mark := filepath.Join(dir, replaceMarkName)
	name, err := os.ReadFile(mark)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	folder := filepath.Join(dir, filepath.Base(string(name)))
	if err := makeDir(folder); err != nil {
		return err
	}
	for _, entry := range []string{
		metaName, blocksName, backupsName, keyName, runtimeName, config.ClusterCopyName, identityName,
	} {
		err := os.Rename(filepath.Join(dir, entry), filepath.Join(folder, entry))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if err := errors.Join(syncDir(folder), syncDir(dir)); err != nil {
		return err
	}
	if err := os.Remove(mark); err != nil {
		return err
	}
	return syncDir(dir)
}
