package garageapi

import (
	"errors"
	"fmt"
	"net/http"

	"grange/internal/admin"
)

// apiError is a failure in Garage's form. Clients branch on the status and the code.
type apiError struct {
	status  int
	Code    string `json:"code"`
	Message string `json:"message"`
	Region  string `json:"region"`
	Path    string `json:"path"`
}

// Error implements error.
func (e *apiError) Error() string { return e.Message }

func newError(status int, code, message string) *apiError {
	return &apiError{status: status, Code: code, Message: message}
}

var (
	errForbidden = newError(http.StatusForbidden, "AccessDenied",
		`Forbidden: send the admin token of the node as "Authorization: Bearer …"`)
	errBucketExists   = newError(http.StatusConflict, "BucketAlreadyExists", "Bucket already exists")
	errBucketNotEmpty = newError(http.StatusConflict, "BucketNotEmpty", "Tried to delete a non-empty bucket")
)

func badRequest(format string, args ...any) *apiError {
	return newError(http.StatusBadRequest, "InvalidRequest", "Bad request: "+fmt.Sprintf(format, args...))
}

func noSuchBucket(name string) error {
	return newError(http.StatusNotFound, "NoSuchBucket", "Bucket not found: "+name)
}

func noSuchKey(keyID string) error {
	return newError(http.StatusNotFound, "NoSuchAccessKey", "Access key not found: "+keyID)
}

// toAPIError has only Garage's general codes for what the handlers have not named themselves.
func (a *API) toAPIError(r *http.Request, err error) *apiError {
	if e, ok := errors.AsType[*apiError](err); ok {
		return e
	}
	switch e := a.gate.Explain(r, err); e.Code {
	case admin.Internal:
		return newError(http.StatusInternalServerError, "InternalError", e.Message)
	case admin.Unavailable:
		return newError(http.StatusServiceUnavailable, "ServiceUnavailable", e.Message)
	case admin.Unauthorized:
		return newError(http.StatusForbidden, "AccessDenied", e.Message)
	default:
		return badRequest("%s", e.Message)
	}
}

func (a *API) fail(w http.ResponseWriter, r *http.Request, err error) {
	answer := *a.toAPIError(r, err)
	answer.Region, answer.Path = a.Region, r.URL.Path
	writeJSON(w, answer.status, answer)
}
