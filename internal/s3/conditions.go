package s3

import (
	"net/http"

	"grange/internal/cluster/index/object"
	"grange/internal/netx/content"
)

// writeCondition reads If-Match and If-None-Match of a write. Dates are refused, as AWS refuses them.
func writeCondition(h http.Header) (object.Condition, error) {
	for _, name := range []string{"If-Modified-Since", "If-Unmodified-Since"} {
		if len(h[name]) > 0 {
			return object.Condition{}, notImplemented(name)
		}
	}
	return content.WriteConditions(h), nil
}

// conditionError is the answer to a condition that did not hold.
func conditionError(name string) *Error { return fail(PreconditionFailed).with("Condition", name) }

// failedCondition names the condition of a write that did not hold, as far as the request tells.
func failedCondition(c object.Condition) *Error {
	if len(c.IfMatch) > 0 {
		return conditionError("If-Match")
	}
	return conditionError("If-None-Match")
}
