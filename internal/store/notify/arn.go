package notify

import "strings"

// Service is what an ARN says its target is. It changes nothing here, since all targets are webhooks, but a
// configuration has an element for each.
type Service string

// The services that S3 can tell of events.
const (
	Queue    Service = "sqs"
	Topic    Service = "sns"
	Function Service = "lambda"
)

// ARN is the name by which a bucket's configuration names the target.
func (t *Target) ARN(s Service) string {
	if s == Function {
		return "arn:aws:lambda:::function:" + t.Name
	}
	return "arn:aws:" + string(s) + ":::" + t.Name
}

// ParseARN tells which target an ARN names. Region and account are not looked at: configurations that were written for
// AWS, or by tools that insist on them, then work with targets of the same names. So does the form of MinIO,
// arn:minio:sqs:REGION:NAME:webhook.
func ParseARN(arn string) (s Service, target string, ok bool) {
	f := strings.Split(arn, ":")
	if len(f) < 6 || f[0] != "arn" {
		return "", "", false
	}
	s, target = Service(f[2]), f[5]
	switch {
	case f[1] == "minio":
		target = f[4]
		ok = s == Queue && len(f) == 6 && f[5] == "webhook"
	case s == Function:
		ok = f[5] == "function" && (len(f) == 7 || len(f) == 8) // the last is a version
		target = f[min(6, len(f)-1)]
	default:
		ok = (s == Queue || s == Topic) && len(f) == 6
	}
	return s, target, ok && validName(target)
}
