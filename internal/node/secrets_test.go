package node

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"grange/internal/admin"
	"grange/internal/node/datadir"
)

func keyFile(t *testing.T, keys ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "keys")
	var text strings.Builder
	for _, k := range keys {
		text.WriteString(base64.StdEncoding.EncodeToString([]byte(k)) + "\n")
	}
	must(t, os.WriteFile(path, []byte(text.String()), 0o600))
	return "GRANGE_ENCRYPTION_KEY_FILE=" + path
}

const (
	firstMaster  = "0123456789abcdef0123456789abcdef"
	secondMaster = "fedcba9876543210fedcba9876543210"
)

// A stolen disk tells no secret: not of keys, not of webhooks, not of the node itself.
func TestADiskHoldsNoSecretInTheClear(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	l := settings(t, dir, keyFile(t, firstMaster))
	r := start(t, l)
	api := r.client(t, l)
	key, err := api.CreateKey(t.Context(), admin.NewKey{Name: "laptop"})
	must(t, err)
	hook, err := api.SetWebhook(t.Context(), "hook", admin.NewWebhook{
		URL:    "http://127.0.0.1:9/path-with-a-token",
		Secret: "new", Accounts: []string{"*"},
	})
	must(t, err)
	if status, body := r.do(t, http.MethodPut, "/first/letter", strings.NewReader("dear diary")); status != http.StatusOK {
		t.Fatalf("put: %d %s", status, body)
	}
	must(t, r.stop())
	for what, secret := range map[string]string{
		"the secret of the first key": testSecret, "the secret of a key": key.Secret, "the secret of a webhook": hook.Secret,
		"the address of a webhook": "path-with-a-token", "a letter": "dear diary", "the node's key": datadir.PlainKey,
	} {
		if secret == "" {
			t.Errorf("%s is not known", what)
		} else if where := fileWith(t, dir, secret); where != "" {
			t.Errorf("%s is in %s", what, where)
		}
	}
}

// Encryption is switched on later, and its key is changed: secrets follow, and clients notice nothing.
func TestSecretsThatWereInTheClearAreSealedAndFollowTheKey(t *testing.T) {
	dir := t.TempDir()
	r := start(t, settings(t, dir))
	if status, _ := r.do(t, http.MethodPut, "/first/object", strings.NewReader("x")); status != http.StatusOK {
		t.Fatalf("put: %d", status)
	}
	must(t, r.stop())
	if fileWith(t, dir, testSecret) == "" {
		t.Error("without a key file the secret is not in the clear: this test shows nothing")
	}
	for _, keys := range [][]string{{firstMaster}, {secondMaster, firstMaster}, {secondMaster}} {
		l := settings(t, dir, keyFile(t, keys...))
		r := start(t, l)
		api := r.client(t, l)
		sealing := func() admin.Worker {
			workers, err := api.Workers(t.Context())
			must(t, err)
			return workers[slices.IndexFunc(workers, func(w admin.Worker) bool { return w.Name == "secrets" })]
		}
		before := sealing()
		_, err := api.TellWorker(t.Context(), "secrets", admin.RunWorker)
		must(t, err)
		eventually(t, "the secrets are not sealed", func() string {
			if now := sealing(); now.Steps <= before.Steps || now.Failures > 0 {
				return fmt.Sprintf("%+v", now)
			}
			return ""
		})
		if status, body := r.do(t, http.MethodGet, "/first/object", nil); status != http.StatusOK {
			t.Errorf("with %d keys: %d %s", len(keys), status, body)
		}
		must(t, r.stop())
	}
	if err := refused(t, settings(t, dir)); !strings.Contains(err.Error(), "encryption_key_file") {
		t.Errorf("without its key file the node says %v", err)
	}
}

func TestDirectoriesWithDataAreClosedToOtherUsers(t *testing.T) {
	dir := t.TempDir()
	l := settings(t, dir)
	must(t, start(t, l).stop())
	for _, name := range []string{"", datadir.MetaName, datadir.BlocksName} {
		must(t, os.Chmod(filepath.Join(dir, name), 0o755))
	}
	must(t, start(t, l).stop())
	for _, name := range []string{"", datadir.MetaName, datadir.BlocksName} {
		info, err := os.Stat(filepath.Join(dir, name))
		must(t, err)
		if info.Mode().Perm() != 0o700 {
			t.Errorf("%q has the mode %v", name, info.Mode())
		}
	}
}
