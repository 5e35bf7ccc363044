package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"grange/internal/cluster/catalog"
)

// patroniState is what Patroni keeps in the configuration store. The leader key and the members' keys have leases, so
// they vanish within Patroni's TTL after their machine does.
type patroniState struct {
	leader  string
	members map[string]patroniMember
	// syncStandbys are those that the present leader has recorded; only they can be promoted.
	syncStandbys []string
	// configured is set once the first member has initialized the cluster.
	configured bool
	strictSync bool
	paused     bool
	// relaxed says that Grange has turned strictSync off for a single member.
	relaxed bool
	// stalled says that the leader's node has seen it fail to write.
	stalled bool
	// setAside are the members that keep a data directory from before a reset.
	setAside []string
}

type patroniMember struct {
	state    string
	primary  bool
	position int64 // in the WAL, in bytes
	timeline int64
}

func (s *Service) readPatroni(ctx context.Context, b *catalog.Bucket, cluster string) (patroniState, error) {
	keys, err := s.readKeys(ctx, b, cluster)
	if err != nil {
		return patroniState{}, err
	}
	return parsePatroni(keys.values), nil
}

// parsePatroni reads the keys below a cluster's prefix. A value that it cannot read counts as the bad case.
func parsePatroni(values map[string][]byte) patroniState {
	state := patroniState{leader: string(values["leader"]), members: map[string]patroniMember{}}
	for key, value := range values {
		if name, ok := strings.CutPrefix(key, "members/"); ok {
			fields := jsonFields(value)
			text, _ := fields["state"].(string)
			position, _ := fields["xlog_location"].(float64)
			timeline, _ := fields["timeline"].(float64)
			state.members[name] = patroniMember{
				state: text, primary: fields["role"] == "master" || fields["role"] == "primary",
				position: int64(position), timeline: int64(timeline),
			}
		} else if name, ok := strings.CutPrefix(key, setAsideKeys); ok {
			state.setAside = append(state.setAside, name)
		}
	}
	state.stalled = state.leader != "" && string(values[stalledKey]) == strings.TrimPrefix(state.leader, restartPrefix)
	sync := jsonFields(values["sync"])
	if names, ok := sync["sync_standby"].(string); ok && sync["leader"] == state.leader {
		state.syncStandbys = strings.Split(names, ",")
	}
	config := jsonFields(values["config"])
	state.configured = len(values["config"]) > 0
	state.strictSync = isOn(config["synchronous_mode"]) && isOn(config["synchronous_mode_strict"])
	state.paused = isOn(config["pause"])
	state.relaxed = isOn(config[relaxedField])
	return state
}

// jsonFields decodes a JSON object; anything else has no fields.
func jsonFields(data []byte) map[string]any {
	var fields map[string]any
	if json.Unmarshal(data, &fields) != nil {
		return nil
	}
	return fields
}

// isOn reads a boolean in the spellings that Patroni accepts.
func isOn(value any) bool {
	return slices.Contains([]string{"on", "true", "yes", "1"}, strings.ToLower(fmt.Sprint(value)))
}
