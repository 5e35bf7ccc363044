package nextcloud

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/url"

	"grange/internal/files/dav"
)

// maxFormBytes is the longest body of an OCS request.
const maxFormBytes = 16 << 10

var errParameters = dav.Refuse(http.StatusBadRequest, "The parameters are neither a form nor a JSON object.")

// readParameters returns those of the query and of the body, which the apps send as a form or as JSON. A JSON value
// that is no string is returned as its text; null is left out.
func readParameters(q *dav.Request) (url.Values, error) {
	body, err := q.ReadBody(maxFormBytes)
	if err != nil {
		return nil, err
	}
	if !bytes.HasPrefix(bytes.TrimSpace(body), []byte("{")) {
		all, err := url.ParseQuery(string(body) + "&" + q.URL.RawQuery)
		if err != nil {
			return nil, errParameters
		}
		return all, nil
	}
	all, err := url.ParseQuery(q.URL.RawQuery)
	var fields map[string]json.RawMessage
	if err != nil || json.Unmarshal(body, &fields) != nil {
		return nil, errParameters
	}
	for name, raw := range fields {
		var text string
		if json.Unmarshal(raw, &text) != nil {
			text = string(raw)
		}
		if string(raw) != "null" {
			all.Set(name, text)
		}
	}
	return all, nil
}
