package console

import (
	"encoding/json"
	"errors"
	"net/http"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/stream"
)

func writeJSON(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // fails only if the client is gone
}

// writeError responds as the AWS JSON protocols do, so that pages read one kind of error.
func writeError(w http.ResponseWriter, status int, code, message string) {
	writeJSON(w, status, map[string]string{"__type": code, "message": message})
}

func rejectMethod(w http.ResponseWriter, allowed string) {
	w.Header().Set("Allow", allowed)
	writeError(w, http.StatusMethodNotAllowed, "MethodNotAllowed", "this path accepts only "+allowed)
}

// describeError returns the response to an error of auth.Guard.
func describeError(err error) (status int, code, message string) {
	if e, ok := errors.AsType[*auth.Error](err); ok {
		return http.StatusUnauthorized, e.Code, e.Message
	}
	if stream.CodeOf(err) == stream.CodeValidation {
		return http.StatusBadRequest, "ValidationException", err.Error()
	}
	return http.StatusServiceUnavailable, "ServiceUnavailable", err.Error()
}

func rejectCaller(w http.ResponseWriter, err error) {
	status, code, message := describeError(err)
	writeError(w, status, code, message)
}
