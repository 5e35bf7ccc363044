package node

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"grange/internal/admin"
	"grange/internal/cluster/keyfile"
	"grange/internal/cluster/membership"
	"grange/internal/lib/format"
	"grange/internal/node/datadir"
)

func (m *member) setShareKey(t *testing.T, value string) {
	t.Helper()
	_, err := m.api.ChangeConfig(t.Context(), admin.ConfigChange{Set: map[string]string{"cluster.share_key": value}})
	must(t, err)
}

func TestKeysGoOnlyToAnAcceptedNodeThatHasItsInvitationAndNeverRan(t *testing.T) {
	t.Parallel()
	dir, home := t.TempDir(), t.TempDir()
	a := startMember(t, dir, "a", keyFile(t, firstMaster))
	a.put(t, "/first/letter", "dear diary")
	invite := func() membership.Token {
		i, err := a.api.Invite(t.Context(), admin.InviteOptions{})
		must(t, err)
		token, err := membership.ParseToken(i.Token)
		must(t, err)
		return token
	}
	token, other := invite(), invite()
	data, err := datadir.Open(filepath.Join(dir, "b"), nil)
	must(t, err)
	key, err := data.ReadKey()
	must(t, errors.Join(err, data.Close()))
	asks := func(when string, with membership.Token, want string) {
		t.Helper()
		var w membership.Welcome
		var err error
		eventually(t, "the rate limit of joins stays", func() string {
			w, err = membership.Join(t.Context(), key, with, membership.Applicant{
				Address: "127.0.0.1:9", Role: membership.ProposedRole{Zone: "b"}, Format: format.Current, Waits: true,
				Settings: &membership.SharedSettings{}, WantsKeys: true,
			})
			if err != nil && strings.Contains(err.Error(), "too many joins") {
				return err.Error()
			}
			return ""
		})
		if err == nil || !strings.Contains(err.Error(), want) || len(w.Keys)+len(w.Values) > 0 {
			t.Fatalf("%s: got %d bytes of keys and %v, want %q", when, len(w.Keys), err, want)
		}
	}
	const refusal = "a copy of its encryption_key_file"

	asks("while keys are not shared", token, refusal)
	a.setShareKey(t, "true")
	asks("before it is accepted", token, "waits")
	_, err = a.api.Accept(t.Context(), data.Node.String())
	must(t, err)
	asks("with another invitation", other, refusal)
	a.setShareKey(t, "false")
	asks("after sharing was turned off", token, refusal)
	a.setShareKey(t, "true")

	l := settings(t, data.Path, "HOME="+home, "GRANGE_JOIN="+token.String())
	if err := refused(t, l); !errors.Is(err, ErrRestart) {
		t.Fatalf("the node that joins: %v", err)
	}
	l, err = l.Reload(nil)
	must(t, err)
	info, err := os.Stat(filepath.Join(home, ".config/grange/keys", keyfile.Name))
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Fatalf("the key file: %v, %v", info, err)
	}
	b := &member{running: start(t, l), settings: l}
	b.wants(t, "/first/letter", "dear diary")
	eventually(t, "the node has not named itself", func() string {
		if s, err := b.client(t, l).Status(t.Context()); err != nil || s.Name == "" {
			return "not yet"
		}
		return ""
	})
	must(t, b.stop())
	asks("after it has run, as a thief with its disk", token, refusal)

	text, err := os.ReadFile(l.EncryptionKeyFile)
	must(t, err)
	for _, secret := range []string{strings.TrimSpace(string(text)), firstMaster, datadir.PlainKey} {
		if where := fileWith(t, data.Path, secret); where != "" {
			t.Errorf("a secret is in %s", where)
		}
	}
	journal, err := a.api.Journal(t.Context(), "", 10)
	if err != nil || len(journal.Entries) != 1 || journal.Entries[0].Detail != data.Node.String() {
		t.Errorf("the audit log: %+v, %v", journal, err)
	}
}

func TestReceivedKeysAreNotStoredWithTheData(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	a := startMember(t, dir, "a", keyFile(t, firstMaster))
	a.setShareKey(t, "true")
	data := filepath.Join(dir, "b")
	err := refused(t, settings(t, data, a.invite(t), "XDG_CONFIG_HOME="+data+"/.config"))
	if !strings.Contains(err.Error(), "keep it outside") {
		t.Errorf("got %v", err)
	}
}
