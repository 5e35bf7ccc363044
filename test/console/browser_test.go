//go:build accept

package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// People join, log in and look after their accounts in a real browser: with a passkey in its device, and without any
// script. Each page that they see is held against the rules of accessibility. With CONSOLE_PICTURES, a directory,
// there are pictures of all pages afterwards, in three widths and two schemes of colours.
func TestMembersUseTheConsoleInABrowser(t *testing.T) {
	t.Parallel()
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "another program")
	}))
	t.Cleanup(other.Close)
	site := httptest.NewUnstartedServer(nil)
	pages, here, err := newConsole(site.Listener.Addr(), other.URL+"/callback")
	if err != nil {
		t.Fatal(err)
	}
	site.Config.Handler = pages
	site.Start()
	t.Cleanup(site.Close)
	browse(t, "browser.js", here)
}

// browse runs a script of this directory, and tells it where to begin.
func browse(t *testing.T, name string, here any) {
	t.Helper()
	told, err := json.Marshal(here)
	if err != nil {
		t.Fatal(err)
	}
	chromium, err := exec.LookPath("chromium-headless-shell")
	if err != nil {
		t.Fatalf("%v; run scripts/test-deps", err)
	}
	tools, err := filepath.Abs("../../.tools/accept")
	if err != nil {
		t.Fatal(err)
	}
	node := filepath.Join(tools, "bin", "node")
	script := exec.CommandContext(t.Context(), node, name, chromium, string(told), os.Getenv("CONSOLE_PICTURES"))
	script.Env = append(os.Environ(), "NODE_PATH="+filepath.Join(tools, "js", "node_modules"),
		"PATH="+filepath.Join(tools, "bin")+string(filepath.ListSeparator)+os.Getenv("PATH"))
	output, err := script.CombinedOutput()
	t.Logf("%s", output)
	if err != nil {
		scriptFailures.Store(t.Name(), output[:min(len(output), maxFailureBytes)])
		t.Fatal(err)
	}
}

const maxFailureBytes = 2000

// scriptFailures holds the start of each failed script's output, by test name.
var scriptFailures sync.Map

// printScriptFailures repeats the scripts' errors at the end of a run, where the nodes' logs do not bury them.
func printScriptFailures() {
	for name, output := range scriptFailures.Range {
		fmt.Printf("── %s:\n%s\n", name, output)
	}
}
