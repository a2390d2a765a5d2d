package s3api

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"strings"
	"syscall"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/backend"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/registry"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/s3store"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
	"github.com/runnel-io/runnel/stream"
)

func fail(status int, code, format string, args ...any) error {
	return &awsapi.Error{Status: status, Code: code, Message: fmt.Sprintf(format, args...)}
}

func badRequest(code, format string, args ...any) error {
	return fail(http.StatusBadRequest, code, format, args...)
}

func invalid(format string, args ...any) error { return badRequest("InvalidArgument", format, args...) }

func notImplemented(format string, args ...any) error {
	return fail(http.StatusNotImplemented, "NotImplemented", "Runnel does not support "+format+".", args...)
}

var errorCodes = []struct {
	err    error
	status int
	code   string
}{
	{store.ErrNoBucket, http.StatusNotFound, "NoSuchBucket"},
	{store.ErrNotEmpty, http.StatusConflict, "BucketNotEmpty"},
	{store.ErrNoKey, http.StatusNotFound, "NoSuchKey"},
	{store.ErrInvalidKey, http.StatusBadRequest, "InvalidArgument"},
	{store.ErrKeyTooLong, http.StatusBadRequest, "KeyTooLongError"},
	{store.ErrClash, http.StatusConflict, "KeyConflict"},
	{store.ErrPrecondition, http.StatusPreconditionFailed, "PreconditionFailed"},
	{store.ErrBadDigest, http.StatusBadRequest, "BadDigest"},
	{store.ErrTooLarge, http.StatusBadRequest, "EntityTooLarge"},
	{store.ErrNoSpace, http.StatusInsufficientStorage, "InsufficientStorage"},
	{store.ErrNoUpload, http.StatusNotFound, "NoSuchUpload"},
	{store.ErrInvalidPart, http.StatusBadRequest, "InvalidPart"},
	{store.ErrPartOrder, http.StatusBadRequest, "InvalidPartOrder"},
	{store.ErrPartTooSmall, http.StatusBadRequest, "EntityTooSmall"},
	{store.ErrUploadLimit, http.StatusBadRequest, "InvalidRequest"},
	{backend.ErrNoPart, http.StatusRequestedRangeNotSatisfiable, "InvalidPartNumber"},
	{backend.ErrNoVersion, http.StatusNotFound, "NoSuchVersion"},
	{backend.ErrDeleteMarker, http.StatusMethodNotAllowed, "MethodNotAllowed"},
	{backend.ErrNoLength, http.StatusLengthRequired, "MissingContentLength"},
	{backend.ErrConflict, http.StatusConflict, "ConditionalRequestConflict"},
	{backend.ErrUnsupported, http.StatusNotImplemented, "NotImplemented"},
	{s3store.ErrExists, http.StatusConflict, "BucketAlreadyExists"},
	{registry.ErrReserved, http.StatusConflict, "BucketAlreadyExists"},
	{registry.ErrNotServed, http.StatusNotImplemented, "NotImplemented"},
	{registry.ErrName, http.StatusBadRequest, "InvalidBucketName"},
	{registry.ErrForeign, http.StatusForbidden, "AccessDenied"},
	{registry.ErrTaken, http.StatusConflict, "BucketAlreadyExists"},
	{registry.ErrOwned, http.StatusConflict, "BucketAlreadyOwnedByYou"},
}

// translate returns the S3 error for err. An unexpected error stays as it is, so that package awsapi logs it.
func translate(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		err = store.ErrNoSpace
	case errors.Is(err, fs.ErrPermission):
		return fail(http.StatusForbidden, "AccessDenied", "The permissions of a file or folder deny access to the user that runs the node.")
	case errors.Is(err, context.DeadlineExceeded):
		return fail(http.StatusServiceUnavailable, "ServiceUnavailable", "The request timed out. Try again.")
	case stream.CodeOf(err) == stream.CodeLimitExceeded:
		return badRequest("TooManyBuckets", "%s", awsapi.ErrorOf(err).Message)
	case stream.CodeOf(err) == stream.CodeInvalidArgument:
		return invalid("%s", awsapi.ErrorOf(err).Message)
	case stream.CodeOf(err) == stream.CodeAccessDenied:
		return fail(http.StatusForbidden, "AccessDenied", "%s", awsapi.ErrorOf(err).Message)
	}
	for _, known := range errorCodes {
		if message := err.Error(); errors.Is(err, known.err) {
			return fail(known.status, known.code, "%s%s.", strings.ToUpper(message[:1]), message[1:])
		}
	}
	return err
}

// errorElement describes an error that is sent inside a response, where package awsapi does not see it.
func (c *call) errorElement(err error, members ...element) element {
	e := awsapi.ErrorOf(translate(err))
	code := e.Code
	if code == awsapi.CodeInternalFailure {
		code = "InternalError"
		if c.ctx.Err() == nil {
			c.Buckets.Env.Logger.Error("S3 request failed", "bucket", bucketName(c.HTTP), "error", err)
		}
	}
	return group("Error", append(members, text("Code", code), text("Message", e.Message))...)
}

// failControl responds with an error of S3 Control, which has one more element around it than S3's.
func (c *call) failControl(err error) error {
	c.w.Header().Set("Content-Type", mediaXML)
	c.w.WriteHeader(max(awsapi.ErrorOf(err).Status, http.StatusBadRequest))
	return c.send(declaration, group("ErrorResponse", c.errorElement(err)))
}
