package postgres

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"
)

const (
	replicationInterval = 2 * time.Second
	// settledRounds is how many rounds a cluster is left alone whose replication mode suits its members.
	settledRounds = 30
	// editTimeout bounds one change of a cluster's keys in the background.
	editTimeout = 10 * time.Second
	// relaxedField marks, in Patroni's configuration, that it was Grange that turned strict replication off.
	relaxedField = "grange_single_member"
)

// RunReplicationModes keeps Patroni's synchronous mode in line with each cluster's members, until ctx ends. It works
// only while isOnDuty, which should hold on one node.
func (s *Service) RunReplicationModes(ctx context.Context, isOnDuty func() bool) error {
	settled := map[string]int{} // the number of members, by the access key, which a reset changes
	for round := 1; sleep(ctx, replicationInterval); round++ {
		if round%settledRounds == 0 {
			clear(settled)
		}
		if !isOnDuty() || !s.hasFormatSix() {
			continue
		}
		all, _ := clusters.List(s.Catalog.View()) // the status reports the error
		for _, c := range all {
			if len(c.Members) == 0 || settled[c.AccessKeyID] == len(c.Members) {
				continue
			}
			delete(settled, c.AccessKeyID)
			isSettled, err := s.adjustReplication(ctx, c.Name)
			if err != nil {
				s.Logger.LogAttrs(ctx, slog.LevelDebug, "PostgreSQL's replication mode could not be checked",
					slog.String("cluster", c.Name), slog.Any("error", err))
			} else if isSettled {
				settled[c.AccessKeyID] = len(c.Members)
			}
		}
	}
	return nil
}

func (s *Service) adjustReplication(ctx context.Context, name string) (isSettled bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, editTimeout)
	defer cancel()
	_, c, err := s.find(ctx, name)
	if err != nil || len(c.Members) == 0 {
		return false, err
	}
	if err := s.editKeys(ctx, c, func(k *clusterKeys) { isSettled = k.adjustReplication(c.Members) }); err != nil {
		return false, fmt.Errorf("adjust the replication: %w", err)
	}
	return isSettled, nil
}

// adjustReplication lets the only member of a cluster commit alone. When a second one is configured, commits go on
// until that has become the synchronous standby; from then on the mode is strict. Only the list of members counts,
// which no outage shortens.
func (k *clusterKeys) adjustReplication(members []memberRecord) (isSettled bool) {
	state, config := parsePatroni(k.values), jsonFields(k.values["config"])
	only := members[0].Name
	_, isRunning := state.members[only]
	switch {
	case config == nil:
	case len(members) == 1 && (!isRunning || state.leader != "" && state.leader != only):
		// It has not started, the list is out of date, or a removed member's keys have not expired.
	case len(members) == 1 && state.strictSync:
		config[relaxedField] = true
		config["synchronous_mode_strict"] = false
		k.putJSON("config", config)
		// Patroni keeps waiting for any standby until it sees one go. This also lets a former standby be promoted.
		k.putJSON("sync", map[string]any{"leader": only, "sync_standby": "_removed"})
	case !state.relaxed:
		return state.leader != ""
	case len(members) == 1 && jsonFields(k.values["sync"])["leader"] != only:
		k.putJSON("sync", map[string]any{"leader": only, "sync_standby": nil})
	case len(members) == 1:
		return state.leader != "" // a member that bootstraps writes the configuration once more
	case state.leader != "" && k.get("sync") == "": // Patroni would promote any standby
		k.putJSON("sync", map[string]any{"leader": state.leader, "sync_standby": nil})
	case slices.ContainsFunc(members, func(m memberRecord) bool { return slices.Contains(state.syncStandbys, m.Name) }):
		delete(config, relaxedField)
		config["synchronous_mode_strict"] = true
		k.putJSON("config", config)
	}
	return false
}

// sleep reports false if ctx ended first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
