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

const forgeURL = "http://git.example.org"

// gitClient pushes numbered branches to one repository, each with a commit of its own.
type gitClient struct {
	dir    string
	remote string
}

// git runs git with a site's network, and that site's node as the forge's address.
func (g *gitClient) git(ctx context.Context, s *appSite, args ...string) (string, error) {
	options := []string{"-c", "http.curloptResolve=git.example.org:80:127.0.0.1", "-c", "gc.auto=0"}
	cmd := s.Command(ctx, nil, "git", slices.Concat(options, args)...)
	cmd.Dir = g.dir
	output, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", args[0], err, output)
	}
	return string(output), nil
}

func (g *gitClient) push(ctx context.Context, s *appSite, number int) error {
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
func (g *gitClient) checkBranches(t *testing.T, s *appSite, numbers []int) {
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
func forgeHostKey(t *testing.T, s *appSite) string {
	t.Helper()
	var key string
	soon(t, "the forge answers over SSH", func() (err error) {
		key, err = s.run(nil, "ssh-keyscan", "-t", "rsa", "-p", "2222", "127.0.0.1")
		if err == nil && key == "" {
			return errors.New("no host key")
		}
		return err
	})
	return key
}

// startForge sets Gitea up as docs/apps/forgejo.md says. No registry has Forgejo, which is a fork of Gitea.
func startForge(c *appCluster) (a *documentedApp, forgeCommand []string) {
	t := c.t
	t.Helper()
	secret := func(kind string) string {
		output, err := c.sites[0].run(nil, c.tool("gitea/bin/gitea"), "generate", "secret", kind)
		must(t, err)
		return output
	}
	a = newDocumentedApp(c, "forgejo", "bin/forgejo", "bin/gitea", "RUN_USER = git", "RUN_USER = nobody",
		"FIRST_SECRET", secret("SECRET_KEY"), "SECOND_SECRET", secret("INTERNAL_TOKEN"),
		"THIRD_SECRET", secret("JWT_SECRET"))
	const config = "/etc/forgejo/app.ini"
	a.install(config, a.fileText(config))
	a.install("/var/lib/forgejo/", "")
	a.runCommands("route add")
	began := time.Now()
	a.start(c.tool("gitea"))
	a.awaitPage(forgeURL + "/api/healthz")
	t.Logf("the first start took %.0f s", time.Since(began).Seconds())
	return a, []string{a.root + "/opt/forgejo/bin/gitea", "--config", a.root + config}
}

// A member logs in by single sign-on, and pushes through all sites, while the forge's site is killed, cut off and
// paused in turn. Every acknowledged push can be cloned, the SSH host key stays, and the browser stays logged in.
func TestForgeKeepsEveryPushWhenItsSiteIsLost(t *testing.T) {
	longFormOnly(t, "needs Gitea")
	c := startAppCluster(t, webAppFlags...)
	a, forge := startForge(c)
	a.runBesideProgram("sh", "-c", strings.Replace(a.loginRecipe(), "forgejo", strings.Join(forge, " "), 1))
	// A source of logins that is added from the command line is read at the next start.
	c.sites[0].grange("lease", "handover", a.name)
	a.awaitPage(forgeURL + "/api/healthz")
	browser := newWebVisitor(t, c.sites[0])
	browser.logIn(t, forgeURL+"/user/oauth2/login")

	token := a.runBesideProgram(append(forge, "admin", "user", "generate-access-token", "--username", appMember,
		"--scopes", "all", "--raw")...)
	_, err := browser.send(t.Context(), http.MethodPost, forgeURL+"/api/v1/user/repos",
		http.Header{"Authorization": {"token " + token}, "Content-Type": {"application/json"}},
		`{"name":"minutes","private":true}`)
	must(t, err)
	git := &gitClient{
		dir:    t.TempDir(),
		remote: fmt.Sprintf("http://%s:%s@git.example.org/%[1]s/minutes.git", appMember, token),
	}
	_, err = git.git(t.Context(), c.sites[0], "init", "--bare")
	must(t, err)

	hostKey := forgeHostKey(t, c.sites[0])
	clients := a.startClients(3*time.Second, git.push)
	clients.loseHolderInTurn(a.holder, func(survivor *appSite) {
		git.checkBranches(t, survivor, clients.acknowledged())
		if key := forgeHostKey(t, survivor); key != hostKey {
			t.Errorf("the SSH host key is %s, and was %s", key, hostKey)
		}
	})
	// The repository is private: a browser that has lost its session gets 404.
	_, err = browser.send(t.Context(), http.MethodGet, forgeURL+"/"+appMember+"/minutes", nil, "")
	must(t, err)
}
