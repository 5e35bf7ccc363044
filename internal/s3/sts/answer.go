package sts

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"log/slog"
	"net/http"

	"grange/internal/netx/sigv4"
	"grange/internal/store"
)

const namespace = "https://sts.amazonaws.com/doc/" + apiVersion + "/"

type credentials struct {
	AccessKeyID string `xml:"AccessKeyId"`
	Secret      string `xml:"SecretAccessKey"`
	Token       string `xml:"SessionToken"`
	Expires     string `xml:"Expiration"`
}

type callerIdentity struct {
	ARN     string `xml:"Arn"`
	UserID  string `xml:"UserId"`
	Account string `xml:"Account"`
}

type sessionToken struct {
	Credentials credentials `xml:"Credentials"`
}

type assumedRole struct {
	User        assumedRoleUser `xml:"AssumedRoleUser"`
	Credentials credentials     `xml:"Credentials"`
	PolicySize  int             `xml:"PackedPolicySize"` // in percent of what there is room for
}

type assumedRoleUser struct {
	ID  string `xml:"AssumedRoleId"`
	ARN string `xml:"Arn"`
}

type metadata struct {
	RequestID string `xml:"RequestId"`
}

// answer is the document around a result.
type answer struct {
	XMLName  xml.Name
	Identity *callerIdentity `xml:"GetCallerIdentityResult"`
	Token    *sessionToken   `xml:"GetSessionTokenResult"`
	Role     *assumedRole    `xml:"AssumeRoleResult"`
	Metadata metadata        `xml:"ResponseMetadata"`
}

func response(result any, requestID string) *answer {
	a := &answer{Metadata: metadata{requestID}}
	switch r := result.(type) {
	case *callerIdentity:
		a.XMLName.Local, a.Identity = "GetCallerIdentityResponse", r
	case *sessionToken:
		a.XMLName.Local, a.Token = "GetSessionTokenResponse", r
	case *assumedRole:
		a.XMLName.Local, a.Role = "AssumeRoleResponse", r
	}
	a.XMLName.Space = namespace
	return a
}

func writeXML(w http.ResponseWriter, status int, document any) {
	body, err := xml.Marshal(document)
	if err != nil {
		panic(fmt.Sprintf("sts: encode %T: %v", document, err)) // plain values cannot fail
	}
	w.Header().Set("Content-Type", "text/xml")
	w.WriteHeader(status)
	_, _ = w.Write(body) // a client that is gone needs no error
}

// Code is the word by which clients tell errors apart (STS API reference, "Common errors").
type Code string

// The codes that this frontend answers with.
const (
	AccessDenied               Code = "AccessDenied"
	ExpiredToken               Code = "ExpiredToken"
	IncompleteSignature        Code = "IncompleteSignature"
	InternalFailure            Code = "InternalFailure"
	InvalidAction              Code = "InvalidAction"
	InvalidClientTokenID       Code = "InvalidClientTokenId"
	MalformedPolicyDocument    Code = "MalformedPolicyDocument"
	MissingAction              Code = "MissingAction"
	MissingAuthenticationToken Code = "MissingAuthenticationToken"
	RequestExpired             Code = "RequestExpired"
	ServiceUnavailable         Code = "ServiceUnavailable"
	SignatureDoesNotMatch      Code = "SignatureDoesNotMatch"
	ValidationError            Code = "ValidationError"
)

var statusOf = map[Code]int{
	AccessDenied: 403, ExpiredToken: 403, IncompleteSignature: 400, InternalFailure: 500, InvalidAction: 400,
	InvalidClientTokenID:    403,
	MalformedPolicyDocument: 400, MissingAction: 400, MissingAuthenticationToken: 403, RequestExpired: 400,
	ServiceUnavailable:    503,
	SignatureDoesNotMatch: 403, ValidationError: 400,
}

// Error is a failure in the form that a client sees.
type Error struct {
	Code    Code
	Message string
	Err     error // cause, for our log; never sent
}

// Error implements error, for logs.
func (e *Error) Error() string { return fmt.Sprintf("sts: %s: %s", e.Code, e.Message) }

// Unwrap is the cause.
func (e *Error) Unwrap() error { return e.Err }

func refuse(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

func (e *Error) because(err error) *Error {
	e.Err = err
	return e
}

// signatureCodes are the codes of package sigv4, which are those of S3, in the words of this service. Others are
// IncompleteSignature.
var signatureCodes = map[sigv4.Code]*Error{
	sigv4.InvalidAccessKeyID: {
		Code:    InvalidClientTokenID,
		Message: "The security token included in the request is invalid.",
	},
	sigv4.InvalidToken: {
		Code:    InvalidClientTokenID,
		Message: "The security token included in the request is invalid.",
	},
	sigv4.ExpiredToken: {Code: ExpiredToken, Message: "The security token included in the request is expired"},
	sigv4.SignatureDoesNotMatch: {
		Code: SignatureDoesNotMatch,
		Message: "The request signature we calculated does not match the signature you provided. Check your AWS Secret " +
			"Access Key and signing method.",
	},
	sigv4.RequestTimeTooSkewed: {
		Code:    RequestExpired,
		Message: "The date of the request is too far from the time of the server.",
	},
}

// fromDomain is the one place where a failure below becomes an answer. What it does not know stays private.
func fromDomain(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	if e, ok := errors.AsType[*sigv4.Error](err); ok {
		if known := signatureCodes[e.Code]; known != nil {
			return known
		}
		return refuse(IncompleteSignature, "%s", e.Message)
	}
	if errors.Is(err, store.ErrUnavailable) || errors.Is(err, context.DeadlineExceeded) {
		return refuse(ServiceUnavailable, "The store cannot answer now: try again.").because(err)
	}
	return refuse(InternalFailure, "An internal error; the node's log has it under the request id.").because(err)
}

type errorDocument struct {
	XMLName   xml.Name `xml:"https://sts.amazonaws.com/doc/2011-06-15/ ErrorResponse"`
	Type      string   `xml:"Error>Type"`
	Code      Code     `xml:"Error>Code"`
	Message   string   `xml:"Error>Message"`
	RequestID string   `xml:"RequestId"`
}

// fail answers with the error, and logs it when it is ours.
func (s *Server) fail(ctx context.Context, w http.ResponseWriter, requestID string, err error) {
	e := fromDomain(err)
	if e.Code == InternalFailure && !errors.Is(err, context.Canceled) {
		s.o.Logger.LogAttrs(ctx, slog.LevelError, "request for credentials failed", slog.String("request_id", requestID),
			slog.Any("error", err))
	}
	d := errorDocument{Type: "Sender", Code: e.Code, Message: e.Message, RequestID: requestID}
	if statusOf[e.Code] >= http.StatusInternalServerError {
		d.Type = "Receiver"
	}
	writeXML(w, statusOf[e.Code], d)
}
