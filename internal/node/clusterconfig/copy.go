// Package clusterconfig keeps the cluster-wide settings: their record in the catalog, each node's copy in its data
// directory, and the admin API's operations on them.
package clusterconfig

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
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

// ReadValues returns the cluster-wide settings and the revision of their record; none and 0 without a record.
func ReadValues(v catalog.View) (map[string]string, uint64, error) {
	row, err := configSetting.GetOrZero(v, "")
	if err != nil {
		return nil, 0, fmt.Errorf("read the cluster-wide settings: %w", err)
	}
	values := map[string]string{}
	maps.Copy(values, row.Value.Values)
	return values, row.Revision, nil
}

// Copy keeps the data directory's copy of the cluster-wide settings current. It never stores values with which
// the node could not start, so that a change made elsewhere cannot keep this node from coming back.
type Copy struct {
	loaded  *config.Loaded
	log     *slog.Logger
	writing sync.Mutex
	stored  atomic.Pointer[config.ClusterCopy] // as it is on disk
	problem atomic.Pointer[error]              // why that is not the cluster's; nil: it is
}

// NewCopy returns the copy with which a node has started.
func NewCopy(loaded *config.Loaded, log *slog.Logger) *Copy {
	c := &Copy{loaded: loaded, log: log}
	c.stored.Store(&loaded.Cluster)
	return c
}

// StoreKeyFile replaces the copy by one that only names the key file of a node that is joining.
func (c *Copy) StoreKeyFile(path string) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	return c.writeLocked(config.ClusterCopy{KeyFile: path})
}

// StoreValues puts values into the copy, unless the node could not start with them.
func (c *Copy) StoreValues(ctx context.Context, values map[string]string) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	return c.storeValuesLocked(ctx, values)
}

// Run follows the catalog until ctx ends.
func (c *Copy) Run(ctx context.Context, source *catalog.Client) error {
	tick := cadence.NewTicker(configInterval)
	defer tick.Stop()
	for {
		values, _, err := ReadValues(source.View())
		if err != nil || c.problem.Load() != nil || !maps.Equal(values, c.stored.Load().Values) {
			c.refresh(ctx, source)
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
func (c *Copy) refresh(ctx context.Context, source *catalog.Client) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout/2)
	defer cancel()
	if _, err := source.Read(ctx); err != nil {
		return
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	values, _, err := ReadValues(source.View())
	if err == nil {
		err = c.storeValuesLocked(ctx, values)
	}
	if err == nil {
		c.problem.Store(nil)
		return
	}
	if c.problem.Swap(&err) == nil {
		c.log.LogAttrs(ctx, slog.LevelWarn, "the cluster-wide settings cannot be used on this node",
			slog.Any("error", err))
	}
}

// storeValuesLocked puts values into the copy, unless the node could not start with them.
func (c *Copy) storeValuesLocked(ctx context.Context, values map[string]string) error {
	next := *c.stored.Load()
	if maps.Equal(values, next.Values) {
		return nil
	}
	next.Values = values
	if _, err := c.loaded.Reload(&next); err != nil {
		return err
	}
	if err := c.writeLocked(next); err != nil {
		return err
	}
	c.log.LogAttrs(ctx, slog.LevelInfo, "the cluster-wide settings have changed", slog.Any("values", values))
	return nil
}

func (c *Copy) writeLocked(next config.ClusterCopy) error {
	path := filepath.Join(c.loaded.DataDir, config.ClusterCopyName)
	if err := atomicfile.Write(path, next.Encode(), 0o600); err != nil {
		return fmt.Errorf("store the cluster-wide settings: %w", err)
	}
	c.stored.Store(&next)
	return nil
}

// Next loads the settings that the node would start with now.
func (c *Copy) Next() (*config.Loaded, error) { return c.loaded.Reload(c.stored.Load()) }

// Findings tell where this node does not run with the cluster's values.
func (c *Copy) Findings(time.Time) (all []health.Finding) {
	unusable := func(err error) []health.Finding {
		return append(all, health.Found(health.Degraded, "settings-unusable", oneLine(err)).Advise("do.correct-settings"))
	}
	if problem := c.problem.Load(); problem != nil {
		return unusable(*problem)
	}
	if len(c.stored.Load().Values)+len(c.loaded.Cluster.Values) == 0 {
		return nil
	}
	next, err := c.Next()
	if err != nil {
		return unusable(err)
	}
	for _, s := range next.Overridden() {
		own := strconv.Quote(config.Masked(s.Path, next.Text(s)))
		stored := strconv.Quote(config.Masked(s.Path, next.Cluster.Values[s.Path]))
		all = append(all, health.Found(health.Healthy, "setting-overridden", s.Path, own, stored).About(s.Path))
	}
	if paths := c.loaded.RestartNeeded(&next.Config); len(paths) > 0 {
		all = append(all, health.Found(health.Degraded, "restart-needed", strings.Join(paths, ", ")).
			Advise("do.apply-config"))
	}
	return all
}

// oneLine joins the lines of an error that has one for each problem.
func oneLine(err error) string {
	return strings.ReplaceAll(strings.ReplaceAll(err.Error(), "config: ", ""), "\n", "; ")
}
