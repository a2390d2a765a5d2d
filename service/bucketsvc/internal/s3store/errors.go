package s3store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/middleware"

	"github.com/runnel-io/runnel/service/bucketsvc/internal/backend"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
	"github.com/runnel-io/runnel/stream"
)

// knownErrors are the store's error codes that mean the same to a client.
var knownErrors = map[string]error{
	"NoSuchBucket":               store.ErrNoBucket,
	"BucketNotEmpty":             store.ErrNotEmpty,
	"BucketAlreadyExists":        ErrExists,
	"BucketAlreadyOwnedByYou":    ErrExists,
	"NoSuchKey":                  store.ErrNoKey,
	"NotFound":                   store.ErrNoKey, // a response to HEAD has no code
	"NoSuchVersion":              backend.ErrNoVersion,
	"MethodNotAllowed":           backend.ErrDeleteMarker,
	"KeyTooLongError":            store.ErrKeyTooLong,
	"ExistingObjectIsFile":       store.ErrClash,
	"ExistingObjectIsDirectory":  store.ErrClash,
	"PreconditionFailed":         store.ErrPrecondition,
	"ConditionalRequestConflict": backend.ErrConflict,
	"EntityTooLarge":             store.ErrTooLarge,
	"NoSuchUpload":               store.ErrNoUpload,
	"InvalidPart":                store.ErrInvalidPart,
	"InvalidPartOrder":           store.ErrPartOrder,
	"EntityTooSmall":             store.ErrPartTooSmall,
	"InvalidPartNumber":          backend.ErrNoPart,
}

// temporaryCodes come with status 400, although the request is not at fault.
var temporaryCodes = []string{"RequestTimeout", "ExpiredToken", "InvalidToken", "TokenRefreshRequired"}

// statusOf returns the HTTP status that came with err, or 0.
func statusOf(err error) int {
	if e, ok := errors.AsType[*awshttp.ResponseError](err); ok {
		return e.HTTPStatusCode()
	}
	return 0
}

func codeOf(err error) string {
	if e, ok := errors.AsType[smithy.APIError](err); ok {
		return e.ErrorCode()
	}
	return ""
}

func isUnavailable(err error) bool { return stream.CodeOf(err) == stream.CodeUnavailable }

func isNotFound(err error) bool { return statusOf(err) == http.StatusNotFound }

// unavailable returns an error that names the store.
func (s *Store) unavailable(cause error, problem string) error {
	return stream.Errorf(stream.CodeUnavailable, "the object store (%s) is unavailable: %w", s.cfg.Name, explained{problem, cause})
}

// explained replaces the text of an error. Its cause matches errors.As, so that callers can read the store's
// response. It does not match errors.Is, so that it is never taken for a missing object.
type explained struct {
	text  string
	cause error
}

func (e explained) Error() string      { return e.text }
func (e explained) As(target any) bool { return errors.As(e.cause, target) }

// rootCause returns the innermost error, such as "connection refused". The outer ones repeat the URL.
func rootCause(err error) error {
	for inner := err; inner != nil; inner = errors.Unwrap(err) {
		err = inner
	}
	return err
}

// explainFailures names the store in every error that is not about the request.
func (s *Store) explainFailures(stack *middleware.Stack) error {
	return stack.Initialize.Add(middleware.InitializeMiddlewareFunc("NameStore", func(ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler) (middleware.InitializeOutput, middleware.Metadata, error) {
		out, m, err := next.HandleInitialize(ctx, in)
		status, code := statusOf(err), codeOf(err)
		switch {
		case err == nil, ctx.Err() != nil, errors.Is(err, store.ErrInvalidKey), knownErrors[code] != nil, status == http.StatusNotImplemented:
		case status == http.StatusUnauthorized, status == http.StatusForbidden:
			err = stream.Errorf(stream.CodeAccessDenied, "the object store (%s) denies the node itself access (%.100w)", s.cfg.Name, explained{code, err})
		case status == http.StatusMovedPermanently:
			err = s.unavailable(err, "the bucket is in another region than --delivery-to names")
		case status < 400 && code == "":
			err = s.unavailable(err, fmt.Sprintf("%.200s", rootCause(err)))
		case status < 400, status >= 500, status == http.StatusRequestTimeout, status == http.StatusTooManyRequests, slices.Contains(temporaryCodes, code):
			err = s.unavailable(err, fmt.Sprintf("it responds with status %d (%.100s)", status, code))
		}
		return out, m, err
	}), middleware.Before)
}

// translate returns the error of package store or backend for an error of the SDK, or else a *stream.Error.
// Its text is fit for users.
func (b *Bucket) translate(err error) error {
	if err == nil {
		return nil
	}
	own, _ := errors.AsType[*stream.Error](err)
	invalid, isInvalid := errors.AsType[keyError](err)
	rejection, isRejection := errors.AsType[smithy.APIError](err)
	switch {
	case own != nil:
		return own
	case isInvalid:
		return invalid
	case !isRejection:
		return err // the context has ended
	case statusOf(err) == http.StatusNotImplemented:
		return b.store.unsupported(cmp.Or(rejection.ErrorMessage(), "the request"))
	}
	return cmp.Or[error](knownErrors[rejection.ErrorCode()], stream.Errorf(stream.CodeInvalidArgument,
		"the object store (%s) rejects the request: %.100s: %.300s", b.store.cfg.Name, rejection.ErrorCode(), rejection.ErrorMessage()))
}

func (s *Store) unsupported(what string) error {
	return fmt.Errorf("%w: %.300s (%s)", backend.ErrUnsupported, what, s.cfg.Name)
}
