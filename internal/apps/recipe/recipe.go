// Package recipe reads the TOML files that describe an application to "grange app", and fills in their templates.
//
// A recipe cannot ask for privileges, host paths or the host's network: the format has no key for them.
// docs/apps/recipes.md describes it.
package recipe

import (
	"embed"
	"path"
	"slices"
	"strings"
	"time"
)

// The limits of a recipe.
const (
	MaxBytes = 12 << 10
	// MaxPorts is how many different TCP ports the routes and probes of a recipe may name.
	MaxPorts = 10

	maxContainers = 8
	maxSecrets    = 8
	maxUser       = 65535
	minMemoryMiB  = 16
	maxMemoryMiB  = 1 << 20

	defaultStartTimeout = 5 * time.Minute
)

// The values of Directory.Sync.
const (
	SyncOnFsync = "fsync"
	SyncOnClose = "close"
	SyncAlways  = "always"
)

// Recipe is a checked recipe. Make it with [Parse].
type Recipe struct {
	Title string `toml:"title"`
	// Untried says what of the recipe has never been run.
	Untried string `toml:"untried"`
	// StartPage is the path to which the tile on the members' home page leads.
	StartPage string `toml:"start_page"`
	// MemoryMiB is the limit for all containers together.
	MemoryMiB    int      `toml:"memory_mib"`
	StartTimeout string   `toml:"start_timeout"`
	Secrets      []string `toml:"secrets"`
	Mail         bool     `toml:"mail"`

	Directory  *Directory  `toml:"directory"`
	Database   *Database   `toml:"database"`
	Login      *Login      `toml:"login"`
	Routes     []Route     `toml:"route"`
	Ports      []Port      `toml:"port"`
	Probes     []Probe     `toml:"probe"`
	Containers []Container `toml:"container"`

	startTimeout time.Duration
}

// Directory is the replicated directory, which the first container gets.
type Directory struct {
	Path string `toml:"path"`
	Sync string `toml:"sync"`
}

// Database is a PostgreSQL database.
type Database struct {
	Locale string `toml:"locale"`
}

// Login is an OIDC client. Its addresses are paths on the application's host.
type Login struct {
	Redirect          string `toml:"redirect"`
	BackchannelLogout string `toml:"backchannel_logout"`
}

// Route is an HTTP route to a port of the containers.
type Route struct {
	// HostSuffix is appended to the first label of the application's host.
	HostSuffix string   `toml:"host_suffix"`
	Path       string   `toml:"path"`
	Port       int      `toml:"port"`
	Login      []string `toml:"login"`
}

// Port is a public port, with the same number inside the containers. TCP is routed from every node, and UDP reaches
// the holder's machine only.
type Port struct {
	Number   int    `toml:"number"`
	Protocol string `toml:"protocol"`
}

// Probe is an HTTP request that a working application answers.
type Probe struct {
	Port int    `toml:"port"`
	Path string `toml:"path"`
	// Status is the expected status; 0 accepts any below 400.
	Status int `toml:"status"`
}

// Container is one program. All containers of a recipe share one network.
type Container struct {
	Name  string `toml:"name"`
	Image string `toml:"image"`
	User  *int   `toml:"user"`
	// Script replaces the image's entry point, and is run by its /bin/sh.
	Script string            `toml:"script"`
	Tmpfs  []string          `toml:"tmpfs"`
	Env    map[string]string `toml:"env"`
	Files  []File            `toml:"file"`
}

// File is a read-only file in a container.
type File struct {
	Path    string `toml:"path"`
	Content string `toml:"content"`
}

// StartLimit is how long the application may take to pass its probes after a start.
func (r *Recipe) StartLimit() time.Duration { return r.startTimeout }

// TCPPorts lists the ports inside the containers that routes and probes need, each once.
func (r *Recipe) TCPPorts() (ports []int) {
	add := func(port int) {
		if !slices.Contains(ports, port) {
			ports = append(ports, port)
		}
	}
	for _, route := range r.Routes {
		add(route.Port)
	}
	for _, port := range r.Ports {
		if port.Protocol == "tcp" {
			add(port.Number)
		}
	}
	for _, probe := range r.Probes {
		add(probe.Port)
	}
	return ports
}

// Host returns the host name of the route, for an application at host.
func (r Route) Host(host string) string { return withSuffix(host, r.HostSuffix) }

func withSuffix(host, suffix string) string { return strings.Replace(host, ".", suffix+".", 1) }

//go:embed recipes/*.toml
var shipped embed.FS

// Names lists the recipes that come with Grange.
func Names() (names []string) {
	entries, _ := shipped.ReadDir("recipes") // it is embedded
	for _, entry := range entries {
		names = append(names, strings.TrimSuffix(entry.Name(), ".toml"))
	}
	return names
}

// Shipped returns the text of a recipe that comes with Grange.
func Shipped(name string) (text string, found bool) {
	if !slices.Contains(Names(), name) {
		return "", false
	}
	content, _ := shipped.ReadFile(path.Join("recipes", name+".toml")) // it is listed
	return string(content), true
}
