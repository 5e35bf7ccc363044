//go:build linux

package aged

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"time"

	"grange/internal/dns/dnsprovider/providertest"
)

const siteDomain = "blog.example.com"

var closedURL = "http://" + closedAddress

var affairsSamples = []kindSample{
	{"office", inTurn(form("/affairs?do=turn", "turn", "on"), appointTreasurer), page("/books"), "sample-dues"},
	{
		"register", commandWithFile("association members import --include-lines 2", "name\nsample-member\n"),
		command("association members export"), "sample-member",
	},
	{
		"books", commandWithFile("association books import", time.Now().Format(time.DateOnly)+",sample-dues,15.00,dues\n"),
		command("association books export"), "sample-dues",
	},
	{"circle", createCircle, func(a *Association) string { return a.keeper.Get(a.noted["circle"]) }, "sample-shed"},
	{"vote", castBallot, page("/votes/VOTEAAAA/VOTEAAAA"), "1 of 2"},
	{"help-contact", form("/help/contact", "text", "sample-contact"), page("/help/contact"), "sample-contact"},
}

func appointTreasurer(a *Association) string {
	return a.keeper.Post("/affairs?do=appoint", "give", a.noted["person"], "office", "treasurer").Body
}

func createCircle(a *Association) (path string) {
	garden := a.ID("group", "garden")
	a.keeper.Post("/circles", "group", garden)
	return a.keeper.Post("/circles/"+garden, "place", "sample-shed", "next", "2040-01-01").Path
}

func castBallot(a *Association) string {
	a.keeper.Post("/votes/new?kind=date&circle="+a.ID("group", "garden"), "id", "VOTEAAAA", "title", "Digging",
		"candidates", "Monday\nTuesday", "seats", "1", "grades", "Yes,No")
	return a.keeper.Post("/votes/VOTEAAAA/VOTEAAAA?do=cast", "voter", a.noted["person"], "m0", "0", "m1", "1").Body
}

var clusterSamples = []kindSample{
	{"cluster-state", nil, command("layout show"), "zone-"},
	{"cluster-settings", command("config set console.name=sample-name"), command("config get"), "sample-name"},
	{"key-rotation", nil, nil, ""}, // an encrypted cluster records its first pass by itself
	{"backup", func(a *Association) string { return a.Backup() }, nil, ""},
	{"site", deploySite, readSite, "sample-site"},
	{
		"abuse-block", inTurn(command("site create scam --account keeper"),
			command("abuse block http://scam.localhost/ --reason sample-reason")),
		command("abuse lookup http://scam.localhost/"), "sample-reason",
	},
	{"certificate", nil, matching(`serial \d+`, readSite), ""},
	{"route", command("route add wiki.example.com --to " + closedURL), command("route list"), "wiki.example.com"},
	{"webhook", command("webhook set sample-hook --url " + closedURL), command("webhook list"), "sample-hook"},
	{"alert", command("alert add webhook sample-pager --url " + closedURL), command("alert list"), "sample-pager"},
	{
		"dns-zone", inTurn(command("dns zone add example.org"), command("dns record add x.example.org TXT sample-record")),
		command("dns record list example.org --own"), "sample-record",
	},
	{"dns-provider", addDNSProvider, command("dns provider list"), "example.net"},
	{"migration-ledger", migrateBucket, nil, ""},
	{"cluster-ca", nil, command("etcd ca"), ""},
	{"lease", command("run sample-app -- true"), command("lease list"), "sample-app"},
	{"postgres", createPostgres, command("postgres status main --json"), `"pg-main"`},
	{"application", installApplication, command("app status sample-chat"), "chat.example.com"},
	{"etcd-key", etcd("put", `, "value": "`+inBase64("sample")+`"`), etcd("range", ""), inBase64("sample")},
}

func deploySite(a *Association) string {
	if !isLoopbackForm {
		defer a.forwardPort80()()
	}
	a.Run("site create blog --account keeper --domain", siteDomain)
	a.Run("site deploy", filepath.Dir(a.File("index.html", "sample-site")), "blog")
	return readSite(a)
}

// readSite returns the site's first page, and the serial number of its certificate if it has one.
func readSite(a *Association) (shown string) {
	if isLoopbackForm {
		return a.OK(a.Request("web", http.MethodGet, "/", "", "Host", siteDomain))
	}
	a.Await("a certificate", func() (err error) {
		a.connected("web-tls", func(raw net.Conn) {
			conn := tls.Client(raw, &tls.Config{ServerName: siteDomain, InsecureSkipVerify: true})
			if err = conn.HandshakeContext(a.Context()); err != nil {
				return
			}
			fmt.Fprintf(conn, "GET / HTTP/1.0\r\nHost: %s\r\n\r\n", siteDomain)
			text, err := io.ReadAll(conn)
			a.Must(err)
			shown = fmt.Sprintf("%s serial %d", text, conn.ConnectionState().PeerCertificates[0].SerialNumber)
		})
		return err
	})
	return shown
}

func addDNSProvider(a *Association) string {
	mock := providertest.New("rfc2136", "example.net")
	line := "dns provider add rfc2136 example.net --endpoint " + mock.ListenDNS(a.T) + " --credentials-file"
	return commandWithFile(line, mock.Credentials())(a)
}

func migrateBucket(a *Association) string {
	source := NewCluster(a.T, a.Program)
	defer source.Kill()
	source.Run("account create media")
	source.Run("bucket create migrated --account media")
	dir := filepath.Join(a.TempDir(), "export")
	source.Run("export", dir)
	return command("migrate run " + dir + "/plan.toml")(a)
}

func createPostgres(a *Association) string {
	return command(fmt.Sprint("postgres create main --port ", newPortBlock()))(a)
}

// installApplication plays the agent of a machine, so that the installation is accepted. Nothing is started.
func installApplication(a *Association) string {
	token := "Bearer " + a.AdminToken()
	a.OK(a.Request("admin", http.MethodPost, "/v1/app-agent", "{}", "Authorization", token))
	return a.OK(a.Request("admin", http.MethodPost, "/v1/apps",
		`{"name": "sample-chat", "host": "chat.example.com", "recipe": "jitsi"}`, "Authorization", token))
}

// etcd calls a method of the KV service for one key.
func etcd(method, fields string) sampleStep {
	return func(a *Association) string {
		login := `{"name": "` + accessKey + `@papers", "password": "` + secretKey + `"}`
		token := a.Find(`"token": *"([^"]+)`, a.OK(a.Request("etcd", http.MethodPost, "/v3/auth/authenticate", login)))
		return a.OK(a.Request("etcd", http.MethodPost, "/v3/kv/"+method, `{"key": "a2V5"`+fields+`}`, "Authorization", token))
	}
}
