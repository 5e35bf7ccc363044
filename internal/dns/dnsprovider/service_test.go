package dnsprovider

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/dns/dnsprovider/backend"
	"grange/internal/dns/dnsprovider/providertest"
	"grange/internal/store/db"
)

const (
	siteA = "@ 30 A 192.0.2.1"
	siteB = "@ 30 A 192.0.2.2"
	atA   = "@ MIN A 192.0.2.1"
	atB   = "@ MIN A 192.0.2.2"
)

// moveIn takes over a zone that is in use, loses a site, and gives a name another type.
func moveIn(t *testing.T, w *world) {
	dkim := `k._domainkey 3600 TXT "v=DKIM1; p=` + strings.Repeat("A", 244) + `" "` + strings.Repeat("B", 150) + `"`
	fixed := []string{
		"@ 3600 MX 10 mail.example.org.", `@ 3600 CAA 0 issue "letsencrypt.org"`, dkim,
		"_imaps._tcp 3600 SRV 0 1 993 mail.example.org.", "_pop3._tcp 3600 SRV 0 0 0 .", "null 3600 MX 0 .",
		`odd 3600 TXT "a \"b\" \\ c; \195\169"`, "_25._tcp.mail 3600 TLSA 3 1 1 abcdef",
	}
	foreign := []string{`@ 7200 TXT "verification=" "123"`, "blog 7200 CNAME host.example.net."}
	old := []string{
		"@ 7200 A 198.51.100.9", `@ 7200 SPF "v=spf1 include:old.example.net -all"`, "@ 7200 MX 5 mx.example.net.",
		"www 7200 CNAME parking.example.net.",
	}
	w.mock.Add(slices.Concat(foreign, old)...)
	before := w.mock.Records()
	spf := `@ 3600 TXT "v=spf1 mx -all"`
	w.want(append(fixed, siteA, siteB, spf, "www 30 A 192.0.2.1", "* 30 AAAA 2001:db8::1")...)

	plan := w.add()
	want := []string{"example.org/MX", "example.org/SPF", "example.org/address", "www.example.org/CNAME"}
	if got := conflictIDs(plan); !slices.Equal(got, want) {
		t.Fatalf("got the conflicts %q, want %q", got, want)
	}
	if w.mock.Counts().Writes > 0 || w.Covers("www.example.org") {
		t.Fatal("adding the zone was no dry run")
	}

	status := w.apply(PlanChoices{})
	if status.Conflicts != 4 || !w.Covers("WWW.example.org.") || w.Covers("notexample.org") {
		t.Fatalf("got %+v", status)
	}
	w.checkRecords(slices.Concat(before, fixed[1:], []string{"* MIN AAAA 2001:db8::1"})...)

	if status := w.apply(PlanChoices{Adopt: []string{"example.org/SPF"}}); status.Conflicts != 3 {
		t.Fatalf("got %+v", status)
	}
	if status := w.apply(PlanChoices{Adopt: []string{AdoptAll}}); status.State != InSync {
		t.Fatalf("got %+v", status)
	}
	common := slices.Concat(fixed, foreign, []string{`@ 7200 TXT "v=spf1 mx -all"`, "* MIN AAAA 2001:db8::1"})
	w.checkRecords(append(common, atA, atB, "www MIN A 192.0.2.1")...)

	w.want(append(fixed, siteB, spf, "www 3600 CNAME example.org.", "* 30 AAAA 2001:db8::1")...)
	w.awaitRecords(append(common, atB, "www 3600 CNAME example.org.")...)

	w.want(siteB, "www 3600 CNAME other.example.org.", "* 30 A 192.0.2.2")
	w.awaitRecords(append(foreign, atB, "www 3600 CNAME other.example.org.", "* MIN A 192.0.2.2")...)
	plan, err := w.Plan(t.Context(), testZone, PlanChoices{})
	if err != nil || len(plan.Changes) > 0 || w.mock.Counts().Throttled > 0 {
		t.Errorf("got %+v, %v, %+v, want nothing left to do", plan, err, w.mock.Counts())
	}
}

func TestAZoneInUseIsTakenOverWithoutLosingForeignRecords(t *testing.T) {
	inEachWorld(t, moveIn)
	t.Run("rfc2136", func(t *testing.T) {
		t.Parallel()
		w := newWorld(t, backend.RFC2136)
		w.account.Endpoint = w.mock.ListenDNS(t)
		moveIn(t, w)
	})
}

func TestRecordsThatWerePastedByHandAreTakenOverByApply(t *testing.T) {
	inEachWorld(t, func(t *testing.T, w *world) {
		w.mock.Add("@ 7200 A 192.0.2.1", "@ 7200 A 192.0.2.2")
		if status := w.start(siteA, siteB); status.State != InSync {
			t.Fatalf("got %+v", status)
		}
		w.checkRecords(atA, atB)
		// Without the operator, an equal record stays foreign.
		w.mock.Add(`note 7200 TXT "hello"`)
		w.want(siteA, `note 3600 TXT "hello"`)
		w.awaitRecords(atA, `note 7200 TXT "hello"`)
		w.want(siteB)
		w.awaitRecords(atB, `note 7200 TXT "hello"`)
	})
}

func TestAForeignAddressDoesNotStopAFailover(t *testing.T) {
	inEachWorld(t, func(t *testing.T, w *world) {
		w.start(siteA, siteB)
		w.mock.Add("@ 3600 AAAA 2001:db8::9")
		w.want(siteB)
		w.awaitRecords(atB, "@ 3600 AAAA 2001:db8::9")
		w.await("the conflict", func() bool { return w.state().FirstConflict == "example.org/address" })
	})
}

func TestMailPoliciesWaitForTheMXRecord(t *testing.T) {
	inWorld(t, backend.Gandi, func(t *testing.T, w *world) {
		const old = "@ 3600 MX 5 mx.example.net."
		harmless := []string{`k._domainkey 3600 TXT "v=DKIM1; p=A"`, `_dmarc.lists 3600 TXT "v=DMARC1; p=reject"`}
		all := append(slices.Clone(harmless), "@ 3600 MX 10 mail.example.org.", `@ 3600 TXT "v=spf1 mx -all"`,
			`_dmarc 3600 TXT "v=DMARC1; p=reject"`, `_mta-sts 3600 TXT "v=STSv1; id=1"`)
		w.mock.Add(old)
		w.start(all...)
		w.checkRecords(append(harmless, old)...)
		w.apply(PlanChoices{Adopt: []string{"example.org/MX"}})
		w.checkRecords(all...)
	})
}

func TestAProxiedRecordIsAConflict(t *testing.T) {
	inWorld(t, backend.Cloudflare, func(t *testing.T, w *world) {
		w.mock.Add("@ 1 A 192.0.2.1 proxied")
		if status := w.start(siteA); status.State != InConflict {
			t.Fatalf("got %+v", status)
		}
		w.apply(PlanChoices{Adopt: []string{"example.org/address"}})
		w.checkRecords(atA)
	})
}

func TestTheLastAddressOfANameStaysUntilItIsPruned(t *testing.T) {
	inEachWorld(t, func(t *testing.T, w *world) {
		const mx, old = "@ 3600 MX 10 mail.example.org.", "old MIN A 192.0.2.1"
		w.start(siteA, mx, "old 30 A 192.0.2.1")
		w.want()
		w.await("all to be held", func() bool { return w.state().Held == 3 })
		w.checkRecords(atA, mx, old)
		w.want(siteA)
		w.awaitRecords(atA, old)
		w.apply(PlanChoices{Prune: true})
		w.checkRecords(atA)
	})
}

// Sites come and go while the provider fails a tenth of the requests. No visitor may ever find the name without an
// address or the foreign record gone, and in the end the zone is right.
func TestTheZoneIsSoundAfterEveryRequest(t *testing.T) {
	inEachWorld(t, func(t *testing.T, w *world) {
		const foreign = `@ 3600 TXT "verification"`
		w.mock.Add(foreign)
		w.start(siteA)
		w.mock.Observe(func(records []string) {
			if !slices.Contains(records, foreign) || !slices.ContainsFunc(records, func(r string) bool {
				return strings.Contains(r, " A ") || strings.Contains(r, " AAAA ")
			}) {
				t.Errorf("visitors find %q", records)
			}
		})
		var requests atomic.Uint64
		w.mock.Intercept(func(*http.Request) int {
			n := rand.New(rand.NewPCG(1, requests.Add(1))).IntN(20)
			return map[int]int{0: http.StatusBadGateway, 1: http.StatusBadRequest}[n]
		})
		random := rand.New(rand.NewPCG(2, 0))
		for range 60 {
			all := []string{siteA, siteB, "@ 30 AAAA 2001:db8::1", fmt.Sprintf(`@ 3600 TXT "v=spf1 a:%d"`, random.IntN(3))}
			w.want(slices.DeleteFunc(all, func(string) bool { return random.IntN(2) == 0 })...)
			time.Sleep(time.Duration(random.IntN(40_000)) * time.Millisecond)
		}
		w.mock.Intercept(nil)
		w.want("@ 30 A 192.0.2.3")
		time.Sleep(driftInterval)
		w.checkRecords(foreign, "@ MIN A 192.0.2.3")
		if status := w.state(); status.State != InSync || w.mock.Counts().Throttled > 0 {
			t.Errorf("got %+v, %+v", status, w.mock.Counts())
		}
	})
}

func TestNothingIsSentBeforeTheLedgerIsStored(t *testing.T) {
	inWorld(t, backend.Gandi, func(t *testing.T, w *world) {
		w.start(siteA)
		w.store.failSaves(errors.New("no majority"))
		w.want(siteB)
		time.Sleep(5 * time.Minute)
		w.checkRecords(atA)
		w.store.failSaves(nil)
		w.awaitRecords(atB)
	})
}

// A writer loses its role while a request is on its way. The record that arrives late is still the cluster's.
func TestALateRequestOfAFormerWriterIsUndone(t *testing.T) {
	inWorld(t, backend.Gandi, func(t *testing.T, w *world) {
		w.start(siteA)
		stalled, resume := make(chan struct{}), make(chan struct{})
		w.mock.Intercept(func(r *http.Request) int {
			if r.Method == http.MethodPut {
				w.mock.Intercept(nil)
				close(stalled)
				<-resume
			}
			return 0
		})
		w.want(siteB)
		<-stalled
		w.writer.Store(false)
		w.startNode("cluster").want("@ 30 A 192.0.2.3")
		w.awaitRecords("@ MIN A 192.0.2.3")
		close(resume)
		w.awaitRecords(atB)
		w.awaitRecords("@ MIN A 192.0.2.3")
	})
}

func TestARecordThatIsEnteredDuringASyncSurvives(t *testing.T) {
	inEachWorld(t, func(t *testing.T, w *world) {
		w.start(siteA, `@ 3600 TXT "v=spf1 a"`)
		// The sync stores its ledger between its read and its write.
		revision := func() uint64 { _, r, _ := w.store.Load(t.Context(), settingName(testZone)); return r }
		before := revision()
		w.mock.Intercept(func(*http.Request) int {
			if revision() != before {
				w.mock.Intercept(nil)
				w.mock.Add(`@ 3600 TXT "verification"`)
			}
			return 0
		})
		w.want(siteA, `@ 3600 TXT "v=spf1 mx"`)
		w.awaitRecords(atA, `@ 3600 TXT "v=spf1 mx"`, `@ 3600 TXT "verification"`)
	})
}

func TestOVHIsRefreshedAfterAnInterruptedWrite(t *testing.T) {
	inWorld(t, backend.OVH, func(t *testing.T, w *world) {
		w.start(siteA)
		w.mock.Intercept(func(r *http.Request) int {
			return map[bool]int{true: http.StatusBadGateway}[strings.HasSuffix(r.URL.Path, "/refresh")]
		})
		w.want(siteB)
		w.await("the failure", func() bool { return w.state().State == Failing })
		w.writer.Store(false)
		time.Sleep(2 * pollInterval)
		w.mock.Intercept(nil)
		w.startNode("cluster").want(siteB)
		w.awaitRecords(atB)
	})
}

func TestARestoredClusterLeavesTheZoneAlone(t *testing.T) {
	inWorld(t, backend.Gandi, func(t *testing.T, w *world) {
		w.start(siteA)
		w.testNode = w.startNode("restored")
		w.want(siteB)
		time.Sleep(2 * driftInterval)
		w.checkRecords(atA)
		if w.state().State != NotApplied || w.Covers(testZone) {
			t.Errorf("got %+v", w.state())
		}
		w.apply(PlanChoices{})
		w.checkRecords(atB)
	})
}

func TestAQuietZoneIsReadHourlyAndRepaired(t *testing.T) {
	inWorld(t, backend.Gandi, func(t *testing.T, w *world) {
		w.start(siteA)
		time.Sleep(2 * recheckAfter)
		before, revision := w.mock.Counts(), w.store.last
		time.Sleep(3 * driftInterval)
		if got := w.mock.Counts(); got.Requests != before.Requests+3 || w.store.last != revision {
			t.Errorf("got %+v after %+v, and %d writes to the catalog", got, before, w.store.last-revision)
		}
		w.mock.Remove("@ 300 A")
		time.Sleep(driftInterval)
		w.checkRecords(atA)
	})
}

func TestAChallengeIsPublishedWithinSeconds(t *testing.T) {
	inEachWorld(t, func(t *testing.T, w *world) {
		w.start(siteA)
		w.want(siteA, `_acme-challenge 30 TXT "proof"`)
		time.Sleep(3 * time.Second)
		w.checkRecords(atA, `_acme-challenge MIN TXT "proof"`)
	})
}

func TestLargeZonesAreReadWholeAndWithinTheRateLimits(t *testing.T) {
	inEachWorld(t, func(t *testing.T, w *world) {
		var wanted []string
		for i := range 520 {
			w.mock.Add(fmt.Sprintf("f%d 3600 A 198.51.100.1", i))
		}
		for i := range 30 {
			wanted = append(wanted, fmt.Sprintf("f%d 30 A 192.0.2.1", 505+i))
		}
		status := w.start(wanted...)
		if status.Conflicts != 15 || len(w.mock.Records()) != 535 || w.mock.Counts().Throttled > 0 {
			t.Errorf("got %+v, %d records, %+v", status, len(w.mock.Records()), w.mock.Counts())
		}
	})
}

func TestAFlappingSiteStaysWithinDeSECsLimits(t *testing.T) {
	inWorld(t, backend.DeSEC, func(t *testing.T, w *world) {
		w.start(siteA)
		for i := range 1000 {
			w.want(fmt.Sprintf("@ 30 A 192.0.2.%d", i%250))
			time.Sleep(2 * time.Second)
		}
		got := w.mock.Counts()
		if got.Throttled > 0 || got.Writes != 100 || !strings.Contains(w.state().Error, "rate limit") {
			t.Errorf("got %+v and %+v, want the hour's 100 writes", got, w.state())
		}
		w.want(siteB)
		time.Sleep(time.Hour)
		w.checkRecords(atB)
	})
}

func TestCloudflareIsLeftAloneForFiveMinutesAfterA429(t *testing.T) {
	inWorld(t, backend.Cloudflare, func(t *testing.T, w *world) {
		w.start(siteA)
		w.mock.Intercept(func(*http.Request) int { w.mock.Intercept(nil); return http.StatusTooManyRequests })
		before := w.mock.Counts().Requests
		w.want(siteB)
		time.Sleep(5 * time.Minute)
		if got := w.mock.Counts().Requests - before; got != 1 {
			t.Errorf("got %d requests, want 1", got)
		}
		w.awaitRecords(atB)
	})
}

func TestOneRefusedRecordDoesNotHoldUpTheOthers(t *testing.T) {
	refused := map[backend.Kind]string{
		backend.DeSEC:   strings.Repeat(strings.Repeat("a", 60)+".", 3) + "b",
		backend.Hetzner: providertest.HetznerFailingName,
	}
	for kind, name := range refused {
		inWorld(t, kind, func(t *testing.T, w *world) {
			status := w.start(name+" 30 A 192.0.2.1", "z 30 A 192.0.2.1")
			if status.State != Failing || !strings.Contains(status.Error, name) {
				t.Errorf("got %+v", status)
			}
			w.checkRecords("z MIN A 192.0.2.1")
		})
	}
}

func TestCredentialsAppearInNoError(t *testing.T) {
	inEachWorld(t, func(t *testing.T, w *world) {
		w.start(siteA)
		w.mock.Intercept(func(*http.Request) int { return http.StatusForbidden })
		w.want(siteB)
		w.await("the failure", func() bool { return w.state().State == Failing })
		_, err := w.Plan(t.Context(), testZone, PlanChoices{})
		shown := fmt.Sprintf("%+v %v", w.state(), err)
		if !errors.Is(err, ErrProvider) || !strings.Contains(shown, "403") || strings.Contains(shown, "mock-") {
			t.Errorf("got %s", shown)
		}
	})
}

func TestBadSettingsAreRefusedAndNotStored(t *testing.T) {
	inWorld(t, backend.Gandi, func(t *testing.T, w *world) {
		cases := map[string]func(*ZoneSettings){
			"write the zone as":      func(s *ZoneSettings) { s.Zone = "example.org/../x" },
			"must be one of":         func(s *ZoneSettings) { s.Kind = "route53" },
			"token and nothing else": func(s *ZoneSettings) { s.Credentials = "TOKEN = " + providertest.Token },
			"longer than":            func(s *ZoneSettings) { s.Credentials = strings.Repeat("a", 5000) },
			"begin with https":       func(s *ZoneSettings) { s.Endpoint = "http://api.example.org" },
			"without a user":         func(s *ZoneSettings) { s.Endpoint = "https://a:" + providertest.Token + "@a.test" },
			"application_key":        func(s *ZoneSettings) { s.Kind = backend.OVH },
			"primary name server":    func(s *ZoneSettings) { s.Kind = backend.RFC2136 },
			"HTTP 401":               func(s *ZoneSettings) { s.Credentials = "another-token" },
			"HTTP 404":               func(s *ZoneSettings) { s.Zone = "example.net" },
			"has no DNS provider":    func(s *ZoneSettings) { s.Replace = true },
		}
		for want, change := range cases {
			settings := ZoneSettings{Zone: testZone, Account: w.account}
			change(&settings)
			_, err := w.Add(t.Context(), settings)
			if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), providertest.Token) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
		w.start(siteA)
		_, err := w.Add(t.Context(), ZoneSettings{Zone: "EXAMPLE.org.", Account: w.account})
		if !errors.Is(err, ErrExists) {
			t.Errorf("got %v, want ErrExists", err)
		}
		if _, err := w.Apply(t.Context(), testZone, PlanChoices{Adopt: []string{"a/MX"}}); !errors.Is(err, ErrInvalid) {
			t.Errorf("got %v, want ErrInvalid", err)
		}
	})
}

func TestReplacedCredentialsKeepTheLedgerAndRemovalKeepsTheRecords(t *testing.T) {
	inWorld(t, backend.Gandi, func(t *testing.T, w *world) {
		w.start(siteA)
		w.account.Credentials += "\n"
		if _, err := w.Add(t.Context(), ZoneSettings{Zone: testZone, Account: w.account, Replace: true}); err != nil {
			t.Fatal(err)
		}
		w.want(siteB)
		w.awaitRecords(atB)
		if err := w.Remove(t.Context(), testZone); err != nil {
			t.Fatal(err)
		}
		w.want(siteA)
		time.Sleep(time.Minute)
		w.checkRecords(atB)
		if err := w.Remove(t.Context(), testZone); !errors.Is(err, ErrNotFound) || len(w.store.values) > 0 {
			t.Errorf("got %v, and %d stored zones", err, len(w.store.values))
		}
	})
}

func TestThePlanSaysWhatTheProviderCannotDo(t *testing.T) {
	inWorld(t, backend.DeSEC, func(t *testing.T, w *world) {
		w.want(siteA)
		if got := w.add().Warnings; len(got) != 1 || !strings.HasPrefix(got[0], "There is no failover") {
			t.Errorf("got %q", got)
		}
		if status := w.apply(PlanChoices{}); status.HasFailover() {
			t.Errorf("got %+v", status)
		}
	})
	inWorld(t, backend.Hetzner, func(t *testing.T, w *world) {
		const delegation = "cloud 3600 NS ns-a.cloud.example.org."
		w.mock.Add(delegation)
		w.want("cloud 60 A 192.0.2.1", "x.cloud 60 A 192.0.2.1", "ns-a.cloud 60 A 192.0.2.1", "@ 60 SSHFP 1 1 abcd")
		if got := fmt.Sprint(w.add().Warnings); !strings.Contains(got, "SSHFP") || !strings.Contains(got, "delegated") {
			t.Errorf("got %q", got)
		}
		w.apply(PlanChoices{})
		w.checkRecords(delegation, "ns-a.cloud 60 A 192.0.2.1")
	})
}

func TestGlueFollowsTheNameServers(t *testing.T) {
	for _, kind := range []backend.Kind{backend.GandiGlue, backend.OVHGlue} {
		inWorld(t, kind, func(t *testing.T, w *world) {
			w.start(siteA, "ns-a 30 A 192.0.2.1", "ns-a 30 AAAA 2001:db8::1", "ns-b 30 A 192.0.2.2")
			w.want(siteA, "ns-a 30 A 192.0.2.7", "ns-a 30 AAAA 2001:db8::7")
			w.await("the glue", func() bool { return fmt.Sprint(w.mock.Glue("ns-a")) == "[192.0.2.7 2001:db8::7]" })
			if len(w.mock.Glue("ns-b")) != 1 || len(w.mock.Glue("@")) > 0 || len(w.mock.Records()) > 0 || w.Covers(testZone) {
				t.Errorf("got the glue %q and the records %q", w.mock.Glue("ns-b"), w.mock.Records())
			}
			w.apply(PlanChoices{Prune: true})
			if got := w.mock.Glue("ns-b"); len(got) > 0 {
				t.Errorf("got %q after pruning", got)
			}
		})
	}
}

func TestTheLargestLedgerFitsIntoASealedSetting(t *testing.T) {
	ids := func(from, n int) (all []recordID) {
		for i := range n {
			all = append(all, recordID(fmt.Sprintf("%012d", from+i)))
		}
		return all
	}
	old := ledger{Owned: ids(10_000, maxOwnedRecords)}
	full, err := old.next(ids(0, maxOwnedRecords), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	full.Released = ids(0, maxRetiredRecords)
	stored := db.Encode(&storedZone{
		Ledger: full, Account: backend.Account{Credentials: strings.Repeat("a", 4096)},
		Outcome: syncOutcome{Error: strings.Repeat("<", maxErrorRunes)},
	})
	if sealed := (len(stored) + 1000) * 4 / 3; sealed > catalog.SettingMax {
		t.Errorf("got %d bytes", sealed)
	}
	if _, err := old.next(ids(0, maxOwnedRecords+1), time.Now()); err == nil {
		t.Error("a larger ledger was taken")
	}
}
