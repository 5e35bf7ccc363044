package console

import (
	"cmp"
	"html/template"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/lib/phrase"
	"grange/internal/ops/health"
	"grange/internal/store/access"
)

// operatorRoutes are for who looks after the machines. They do everything through the admin API, which decides again.
var operatorRoutes = slices.Concat([]*route{
	page("/cluster", access.AdminReadCluster, showCluster),
	page("/cluster/what-if", access.AdminReadCluster, showWhatIf),
	page("/cluster/graphs", access.AdminReadCluster, showGraphs),
	page("/cluster/work", access.AdminReadWorkers, showWork),
	form("/cluster/work", "", access.AdminManageWorkers, tellWorker),
	page("/cluster/machines/{node}", access.AdminReadCluster, showMachine),
	form("/cluster/machines/{node}", "rename", access.AdminManageNodes, renameMachine),
	form("/cluster/machines/{node}", "role", access.AdminManageLayout, stageRole),
	form("/cluster/machines/{node}", "block", access.AdminManageNodes, blockMachine).afterLogin(),

	page("/buckets", access.AdminReadBuckets, showBuckets),
	form("/buckets", "", access.AdminManageBuckets, createBucket),
	page("/buckets/{bucket}", access.AdminReadBuckets, showBucket),
	form("/buckets/{bucket}", "quota", access.AdminManageBuckets, setBucketQuota),
	form("/buckets/{bucket}", "copies", access.AdminManageBuckets, setBucketCopies).afterLogin(),
	form("/buckets/{bucket}", "delete", access.AdminManageBuckets, deleteBucket),
	page("/buckets/{bucket}/{setting}", access.AdminManageBuckets, showSetting).afterLogin(),
	form("/buckets/{bucket}/{setting}", "", access.AdminManageBuckets, changeSettingByForm).afterLogin(),
	form("/buckets/{bucket}/{setting}", "remove", access.AdminManageBuckets, removeSettingRule).afterLogin(),
	form("/buckets/{bucket}/{setting}", "text", access.AdminManageBuckets, changeSettingByText).afterLogin(),

	page("/routes", access.AdminReadSettings, showHostRoutes),
	page("/routes/new", access.AdminManageSettings, showHostRoute).afterLogin(),
	form("/routes/new", "", access.AdminManageSettings, saveHostRoute).afterLogin(),
	page("/routes/{host}", access.AdminManageSettings, showHostRoute).afterLogin(),
	form("/routes/{host}", "", access.AdminManageSettings, saveHostRoute).afterLogin(),
	form("/routes/{host}", "delete", access.AdminManageSettings, removeHostRoute).afterLogin(),
},
	alertRoutes, postRoutes, dnsRoutes,
	procedure{stepInvite, stepAccept, stepApply, stepCopy}.routes("/cluster/grow"),
	procedure{stepApply, stepCopy}.routes("/cluster/plan"),
	procedure{stepRetire, stepApply, stepCopy, stepForget}.routes("/cluster/machines/{node}/drain"),
	procedure{stepInvite, stepAccept, stepRetire, stepApply, stepCopy, stepForget}.
		routes("/cluster/machines/{node}/replace"),
)

// admin is the admin API with the rights of who asks.
func (c *call) admin() *adminclient.Client { return adminclient.As(c.server.o.Admin, c.who, c.actor()) }

// Operates tells whether the menu has the pages for operators.
func (v *view) Operates() bool { return v.server.o.Admin != nil && v.may(access.AdminReadCluster, "") }

// ForOperators tells whether the page is one of those.
func (v *view) ForOperators() bool { return strings.HasPrefix(v.Page, "ops-") }

// explainAdmin is explain for what the admin API refused. Its reasons are those of the command line, in English.
func (c *call) explainAdmin(e *admin.Error) (status int, text string, known bool) {
	say := c.language.say
	switch {
	case e.Code == admin.Unauthorized:
		return http.StatusForbidden, say("phrase.error.forbidden"), true
	case e.Code == admin.Internal:
		return http.StatusInternalServerError, say("error.ours"), false
	case e.Code == admin.Unavailable:
		return http.StatusServiceUnavailable, say("ops.unavailable", e.Message), true
	case e.Code == admin.NotFound && c.r.Method != http.MethodPost:
		return http.StatusNotFound, say("phrase.error.none"), true
	default:
		return http.StatusUnprocessableEntity, say("ops.refused", e.Message), true
	}
}

// typedName refuses a step that cannot be undone, unless a field repeats the name of what it is about.
func (c *call) typedName(field, name string) error {
	if strings.TrimSpace(c.field(field)) != strings.TrimSpace(name) {
		c.wrong = field
		return sentence("ops.confirm.wrong")
	}
	return nil
}

// amount reads a field with a number of units, such as 1.5 gigabytes. Empty is 0, and nothing else is rounded to that.
func (c *call) amount(field string, unit float64) (int64, error) {
	n, err := strconv.ParseFloat(cmp.Or(c.field(field), "0"), 64)
	if n *= unit; err == nil && (n == 0 || n >= 1 && n < 1<<60) {
		return int64(math.Round(n)), nil
	}
	c.wrong = field
	return 0, sentence("ops.number.wrong")
}

// formField is a field for the templates "ops-text", "ops-number" and "ops-confirm".
type formField struct{ Name, Label, Value, Hint string }

// Field describes one, with what was typed into it before, and perhaps a hint.
func (v *view) Field(name, label, first string, hint ...string) formField {
	return formField{Name: name, Label: label, Value: v.Typed(name, first), Hint: strings.Join(hint, " ")}
}

// Measured is the time of the page's figures: they are gathered anew for each request.
func (v *view) Measured() time.Time { return v.server.o.Now() }

// sayOr is say for a key that is made of what another node tells, which may run a newer program.
func (l *language) sayOr(key, fallback string) string { return cmp.Or(l.texts.Text(key), fallback) }

// span writes a duration with the one unit that matters.
func (l *language) span(d time.Duration) string {
	text, _ := l.phrases().Say(phrase.Span(d))
	return text
}

// figure writes a measured number with three digits at most.
func (l *language) figure(n float64) string {
	scale := 100.0
	if n >= 100 {
		scale = 1
	} else if n >= 1 {
		scale = 10
	}
	return strings.Replace(strconv.FormatFloat(math.Round(n*scale)/scale, 'f', -1, 64), ".", l.say("decimal"), 1)
}

func (l *language) milliseconds(seconds float64) string { return l.figure(seconds*1000) + "\u00a0ms" }

// operatorFunctions are those that only the templates for operators need.
func (l *language) operatorFunctions() template.FuncMap {
	return template.FuncMap{
		"tOr": l.sayOr, "span": l.span, "milliseconds": l.milliseconds, "called": health.Called,
		"since":   func(t time.Time) string { return l.span(time.Since(t)) },
		"lasting": func(seconds float64) string { return l.span(time.Duration(seconds * float64(time.Second))) },
		"counted": func(n int64) string { return l.phrases().Count(n) },
		"spoken":  func(p phrase.Phrase) string { return l.phrases().SentenceOr(&p, p.String()) },
		"commas":  func(all []string) string { return strings.Join(all, ", ") },
		"gigabytes": func(bytes int64) string {
			return strconv.FormatFloat(float64(bytes)/gigabyte, 'f', -1, 64)
		},
	}
}
