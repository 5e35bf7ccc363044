package admin

import "time"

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
