package recipe

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"grange/internal/netx/route"
)

var (
	plainName    = regexp.MustCompile(`^[a-z][a-z0-9_]{0,31}$`)
	variableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_.]{0,99}$`)
	hostSuffix   = regexp.MustCompile(`^(-[a-z0-9]{1,20})?$`)
	localeName   = regexp.MustCompile(`^[A-Za-z0-9_.@-]{0,40}$`)
	// plainPath has none of the characters that separate the options of a mount.
	plainPath = regexp.MustCompile(`^(/[A-Za-z0-9_.@+-]+)+$`)
	// imageName excludes Podman's other transports, such as oci-archive:/path, which read the host's files.
	imageName = regexp.MustCompile(`^(localhost|[a-z0-9-]+(\.[a-z0-9-]+)+)(:\d{1,5})?(/[a-z0-9][a-z0-9._-]*)+` +
		`(:\w[\w.-]{0,127}|@sha256:[0-9a-f]{64})?$`)
)

// CheckImage checks the name of an image.
func CheckImage(name string) error {
	if len(name) > 255 || !imageName.MatchString(name) {
		return fmt.Errorf("%.80q is not the full name of an image, such as docker.io/library/nginx:1.28 or "+
			"localhost/wiki:2", name)
	}
	return nil
}

// checker keeps the first mistake that it finds.
type checker struct {
	lines keyLines
	first *Error
}

func (c *checker) require(ok bool, key, format string, args ...any) {
	if !ok && c.first == nil {
		c.first = &Error{c.lines.find(key).key, fmt.Sprintf(format, args...)}
	}
}

func (c *checker) checkRecipe(r *Recipe) {
	c.require(r.Title != "" && isLine(r.Title, 60), "title", "title must be one line of 1 to 60 characters")
	c.require(isLine(r.Untried, 200), "untried", "untried must be one line of up to 200 characters")
	c.checkURLPath("start_page", cmp.Or(r.StartPage, "/"))
	c.checkLimits(r)
	c.require(len(r.Secrets) <= maxSecrets, "secrets", "a recipe has at most %d secrets", maxSecrets)
	for _, name := range r.Secrets {
		c.checkName("secrets", name)
	}
	if d := r.Directory; d != nil {
		c.checkPath("directory.path", d.Path)
		c.require(slices.Contains([]string{"", SyncOnFsync, SyncOnClose, SyncAlways}, d.Sync), "directory.sync",
			`sync must be "fsync", "close" or "always"`)
	}
	if r.Database != nil {
		c.require(localeName.MatchString(r.Database.Locale), "database.locale", "that is not the name of a locale")
	}
	if r.Login != nil {
		c.checkURLPath("login.redirect", r.Login.Redirect)
		c.checkURLPath("login.backchannel_logout", cmp.Or(r.Login.BackchannelLogout, "/"))
	}
	c.checkRoutes(r)
	c.checkPorts(r)
	c.require(len(r.Containers) > 0, "container", "a recipe needs a [[container]]")
	c.require(len(r.Containers) <= maxContainers, fmt.Sprint("container.", maxContainers),
		"a recipe has at most %d containers", maxContainers)
	for i := range r.Containers {
		c.checkContainer(r, i)
	}
	c.checkTemplates(r)
}

func isLine(text string, limit int) bool {
	return len([]rune(text)) <= limit && !strings.ContainsFunc(text, unicode.IsControl)
}

func (c *checker) checkLimits(r *Recipe) {
	c.require(r.MemoryMiB >= minMemoryMiB && r.MemoryMiB <= maxMemoryMiB, "memory_mib",
		"a recipe needs memory_mib, from %d to %d", minMemoryMiB, maxMemoryMiB)
	var err error
	r.startTimeout, err = time.ParseDuration(cmp.Or(r.StartTimeout, defaultStartTimeout.String()))
	c.require(err == nil && r.startTimeout >= time.Second && r.startTimeout <= 24*time.Hour, "start_timeout",
		`start_timeout must be a duration from 1s to 24h, such as "10m"`)
}

func (c *checker) checkName(key, name string) {
	c.require(plainName.MatchString(name), key, "the name %.40q must be 1 to 32 lower-case letters, digits and _", name)
}

func (c *checker) checkPath(key, text string) {
	c.require(plainPath.MatchString(text) && path.Clean(text) == text, key,
		"%.60q must be an absolute path in the container, of letters, digits and . _ @ + -", text)
}

func (c *checker) checkURLPath(key, text string) {
	_, err := url.ParseRequestURI(text)
	c.require(err == nil && strings.HasPrefix(text, "/") && !strings.ContainsAny(text, " #"), key,
		"%.60q must be the path of a URL, such as /login", text)
}

func (c *checker) checkPort(key string, port int) {
	c.require(port >= 1 && port <= 65535, key, "a port from 1 to 65535 is needed here")
}

func (c *checker) checkRoutes(r *Recipe) {
	c.require(len(r.Routes) > 0, "route", "a recipe needs a [[route]]")
	var names []string
	for i, one := range r.Routes {
		key := fmt.Sprint("route.", i)
		c.require(hostSuffix.MatchString(one.HostSuffix), key+".host_suffix", `host_suffix must look like "-sandbox"`)
		c.checkPort(key+".port", one.Port)
		host, prefix, err := route.ParseName(one.Host(sampleHost) + one.Path)
		c.require(err == nil && (one.Path == "" || one.Path[0] == '/'), key+".path",
			"%.60q cannot be the path of a route", one.Path)
		c.require(!slices.Contains(names, host+prefix), key, "an earlier route has the same host and path")
		names = append(names, host+prefix)
		c.require(len(one.Login) <= route.LoginMax, key+".login", "name at most %d groups", route.LoginMax)
	}
}

func (c *checker) checkPorts(r *Recipe) {
	for i, port := range r.Ports {
		key := fmt.Sprint("port.", i)
		c.require(port.Number >= 1024 && port.Number <= 65535, key+".number", "a public port must be from 1024 to 65535")
		c.require(port.Protocol == "tcp" || port.Protocol == "udp", key+".protocol", `protocol must be "tcp" or "udp"`)
		c.require(!slices.Contains(r.Ports[:i], port), key, "this port is named twice")
	}
	c.require(len(r.Probes) > 0, "probe", "a recipe needs a [[probe]]")
	for i, probe := range r.Probes {
		key := fmt.Sprint("probe.", i)
		c.checkPort(key+".port", probe.Port)
		c.require(strings.HasPrefix(probe.Path, "/"), key+".path", "a probe needs a path that begins with /")
		c.require(probe.Status == 0 || probe.Status >= 200 && probe.Status < 500, key+".status",
			"status must be from 200 to 499")
	}
	c.require(len(r.TCPPorts()) <= MaxPorts, "route.0", "routes, ports and probes may name %d ports at most", MaxPorts)
}

func (c *checker) checkContainer(r *Recipe, index int) {
	container := r.Containers[index]
	key := fmt.Sprint("container.", index)
	c.checkName(key+".name", container.Name)
	c.require(!slices.ContainsFunc(r.Containers[:index], func(o Container) bool { return o.Name == container.Name }),
		key+".name", "an earlier container has this name")
	err := CheckImage(container.Image)
	c.require(err == nil, key+".image", "%v", err)
	c.require(container.User != nil && *container.User >= 0 && *container.User <= maxUser, key+".user",
		"a container needs the number of its user, from 0 to %d", maxUser)
	for _, mount := range container.Tmpfs {
		c.checkPath(key+".tmpfs", mount)
	}
	for _, name := range slices.Sorted(maps.Keys(container.Env)) {
		c.require(variableName.MatchString(name), key+".env."+name, "%.40q is not the name of a variable", name)
	}
	for i, file := range container.Files {
		fileKey := fmt.Sprint(key, ".file.", i, ".path")
		c.checkPath(fileKey, file.Path)
		c.require(!slices.ContainsFunc(container.Files[:i], func(o File) bool { return o.Path == file.Path }), fileKey,
			"an earlier file has this path")
		c.require(index > 0 || r.Directory == nil || !strings.HasPrefix(file.Path+"/", r.Directory.Path+"/"), fileKey,
			"a file cannot be inside the replicated directory")
	}
}

// checkTemplates fills them in with each set of values that an installation can have.
func (c *checker) checkTemplates(r *Recipe) {
	for _, hasMail := range []bool{false, r.Mail} {
		_, failure := r.render(sampleValues(r, hasMail))
		if failure != nil && c.first == nil {
			c.first = &Error{c.lines.find(failure.key).value + failure.line - 1, failure.message}
		}
	}
}
