//go:build cluster

package cluster

import (
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
)

// startRegistry runs Debian's image registry as registry.example.net.
func (h *hosting) startRegistry() {
	h.t.Helper()
	program, err := filepath.Abs("../../.tools/registry/usr/bin/docker-registry")
	must(h.t, err)
	server := h.w.AddServer("images")
	const config = "version: 0.1\nstorage: {filesystem: {rootdirectory: images}}\n" +
		"http: {addr: '127.0.0.1:5000', relativeurls: true}\n"
	must(h.t, os.WriteFile(server.Dir+"/registry.yml", []byte(config), 0o600))
	server.Start("registry", server.Command(h.t.Context(), program, "serve", "registry.yml"))
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: "127.0.0.1:5000"})
	proxy.Transport = &http.Transport{DialContext: server.Dial}
	server.ServeHTTPS("registry.example.net", proxy)
}

// adoptWithImageFromRegistry takes over a database and a directory that were made by hand. The image comes from a
// registry, in a list of manifests, whose tag then moves on.
func (h *appHosting) adoptWithImageFromRegistry() {
	t, m := h.t, h.machines["lyon"]
	const image = "registry.example.net/club/book:1"
	h.startRegistry()
	m.run("podman manifest create list; podman manifest add list containers-storage:localhost/guestbook:1", "")
	m.repeatLine("podman manifest push --quiet --all --digestfile digest list docker://" + image)
	digest := strings.TrimSpace(m.run("cat digest", ""))
	m.run(`url=$(grange postgres add-database main older)
		grange postgres exec main -- psql "$url" -c 'CREATE TABLE entries AS SELECT 42 AS number'
		grange run older --user postgres --dir /mnt/older -- touch /mnt/older/42`, "")

	install := "grange app install ./guestbook.toml --name older --host older.example.org --image web=" + image +
		" --image sidecar=" + image
	m.refuses(install, "", "adopt")
	m.refuses(strings.ReplaceAll(install, "book:1", "none:1")+" --adopt", "",
		`failed at the step "image": .*manifest unknown`)
	m.typeLine(install+" --adopt", "")
	h.holderOf("older")
	for _, kind := range []string{"rows", "files", "43"} { // it can write, too
		address := "https://older.example.org/cgi-bin/book?" + kind
		h.awaitPage(address)
		page, err := h.newWebVisitor("lille").send(t.Context(), http.MethodGet, address, nil, "")
		must(t, err)
		if kind != "43" {
			wantIn(t, page.body, `\A42\n\z`)
		}
	}
	wantIn(t, m.run("grange app status older", ""), digest)

	m.importImage("guestbook", "localhost/moved:1", "touch broken")
	m.run("podman push --quiet localhost/moved:1 docker://"+image, "")
	late := h.machines["nantes"]
	late.typeLine("grange app disable", "")
	if out := late.run("podman images", ""); strings.Contains(out, "grange-app") || strings.Contains(out, "club/book") {
		t.Errorf("images are left:\n%s", out)
	}
	late.typeLine("grange app enable", "")
	h.holderOf("older")
	m.typeLine("grange lease handover older --zone nantes", "")
	h.awaitPage("https://older.example.org/cgi-bin/book?count")
	m.typeLine("grange app remove older --delete-data --confirm older", "")
	m.repeatLine("grange app status older 2>&1 | grep -q 'no application'")
}
