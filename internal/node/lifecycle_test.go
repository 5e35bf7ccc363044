package node

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/internal/admin"
	"grange/internal/netx/s3sign"
)

// expireAll ends everything in the bucket "first" a day after it was written.
const expireAll = `<LifecycleConfiguration><Rule><ID>all</ID><Status>Enabled</Status><Filter/><Expiration><Days>1</Days></Expiration>` +
	`<AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation></AbortIncompleteMultipartUpload></Rule></LifecycleConfiguration>`

// setRules gives the bucket "first" its rules.
func (m *member) setRules(t *testing.T, rules string) {
	t.Helper()
	base, err := url.Parse(m.S3)
	must(t, err)
	s := &s3sign.Signer{AccessKey: testKey, SecretKey: testSecret, Region: "grange"}
	link := s.Presign(http.MethodPut, base, "/first", url.Values{"lifecycle": {""}}, time.Hour, time.Now())
	if status, text := m.send(t, http.MethodPut, link, strings.NewReader(rules),
		int64(len(rules))); status != http.StatusOK {
		t.Fatalf("set the rules: status %d: %s", status, text)
	}
}

// gone waits until the objects are not there any more.
func (m *member) gone(t *testing.T, paths ...string) {
	t.Helper()
	for _, path := range paths {
		eventually(t, path+" does not expire", func() string {
			if status, _ := m.do(t, http.MethodGet, path, nil); status != http.StatusNotFound {
				return "status " + http.StatusText(status)
			}
			return ""
		})
	}
}

func TestLifecycleOfANodeFreesItsDisk(t *testing.T) {
	m := startMember(t, t.TempDir(), "a", "GRANGE_LIFECYCLE_DAY=2s", "GRANGE_GC_GRACE=100ms")
	m.setRules(t, expireAll)
	content := make([]byte, 3<<20) // that cannot be compressed
	_, _ = rand.NewChaCha8([32]byte{1}).Read(content)
	m.put(t, "/first/large", string(content))
	if m.stored(t) < 3<<20 {
		t.Error("nothing was stored")
	}
	m.gone(t, "/first/large")
	eventually(t, "the disk is not freed", func() string {
		if live := m.stored(t); live > 1<<20 { // what remembers the deletions takes a little
			return fmt.Sprint(live, " bytes are live")
		}
		return ""
	})
	workers, err := m.api.Workers(t.Context())
	must(t, err)
	if !slices.ContainsFunc(workers, func(w admin.Worker) bool {
		return w.Name == "lifecycle" && w.Steps > 0 &&
			w.Failures == 0
	}) {
		t.Errorf("workers: got %+v", workers)
	}
}

func TestLifecycleOfAClusterGoesOnWithoutItsLeader(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const day = "GRANGE_LIFECYCLE_DAY=2s"
	a := startMember(t, dir, "a", day)
	b := startMember(t, dir, "b", day, a.invite(t))
	c := startMember(t, dir, "c", day, a.invite(t))
	_, err := a.api.Apply(t.Context(), admin.ApplyOptions{})
	must(t, err)
	a.healthy(t)
	a.put(t, "/first/kept", "kept")
	b.setRules(t, strings.Replace(expireAll, "<Filter/>", "<Filter><Prefix>tmp/</Prefix></Filter>", 1))
	c.put(t, "/first/tmp/one", "one")
	b.put(t, "/first/tmp/large", strings.Repeat("large. ", 50_000))
	a.gone(t, "/first/tmp/one", "/first/tmp/large")
	must(t, a.stop()) // which led the groups
	b.put(t, "/first/tmp/late", "late")
	c.gone(t, "/first/tmp/late")
	b.wants(t, "/first/kept", "kept")
}
