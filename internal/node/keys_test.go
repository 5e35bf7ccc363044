package node

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/internal/admin"
	"grange/internal/netx/s3sign"
)

// What a destroyed key encrypted is not to be had by any way, also not after a restart, and the status says why.
func TestADestroyedKeyOpensNothingAfterARestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	l := settings(t, dir, keyFile(t, firstMaster))
	r := start(t, l)
	api := r.client(t, l)
	key, err := api.CreateKMSKey(t.Context(), admin.NewKMSKey{Name: "letters"})
	must(t, err)
	accounts, err := api.Accounts(t.Context())
	must(t, err)
	_, err = api.GrantKMSKey(t.Context(), key.Name, accounts[0].Name)
	must(t, err)
	send := func(method, path, body string, want int) string {
		t.Helper()
		status, got := r.do(t, method, path, strings.NewReader(body))
		if status != want {
			t.Fatalf("%s %s: got %d %s, want %d", method, path, status, got, want)
		}
		return got
	}
	base, err := url.Parse(r.S3)
	must(t, err)
	signer := &s3sign.Signer{AccessKey: testKey, SecretKey: testSecret, Region: "grange"}
	link := signer.Presign(http.MethodPut, base, "/first", url.Values{"encryption": {""}}, time.Hour, time.Now())
	status, answer := r.send(t, http.MethodPut, link,
		strings.NewReader("<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>aws:kms</SSEAlgorithm>"+
			"<KMSMasterKeyID>letters</KMSMasterKeyID></ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>"), -1)
	if status != http.StatusOK {
		t.Fatalf("default of the bucket: got %d %s", status, answer)
	}
	send(http.MethodPut, "/first/letter", "dear diary", http.StatusOK)
	if got := send(http.MethodGet, "/first/letter", "", http.StatusOK); got != "dear diary" {
		t.Errorf("got %q", got)
	}
	if key, err = api.DestroyKMSKey(t.Context(), "letters"); err != nil || !slices.Equal(key.Buckets, []string{"first"}) {
		t.Errorf("destroyed: got %+v, %v", key, err)
	}
	for _, when := range []string{"at once", "after a restart"} {
		if got := send(http.MethodGet, "/first/letter", "", http.StatusBadRequest); !strings.Contains(got,
			"KMS.KMSInvalidStateException") {
			t.Errorf("%s: got %s", when, got)
		}
		status, err := api.Status(t.Context())
		must(t, err)
		if !slices.ContainsFunc(status.Findings,
			func(f admin.Finding) bool { return strings.Contains(f.Text, `key "letters" was destroyed`) }) {
			t.Errorf("%s the status does not tell: %+v", when, status.Findings)
		}
		if when == "at once" {
			must(t, r.stop())
			r = start(t, l)
			api = r.client(t, l)
		}
	}
	must(t, r.stop())
}
