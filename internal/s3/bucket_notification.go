package s3

import (
	"crypto/rand"
	"encoding/xml"
	"errors"
	"net/http"
	"strings"

	"grange/internal/cluster/index/object"
	"grange/internal/store"
	"grange/internal/store/notify"
)

// skipTestHeader lets a configuration hold without a message to its targets.
const skipTestHeader = "x-amz-skip-destination-validation"

// notificationRequest is the document of PutBucketNotificationConfiguration.
type notificationRequest struct {
	XMLName     xml.Name           `xml:"NotificationConfiguration"`
	Topics      []notificationRule `xml:"TopicConfiguration"`
	Queues      []notificationRule `xml:"QueueConfiguration"`
	Functions   []notificationRule `xml:"CloudFunctionConfiguration"`
	EventBridge *struct{}          `xml:"EventBridgeConfiguration"`
}

// notificationRule has one of the ARNs, as its element says.
type notificationRule struct {
	ID       string   `xml:"Id"`
	Topic    string   `xml:"Topic"`
	Queue    string   `xml:"Queue"`
	Function string   `xml:"CloudFunction"`
	Events   []string `xml:"Event"`
	Filters  []struct {
		Name  string `xml:"Name"`
		Value string `xml:"Value"`
	} `xml:"Filter>S3Key>FilterRule"`
}

// ruleIDMax is the longest id of a rule, in bytes.
const ruleIDMax = 255

func putBucketNotification(c *call) error {
	var request notificationRequest
	if _, err := c.requireXML(xmlBodyMax, &request); err != nil {
		return err
	}
	rules, err := request.rules()
	if err != nil {
		return err
	}
	if n := (object.Notification{Rules: rules}); len(rules) > object.NotificationRulesMax ||
		n.Size() > object.NotificationMax-1024 {
		return failf(InvalidRequest, "At most %d configurations, of %d bytes together, can be stored.",
			object.NotificationRulesMax, object.NotificationMax-1024)
	}
	test := !strings.EqualFold(c.r.Header.Get(skipTestHeader), "true")
	err = c.store.SetNotification(c.ctx, c.bucket, rules, test)
	if refused, ok := errors.AsType[*store.TargetError](err); ok {
		reason := "The destination did not take a test message."
		if errors.Is(err, store.ErrNoTarget) {
			reason = "There is no such destination for this account: an administrator sets it up."
		}
		return invalidArgument(refused.ARN, reason,
			"Unable to validate the following destination configurations").because(err)
	}
	if err != nil {
		return err
	}
	return c.empty(http.StatusOK)
}

// rules checks the document as S3 does.
func (r *notificationRequest) rules() (rules []object.NotificationRule, err error) {
	if r.EventBridge != nil {
		return nil, invalidArgument("EventBridgeConfiguration", "",
			"There is no EventBridge here. Name a destination as a queue, a topic or a function.")
	}
	ids := map[string]bool{}
	for _, group := range []struct {
		service notify.Service
		rules   []notificationRule
	}{{notify.Topic, r.Topics}, {notify.Queue, r.Queues}, {notify.Function, r.Functions}} {
		for i := range group.rules {
			rule, err := group.rules[i].rule(group.service)
			if err != nil {
				return nil, err
			}
			if ids[rule.ID] {
				return nil, invalidArgument("Id", rule.ID, "Same ID used for multiple configurations. IDs must be unique.")
			}
			ids[rule.ID] = true
			for j := range rules {
				if notify.Ambiguous(&rules[j], &rule) {
					return nil,
						failf(InvalidArgument,
							"Configuration is ambiguously defined. Cannot have overlapping suffixes in two rules if the prefixes are "+
								"overlapping for the same event type.")
				}
			}
			rules = append(rules, rule)
		}
	}
	return rules, nil
}

func (r *notificationRule) rule(s notify.Service) (out object.NotificationRule, err error) {
	out = object.NotificationRule{ID: r.ID, Events: r.Events}
	out.ARN = map[notify.Service]string{notify.Topic: r.Topic, notify.Queue: r.Queue, notify.Function: r.Function}[s]
	if out.ARN == "" || len(r.Events) == 0 {
		return out, fail(MalformedXML)
	}
	service, target, ok := notify.ParseARN(out.ARN)
	if !ok || service != s {
		return out, invalidArgument("ARN", out.ARN, "The ARN is not well formed")
	}
	out.Target = target
	if out.ID == "" {
		out.ID = rand.Text()
	}
	if len(out.ID) > ruleIDMax {
		return out, invalidArgument("Id", out.ID, "The ID is too long: at most 255 characters.")
	}
	for _, e := range r.Events {
		if !notify.IsEvent(e) {
			return out, invalidArgument("Event", e, "The event is not supported for notifications")
		}
	}
	return out, r.filter(&out)
}

func (r *notificationRule) filter(out *object.NotificationRule) error {
	seen := map[string]bool{}
	for _, f := range r.Filters {
		name := strings.ToLower(f.Name)
		part := map[string]*string{"prefix": &out.Prefix, "suffix": &out.Suffix}[name]
		switch {
		case part == nil:
			return invalidArgument("FilterRule.Name", f.Name, "filter rule name must be either prefix or suffix")
		case seen[name]:
			return invalidArgument("FilterRule.Name", f.Name, "Cannot specify more than one "+name+" rule in a filter.")
		case len(f.Value) > object.KeyMax:
			return invalidArgument("FilterRule.Value", f.Value,
				"Size of filter rule value cannot exceed 1024 bytes in UTF-8 representation")
		}
		seen[name] = true
		*part = f.Value
	}
	return nil
}

func getBucketNotification(c *call) error {
	n, err := c.store.Notification(c.ctx, c.bucket)
	if err != nil {
		return err
	}
	d := newDocument("NotificationConfiguration")
	for i := range n.Rules {
		d.notificationRule(&n.Rules[i])
	}
	d.close("NotificationConfiguration")
	return c.send(d)
}

func (d *document) notificationRule(r *object.NotificationRule) {
	service, _, _ := notify.ParseARN(r.ARN)
	element := map[notify.Service]string{
		notify.Topic: "Topic", notify.Queue: "Queue",
		notify.Function: "CloudFunction",
	}[service]
	d.open(element + "Configuration")
	d.text("Id", r.ID)
	if r.Prefix != "" || r.Suffix != "" {
		d.open("Filter")
		d.open("S3Key")
		d.filterRule("Prefix", r.Prefix)
		d.filterRule("Suffix", r.Suffix)
		d.close("S3Key")
		d.close("Filter")
	}
	d.text(element, r.ARN)
	for _, e := range r.Events {
		d.text("Event", e)
	}
	d.close(element + "Configuration")
}

func (d *document) filterRule(name, value string) {
	if value == "" {
		return
	}
	d.open("FilterRule")
	d.text("Name", name)
	d.text("Value", value)
	d.close("FilterRule")
}
