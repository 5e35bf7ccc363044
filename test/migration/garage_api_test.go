//go:build migration

package migration

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// garageAPIServer is Garage or Grange, as a client of Garage's admin API sees it. Both listen at the same ports.
type garageAPIServer struct {
	t     *testing.T
	host  string
	token string
	// values are the IDs and secrets that the server has generated, by the placeholders that calls use for them.
	values map[string]string
}

func startBareGarage(t *testing.T) *garageAPIServer {
	s := &garageAPIServer{t: t, host: newHost(), token: "old-admin-token", values: map[string]string{}}
	dir := newDirectory(t)
	config := writeFile(t, filepath.Join(dir, "garage.toml"), fmt.Sprintf(`
metadata_dir = "%[1]s/meta"
data_dir = "%[1]s/data"
db_engine = "sqlite"
replication_factor = 1
rpc_bind_addr = "%[2]s:3901"
rpc_public_addr = "%[2]s:3901"
rpc_secret = "%[3]s"
s3_api = { s3_region = "garage", api_bind_addr = "%[2]s:3900", root_domain = ".s3.example.org" }
s3_web = { bind_addr = "%[2]s:3902", root_domain = ".web.example.org" }
admin = { api_bind_addr = "%[2]s:3903", admin_token = "%[4]s" }
`, dir, s.host, strings.Repeat("ab", 32), s.token))
	startServer(t, exec.CommandContext(t.Context(), *garageProgram, "-c", config, "server"), s.host+":3903")
	s.call("NODE = GET /v2/GetClusterStatus")
	s.call(`POST /v2/UpdateClusterLayout {"roles":[{"id":"$NODE","zone":"zone0","capacity":10737418240,"tags":[]}]}`)
	s.call(`POST /v2/ApplyClusterLayout {"version":1}`)
	return s
}

func startGrangeAsGarage(t *testing.T) (*garageAPIServer, *node) {
	n := startNode(t, "--region", "garage", "--s3-root-domains", "s3.example.org", "--web-domain", "web.example.org")
	token, err := os.ReadFile(filepath.Join(n.dataDir, "admin-token"))
	must(t, err)
	s := &garageAPIServer{t: t, host: n.host, token: strings.TrimSpace(string(token)), values: map[string]string{}}
	s.call("NODE = GET /v2/GetClusterStatus")
	return s, n
}

// garageAPICall is "[NAME = ]METHOD TARGET[ BODY]". NAME becomes the placeholder for the first ID in the answer.
var garageAPICall = regexp.MustCompile(`^(?:(\w+) = )?(\w+) (\S+) ?(.*)$`)

var (
	garageAPIID     = regexp.MustCompile(`"(?:id|accessKeyId)": "(\w+)"`)
	garageAPISecret = regexp.MustCompile(`"secretAccessKey": "([0-9a-f]{64})"`)
)

// call returns the status and the answer, in a form that is the same for all servers that behave alike.
func (s *garageAPIServer) call(line string) (status int, answer any) {
	s.t.Helper()
	parts := garageAPICall.FindStringSubmatch(os.Expand(line, func(name string) string { return s.values[name] }))
	r, err := http.NewRequestWithContext(s.t.Context(), parts[2], "http://"+s.host+":3903"+parts[3],
		strings.NewReader(parts[4]))
	must(s.t, err)
	if !strings.HasPrefix(parts[3], "/check") {
		r.Header.Set("Authorization", "Bearer "+s.token)
	}
	status, text := garageAPISend(s.t, r)
	if name := parts[1]; name != "" {
		if status != http.StatusOK {
			s.t.Fatalf("%s at %s: %d %s", line, s.host, status, text)
		}
		s.values[name] = garageAPIID.FindStringSubmatch(text)[1]
		if secret := garageAPISecret.FindStringSubmatch(text); secret != nil {
			s.values[name+"_SECRET"] = secret[1]
		}
	}
	for name, value := range s.values {
		text = strings.ReplaceAll(text, `"`+value+`"`, `"$`+name+`"`)
	}
	if json.Unmarshal([]byte(text), &answer) != nil {
		return status, strings.ReplaceAll(text, "Grange", "Garage")
	}
	return status, garageAPINormalize(answer)
}

func garageAPISend(t *testing.T, r *http.Request) (int, string) {
	t.Helper()
	response, err := http.DefaultClient.Do(r)
	must(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	must(t, err)
	return response.StatusCode, string(body)
}

// garageAPINormalize sorts lists, which Garage orders by random IDs, and keeps only the type of values that differ
// between any two servers.
func garageAPINormalize(v any) any {
	switch v := v.(type) {
	case []any:
		for i := range v {
			v[i] = garageAPINormalize(v[i])
		}
		slices.SortFunc(v, func(a, b any) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	case map[string]any:
		for name, value := range v {
			v[name] = garageAPINormalize(value)
			if name == "created" || name == "message" || strings.HasPrefix(name, "partitions") {
				v[name] = fmt.Sprintf("%T", value)
			}
		}
	}
	return v
}

func (s *garageAPIServer) s3(key string) minio.Core {
	client, err := minio.NewCore(s.host+":3900", &minio.Options{
		Creds: credentials.NewStaticV4(s.values[key], s.values[key+"_SECRET"], ""), Region: "garage", MaxRetries: 1,
	})
	must(s.t, err)
	return *client
}

// put writes a page as the key, and returns S3's error code.
func (s *garageAPIServer) put(key, bucket string) string {
	_, err := s.s3(key).PutObject(s.t.Context(), bucket, "index.html", strings.NewReader("home"), 4, "", "",
		minio.PutObjectOptions{})
	if err != nil {
		return cmp.Or(minio.ToErrorResponse(err).Code, err.Error())
	}
	return ""
}

// remove is the write for tests of refusals. It has no body: Garage closes the connection before it has read one.
func (s *garageAPIServer) remove(key, bucket string) string {
	err := s.s3(key).RemoveObject(s.t.Context(), bucket, "index.html", minio.RemoveObjectOptions{})
	return minio.ToErrorResponse(err).Code
}

func (s *garageAPIServer) visit(host string) int {
	r, err := http.NewRequestWithContext(s.t.Context(), http.MethodGet, "http://"+s.host+":3902/", nil)
	must(s.t, err)
	r.Host = host
	status, _ := garageAPISend(s.t, r)
	return status
}

// garageAPIPair sends the same calls to both servers.
type garageAPIPair struct {
	t              *testing.T
	garage, grange *garageAPIServer
}

// compare runs a script with one call on each line.
func (p garageAPIPair) compare(script string) {
	p.t.Helper()
	for line := range strings.Lines(strings.TrimSpace(script)) {
		line = strings.TrimSpace(line)
		wantStatus, want := p.garage.call(line)
		status, got := p.grange.call(line)
		if diff := gocmp.Diff(want, got); status != wantStatus || diff != "" {
			p.t.Errorf("%s: Garage %d, Grange %d (-Garage +Grange):\n%s", line, wantStatus, status, diff)
		}
	}
}

// observe checks the effect of the calls so far at both servers.
func (p garageAPIPair) observe(what string, want any, look func(*garageAPIServer) any) {
	p.t.Helper()
	if garage, grange := look(p.garage), look(p.grange); garage != want || grange != want {
		p.t.Errorf("%s: Garage %v, Grange %v, want %v", what, garage, grange, want)
	}
}

func TestGarageAdminAPIAnswersAsGarageDoes(t *testing.T) {
	t.Parallel()
	grange, n := startGrangeAsGarage(t)
	p := garageAPIPair{t, startBareGarage(t), grange}
	for _, s := range []*garageAPIServer{p.garage, p.grange} {
		s.values["NONE"] = strings.Repeat("f", 64)
		s.values["OLD_SECRET"] = strings.Repeat("5e", 32)
	}

	p.compareKeys()
	p.compareBuckets()
	p.compareWebsites()
	p.compareOlderVersions()
	p.compareDeletions()

	log := n.grange("journal")
	for _, want := range []string{"bucket created", "bucket deleted", "bucket limited", "alias added: www.example.net"} {
		if !strings.Contains(log, want) {
			t.Errorf("the audit log lacks %q:\n%s", want, log)
		}
	}
	p.checkWhatOnlyGrangeDoes()
	p.checkInternalBucketsAreHidden()
	p.garage.token, p.grange.token = "wrong", "wrong"
	p.compare(`
		GET /v2/ListKeys
		GET /v2/GetClusterHealth
		GET /v1/bucket
		POST /v2/CreateBucket {}`)
}

func (p garageAPIPair) compareKeys() {
	p.compare(`
		GET /v2/GetClusterHealth
		GET /v2/ListKeys
		APP = POST /v2/CreateKey {"name":"app","neverExpires":true,"allow":null}
		TEMP = POST /v2/CreateKey {"expiration":"2001-02-03T04:05:06Z","allow":{"createBucket":true}}
		OLD = POST /v2/ImportKey {"accessKeyId":"GK0123456789abcdef01234567","secretAccessKey":"$OLD_SECRET"}
		POST /v2/ImportKey {"accessKeyId":"$OLD","secretAccessKey":"$OLD_SECRET"}
		POST /v2/ImportKey {"accessKeyId":"AKIA","secretAccessKey":"short"}
		POST /v2/CreateKey {"name":
		POST /v2/UpdateKey?id=$TEMP {"expiration":"2999-01-01T00:00:00Z","neverExpires":true}
		POST /v2/UpdateKey?id=$TEMP {"expiration":"2999-01-01T01:00:00.5+01:00"}
		POST /v2/UpdateKey?id=$TEMP {"name":"Clé d'été","neverExpires":true,"deny":{"createBucket":true}}
		POST /v2/UpdateKey?id=$TEMP {}
		POST /v2/UpdateKey?id=GKnone {}
		GET /v2/GetKeyInfo?id=$APP&showSecretKey=true
		GET /v2/GetKeyInfo?search=APP
		GET /v2/GetKeyInfo?search=gk0123456789
		GET /v2/GetKeyInfo?search=GK
		GET /v2/GetKeyInfo?search=nobody
		GET /v2/GetKeyInfo?id=GKnone
		GET /v2/GetKeyInfo
		GET /v2/ListKeys
		GET /v2/NoSuchCall`)
}

func (p garageAPIPair) compareBuckets() {
	p.compare(`
		WWW = POST /v2/CreateBucket {"globalAlias":"www"}
		OWN = POST /v2/CreateBucket {"localAlias":{"accessKeyId":"$OLD","alias":"mine","allow":{"read":true,"write":true}}}
		BARE = POST /v2/CreateBucket {}
		POST /v2/CreateBucket {"globalAlias":"www"}
		POST /v2/CreateBucket {"globalAlias":"Not_A_Name"}
		POST /v2/CreateBucket {"localAlias":{"accessKeyId":"$OLD","alias":"mine"}}
		POST /v2/CreateBucket {"localAlias":{"accessKeyId":"GKnone","alias":"mine"}}
		GET /v2/GetBucketInfo?id=$WWW
		GET /v2/GetBucketInfo?search=www
		GET /v2/GetBucketInfo?search=$OWN
		GET /v2/GetBucketInfo?globalAlias=mine
		GET /v2/GetBucketInfo?globalAlias=$WWW
		GET /v2/GetBucketInfo?id=$NONE
		GET /v2/GetBucketInfo?id=www
		GET /v2/GetBucketInfo?id=$WWW&globalAlias=www
		POST /v2/UpdateBucket?id=$WWW {"quotas":{"maxSize":1000000,"maxObjects":null}}
		POST /v2/AllowBucketKey {"bucketId":"$WWW","accessKeyId":"$APP","permissions":{"read":true}}`)
	p.observe("write as a reader", "AccessDenied", func(s *garageAPIServer) any { return s.remove("APP", "www") })
	p.compare(`
		POST /v2/AllowBucketKey {"bucketId":"$WWW","accessKeyId":"$APP","permissions":{"write":true,"owner":true}}
		POST /v2/DenyBucketKey {"bucketId":"$WWW","accessKeyId":"$APP","permissions":{"owner":true,"read":false}}
		POST /v2/DenyBucketKey {"bucketId":"$WWW","accessKeyId":"$APP","permissions":{}}
		POST /v2/AllowBucketKey {"bucketId":"$WWW","accessKeyId":"GKnone","permissions":{"read":true}}
		POST /v2/AllowBucketKey {"bucketId":"$NONE","accessKeyId":"$APP","permissions":{"read":true}}
		POST /v2/AllowBucketKey {"bucketId":"$BARE","accessKeyId":"$TEMP","permissions":{"read":true}}
		POST /v2/DenyBucketKey {"bucketId":"$BARE","accessKeyId":"$TEMP","permissions":{"read":true}}
		POST /v2/AddBucketAlias {"bucketId":"$BARE","globalAlias":"first"}
		POST /v2/AddBucketAlias {"bucketId":"$BARE","globalAlias":"first"}
		POST /v2/AddBucketAlias {"bucketId":"$BARE","globalAlias":"www"}
		POST /v2/AddBucketAlias {"bucketId":"$BARE","globalAlias":"A"}
		POST /v2/RemoveBucketAlias {"bucketId":"$BARE","globalAlias":"first"}
		POST /v2/AddBucketAlias {"bucketId":"$BARE","localAlias":"www","accessKeyId":"$TEMP"}
		POST /v2/RemoveBucketAlias {"bucketId":"$BARE","globalAlias":"first"}
		GET /v2/GetKeyInfo?id=$TEMP
		GET /v2/GetKeyInfo?id=$OLD
		GET /v2/ListBuckets`)
	p.observe("write", "", func(s *garageAPIServer) any { return s.put("APP", "www") })
	p.observe("write by a local alias", "", func(s *garageAPIServer) any { return s.put("OLD", "mine") })
	p.observe("another key's alias", "NoSuchBucket", func(s *garageAPIServer) any { return s.remove("APP", "mine") })
	p.observe("begin an upload", nil, func(s *garageAPIServer) any {
		_, err := s.s3("APP").NewMultipartUpload(p.t.Context(), "www", "film", minio.PutObjectOptions{})
		return err
	})
	p.waitForGaragesCounters("$WWW", 1)
	p.compare(`
		GET /v2/GetBucketInfo?globalAlias=www
		POST /v2/CleanupIncompleteUploads {"bucketId":"$WWW","olderThanSecs":3600}
		POST /v2/CleanupIncompleteUploads {"bucketId":"$WWW","olderThanSecs":0}`)
	p.waitForGaragesCounters("$WWW", 0)
	p.waitForGaragesCounters("$OWN", 0)
}

// waitForGaragesCounters waits until Garage, which counts in the background, shows one object and so many uploads.
func (p garageAPIPair) waitForGaragesCounters(bucket string, uploads float64) {
	eventually(p.t, "Garage has counted", func() error {
		_, answer := p.garage.call("GET /v2/GetBucketInfo?id=" + bucket)
		info := answer.(map[string]any)
		if info["objects"] != 1.0 || info["unfinishedUploads"] != uploads || info["unfinishedMultipartUploads"] != uploads {
			return fmt.Errorf("got %v", info)
		}
		return nil
	})
}

func (p garageAPIPair) compareWebsites() {
	const checks = `
		GET /check?domain=www.example.net
		GET /check?domain=other.example.net
		GET /check?domain=www.web.example.org
		GET /check?domain=www.s3.example.org
		GET /check?domain=none.s3.example.org`
	visit := func(host string, want int) {
		p.t.Helper()
		p.observe("visit "+host, want, func(s *garageAPIServer) any { return s.visit(host) })
	}
	p.compare(`
		POST /v2/AddBucketAlias {"bucketId":"$WWW","globalAlias":"www.example.net"}
		POST /v2/UpdateBucket?id=$WWW {"websiteAccess":{"enabled":true}}
		POST /v2/UpdateBucket?id=$WWW {"websiteAccess":{"enabled":false,"indexDocument":"index.html"}}` + checks)
	visit("www.example.net", http.StatusNotFound)
	p.compare(`
		POST /v2/UpdateBucket?id=$WWW {"websiteAccess":{"enabled":true,"indexDocument":"a.html","errorDocument":"e.html"}}
		POST /v2/UpdateBucket?id=$WWW {"websiteAccess":{"enabled":true,"indexDocument":"index.html"},"quotas":{}}
		POST /v2/AddBucketAlias {"bucketId":"$WWW","globalAlias":"other.example.net"}` + checks)
	visit("www.example.net", http.StatusOK)
	visit("other.example.net", http.StatusOK)
	p.compare(`POST /v2/RemoveBucketAlias {"bucketId":"$WWW","globalAlias":"other.example.net"}` + checks)
	visit("other.example.net", http.StatusNotFound)
	p.compare(`POST /v2/UpdateBucket?id=$WWW {"websiteAccess":{"enabled":false}}` + checks)
	visit("www.example.net", http.StatusNotFound)
}

func (p garageAPIPair) compareOlderVersions() {
	p.compare(`
		KEY1 = POST /v1/key {"name":"one"}
		POST /v1/key?id=$KEY1 {"allow":{"createBucket":true}}
		POST /v1/key/import {"accessKeyId":"GK00000000000000000000000a","secretAccessKey":"$OLD_SECRET","name":"ten"}
		GET /v1/key?search=one&showSecretKey=true
		GET /v1/key?list
		GET /v0/key?id=$KEY1
		BUCKET1 = POST /v1/bucket {"globalAlias":"one"}
		PUT /v1/bucket?id=$BUCKET1 {"quotas":{"maxSize":5,"maxObjects":7}}
		POST /v1/bucket/allow {"bucketId":"$BUCKET1","accessKeyId":"$KEY1","permissions":{"read":true,"write":true}}
		POST /v1/bucket/deny {"bucketId":"$BUCKET1","accessKeyId":"$KEY1","permissions":{"write":true}}
		PUT /v1/bucket/alias/global?id=$BUCKET1&alias=uno
		PUT /v1/bucket/alias/local?id=$BUCKET1&alias=eins&accessKeyId=$KEY1
		DELETE /v1/bucket/alias/global?id=$BUCKET1&alias=one
		GET /v1/key?id=$KEY1
		DELETE /v1/bucket/alias/local?id=$BUCKET1&alias=eins&accessKeyId=$KEY1
		GET /v1/bucket?globalAlias=uno
		GET /v0/bucket?id=$BUCKET1
		GET /v1/bucket?list`)
}

func (p garageAPIPair) compareDeletions() {
	p.compare(`
		POST /v2/DeleteBucket?id=$WWW
		POST /v2/DeleteBucket?id=$BARE
		POST /v2/DeleteBucket?id=$BARE
		GET /v2/GetKeyInfo?id=$TEMP
		POST /v2/DeleteKey?id=$APP
		POST /v2/DeleteKey?id=$APP
		GET /v2/GetBucketInfo?id=$WWW
		GET /v2/ListBuckets`)
	p.observe("write with a deleted key", true, func(s *garageAPIServer) any { return s.remove("APP", "www") != "" })
}

// checkWhatOnlyGrangeDoes has the deletions of Garage 1, which Garage 2 has dropped, and the documented differences.
func (p garageAPIPair) checkWhatOnlyGrangeDoes() {
	for _, c := range []struct {
		line   string
		status int
		text   string
	}{
		{`PUT /v1/bucket?id=$BUCKET1 {"quotas":{"maxSize":0}}`, 400, "InvalidRequest"},
		{"DELETE /v1/bucket?id=$BUCKET1", 204, ""},
		{"GET /v1/bucket?id=$BUCKET1", 404, "NoSuchBucket"},
		{"DELETE /v1/key?id=$KEY1", 204, ""},
		{"GET /v1/key?id=$KEY1", 404, "NoSuchAccessKey"},
		{"GET /v1/health", 200, "storageNodesOk:1"},
		{"GET /v2/GetClusterStatus", 200, "garageVersion:v2.2.0"},
	} {
		if status, answer := p.grange.call(c.line); status != c.status || !strings.Contains(fmt.Sprint(answer), c.text) {
			p.t.Errorf("%s: got %d %v, want %d and %q", c.line, status, answer, c.status, c.text)
		}
	}
}

func (p garageAPIPair) checkInternalBucketsAreHidden() {
	_, list := p.grange.call("GET /v1/buckets")
	internal := 0
	for _, entry := range list.(map[string]any)["buckets"].([]any) {
		bucket := entry.(map[string]any)
		name := bucket["name"].(string)
		if !strings.HasPrefix(name, "_") {
			continue
		}
		internal++
		for _, line := range []string{
			"GET /v2/GetBucketInfo?globalAlias=" + name,
			fmt.Sprintf("POST /v2/DeleteBucket?id=%064x", int64(bucket["id"].(float64))),
		} {
			if status, answer := p.grange.call(line); status != http.StatusNotFound {
				p.t.Errorf("%s: got %d %v", line, status, answer)
			}
		}
	}
	if internal == 0 {
		p.t.Errorf("the cluster has no internal bucket to try: %v", list)
	}
}
