package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"grange/internal/ops/backup/repo"
	"grange/internal/ops/backup/target"
)

func writeTestFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "saved.txt")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// runCommand runs the command line in this process, and returns its output and exit code.
func runCommand(t *testing.T, environ []string, args ...string) (string, int) {
	t.Helper()
	var out strings.Builder
	a := &app{out: &out, err: &out, in: strings.NewReader(""), environ: environ, uid: 1000}
	code := a.main(t.Context(), args)
	return out.String(), code
}

func TestNoRefusalRepeatsASecret(t *testing.T) {
	t.Parallel()
	const secret = "hunter2hunter2"
	m := newMachine(t, t.TempDir())
	onNode := "GRANGE_DATA_DIR=" + m.dir + "/data"
	server := "server --data-dir " + t.TempDir() + " --s3-listen off --rpc-listen 127.0.0.1:0 --admin-listen 127.0.0.1:0 "
	passphrase := "--passphrase-file " + writeTestFile(t, "a long passphrase for the paper")
	for _, line := range []string{
		"config check --otlp-endpoint https://ada:SECRET@collector.example",
		"config check --otlp-endpoint https://collector.example?key=SECRET",
		"config check --mail-rspamd ada:SECRET@rspamd.example",
		"config check --acme-directory http://ada:a/SECRET@ca.example",
		"config check --zone grange1_SECRET/",
		"config check --config " + writeTestFile(t, `join = ["`+secret+`", "b"]`),
		"config check -secret=SECRET",
		"config check GRANGE_ADMIN_TOKEN=SECRET",
		server + "--encryption-key-file SECRET",
		server + "--admin-token-file SECRET",
		server + "--join SECRET",
		server + "--tls-cert-file " + writeTestFile(t, "x") + " --tls-key-file SECRET",
		"status --admin-token-file SECRET",
		"backup list /nowhere --passphrase-file SECRET",
		"backup list s3://KEY:SECRET@bucket/prefix " + passphrase,
		"backup list sftp://ada:SECRET@host/path " + passphrase,
		"backup list s3://bucket --endpoint ada:SECRET@host " + passphrase,
		"key import --id abc --secret-file SECRET",
		"person create ada --password-file SECRET",
		"webhook set hook --account firstkey --url ftp://ada:SECRET@host",
	} {
		for _, output := range []string{"", " --json"} {
			out, code := runCommand(t, []string{onNode}, strings.Fields(strings.ReplaceAll(line+output, "SECRET", secret))...)
			if code == 0 || strings.Contains(out, secret) {
				t.Errorf("grange %s%s: exit code %d: %s", line, output, code, out)
			}
		}
	}
	if strings.Contains(m.log(), secret) {
		t.Errorf("the node logged the secret:\n%s", m.log())
	}
}

func TestAPassphraseIsTheTextThatTheOperatorSees(t *testing.T) {
	t.Parallel()
	const words = "a long passphrase für the paper"
	environ := []string{"GRANGE_DATA_DIR=" + newMachine(t, t.TempDir()).dir + "/data"}
	backup := func(verb, repository, content string) (string, int) {
		return runCommand(t, environ, "backup", verb, repository, "--passphrase-file", writeTestFile(t, content))
	}
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(words + "\r\n")
	if err != nil {
		t.Fatal(err)
	}
	// earlierRepository is made as release b3b37c3 did it: from the bytes of the file, sent as JSON.
	earlierRepository := func(content string) string {
		var passphrase string
		sent, err := json.Marshal(strings.TrimSpace(content))
		if err != nil || json.Unmarshal(sent, &passphrase) != nil {
			t.Fatal(err)
		}
		dir := t.TempDir()
		at, err := target.Open(target.Options{URL: dir})
		if err != nil || repo.Create(t.Context(), at, passphrase) != nil {
			t.Fatal("no repository", err)
		}
		return dir
	}
	for name, saved := range map[string]string{"UTF-8 with BOM": "\ufeff" + words + "\r\n", "UTF-16": wide} {
		made := t.TempDir()
		if out, code := backup("init", made, saved); code != 0 {
			t.Fatalf("%s: %s", name, out)
		}
		for _, repository := range []string{made, earlierRepository(saved)} {
			for _, content := range []string{saved, words} {
				if out, code := backup("list", repository, content); code != 0 {
					t.Errorf("made with %s, opened with %q: %s", name, content, out)
				}
			}
		}
	}
	const lookalike = "a long\u00a0passphrase fu\u0308r the paper"
	pasted := t.TempDir()
	backup("init", pasted, lookalike)
	if out, code := backup("list", pasted, words); code != 0 {
		t.Errorf("made with a no-break space and a combining accent: %s", out)
	}
	const latin1 = "a long passphrase f\xfcr the paper"
	if out, code := backup("init", t.TempDir(), latin1); code == 0 || !strings.Contains(out, "UTF-8") {
		t.Errorf("a new passphrase in Latin-1: %d %s", code, out)
	}
	earlier := earlierRepository(latin1)
	if out, code := backup("list", earlier, latin1); code != 0 {
		t.Errorf("an earlier passphrase in Latin-1: %s", out)
	}
	if out, code := backup("list", earlier, "other words altogether"); code == 0 || !strings.Contains(out, "wrong") {
		t.Errorf("a wrong passphrase: %d %s", code, out)
	}
}

func TestSettingsAndTokenFilesFromWindowsAreRead(t *testing.T) {
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String("zone = \"north\"\r\n")
	if err != nil {
		t.Fatal(err)
	}
	out, _ := runCommand(t, nil, "config", "show", "--data-dir", t.TempDir(), "--config", writeTestFile(t, wide))
	if !strings.Contains(out, `zone = "north"`) {
		t.Errorf("settings in UTF-16: %s", out)
	}
	t.Setenv("GRANGE_ADMIN_TOKEN_FILE", writeTestFile(t, "\ufeffthe-token\r\n"))
	m := newMachine(t, t.TempDir(), "GRANGE_ADMIN_TOKEN_FILE="+os.Getenv("GRANGE_ADMIN_TOKEN_FILE"))
	for _, token := range []string{"the-token", "\ufeffthe-token"} {
		environ := []string{"GRANGE_DATA_DIR=" + m.dir + "/data", "GRANGE_ADMIN_TOKEN=" + token}
		if out, code := runCommand(t, environ, "bucket", "list"); code != 0 {
			t.Errorf("with the token %q: %s", token, out)
		}
	}
}
