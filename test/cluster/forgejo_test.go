//go:build cluster

package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

const forgeURL = "https://git.example.org"

// gitClient pushes numbered branches to one repository, each with a commit of its own.
type gitClient struct {
	h      *hosting
	dir    string
	remote string
}

// git runs git with a site's network, and that site's node as the forge's address.
func (g *gitClient) git(ctx context.Context, s string, args ...string) (string, error) {
	options := []string{"-c", "http.curloptResolve=git.example.org:443:127.0.0.1", "-c", "gc.auto=0"}
	options = append(options, "-c", "http.sslCAInfo="+g.h.w.TrustFile())
	cmd := g.h.machines[s].host.Command(ctx, "git", slices.Concat(options, args)...)
	cmd.Dir = g.dir
	output, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", args[0], err, output)
	}
	return string(output), nil
}

func (g *gitClient) push(ctx context.Context, s string, number int) error {
	branch := "refs/heads/" + strconv.Itoa(number)
	commit := exec.CommandContext(ctx, "git", "-C", g.dir, "fast-import", "--quiet")
	commit.Stdin = strings.NewReader(fmt.Sprintf("commit %s\ncommitter Carol <carol@example.net> 0 +0000\ndata 0\n"+
		"M 644 inline number\ndata <<END\n%d\nEND\n", branch, number))
	if output, err := commit.CombinedOutput(); err != nil {
		return fmt.Errorf("commit: %w: %s", err, output)
	}
	_, err := g.git(ctx, s, "push", "--quiet", g.remote, branch)
	return err
}

// checkBranches clones the repository, which verifies its objects, and wants the branches with the numbers in it.
func (g *gitClient) checkBranches(t *testing.T, s string, numbers []int) {
	t.Helper()
	clone := t.TempDir()
	_, err := g.git(t.Context(), s, "-c", "transfer.fsckObjects=true", "clone", "--quiet", "--mirror", g.remote, clone)
	must(t, err)
	branches, err := g.git(t.Context(), s, "-C", clone, "branch", "--format=%(refname:short)")
	must(t, err)
	for _, number := range numbers {
		if !slices.Contains(strings.Fields(branches), strconv.Itoa(number)) {
			t.Errorf("push %d was acknowledged, and is missing", number)
		}
	}
}

// forgeHostKey returns the key of the SSH server that a site's TCP route leads to.
func (h *hosting) forgeHostKey(site string) string {
	h.t.Helper()
	var key string
	h.w.Await("the forge answers over SSH", func() (err error) {
		key, err = h.machines[site].try("ssh-keyscan -t rsa -p 2223 127.0.0.1 2>/dev/null", "")
		if err == nil && key == "" {
			return errors.New("no host key")
		}
		return err
	})
	return key
}

// installForge installs Forgejo's recipe with Gitea, of which that is a fork: no registry has Forgejo. A member logs in
// by single sign-on and pushes. Each acknowledged push can be cloned, the SSH host key stays, and so does her session.
func (h *hosting) installForge() *installedApp {
	t, m := h.t, h.machines["nantes"]
	t.Helper()
	m.importImage("gitea", "localhost/gitea:1", "true", "GITEA_WORK_DIR=/var/lib/gitea", "HOME=/var/lib/gitea/git",
		"GITEA_CUSTOM=/var/lib/gitea/custom", "GITEA_APP_INI=/var/lib/gitea/custom/conf/app.ini")
	m.typeLine("grange app install forgejo --host git.example.org --image localhost/gitea:1", "")
	h.awaitPage(forgeURL + "/api/healthz")
	browser := h.newWebVisitor("lyon")
	browser.logIn(t, forgeURL+"/user/oauth2/login")
	printed := strings.Fields(h.holderOf("forgejo").run("podman exec grange-forgejo.forgejo gitea admin user "+
		"generate-access-token --username "+appMember+" --scopes all --raw", ""))
	token := printed[len(printed)-1]
	_, err := browser.send(t.Context(), http.MethodPost, forgeURL+"/api/v1/user/repos",
		http.Header{"Authorization": {"token " + token}, "Content-Type": {"application/json"}},
		`{"name":"minutes","private":true}`)
	must(t, err)
	git := &gitClient{
		h: h, dir: t.TempDir(), remote: fmt.Sprintf("https://%s:%s@git.example.org/%[1]s/minutes.git", appMember, token),
	}
	_, err = git.git(t.Context(), "lyon", "init", "--bare")
	must(t, err)
	hostKey := h.forgeHostKey("lyon")
	check := func(site string, numbers []int) {
		git.checkBranches(t, site, numbers)
		if key := h.forgeHostKey(site); key != hostKey {
			t.Errorf("the SSH host key is %s, and was %s", key, hostKey)
		}
		// The repository is private: a browser that has lost its session gets 404.
		visitor := h.newWebVisitor(site)
		visitor.client.Jar = browser.client.Jar
		_, err := visitor.send(t.Context(), http.MethodGet, forgeURL+"/"+appMember+"/minutes", nil, "")
		must(t, err)
	}
	return &installedApp{name: "forgejo", interval: 6 * time.Second, write: git.push, check: check}
}
