package operator

import (
	"cmp"
	"html/template"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/console/shell"
	"grange/internal/lib/phrase"
	"grange/internal/ops/health"
	"grange/internal/store/access"
)

// translated returns a finding with its Text and Remedy in a language.
func translated(l *shell.Language, f admin.Finding) admin.Finding { return f.In(l.Phrases()) }

// routes are for who looks after the machines. They do everything through the admin API, which decides again.
var routes = slices.Concat([]*route{
	shell.Page("/cluster", access.AdminReadCluster, showCluster),
	shell.Page("/cluster/what-if", access.AdminReadCluster, showWhatIf),
	shell.Page("/cluster/graphs", access.AdminReadCluster, showGraphs),
	shell.Page("/cluster/work", access.AdminReadWorkers, showWork),
	shell.Form("/cluster/work", "", access.AdminManageWorkers, tellWorker),
	shell.Page("/cluster/machines/{node}", access.AdminReadCluster, showMachine),
	shell.Form("/cluster/machines/{node}", "rename", access.AdminManageNodes, renameMachine),
	shell.Form("/cluster/machines/{node}", "role", access.AdminManageLayout, stageRole),
	shell.Form("/cluster/machines/{node}", "block", access.AdminManageNodes, blockMachine).AfterLogin(),

	shell.Page("/buckets", access.AdminReadBuckets, showBuckets),
	shell.Form("/buckets", "", access.AdminManageBuckets, createBucket),
	shell.Page("/buckets/{bucket}", access.AdminReadBuckets, showBucket),
	shell.Form("/buckets/{bucket}", "quota", access.AdminManageBuckets, setBucketQuota),
	shell.Form("/buckets/{bucket}", "copies", access.AdminManageBuckets, setBucketCopies).AfterLogin(),
	shell.Form("/buckets/{bucket}", "delete", access.AdminManageBuckets, deleteBucket),
	shell.Page("/buckets/{bucket}/{setting}", access.AdminManageBuckets, showSetting).AfterLogin(),
	shell.Form("/buckets/{bucket}/{setting}", "", access.AdminManageBuckets, changeSettingByForm).AfterLogin(),
	shell.Form("/buckets/{bucket}/{setting}", "remove", access.AdminManageBuckets, removeSettingRule).AfterLogin(),
	shell.Form("/buckets/{bucket}/{setting}", "text", access.AdminManageBuckets, changeSettingByText).AfterLogin(),

	shell.Page("/applications", access.AdminReadSettings, showApplications),
	shell.Page("/routes", access.AdminReadSettings, showHostRoutes),
	shell.Page("/routes/new", access.AdminManageSettings, showHostRoute).AfterLogin(),
	shell.Form("/routes/new", "", access.AdminManageSettings, saveHostRoute).AfterLogin(),
	shell.Page("/routes/{host}", access.AdminManageSettings, showHostRoute).AfterLogin(),
	shell.Form("/routes/{host}", "", access.AdminManageSettings, saveHostRoute).AfterLogin(),
	shell.Form("/routes/{host}", "delete", access.AdminManageSettings, removeHostRoute).AfterLogin(),
},
	alertRoutes, appRoutes, postRoutes, dnsRoutes, abuseRoutes,
	procedure{stepInvite, stepAccept, stepApply, stepCopy}.routes("/cluster/grow"),
	procedure{stepApply, stepCopy}.routes("/cluster/plan"),
	procedure{stepRetire, stepApply, stepCopy, stepForget}.routes("/cluster/machines/{node}/drain"),
	procedure{stepInvite, stepAccept, stepRetire, stepApply, stepCopy, stepForget}.
		routes("/cluster/machines/{node}/replace"),
)

// admin is the admin API with the rights of who asks.
func (c *request) admin() *adminclient.Client {
	return adminclient.As(c.app.Admin, c.Principal, c.Actor())
}

// amount reads a field with a number of units, such as 1.5 gigabytes. Empty is 0, and nothing else is rounded to that.
func (c *request) amount(field string, unit float64) (int64, error) {
	n, err := strconv.ParseFloat(cmp.Or(c.Field(field), "0"), 64)
	if n *= unit; err == nil && (n == 0 || n >= 1 && n < 1<<60) {
		return int64(math.Round(n)), nil
	}
	c.InvalidField = field
	return 0, shell.FormError("ops.number.wrong")
}

// functions are those that only the templates for operators need.
func functions(l *shell.Language) template.FuncMap {
	return template.FuncMap{
		"tOr": l.SayOr, "span": l.Duration, "milliseconds": l.Milliseconds, "called": health.Called,
		"finding": func(f admin.Finding) admin.Finding { return translated(l, f) },
		"since":   func(t time.Time) string { return l.Duration(time.Since(t)) },
		"lasting": func(seconds float64) string { return l.Duration(time.Duration(seconds * float64(time.Second))) },
		"counted": func(n int64) string { return l.Phrases().Count(n) },
		"spoken":  func(p phrase.Phrase) string { return l.Phrases().SentenceOr(&p, p.String()) },
		"commas":  func(all []string) string { return strings.Join(all, ", ") },
		"gigabytes": func(bytes int64) string {
			return strconv.FormatFloat(float64(bytes)/shell.Gigabyte, 'f', -1, 64)
		},
	}
}
