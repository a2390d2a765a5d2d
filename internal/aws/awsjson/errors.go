package awsjson

import (
	"cmp"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/stream"
)

// exception is the type of an endpoint's error, such as "ResourceNotFoundException".
type exception string

func (e exception) Error() string { return string(e) }

// Is reports whether the endpoint returned an error of one of the types, which lack the suffix "Exception".
func Is(err error, types ...string) bool {
	e, ok := errors.AsType[exception](err)
	return ok && slices.Contains(types, strings.TrimSuffix(string(e), "Exception"))
}

// Throttled reports whether the endpoint rejected a call for its rate.
func Throttled(err error) bool {
	return Is(err, "ProvisionedThroughputExceeded", "LimitExceeded", "RequestLimitExceeded", "Throttling", "KMSThrottling",
		"ClientLimitExceeded", "ConnectionLimitExceeded")
}

// Rejected reports whether the endpoint returned an error other than throttling or a fault of its own.
func Rejected(err error) bool {
	e, ok := errors.AsType[exception](err)
	return ok && !Throttled(err) && !strings.HasPrefix(string(e), "Internal") && !Is(err, "ServiceUnavailable", "OperationTimeout", "SlowDown")
}

// NewError returns the error for a type and a message that an endpoint has sent.
func NewError(operation, errorType, message string) error {
	errorType, _, _ = strings.Cut(errorType[strings.LastIndex(errorType, "#")+1:], ":")
	e := exception(fmt.Sprintf("%.100s", errorType))
	code := stream.CodeUnavailable
	switch {
	case Is(e, "ResourceNotFound", "EntityNotFound"):
		code = stream.CodeNotFound
	case Is(e, "InvalidArgument", "InvalidInput", "Validation", "Serialization", "UnknownOperation"):
		code = stream.CodeInvalidArgument
	case Is(e, "AccessDenied", "NotAuthorized", "ExpiredToken", "UnrecognizedClient", "InvalidClientTokenId",
		"InvalidSignature", "IncompleteSignature", "MissingAuthenticationToken", "KMSAccessDenied"):
		code = stream.CodeAccessDenied
	}
	return stream.Errorf(code, "%s failed: %w: %.400s", operation, e, message)
}

func errorOf(operation string, response *http.Response, fromS3 bool) error {
	var reply struct {
		Type    string `json:"__type" xml:"Code"`
		Message string
	}
	if body, err := ReadBody(response, 64<<10); err == nil && json.Unmarshal(body, &reply) != nil && fromS3 {
		_ = xml.Unmarshal(body, &reply) // a proxy's error page has only its status
	}
	if errorType := cmp.Or(reply.Type, response.Header.Get("X-Amzn-Errortype")); errorType != "" {
		return NewError(operation, errorType, reply.Message)
	}
	code := stream.CodeUnavailable
	if response.StatusCode == http.StatusForbidden || response.StatusCode == http.StatusUnauthorized {
		code = stream.CodeAccessDenied
	}
	return stream.Errorf(code, "%s failed with HTTP status %d", operation, response.StatusCode)
}
