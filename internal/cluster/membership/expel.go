package membership

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
)

// ErrExpelled reports a node that was taken out of the cluster. Its key opens nothing any more, for ever.
var ErrExpelled = errors.New("the node was expelled from this cluster, which is for ever: to have the machine back, " +
	"start it with an empty data directory and a new token")

// expelledPrefix begins the names of settings that are expelled nodes; the id follows. They are never deleted.
const expelledPrefix = "expelled/"

// expulsion is the value of such a setting.
type expulsion struct {
	At   time.Time `json:"at"`
	Name string    `json:"name,omitempty"`
}

// Expel shuts a node out at once, whatever it holds or votes for: as soon as the catalog says so, no other node has a
// connection with it. It counts as lost from then on. Expelling it again changes nothing.
func Expel(ctx context.Context, c *catalog.Client, n id.Node, name string) error {
	value, err := json.Marshal(expulsion{At: time.Now().Truncate(time.Second).UTC(), Name: name})
	if err != nil {
		return err
	}
	_, err = c.SetSetting(ctx, catalog.SettingChange{
		Name: expelledPrefix + n.String(), Value: value,
		Expected: new(uint64(0)),
	})
	if errors.Is(err, catalog.ErrConflict) {
		return nil
	}
	return err
}

// isExpelled asks a state of the catalog.
func isExpelled(v catalog.View, n id.Node) (bool, error) {
	_, err := v.Setting(expelledPrefix + n.String())
	if errors.Is(err, catalog.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// expelled are all nodes that were expelled.
func expelled(v catalog.View) (map[id.Node]bool, error) {
	out := map[id.Node]bool{}
	err := v.EachSetting(expelledPrefix, func(s catalog.Setting) error {
		n, err := id.ParseNode(strings.TrimPrefix(s.Name, expelledPrefix))
		if err != nil {
			return fmt.Errorf("setting %q: %w", s.Name, err)
		}
		out[n] = true
		return nil
	})
	return out, err
}
