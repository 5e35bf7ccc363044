//go:build migration

package migration

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"golang.org/x/sync/errgroup"

	"grange/internal/netx/s3sign"
)

const (
	garageToken     = "garage-admin-token"
	garageWebDomain = "web.old.example.org"
	garageSite      = "www.example.org"
	garageCORS      = `<CORSConfiguration><CORSRule><AllowedOrigin>https://app.example.org</AllowedOrigin>` +
		`<AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>`
	garageLifecycle = `<LifecycleConfiguration><Rule><ID>tmp</ID><Status>Enabled</Status><Filter><Prefix>tmp/</Prefix>` +
		`</Filter><Expiration><Days>30</Days></Expiration></Rule></LifecycleConfiguration>`
)

// awkwardKeys are object keys that break careless listings, signatures and paths.
var awkwardKeys = []string{
	"a", "a/b", "a//b", "a/../c", "../up", "/rooted", "A", "dir/", "plus+space %20&?#=", "é/日本語",
	"new\nline", "back\\slash", strings.Repeat("long", 100),
}

// s3Key is an access key that signs for Garage's region, as the members' programs do.
type s3Key struct{ id, secret string }

type s3Answer struct {
	status int
	header http.Header
	body   string
}

// try sends a request to an S3 or K2V endpoint. target is a path that is not escaped, and query is "a=b&c".
func (k s3Key) try(t testing.TB, endpoint, method, target, query, body string, header ...string) s3Answer {
	t.Helper()
	values, err := url.ParseQuery(query)
	must(t, err)
	path, canonical := s3sign.Escape(target, true), s3sign.Query(values)
	path = strings.Replace(path, "%00", "%2F", 1) // see garagePath
	req, err := http.NewRequestWithContext(t.Context(), method, endpoint+path+"?"+canonical, strings.NewReader(body))
	must(t, err)
	signer := s3sign.Signer{AccessKey: k.id, SecretKey: k.secret, Region: "garage"}
	if strings.HasSuffix(endpoint, ports["k2v"]) {
		signer.Service = "k2v"
	}
	sum := s3sign.Hash([]byte(body))
	authorization, date := signer.Header(method, req.URL.Host, path, canonical, sum, time.Now())
	return sendWithHeaders(t, req,
		append(header, "Authorization", authorization, "X-Amz-Date", date, "X-Amz-Content-Sha256", sum)...)
}

// garagePath has try escape the slash that a key begins with, which Garage would drop.
func garagePath(path string) string { return strings.Replace(path, "//rooted", "/\x00rooted", 1) }

// do is try for a request that must succeed.
func (k s3Key) do(t testing.TB, endpoint, method, target, query, body string, header ...string) s3Answer {
	t.Helper()
	answer := k.try(t, endpoint, method, target, query, body, header...)
	if answer.status >= 300 {
		t.Fatalf("%s %s%s?%s: %d %s", method, endpoint, target, query, answer.status, answer.body)
	}
	return answer
}

var verbatimTransport = &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 8}

func sendWithHeaders(t testing.TB, req *http.Request, header ...string) s3Answer {
	t.Helper()
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	resp, err := verbatimTransport.RoundTrip(req)
	must(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	must(t, err)
	return s3Answer{resp.StatusCode, resp.Header, string(text)}
}

// visitSite gets a page of a site at a web endpoint.
func visitSite(t testing.TB, endpoint, host, path string) s3Answer {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, endpoint+path, nil)
	must(t, err)
	req.Host = host
	return sendWithHeaders(t, req)
}

// client is for the requests whose x-amz headers must be signed.
func (k s3Key) client(t testing.TB, endpoint string) *minio.Core {
	client, err := minio.NewCore(strings.TrimPrefix(endpoint, "http://"), &minio.Options{
		Creds: credentials.NewStaticV4(k.id, k.secret, ""), Region: "garage", BucketLookup: minio.BucketLookupPath,
	})
	must(t, err)
	return client
}

// oldGarage is a Garage of one node.
type oldGarage struct {
	host, tokenFile string
	members         []member
	// owner has all rights on "shared" and the site, reader reads "shared", and expired once could.
	owner, reader, expired s3Key
	sharedID               string
}

func (g *oldGarage) url(service string) string { return "http://" + g.host + ":" + ports[service] }

func startEmptyGarage(t testing.TB) *oldGarage {
	dir := newDirectory(t)
	g := &oldGarage{host: newHost(), tokenFile: writeFile(t, filepath.Join(dir, "token"), garageToken+"\n")}
	config := writeFile(t, filepath.Join(dir, "garage.toml"), fmt.Sprintf(`
metadata_dir = "%[1]s/meta"
data_dir = "%[1]s/data"
db_engine = "lmdb"
lmdb_map_size = "4G"
replication_factor = 1
rpc_bind_addr = "%[2]s:3901"
rpc_public_addr = "%[2]s:3901"
rpc_secret = "%[3]s"
s3_api = { s3_region = "garage", api_bind_addr = "%[2]s:3900" }
s3_web = { bind_addr = "%[2]s:3902", root_domain = ".%[4]s" }
k2v_api = { api_bind_addr = "%[2]s:3904" }
admin = { api_bind_addr = "%[2]s:3903", admin_token = "%[5]s" }
`, dir, g.host, strings.Repeat("ab", 32), garageWebDomain, garageToken))
	server := exec.Command(*garageProgram, "-c", config, "server")
	server.Env = []string{"RUST_LOG=warn"}
	startServer(t, server, g.host+":3903")
	var status struct{ Nodes []struct{ ID string } }
	g.call(t, "GetClusterStatus", nil, &status)
	role := map[string]any{"id": status.Nodes[0].ID, "zone": "old", "capacity": 10 << 30, "tags": []string{}}
	g.call(t, "UpdateClusterLayout", map[string]any{"roles": []any{role}}, nil)
	g.call(t, "ApplyClusterLayout", map[string]any{"version": 1}, nil)
	return g
}

// call calls Garage's admin API: with a body by POST, else by GET.
func (g *oldGarage) call(t testing.TB, endpoint string, body, into any) {
	t.Helper()
	method, text := http.MethodGet, []byte(nil)
	if body != nil {
		method = http.MethodPost
		text, _ = json.Marshal(body)
	}
	req, err := http.NewRequestWithContext(t.Context(), method, g.url("admin")+"/v2/"+endpoint, bytes.NewReader(text))
	must(t, err)
	answer := sendWithHeaders(t, req, "Authorization", "Bearer "+garageToken)
	if answer.status >= 300 {
		t.Fatalf("Garage: %s: %d %s", endpoint, answer.status, answer.body)
	}
	if into != nil {
		must(t, json.Unmarshal([]byte(answer.body), into))
	}
}

func garageKeyOf(name string) s3Key {
	sum := sha256.Sum256([]byte(name))
	return s3Key{fmt.Sprintf("GK%x", sum[:12]), fmt.Sprintf("%x", sha256.Sum256(sum[:]))}
}

func (g *oldGarage) addKey(t testing.TB, name string) s3Key {
	key := garageKeyOf(name)
	g.call(t, "ImportKey", map[string]any{"accessKeyId": key.id, "secretAccessKey": key.secret, "name": name}, nil)
	return key
}

// addBucket makes a bucket on which the key has the rights, and returns its ID. Without a name it has no global alias.
func (g *oldGarage) addBucket(t testing.TB, name string, key s3Key, rights ...string) string {
	var made struct{ ID string }
	request := map[string]any{}
	if name != "" {
		request["globalAlias"] = name
	}
	g.call(t, "CreateBucket", request, &made)
	g.changeRights(t, "AllowBucketKey", made.ID, key, rights...)
	return made.ID
}

func (g *oldGarage) changeRights(t testing.TB, endpoint, bucketID string, key s3Key, rights ...string) {
	permissions := map[string]bool{}
	for _, right := range rights {
		permissions[right] = true
	}
	g.call(t, endpoint, map[string]any{"bucketId": bucketID, "accessKeyId": key.id, "permissions": permissions}, nil)
}

// startOldGarage gives each member a key and a bucket that only this key calls "mine". The association has a shared
// bucket with awkward contents, and a site.
func startOldGarage(t *testing.T, members []member) *oldGarage {
	g := startEmptyGarage(t)
	g.members = members
	g.owner, g.reader, g.expired = g.addKey(t, "owner"), g.addKey(t, "reader"), g.addKey(t, "expired")
	g.call(t, "UpdateKey?id="+g.owner.id, map[string]any{"allow": map[string]bool{"createBucket": true}}, nil)
	g.call(t, "UpdateKey?id="+g.expired.id, map[string]any{"expiration": "2020-01-01T00:00:00Z"}, nil)
	g.fillShared(t)
	g.fillSite(t)
	for _, m := range members {
		key := g.addKey(t, m.FullName)
		id := g.addBucket(t, "", key, "read", "write", "owner")
		g.call(t, "AddBucketAlias", map[string]any{"bucketId": id, "accessKeyId": key.id, "localAlias": "mine"}, nil)
		key.do(t, g.url("s3"), "PUT", "/mine/note.txt", "", "of "+m.Login)
	}
	eventually(t, "Garage's K2V index has the partitions", func() error {
		if index := g.owner.do(t, g.url("k2v"), "GET", "/shared", "", "").body; strings.Count(index, `"pk"`) != 2 {
			return fmt.Errorf("the index is %s", index)
		}
		return nil
	})
	return g
}

func (g *oldGarage) fillShared(t testing.TB) {
	s3, k2v := g.url("s3"), g.url("k2v")
	g.sharedID = g.addBucket(t, "shared", g.owner, "read", "write", "owner")
	g.changeRights(t, "AllowBucketKey", g.sharedID, g.reader, "read")
	g.changeRights(t, "AllowBucketKey", g.sharedID, g.expired, "read")
	g.call(t, "AddBucketAlias", map[string]any{"bucketId": g.sharedID, "globalAlias": "shared-too"}, nil)
	g.call(t, "UpdateBucket?id="+g.sharedID, map[string]any{"quotas": map[string]int{"maxSize": 1 << 30}}, nil)
	g.owner.do(t, s3, "PUT", "/shared", "cors", garageCORS)
	g.owner.do(t, s3, "PUT", "/shared", "lifecycle", garageLifecycle)
	for _, key := range awkwardKeys {
		g.owner.do(t, s3, "PUT", garagePath("/shared/"+key), "", strings.TrimPrefix(key, "dir/"))
	}
	client := g.owner.client(t, s3)
	_, err := client.Client.PutObject(t.Context(), "shared", "described", strings.NewReader("not gzip"), 8,
		minio.PutObjectOptions{
			ContentType: "text/css", ContentEncoding: "gzip", CacheControl: "max-age=5", DisableContentSha256: true,
			UserMetadata: map[string]string{"mtime": "1500000000.5"},
		})
	must(t, err)

	upload, err := client.NewMultipartUpload(t.Context(), "shared", "film", minio.PutObjectOptions{})
	must(t, err)
	var parts []minio.CompletePart
	for i, size := range []int{100_000, 7, 2 << 20} { // Garage takes parts below 5 MiB
		query := fmt.Sprintf("uploadId=%s&partNumber=%d", upload, 2*i+1)
		part := g.owner.do(t, s3, "PUT", "/shared/film", query, strings.Repeat(fmt.Sprint(i), size))
		parts = append(parts, minio.CompletePart{PartNumber: 2*i + 1, ETag: part.header.Get("ETag")})
	}
	_, err = client.CompleteMultipartUpload(t.Context(), "shared", "film", upload, parts, minio.PutObjectOptions{})
	must(t, err)

	g.owner.do(t, k2v, "PUT", "/shared/list", "sort_key=both", "one")
	g.owner.do(t, k2v, "PUT", "/shared/list", "sort_key=both", "two")
	var batch []map[string]any
	for i := range 150 { // several pages
		batch = append(batch, map[string]any{"pk": "mail é", "sk": fmt.Sprint(i), "v": []byte(strings.Repeat("\xff", i))})
	}
	text, _ := json.Marshal(batch)
	g.owner.do(t, k2v, "POST", "/shared", "", string(text))
}

func (g *oldGarage) fillSite(t testing.TB) {
	id := g.addBucket(t, garageSite, g.owner, "read", "write", "owner")
	g.call(t, "AddBucketAlias", map[string]any{"bucketId": id, "globalAlias": "blog"}, nil)
	g.call(t, "UpdateBucket?id="+id, map[string]any{
		"websiteAccess": map[string]any{"enabled": true, "indexDocument": "start.html", "errorDocument": "lost.html"},
	}, nil)
	for _, page := range []string{"start.html", "lost.html", "news/start.html"} {
		g.owner.do(t, g.url("s3"), "PUT", "/blog/"+page, "", "page "+page, "Content-Type", "text/html")
	}
	_, err := g.owner.client(t, g.url("s3")).Client.PutObject(t.Context(), "blog", "old", strings.NewReader(""), 0,
		minio.PutObjectOptions{WebsiteRedirectLocation: "/news/", DisableContentSha256: true})
	must(t, err)
}

// putMany writes objects of one size with different contents.
func (g *oldGarage) putMany(t testing.TB, key s3Key, bucket string, count int, content func(i int) string) {
	client := key.client(t, g.url("s3"))
	var group errgroup.Group
	group.SetLimit(8)
	for i := range count {
		group.Go(func() error {
			text := content(i)
			_, err := client.Client.PutObject(t.Context(), bucket, fmt.Sprintf("many/%06d", i), strings.NewReader(text),
				int64(len(text)), minio.PutObjectOptions{DisableContentSha256: true})
			return err
		})
	}
	must(t, group.Wait())
}

func (g *oldGarage) planEntry() string {
	return fmt.Sprintf("[[buckets]]\ngarage_admin = %q\ntoken_file = %q\nurl = %q\nk2v_url = %q\nweb_domain = %q\n",
		g.url("admin"), g.tokenFile, g.url("s3"), g.url("k2v"), garageWebDomain)
}

func (g *oldGarage) checkMoved(t *testing.T, n *node) {
	t.Helper()
	for _, m := range g.members {
		if got := garageKeyOf(m.FullName).do(t, n.url("s3"), "GET", "/mine/note.txt", "", ""); got.body != "of "+m.Login {
			t.Errorf("%s reads %q in her own bucket", m.Login, got.body)
		}
	}
	for _, key := range append([]string{"described", "film"}, awkwardKeys...) {
		g.checkSameAnswer(t, n, "/shared-too/"+key, "")
	}
	g.checkSameAnswer(t, n, "/"+g.sharedID+"/film", "partNumber=2")
	g.checkRights(t, n)
	g.checkSites(t, n)
	for setting, text := range map[string]string{"cors": "https://app.example.org", "lifecycle": "<Days>30</Days>"} {
		if got := g.owner.do(t, n.url("s3"), "GET", "/shared", setting, ""); !strings.Contains(got.body, text) {
			t.Errorf("%s: got %s", setting, got.body)
		}
	}
	if got := n.grange("bucket", "show", "shared", "--json"); !strings.Contains(got, "1073741824") {
		t.Errorf("the quota is missing: %s", got)
	}
	got := g.reader.do(t, n.url("k2v"), "GET", "/shared-too/list", "sort_key=both", "", "Accept", "application/json")
	if strings.Join(strings.Fields(got.body), "") != `["b25l","dHdv"]` {
		t.Errorf("concurrent K2V values: got %s", got.body)
	}
}

// checkSameAnswer sends one GET to Garage and to the node.
func (g *oldGarage) checkSameAnswer(t *testing.T, n *node, path, query string) {
	t.Helper()
	want := g.reader.do(t, g.url("s3"), "GET", garagePath(path), query, "")
	got := g.reader.do(t, n.url("s3"), "GET", path, query, "")
	if got.body != want.body {
		t.Errorf("%q: got %d bytes that differ from Garage's %d", path, len(got.body), len(want.body))
	}
	for _, name := range []string{
		"ETag", "Last-Modified", "Content-Type", "Content-Encoding", "Cache-Control", "Content-Range", "X-Amz-Meta-Mtime",
	} {
		if old := want.header.Get(name); old != "" && got.header.Get(name) != old {
			t.Errorf("%q: %s is %q, and was %q", path, name, got.header.Get(name), old)
		}
	}
}

func (g *oldGarage) checkRights(t *testing.T, n *node) {
	t.Helper()
	outsider := garageKeyOf(g.members[0].FullName)
	got := []int{
		g.reader.try(t, n.url("s3"), "PUT", "/shared/new", "", "x").status,
		g.reader.try(t, n.url("s3"), "PUT", "/another", "", "").status,
		g.reader.try(t, n.url("s3"), "GET", "/blog/start.html", "", "").status,
		g.expired.try(t, n.url("s3"), "GET", "/shared/a", "", "").status,
		outsider.try(t, n.url("s3"), "GET", "/shared/a", "", "").status,
		g.reader.try(t, n.url("s3"), "GET", "/mine/note.txt", "", "").status,
		outsider.try(t, n.url("s3"), "PUT", "/mine", "", "").status, // as rclone does before it uploads
	}
	if diff := cmp.Diff([]int{403, 403, 403, 403, 403, 404, 200}, got); diff != "" {
		t.Errorf("statuses of the keys (-want +got):\n%s", diff)
	}
}

func (g *oldGarage) checkSites(t *testing.T, n *node) {
	t.Helper()
	for _, host := range []string{garageSite, "blog." + garageWebDomain} {
		for _, path := range []string{"/", "/news/", "/nowhere", "/old"} {
			want, got := visitSite(t, g.url("web"), host, path), visitSite(t, n.url("web"), host, path)
			isRedirect := want.header.Get("Location") != ""
			if got.status != want.status || got.header.Get("Location") != want.header.Get("Location") ||
				!isRedirect && got.body != want.body {
				t.Errorf("%s%s: got %v, and Garage answers %v", host, path, got, want)
			}
		}
	}
}
