package operator

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"grange/internal/admin"
	"grange/internal/console/shell"
	"grange/internal/store/access/policy"
)

// settingForm says how a form becomes a document. Whether that is a valid one only the code of the S3 API decides.
type settingForm struct {
	root string // of its XML; "": it is the policy
	// List: the document is a list of rules, to which the form adds. Else the form makes all of it.
	List bool
	// Final: it deletes files or cannot be taken back, so a change asks for the name of the bucket.
	Final    bool
	elements func(*request) []xmlElement
}

var settingForms = map[admin.Setting]settingForm{
	admin.PolicySetting:      {List: true},
	admin.PublicBlockSetting: {root: "PublicAccessBlockConfiguration", elements: publicBlockOf},
	admin.VersioningSetting:  {root: "VersioningConfiguration", elements: versioningOf},
	admin.LockSetting:        {root: "ObjectLockConfiguration", Final: true, elements: lockOf},
	admin.LifecycleSetting:   {root: "LifecycleConfiguration", List: true, Final: true, elements: lifecycleRuleOf},
	admin.CORSSetting:        {root: "CORSConfiguration", List: true, elements: corsRuleOf},
	admin.EventsSetting:      {root: "NotificationConfiguration", List: true, elements: eventRuleOf},
}

// bucketSetting is a document of a bucket, taken apart.
type bucketSetting struct {
	settingForm
	Bucket   string
	Name     admin.Setting
	Revision string
	Webhooks []admin.Webhook // to choose from, for events

	xml    xmlElement
	policy policyDocument
	names  map[string]string // of accounts, by what accountARN finds
}

func (c *request) bucketSetting(name admin.Setting) (*bucketSetting, error) {
	f, ok := settingForms[name]
	if !ok {
		return nil, shell.ErrNoPage
	}
	s := &bucketSetting{settingForm: f, Bucket: c.HTTP.PathValue("bucket"), Name: name}
	read, err := c.admin().BucketSetting(c.Ctx, s.Bucket, name)
	if err != nil {
		return nil, err
	}
	if s.Revision = read.Revision; name == admin.PolicySetting {
		s.policy, err = readPolicy(read.Document)
	} else {
		s.xml, err = readXML(f.root, read.Document)
	}
	return s, err
}

// Document is the setting as text.
func (s *bucketSetting) Document() (string, error) {
	if s.Name == admin.PolicySetting {
		return s.policy.document()
	}
	return s.xml.document()
}

// Rules are the facts of each rule. A document that is no list is one rule.
func (s *bucketSetting) Rules() (all [][]ruleFact) {
	if !s.List && len(s.xml.Children) > 0 {
		return [][]ruleFact{s.xml.facts("")}
	}
	for _, rule := range s.xml.Children {
		all = append(all, rule.facts(""))
	}
	for _, statement := range s.policy.Statement {
		all = append(all, statementFacts(statement))
	}
	return all
}

// Value is what stands at a path of the document.
func (s *bucketSetting) Value(path string) string {
	for _, f := range s.xml.facts("") {
		if f.Path == path {
			return f.Value
		}
	}
	return ""
}

// On tells whether versioning, the lock or all parts of the block on public access are switched on.
func (s *bucketSetting) On() bool {
	if s.Name == admin.PublicBlockSetting {
		return !slices.ContainsFunc(publicBlocks, func(name string) bool { return s.Value(name) != "true" })
	}
	return s.Value("Status") == "Enabled" || s.Value("ObjectLockEnabled") == "Enabled"
}

var accountARN = regexp.MustCompile(`(?:AWS )?arn:aws:iam::([0-9a-f]{64}):root`)

// accountsNamed bounds the look-ups for one page.
const accountsNamed = 20

// Plain writes a value with names in the place of ARNs.
func (s *bucketSetting) Plain(value string) string {
	value = accountARN.ReplaceAllStringFunc(value, func(arn string) string { return cmp.Or(s.names[arn], arn) })
	return strings.ReplaceAll(value, "arn:aws:s3:::", "")
}

func showSetting(c *request) error {
	s, err := c.bucketSetting(admin.Setting(c.HTTP.PathValue("setting")))
	if err == nil && s.Name == admin.EventsSetting {
		s.Webhooks, err = c.admin().Webhooks(c.Ctx)
	}
	if err != nil {
		return err
	}
	// Policies name accounts by their ids. One that cannot be looked up is shown so.
	s.names = map[string]string{}
	for _, statement := range s.policy.Statement {
		for _, m := range accountARN.FindAllStringSubmatch(plainJSON(statement), -1) {
			if s.names[m[0]] == "" && len(s.names) < accountsNamed {
				account, _ := c.admin().Account(c.Ctx, m[1])
				s.names[m[0]] = account.Name
			}
		}
	}
	return c.Show("ops-setting", s)
}

// changeSetting saves the document that edit makes of the one that the page showed.
func (c *request) changeSetting(edit func(*bucketSetting) (string, error)) error {
	s, err := c.bucketSetting(admin.Setting(c.HTTP.PathValue("setting")))
	if err != nil {
		return err
	}
	if c.Field("revision") != s.Revision {
		return shell.FormError("ops.setting.changed")
	}
	document, err := edit(s)
	if err != nil {
		return err
	}
	changed := admin.BucketSetting{Document: document, Revision: s.Revision}
	if err := c.admin().SetBucketSetting(c.Ctx, s.Bucket, s.Name, changed); err != nil {
		return err
	}
	return c.Done("ops-saved", c.HTTP.URL.Path)
}

func changeSettingByText(c *request) error {
	return c.changeSetting(func(s *bucketSetting) (document string, err error) {
		if s.Final {
			err = c.ConfirmName("confirm-text", s.Bucket)
		}
		return strings.TrimSpace(c.Field("document")), err
	})
}

func changeSettingByForm(c *request) error {
	return c.changeSetting(func(s *bucketSetting) (string, error) {
		if s.Final {
			if err := c.ConfirmName("confirm", s.Bucket); err != nil {
				return "", err
			}
		}
		switch {
		case s.Name == admin.PolicySetting:
			more, err := statementsOf(c, s.Bucket)
			if err != nil {
				return "", err
			}
			s.policy.Statement = append(s.policy.Statement, more...)
		case s.List:
			s.xml.Children = append(s.xml.Children, s.elements(c)...)
		default:
			s.xml.Children = s.elements(c)
		}
		return s.Document()
	})
}

func removeSettingRule(c *request) error {
	return c.changeSetting(func(s *bucketSetting) (string, error) {
		switch i, err := strconv.Atoi(c.Field("rule")); {
		case err != nil || !s.List || i < 0 || i >= len(s.Rules()):
			return "", shell.ErrForm
		case s.Name == admin.PolicySetting:
			s.policy.Statement = slices.Delete(s.policy.Statement, i, i+1)
		default:
			s.xml.Children = slices.Delete(s.xml.Children, i, i+1)
		}
		return s.Document()
	})
}

// statementsOf lets everybody read files, or an account read and list them, or change them too.
func statementsOf(c *request, bucket string) (policyStatements, error) {
	arn, prefix := "arn:aws:s3:::"+bucket, c.Field("prefix")
	files := map[string]any{"Effect": "Allow", "Action": "s3:GetObject", "Resource": arn + "/" + prefix + "*"}
	if c.Field("grant") == "public" {
		block, err := c.bucketSetting(admin.PublicBlockSetting)
		if err == nil && block.Value("BlockPublicPolicy") == "true" {
			err = shell.FormError("ops.policy.blocked")
		}
		files["Principal"] = "*"
		return policyStatements{files}, err
	}
	name := strings.TrimSpace(c.Field("account"))
	if name == "" {
		c.InvalidField = "account"
		return nil, shell.FormError("ops.policy.whom")
	}
	account, err := c.admin().Account(c.Ctx, name)
	if err != nil {
		return nil, err
	}
	files["Principal"] = map[string]any{"AWS": policy.RootARN(account.ID)}
	if c.Field("grant") == "write" {
		files["Action"] = []any{"s3:GetObject", "s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload"}
	}
	list := map[string]any{"Effect": "Allow", "Principal": files["Principal"], "Action": "s3:ListBucket", "Resource": arn}
	if prefix != "" {
		list["Condition"] = map[string]any{"StringLike": map[string]any{"s3:prefix": prefix + "*"}}
	}
	return policyStatements{files, list}, nil
}

var publicBlocks = []string{"BlockPublicAcls", "IgnorePublicAcls", "BlockPublicPolicy", "RestrictPublicBuckets"}

func publicBlockOf(c *request) (all []xmlElement) {
	for _, name := range publicBlocks {
		all = append(all, xmlText(name, strconv.FormatBool(c.Field("switch") != "off")))
	}
	return all
}

func versioningOf(c *request) []xmlElement {
	if c.Field("switch") == "off" {
		return []xmlElement{xmlText("Status", "Suspended")}
	}
	return []xmlElement{xmlText("Status", "Enabled")}
}

func lockOf(c *request) []xmlElement {
	all := []xmlElement{xmlText("ObjectLockEnabled", "Enabled")}
	if mode := c.Field("mode"); mode != "" {
		all = append(all, xmlOf("Rule", xmlOf("DefaultRetention", xmlText("Mode", mode), xmlText("Days", c.Field("days")))))
	}
	return all
}

func lifecycleRuleOf(c *request) []xmlElement {
	rule := xmlOf("Rule", xmlOf("Filter", xmlText("Prefix", c.Field("prefix"))), xmlText("Status", "Enabled"))
	for _, action := range []struct{ field, name, days string }{
		{"files", "Expiration", "Days"},
		{"versions", "NoncurrentVersionExpiration", "NoncurrentDays"},
		{"uploads", "AbortIncompleteMultipartUpload", "DaysAfterInitiation"},
	} {
		if days := c.Field(action.field); days != "" {
			rule.Children = append(rule.Children, xmlOf(action.name, xmlText(action.days, days)))
		}
	}
	return []xmlElement{rule}
}

func corsRuleOf(c *request) []xmlElement {
	rule := xmlOf("CORSRule", xmlText("AllowedHeader", "*"), xmlText("ExposeHeader", "ETag"))
	for origin := range strings.FieldsSeq(strings.ReplaceAll(c.Field("origins"), ",", " ")) {
		rule.Children = append(rule.Children, xmlText("AllowedOrigin", strings.TrimSuffix(origin, "/")))
	}
	methods := []string{"GET", "HEAD"}
	if c.Field("write") != "" {
		methods = append(methods, "PUT", "POST", "DELETE")
	}
	for _, method := range methods {
		rule.Children = append(rule.Children, xmlText("AllowedMethod", method))
	}
	return []xmlElement{rule}
}

func eventRuleOf(c *request) []xmlElement {
	rule := xmlOf("QueueConfiguration", xmlText("Queue", c.Field("webhook")),
		xmlOf("Filter", xmlOf("S3Key", xmlOf("FilterRule", xmlText("Name", "prefix"), xmlText("Value", c.Field("prefix"))))))
	for _, event := range c.HTTP.PostForm["event"] {
		rule.Children = append(rule.Children, xmlText("Event", event))
	}
	return []xmlElement{rule}
}
