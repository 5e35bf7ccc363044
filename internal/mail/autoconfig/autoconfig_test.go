package autoconfig

import (
	"encoding/xml"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"grange/internal/mail/mta"
	"grange/internal/mail/mta/mtasts"
)

func TestProgramsAreToldAboutOurDomainsOnly(t *testing.T) {
	h := (&Settings{
		Association: "Barn & <Co>", Host: "mail.example.org", StartTLS: true,
		DAV:   &url.URL{Scheme: "https", Host: "dav.example.org", Path: "/dav/"},
		Ports: mta.Ports{IMAP: 143, IMAPTLS: 993, Submission: 587},
		Policy: func(domain string) (mtasts.Policy, bool) {
			return mtasts.Policy{Mode: mtasts.Enforce, MX: []string{"mail.example.org"}}, domain == "example.org"
		},
	}).Before(http.NotFoundHandler())
	const outlook = `<Autodiscover xmlns="x"><Request><EMailAddress>ada@example.org</EMailAddress></Request></Autodiscover>`
	for request, want := range map[string]string{
		"GET autoconfig.example.org/mail/config-v1.1.xml":                  "<port>993</port> <socketType>SSL<",
		"GET example.org/.well-known/autoconfig/mail/config-v1.1.xml":      "<port>587</port> <socketType>STARTTLS<",
		"POST autodiscover.example.org/Autodiscover/Autodiscover.xml":      "<LoginName>ada@example.org</LoginName>",
		"GET barn.test/mail.mobileconfig?emailaddress=%3Cb%3E@example.org": "<string>&lt;b&gt;@example.org<",
		"GET example.org/mail/config-v1.1.xml":                             "<serverURL>https://dav.example.org/dav/<",
		"GET example.org/mail.mobileconfig":                                "<key>CardDAVPort</key><integer>443<",
		"GET mta-sts.example.org/.well-known/mta-sts.txt":                  "mode: enforce mx: mail.example.org",
		"GET mta-sts.far.test/.well-known/mta-sts.txt":                     "404",
		"GET autoconfig.far.test/mail/config-v1.1.xml":                     "404",
		"GET example.org/mail.mobileconfig?emailaddress=zoe@far.test":      "404",
	} {
		method, url, _ := strings.Cut(request, " ")
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), method, "https://"+url, strings.NewReader(outlook)))
		got := strings.Join(strings.Fields(w.Body.String()), " ")
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", request, got, want)
		}
		if err := xml.Unmarshal(w.Body.Bytes(), &struct{}{}); err != nil && want[0] == '<' {
			t.Errorf("%s: %v", request, err)
		}
	}
}
