package node

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"grange/internal/admin"
	"grange/internal/admin/adminserver"
	"grange/internal/admin/clusteradmin"
	"grange/internal/cluster/membership"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/netx/certfile"
	"grange/internal/node/config"
	"grange/internal/raft/transport"
	"grange/internal/store/db"
)

const (
	methodConfig  = "node/config"
	methodRestart = "node/restart"
	// maxValueBytes bounds the value of a cluster-wide setting.
	maxValueBytes = 2048
)

// configAPI is the cluster-wide settings as the admin API needs them.
type configAPI struct{ n *node }

var _ adminserver.Configuration = configAPI{}

func invalidRequest(format string, args ...any) error {
	return &admin.Error{Code: admin.Invalid, Message: fmt.Sprintf(format, args...)}
}

// startConfigCopy follows the cluster-wide settings, and lets other nodes ask about them.
func (n *node) startConfigCopy(context.Context) error {
	c := configAPI{n}
	n.rpc.Methods.Handle(map[string]transport.Handler{
		methodConfig: func(ctx context.Context, _ id.Node, _ []byte) ([]byte, error) { return json.Marshal(c.own(ctx)) },
		methodRestart: func(ctx context.Context, _ id.Node, _ []byte) ([]byte, error) {
			if err := n.restartIfPossible(ctx); err != nil {
				return []byte(err.Error()), nil //nolint:nilerr // the answer is the reason of a refusal
			}
			return nil, nil
		},
	})
	n.run("cluster-wide settings", n.configCopy.run)
	return nil
}

// own describes this node's settings.
func (c configAPI) own(ctx context.Context) admin.NodeConfig {
	n := c.n
	n.configCopy.refresh(ctx)
	notServing, _ := n.ready()
	out := admin.NodeConfig{
		Started: n.started.UTC(), Serving: notServing == nil, File: n.o.Loaded.File,
		Settings: map[string]admin.ConfigValue{},
	}
	next, err := n.configCopy.next()
	if err != nil {
		next = n.o.Loaded
		out.Problem = oneLine(err)
	}
	if problem := n.configCopy.problem.Load(); problem != nil {
		out.Problem = oneLine(*problem)
	}
	out.Restart = n.c.RestartNeeded(&next.Config)
	for _, s := range config.Settings() {
		if s.ClusterWide() {
			out.Settings[s.Path] = admin.ConfigValue{Value: next.Text(s), Origin: string(next.Origin(s.Path))}
		}
	}
	return out
}

// ClusterConfig implements adminserver.Configuration.
func (c configAPI) ClusterConfig(ctx context.Context) (admin.ClusterConfig, error) {
	s, self := c.n.members.State(), c.n.dir.Node
	members := []id.Node{self}
	for _, member := range membership.NodesByZone(s) {
		if member.ID != self && !s.Expelled(member.ID) {
			members = append(members, member.ID)
		}
	}
	nodes := make([]admin.NodeConfig, len(members))
	var wait sync.WaitGroup
	for i, member := range members {
		wait.Go(func() {
			nodes[i] = c.ask(ctx, member)
			nodes[i].Node = member.String()
			nodes[i].Name = s.Nodes[member].Name
		})
	}
	wait.Wait()
	values, _, err := readClusterValues(c.n.catalog.View())
	return admin.ClusterConfig{Values: values, Nodes: nodes}, err
}

func (c configAPI) ask(ctx context.Context, member id.Node) (out admin.NodeConfig) {
	if member == c.n.dir.Node {
		return c.own(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	raw, err := c.n.rpc.Call(ctx, member, methodConfig, nil)
	if err == nil {
		err = json.Unmarshal(raw, &out)
	}
	if err != nil {
		return admin.NodeConfig{Error: err.Error()}
	}
	return out
}

// ChangeConfig implements adminserver.Configuration. When it returns, every node that answered has stored the change.
func (c configAPI) ChangeConfig(ctx context.Context, ch admin.ConfigChange) (admin.ClusterConfig, error) {
	if _, err := c.n.clusterAdmin.FreshForChange(ctx); err != nil {
		return admin.ClusterConfig{}, err
	}
	if err := c.n.catalog.Allow(ctx, format.Five); err != nil {
		return admin.ClusterConfig{}, err
	}
	if err := db.Retry(ctx, func() error { return c.storeChange(ctx, ch) }); err != nil {
		return admin.ClusterConfig{}, err
	}
	return c.ClusterConfig(ctx)
}

// storeChange is catalog.ErrConflict if another change came between its check and its write.
func (c configAPI) storeChange(ctx context.Context, ch admin.ConfigChange) error {
	v, err := c.n.catalog.Read(ctx)
	if err != nil {
		return err
	}
	before, revision, err := readClusterValues(v)
	if err != nil {
		return err
	}
	values, err := changedValues(before, ch)
	if err != nil || maps.Equal(values, before) {
		return err
	}
	own, err := c.n.configCopy.next()
	if err != nil {
		own = c.n.o.Loaded
	}
	if err := own.CheckClusterValues(values); err != nil {
		return invalidRequest("%s", oneLine(err))
	}
	_, err = c.n.catalog.SetSetting(ctx, configSetting.Change("", &configRecord{Values: values}, revision))
	return err
}

func changedValues(before map[string]string, ch admin.ConfigChange) (map[string]string, error) {
	values, named := maps.Clone(before), map[string]bool{}
	for _, name := range slices.Concat(ch.Unset, slices.Sorted(maps.Keys(ch.Set))) {
		s, err := config.Lookup(name)
		switch {
		case err != nil:
			return nil, invalidRequest("%v", err)
		case !s.ClusterWide():
			return nil, invalidRequest("%s is about one machine: write it into that node's settings file", s.Path)
		case named[s.Path]:
			return nil, invalidRequest("%s is named twice", s.Path)
		}
		named[s.Path] = true
		text, set := ch.Set[name]
		if !set {
			delete(values, s.Path)
			continue
		}
		if len(text) > maxValueBytes || !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl) {
			return nil, invalidRequest("the value of %s must be one line of at most %d bytes", s.Path, maxValueBytes)
		}
		if values[s.Path], err = s.Canonical(text); err != nil {
			return nil, invalidRequest("%s", oneLine(err))
		}
	}
	return values, nil
}

// RestartNode implements adminserver.Configuration.
func (c configAPI) RestartNode(ctx context.Context, name string) error {
	to, err := clusteradmin.FindNode(c.n.members.State(), name)
	if err != nil {
		return err
	}
	if to.ID == c.n.dir.Node {
		return c.n.restartIfPossible(ctx)
	}
	refusal, err := c.n.rpc.Call(ctx, to.ID, methodRestart, nil)
	if err != nil {
		return &admin.Error{Code: admin.Unavailable, Message: fmt.Sprintf("node %s was not restarted: %v", name, err)}
	}
	if len(refusal) > 0 {
		return invalidRequest("%s", refusal)
	}
	return nil
}

// restartIfPossible restarts the node as SIGUSR2 does, unless the next start is known to fail.
func (n *node) restartIfPossible(ctx context.Context) error {
	next, err := n.configCopy.next()
	if err == nil {
		err = checkStartFiles(next)
	}
	if err != nil {
		return invalidRequest("node %s would not start again: %s", n.dir.Node.Short(), oneLine(err))
	}
	n.log.LogAttrs(ctx, slog.LevelInfo, "an operator restarts this node")
	n.restart()
	return nil
}

// checkStartFiles reads the key and certificate files that a start needs.
func checkStartFiles(next *config.Loaded) error {
	if path := next.EncryptionKeyFile; path != "" {
		if !isRegularOrMissing(path) {
			return fmt.Errorf("encryption_key_file %s can be read only once", path)
		}
		if err := readKeyFileState(path).err; err != nil {
			return fmt.Errorf("read encryption_key_file: %w", err)
		}
	}
	_, err := certfile.Open(next.TLSCertFile, next.TLSKeyFile, slog.New(slog.DiscardHandler))
	return err
}
