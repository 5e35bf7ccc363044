package shell

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"net/http"
	"path"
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
		raw, err := assetFiles.ReadFile("assets/" + file.Name())
		if err != nil {
			panic(err)
		}
		sum, kind := sha256.Sum256(raw), path.Ext(file.Name())
		name := strings.TrimSuffix(file.Name(), kind) + "." + hex.EncodeToString(sum[:6]) + kind
		a.content[name], a.hashed[file.Name()] = raw, name
	}
	return a
}

// path is where a page finds a file.
func (a *assets) path(name string) string {
	hashed, ok := a.hashed[name]
	if !ok {
		panic("console: there is no file " + name)
	}
	return assetsPath + hashed
}

// kinds of files, which the system may know otherwise, or not at all.
var kinds = map[string]string{
	".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml",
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
	h.Set("Cache-Control", "public, max-age=31536000, immutable")
	h.Set("Content-Type", kinds[path.Ext(name)])
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(raw))
}
