package shell

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
)

//go:embed assets
var assetFiles embed.FS

const assetsPath = "/assets/"

// assets are the files that pages load. Their names change with their content, so browsers may keep them for ever.
type assets struct {
	content map[string][]byte // by the name with the hash
	hashed  map[string]string // the name with the hash, by the one without
}

func readAssets() *assets {
	a := &assets{map[string][]byte{}, map[string]string{}}
	files, err := assetFiles.ReadDir("assets")
	if err != nil {
		panic(err) // they are in the program
	}
	for _, file := range files {
		a.add(file.Name(), nil)
	}
	return a
}

// assetReference finds where a module or a style sheet names another asset: "./name.js".
var assetReference = regexp.MustCompile(`"\./[\w.-]+\.\w+"`)

// add reads a file and all that it refers to, and returns its hashed name, or false if there is no such file.
// References are rewritten before the file is hashed, so a change renames all files that depend on it. importers are
// the files that wait for this one.
func (a *assets) add(name string, importers []string) (hashed string, ok bool) {
	if known, ok := a.hashed[name]; ok {
		return known, true
	}
	if slices.Contains(importers, name) {
		panic("console: assets import each other: " + strings.Join(importers, ", "))
	}
	raw, err := assetFiles.ReadFile("assets/" + name)
	if err != nil {
		return "", false
	}
	kind := path.Ext(name)
	if kind == ".js" || kind == ".css" {
		raw = assetReference.ReplaceAllFunc(raw, func(quoted []byte) []byte {
			if other, ok := a.add(path.Base(strings.Trim(string(quoted), `"`)), append(importers, name)); ok {
				return []byte(`"./` + other + `"`)
			}
			return quoted
		})
	}
	sum := sha256.Sum256(raw)
	hashed = strings.TrimSuffix(name, kind) + "." + hex.EncodeToString(sum[:6]) + kind
	a.content[hashed] = raw
	a.hashed[name] = hashed
	return hashed, true
}

// path is where a page finds a file.
func (a *assets) path(name string) string {
	hashed, ok := a.hashed[name]
	if !ok {
		panic("console: there is no file " + name)
	}
	return assetsPath + hashed
}

// AssetPath returns the path under which an asset is served.
func (c *Request) AssetPath(name string) string { return c.server.assets.path(name) }

// SendAsset answers with an asset that needs a fixed address, and that browsers therefore must not keep.
func (c *Request) SendAsset(name string) error {
	a := c.server.assets
	return c.Send(kinds[path.Ext(name)], a.content[a.hashed[name]])
}

// kinds of files, which the system may know otherwise, or not at all.
var kinds = map[string]string{
	".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml",
	".png": "image/png", ".woff2": "font/woff2", ".wasm": "application/wasm", ".txt": "text/plain; charset=utf-8",
	".gz": "application/gzip", ".pfb": "application/octet-stream",
}

// decoderPolicy is the content security policy of heic-worker.js, the one script that may compile WebAssembly.
const decoderPolicy = "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; connect-src 'self'"

// describePDFViewerAsset lets the PDF viewer's frame, which has no origin, load an asset. PDF.js is stored compressed
// and sent so, since every browser that can run it accepts gzip.
func describePDFViewerAsset(h http.Header, hashedName string) {
	h.Set("Access-Control-Allow-Origin", "*")
	if withHash, ok := strings.CutSuffix(hashedName, ".gz"); ok {
		h.Set("Content-Encoding", "gzip")
		h.Set("Content-Type", kinds[path.Ext(strings.TrimSuffix(withHash, path.Ext(withHash)))])
	}
}

// ServeHTTP implements http.Handler.
func (a *assets) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, assetsPath)
	raw, ok := a.content[name]
	if !ok {
		http.NotFound(w, r)
		return
	}
	h := w.Header()
	securityHeaders(h)
	if name == a.hashed["heic-worker.js"] {
		h.Set("Content-Security-Policy", decoderPolicy)
	}
	h.Set("Cache-Control", "public, max-age=31536000, immutable")
	h.Set("Content-Type", kinds[path.Ext(name)])
	if strings.HasPrefix(name, "pdf") {
		describePDFViewerAsset(h, name)
	}
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(raw))
}
