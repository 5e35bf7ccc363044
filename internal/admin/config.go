package admin

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"grange/internal/store/access"
)

// Configuration is the cluster-wide settings, and the restarts by which they take effect.
type Configuration interface {
	ClusterConfig(ctx context.Context) (ClusterConfig, error)
	ChangeConfig(ctx context.Context, ch ConfigChange) (ClusterConfig, error)
	RestartNode(ctx context.Context, node string) error
	ReplaceStore(ctx context.Context) error
}

// ClusterConfig is the settings that are stored for all nodes, and what each node makes of them.
type ClusterConfig struct {
	// Values are by the paths of the settings, such as "web.domain", in the form that flags take.
	Values map[string]string `json:"values"`
	// Nodes begins with the node that was asked.
	Nodes []NodeConfig `json:"nodes"`
}

// NodeConfig is one node's view of the settings that can be cluster-wide.
type NodeConfig struct {
	Node string `json:"node"`
	Name string `json:"name,omitempty"`
	// Error says why the node told nothing. The following fields are absent then.
	Error   string    `json:"error,omitempty"`
	Started time.Time `json:"started,omitzero"`
	// Serving reports that the node answers clients.
	Serving bool   `json:"serving,omitempty"`
	File    string `json:"file,omitempty"` // its settings file
	// Settings are the values that it would start with now, by path.
	Settings map[string]ConfigValue `json:"settings,omitempty"`
	// Restart lists the settings for which it still runs with another value.
	Restart []string `json:"restart,omitempty"`
	// Problem says why it cannot use the cluster's values or its own file.
	Problem string `json:"problem,omitempty"`
}

// ConfigValue is the value of a setting at one node.
type ConfigValue struct {
	Value  string `json:"value"`
	Origin string `json:"origin"` // "default", "cluster", "file", "environment" or "flag"
}

// ConfigChange is the body of PATCH /v1/config. All of it is stored, or nothing.
type ConfigChange struct {
	Set   map[string]string `json:"set,omitempty"`
	Unset []string          `json:"unset,omitempty"`
}

func (s *Server) configRoutes() []route {
	return []route{
		{
			method: "GET", path: "/v1/config", action: access.AdminReadSettings,
			summary: "Tell the cluster-wide settings, and what each node makes of them.", response: ClusterConfig{},
			handle: func(r *http.Request) (any, error) { return s.o.Config.ClusterConfig(r.Context()) },
		},
		{
			method: "PATCH", path: "/v1/config", action: access.AdminManageSettings,
			summary: "Set and unset cluster-wide settings.", request: ConfigChange{}, response: ClusterConfig{},
			handle: s.changeConfig,
		},
		{
			method: "POST", path: "/v1/nodes/{node}/restart", action: access.AdminManageNodes,
			summary: "Restart a node, unless it could not start with its settings.",
			handle: func(r *http.Request) (any, error) {
				return nil, s.o.Config.RestartNode(r.Context(), r.PathValue("node"))
			},
		},
		{
			method: "POST", path: "/v1/store/replace", action: access.AdminManageNodes,
			summary: "Set this node's store aside if it was never used, and restart to join the cluster of the setting join.",
			handle:  func(r *http.Request) (any, error) { return nil, s.o.Config.ReplaceStore(r.Context()) },
		},
	}
}

func (s *Server) changeConfig(r *http.Request) (any, error) {
	ch, err := body[ConfigChange](r)
	if err != nil {
		return nil, err
	}
	return s.o.Config.ChangeConfig(r.Context(), ch)
}

// ClusterConfig tells the cluster-wide settings. It works without a majority.
func (c *Client) ClusterConfig(ctx context.Context) (out ClusterConfig, err error) {
	return out, c.call(ctx, http.MethodGet, "/v1/config", nil, nil, &out)
}

// ChangeConfig sets and unsets cluster-wide settings.
func (c *Client) ChangeConfig(ctx context.Context, ch ConfigChange) (out ClusterConfig, err error) {
	return out, c.call(ctx, http.MethodPatch, "/v1/config", nil, ch, &out)
}

// RestartNode returns when the node begins to stop.
func (c *Client) RestartNode(ctx context.Context, node string) error {
	return c.call(ctx, http.MethodPost, "/v1/nodes/"+url.PathEscape(node)+"/restart", nil, nil, nil)
}

// ReplaceStore has a node that was never used join the cluster that its setting join names.
func (c *Client) ReplaceStore(ctx context.Context) error {
	return c.call(ctx, http.MethodPost, "/v1/store/replace", nil, nil, nil)
}
