package postpolicy_test

import (
	"encoding/base64"
	"errors"
	"testing"

	"grange/internal/s3/postpolicy"
)

func TestMiscasedNamesAndEmptyConditionsAreInvalid(t *testing.T) {
	for document, valid := range map[string]bool{
		`{"expiration":"2030-01-01T00:00:00Z","conditions":[{"bucket":"b"}]}`: true,
		`{"EXPIRATION":"2030-01-01T00:00:00Z","conditions":[{"bucket":"b"}]}`: false,
		`{"expiration":"2030-01-01T00:00:00Z","CONDITIONS":[{"bucket":"b"}]}`: false,
		`{"expiration":"2030-01-01T00:00:00Z","conditions":[{}]}`:             false,
		`{"expiration":"2030-01-01T00:00:00Z","conditions":[]}`:               false,
	} {
		_, err := postpolicy.Parse(base64.StdEncoding.EncodeToString([]byte(document)))
		if _, invalid := errors.AsType[*postpolicy.InvalidError](err); invalid == valid {
			t.Errorf("%s: got %v", document, err)
		}
	}
}
