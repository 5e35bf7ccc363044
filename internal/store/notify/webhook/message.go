package webhook

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"

	"grange/internal/cluster/index/engine"
)

// What follows is the JSON of S3 ("Event message structure").

type message struct {
	Records []record `json:"Records"`
}

type record struct {
	EventVersion      string            `json:"eventVersion"`
	EventSource       string            `json:"eventSource"`
	Region            string            `json:"awsRegion"`
	Time              string            `json:"eventTime"`
	Name              string            `json:"eventName"`
	UserIdentity      identity          `json:"userIdentity"`
	RequestParameters map[string]string `json:"requestParameters"`
	ResponseElements  map[string]string `json:"responseElements"`
	S3                entity            `json:"s3"`
}

type identity struct {
	PrincipalID string `json:"principalId"`
}

type entity struct {
	SchemaVersion   string  `json:"s3SchemaVersion"`
	ConfigurationID string  `json:"configurationId"`
	Bucket          bucket  `json:"bucket"`
	Object          changed `json:"object"`
}

type bucket struct {
	Name  string   `json:"name"`
	Owner identity `json:"ownerIdentity"`
	ARN   string   `json:"arn"`
}

type changed struct {
	Key       string `json:"key"`
	Size      *int64 `json:"size,omitempty"`
	ETag      string `json:"eTag,omitempty"`
	VersionID string `json:"versionId,omitempty"`
	Sequencer string `json:"sequencer"`
}

// timeFormat is that of all times in messages.
const timeFormat = "2006-01-02T15:04:05.000Z"

// itself is who caused an event when no request did, as AWS says it.
const itself = "s3.amazonaws.com"

// encode is what a target is told of an event.
func (s *Sender) encode(box *engine.Outbox, e *engine.Event) ([]byte, error) {
	group, _, _ := strings.Cut(strings.TrimPrefix(e.Name, "s3:"), ":")
	r := record{
		EventVersion: "2.3", EventSource: "aws:s3", Region: s.region, Time: e.Origin.Time.UTC().Format(timeFormat),
		Name:              strings.TrimPrefix(e.Name, "s3:"),
		UserIdentity:      identity{itself},
		RequestParameters: map[string]string{"sourceIPAddress": itself},
		ResponseElements:  map[string]string{"x-amz-request-id": e.Origin.Request, "x-amz-id-2": s.hostID},
		S3: entity{
			SchemaVersion: "1.0", ConfigurationID: e.Rule,
			Bucket: bucket{box.BucketName, identity{box.Owner.String()}, "arn:aws:s3:::" + box.BucketName},
			Object: changed{Key: encodeKey(e.Key), Sequencer: fmt.Sprintf("%016X", e.Seq)},
		},
	}
	if e.Origin.Principal != "" {
		r.UserIdentity.PrincipalID, r.RequestParameters["sourceIPAddress"] = e.Origin.Principal, e.Origin.Address
	}
	if e.VersionID != nil {
		r.S3.Object.VersionID = e.VersionID.String()
	}
	switch group {
	case "ObjectCreated":
		r.EventVersion = "2.1"
		r.S3.Object.Size, r.S3.Object.ETag = &e.Size, e.ETag
	case "ObjectRemoved":
		r.EventVersion = "2.1"
	case "ObjectTagging", "ObjectAcl":
		r.S3.Object.ETag = e.ETag
	}
	return json.Marshal(message{[]record{r}})
}

// encodeKey encodes a key as in the query of a URL, but for its slashes.
func encodeKey(key string) string { return strings.ReplaceAll(url.QueryEscape(key), "%2F", "/") }

// test is what S3 sends to a target when a bucket is configured to tell it of events.
type test struct {
	Service   string `json:"Service"`
	Event     string `json:"Event"`
	Time      string `json:"Time"`
	Bucket    string `json:"Bucket"`
	RequestID string `json:"RequestId"`
	HostID    string `json:"HostId"`
}

func (s *Sender) encodeTest(bucket string, o *engine.Origin) ([]byte, error) {
	return json.Marshal(test{"Amazon S3", "s3:TestEvent", o.Time.UTC().Format(timeFormat), bucket, o.Request, s.hostID})
}
