package gcs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"regexp"
	"slices"
	"time"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

const (
	// requestTimeout bounds one request, except for a download.
	requestTimeout = 2 * time.Minute
	// With these, a request is given up after 3 to 6 seconds of pauses. Delivery and tiering have
	// their own retries for longer outages.
	maxAttempts = 6
	firstPause  = 200 * time.Millisecond
)

// statusError is a response with a status that the request does not expect.
type statusError struct {
	status int
	text   string
}

func (e *statusError) Error() string {
	return fmt.Sprintf("Google Cloud Storage returned %d: %q", e.status, e.text)
}

// statusOf returns the status of a statusError, and 0 for any other error.
func statusOf(err error) int {
	if e, ok := errors.AsType[*statusError](err); ok {
		return e.status
	}
	return 0
}

// alreadyExists reports whether an upload has failed its precondition. Servers also return 412 for other
// reasons, such as a policy of the organization or a setting of the bucket, and those must not pass for
// a stored object. Google gives all of them the reason conditionNotMet, so only the message tells them apart.
func alreadyExists(err error) bool {
	e, ok := errors.AsType[*statusError](err)
	return ok && e.status == http.StatusPreconditionFailed && (e.text == "" || aboutPrecondition.MatchString(e.text) && !aboutPolicy.MatchString(e.text))
}

var (
	aboutPrecondition = regexp.MustCompile(`(?i)pre-?conditions? (you specified|failed)|ifGenerationMatch`)
	aboutPolicy       = regexp.MustCompile(`(?i)constraint|policy|enforcement`)
)

// finalError marks a failure that another attempt cannot resolve.
type finalError struct{ error }

func (e finalError) Unwrap() error { return e.error }

// transient reports whether another attempt may succeed. A 401 counts, because a token can expire on
// its way, and the transport then fetches a new one.
func transient(err error) bool {
	if _, final := errors.AsType[finalError](err); final {
		return false
	}
	switch status := statusOf(err); status {
	case 0, http.StatusUnauthorized, http.StatusRequestTimeout, http.StatusTooManyRequests:
		return true
	default:
		return status >= 500
	}
}

// retry calls attempt until it succeeds or fails for good, with exponential backoff and jitter.
func (s *Store) retry(ctx context.Context, attempt func() error) error {
	for n, pause := 1, s.firstPause; ; n, pause = n+1, 2*pause {
		err := attempt()
		if err == nil || !transient(err) || n >= s.maxAttempts {
			return err
		}
		if !retry.Sleep(ctx, pause/2+rand.N(pause/2+1)) {
			if errors.Is(err, ctx.Err()) {
				return err
			}
			return fmt.Errorf("%w; the last attempt failed: %w", ctx.Err(), err)
		}
	}
}

// request is one HTTP request.
type request struct {
	method, url string
	header      http.Header
	body        [][]byte // sent one after the other
	expected    []int    // statuses
}

// start sends a request once. The caller closes the response's body.
func (s *Store) start(ctx context.Context, req request) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, req.method, req.url, bytes.NewReader(nil))
	if err != nil {
		return nil, finalError{destination.Cause(err)}
	}
	maps.Copy(r.Header, req.header)
	for _, piece := range req.body {
		r.ContentLength += int64(len(piece))
	}
	if r.ContentLength > 0 {
		r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(new(net.Buffers(slices.Clone(req.body)))), nil }
		r.Body, _ = r.GetBody()
	}
	response, err := s.client.Do(r)
	if err != nil {
		return nil, destination.Cause(err) // the URL of an upload session is a credential
	}
	if slices.Contains(req.expected, response.StatusCode) {
		return response, nil
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, 500))
	if err != nil && response.StatusCode == http.StatusPreconditionFailed { // its meaning depends on the text
		return nil, err
	}
	return nil, &statusError{response.StatusCode, string(text)}
}

// send sends a request once, and returns the response with its whole body.
func (s *Store) send(ctx context.Context, req request) (*http.Response, []byte, error) {
	const maxBodyBytes = 16 << 20 // enough for a list of a thousand names
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	response, err := s.start(ctx, req)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	body, err := destination.ReadUpTo(response.Body, maxBodyBytes)
	return response, body, err
}
