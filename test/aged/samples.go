//go:build linux

package aged

import (
	"net/http"
	"net/smtp"
	"slices"
	"strings"
)

// keeper is the administrator who owns the samples, and manages the group "garden". No event touches either.
const keeper = "keeper"

// sampleStep acts through a real protocol, and returns what it was shown.
type sampleStep func(*Association) string

// kindSample is one piece of data of a declared kind.
type kindSample struct {
	// kind is the userdata.Kind's name.
	kind string
	// make is nil for data that earlier samples, or reading, bring about. Its result is noted under the kind.
	make sampleStep
	// read is nil for data that no client can read back. The restore drill opens that.
	read sampleStep
	// want is part of what read returns. If empty, read must always return what it did at first.
	want string
}

// samples are made in this order.
var samples = slices.Concat(peopleSamples, fileSamples, mailSamples, calendarSamples, affairsSamples, clusterSamples)

// newKinds are those that the earlier release cannot store.
var newKinds = []string{
	"mount-name", "file-star", "file-move", "file-index", "mail-shared-body", "operator-charter",
	"secret-rotation", "abuse-block", "application",
}

// isolatedKinds have samples that make nodes use ACME or DNS, or send mail or push messages.
var isolatedKinds = []string{
	"certificate", "dns-zone", "dns-provider", "mail-route", "mail-queue", "browser-push", "mail-push", "calendar-push",
}

func isLeftOut(kind string) bool { return isLoopbackForm && slices.Contains(isolatedKinds, kind) }

func (a *Association) makeSamples(isUpgraded bool) {
	for _, s := range samples {
		if isUpgraded && s.kind == "sync-state" { // the conversion has replaced the derived file IDs, once
			a.firstRead[s.kind] = s.read(a)
		}
		if slices.Contains(newKinds, s.kind) != isUpgraded || isLeftOut(s.kind) {
			continue
		}
		if s.make != nil {
			a.noted[s.kind] = s.make(a)
		}
		if s.read != nil && s.want == "" {
			a.firstRead[s.kind] = s.read(a)
		}
	}
}

// CheckSamples reads the sample of each kind.
func (a *Association) CheckSamples() {
	for _, s := range samples {
		if s.read == nil || isLeftOut(s.kind) {
			continue
		}
		got := s.read(a)
		if got == "" || !strings.Contains(got, s.want) || s.want == "" && got != a.firstRead[s.kind] {
			a.Errorf("the sample of %s: want %q, got %.600s", s.kind, s.want+a.firstRead[s.kind],
				markup.ReplaceAllString(got, " "))
		}
	}
}

// inTurn makes one step of several, with the result of the last.
func inTurn(steps ...sampleStep) sampleStep {
	return func(a *Association) (last string) {
		for _, step := range steps {
			last = step(a)
		}
		return last
	}
}

// matching narrows the result of a step as Cluster.Find does.
func matching(pattern string, step sampleStep) sampleStep {
	return func(a *Association) string { return a.Find(pattern, step(a)) }
}

func command(line string) sampleStep {
	return func(a *Association) string {
		out, err := a.Try(line)
		if err != nil {
			a.Error(err)
		}
		return out
	}
}

// commandWithFile appends the path of a file with the content to a command.
func commandWithFile(line, content string) sampleStep {
	return func(a *Association) string { return command(line + " " + a.File("input", content))(a) }
}

func page(path string) sampleStep { return func(a *Association) string { return a.keeper.Get(path) } }

func form(path string, fields ...string) sampleStep {
	return func(a *Association) string { return a.keeper.Post(path, fields...).Body }
}

func dav(method, path, body string, headers ...string) sampleStep {
	return func(a *Association) string { return a.OK(a.DAV(keeper, method, path, body, headers...)) }
}

func imap(commands ...string) sampleStep {
	return func(a *Association) string { return a.IMAP(keeper, commands...) }
}

func jmap(method, arguments string) sampleStep {
	return func(a *Association) string { return a.JMAP(keeper, method, arguments) }
}

func sieve(line string) sampleStep {
	return func(a *Association) string { return a.Sieve(keeper, line) }
}

func signed(service, method, target, body string) sampleStep {
	return func(a *Association) string { return a.signed(service, method, target, body) }
}

func delivery(to, subject string) sampleStep {
	return func(a *Association) string {
		a.Deliver(to, subject)
		return ""
	}
}

// largeDeliveryToTwo sends one message with a body of 40 kB to the keeper and the garden.
func largeDeliveryToTwo(a *Association) string {
	const from = "friend@example.net"
	to := []string{"keeper@example.org", "garden@example.org"}
	text := message(from, to[0], "minutes") + strings.Repeat("Item of the agenda.\r\n", 2000) + "sample-adjourned\r\n"
	a.Must(smtp.SendMail(a.Address("smtp"), nil, from, to, []byte(text)))
	return ""
}

func visit(service, path string) sampleStep {
	return func(a *Association) string { return a.OK(a.Request(service, http.MethodGet, path, "")) }
}

// visitNoted follows the link that a kind's sample has made.
func visitNoted(service, kind string) sampleStep {
	return func(a *Association) string { return visit(service, a.noted[kind])(a) }
}
