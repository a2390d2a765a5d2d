package awsapi

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"syscall"

	"github.com/runnel-io/runnel/stream"
)

// errClientGone is the outcome of a request whose client has disconnected or stopped reading. That
// is ordinary, as in "aws s3 cp s3://lake/big - | head", and no failure of the node.
var errClientGone = &Error{Code: codeClientGone}

// connectionError returns errClientGone if a write failed because of the client's connection, and
// otherwise err. The error of a copy can also be that of the file, which must be logged.
func connectionError(err error) error {
	for _, cause := range []error{syscall.EPIPE, syscall.ECONNRESET, os.ErrDeadlineExceeded, net.ErrClosed} {
		if errors.Is(err, cause) {
			return errClientGone
		}
	}
	return err
}

// responseError is connectionError for a write from memory. HTTP/2 does not export its errors, so
// every error is the connection's, except the two that mean a bug in the handler.
func responseError(err error) error {
	if err == nil || errors.Is(err, http.ErrContentLength) || errors.Is(err, http.ErrBodyNotAllowed) {
		return err
	}
	return errClientGone
}

// abandoned reports whether err would count as an internal failure only because the client has left.
// ServiceUnavailable keeps its code: during an outage, clients often give up before the node does.
func abandoned(ctx context.Context, err error) bool {
	return errors.Is(ctx.Err(), context.Canceled) && ErrorOf(err).Status == http.StatusInternalServerError && stream.CodeOf(err) != stream.CodeCorrupt
}
