package node

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/atomicfile"
	"grange/internal/lib/cadence"
	"grange/internal/node/config"
	"grange/internal/ops/health"
	"grange/internal/store/db"
)

const (
	// configInterval is how often a node compares its copy with its replica of the catalog.
	configInterval = 2 * time.Second
)

// configRecord is the cluster-wide settings by path, as config.Config.Text writes them.
type configRecord struct {
	Values map[string]string `json:"values"`
}

// configSetting exists from format.Five on. Gateways cannot write below "cluster/".
var configSetting = db.Setting[configRecord]{Prefix: "cluster/settings"}

// readClusterValues returns the cluster-wide settings and the revision of their record; none and 0 without a record.
func readClusterValues(v catalog.View) (map[string]string, uint64, error) {
	row, err := configSetting.GetOrZero(v, "")
	if err != nil {
		return nil, 0, fmt.Errorf("read the cluster-wide settings: %w", err)
	}
	values := map[string]string{}
	maps.Copy(values, row.Value.Values)
	return values, row.Revision, nil
}

// configCopy keeps the data directory's copy of the cluster-wide settings current. It never stores values with which
// the node could not start, so that a change made elsewhere cannot keep this node from coming back.
type configCopy struct {
	n       *node
	writing sync.Mutex
	stored  atomic.Pointer[config.ClusterCopy] // as it is on disk
	problem atomic.Pointer[error]              // why that is not the cluster's; nil: it is
}

func newConfigCopy(n *node) *configCopy {
	c := &configCopy{n: n}
	c.stored.Store(&n.o.Loaded.Cluster)
	return c
}

// run follows the catalog until ctx ends.
func (c *configCopy) run(ctx context.Context) error {
	tick := cadence.NewTicker(configInterval)
	defer tick.Stop()
	for {
		values, _, err := readClusterValues(c.n.catalog.View())
		if err != nil || c.problem.Load() != nil || !maps.Equal(values, c.stored.Load().Values) {
			c.refresh(ctx)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// refresh stores the cluster's newest values. Without a majority the copy stays as it is: the local replica may be
// older than the copy, as it is after a join.
func (c *configCopy) refresh(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout/2)
	defer cancel()
	if _, err := c.n.catalog.Read(ctx); err != nil {
		return
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	values, _, err := readClusterValues(c.n.catalog.View())
	if err == nil {
		err = c.storeValuesLocked(ctx, values)
	}
	if err == nil {
		c.problem.Store(nil)
		return
	}
	if c.problem.Swap(&err) == nil {
		c.n.log.LogAttrs(ctx, slog.LevelWarn, "the cluster-wide settings cannot be used on this node",
			slog.Any("error", err))
	}
}

// storeValuesLocked puts values into the copy, unless the node could not start with them.
func (c *configCopy) storeValuesLocked(ctx context.Context, values map[string]string) error {
	next := *c.stored.Load()
	if maps.Equal(values, next.Values) {
		return nil
	}
	next.Values = values
	if _, err := c.n.o.Loaded.Reload(&next); err != nil {
		return err
	}
	if err := c.writeLocked(next); err != nil {
		return err
	}
	c.n.log.LogAttrs(ctx, slog.LevelInfo, "the cluster-wide settings have changed", slog.Any("values", values))
	return nil
}

func (c *configCopy) writeLocked(next config.ClusterCopy) error {
	if err := atomicfile.Write(c.n.dir.File(config.ClusterCopyName), next.Encode(), 0o600); err != nil {
		return fmt.Errorf("store the cluster-wide settings: %w", err)
	}
	c.stored.Store(&next)
	return nil
}

// next loads the settings that the node would start with now.
func (c *configCopy) next() (*config.Loaded, error) { return c.n.o.Loaded.Reload(c.stored.Load()) }

// findings tell where this node does not run with the cluster's values.
func (c *configCopy) findings(time.Time) (all []health.Finding) {
	unusable := func(err error) []health.Finding {
		return append(all, health.Found(health.Degraded, "settings-unusable", oneLine(err)).Advise("do.correct-settings"))
	}
	if problem := c.problem.Load(); problem != nil {
		return unusable(*problem)
	}
	if len(c.stored.Load().Values)+len(c.n.o.Loaded.Cluster.Values) == 0 {
		return nil
	}
	next, err := c.next()
	if err != nil {
		return unusable(err)
	}
	for _, s := range next.Overridden() {
		all = append(all, health.Found(health.Healthy, "setting-overridden", s.Path, strconv.Quote(next.Text(s)),
			strconv.Quote(next.Cluster.Values[s.Path])).About(s.Path))
	}
	if paths := c.n.c.RestartNeeded(&next.Config); len(paths) > 0 {
		all = append(all, health.Found(health.Degraded, "restart-needed", strings.Join(paths, ", ")).
			Advise("do.apply-config"))
	}
	return all
}

// oneLine joins the lines of an error that has one for each problem.
func oneLine(err error) string {
	return strings.ReplaceAll(strings.ReplaceAll(err.Error(), "config: ", ""), "\n", "; ")
}
