package grpcweb

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

const (
	trailerFlag = 0x80
	// writeTimeout ends a call whose client has stopped reading.
	writeTimeout = 30 * time.Second
)

// response is the http.ResponseWriter that the gRPC server writes to.
type response struct {
	w       http.ResponseWriter
	control *http.ResponseController
	cancel  context.CancelCauseFunc
	header  http.Header // the server's headers and trailers
	begun   bool
	refused bool // the server has rejected the request's headers, and writes the reason as plain text
}

func newResponse(w http.ResponseWriter, cancel context.CancelCauseFunc) *response {
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("X-Accel-Buffering", "no") // nginx would otherwise hold back streamed messages
	return &response{w: w, control: http.NewResponseController(w), cancel: cancel, header: http.Header{}}
}

// Reject responds to a call with err, which is a gRPC status.
func Reject(w http.ResponseWriter, err error) { newResponse(w, func(error) {}).finish(err) }

func (r *response) Header() http.Header { return r.header }

func (r *response) WriteHeader(code int) { r.refused = code != http.StatusOK }

func (r *response) Write(p []byte) (int, error) {
	if r.refused {
		r.cancel(status.Errorf(codes.InvalidArgument, "%.200s", p))
		return len(p), nil
	}
	r.prepare()
	return r.w.Write(p) // the Flush that follows each message sees an error too
}

func (r *response) Flush() {
	r.prepare()
	if err := r.control.Flush(); err != nil {
		r.cancel(err)
	}
	_ = r.control.SetWriteDeadline(time.Time{}) // in HTTP/2 a deadline would also end an idle stream
}

// prepare precedes every write to the client.
func (r *response) prepare() {
	_ = r.control.SetWriteDeadline(time.Now().Add(writeTimeout)) // fails only without a connection
	if r.begun {
		return
	}
	r.begun = true
	for name, values := range r.header {
		if strings.HasPrefix(name, "Runnel-") {
			r.w.Header()[name] = values
		}
	}
}

// finish writes the trailers. cause is why the call was interrupted, or nil. It replaces the handler's
// status, which would only report a cancellation, or even a clean end.
func (r *response) finish(cause error) {
	frame := []byte{trailerFlag, 0, 0, 0, 0}
	if cause != nil || r.header.Get("Grpc-Status") == "" { // a stopped server writes nothing
		frame = appendStatus(frame, status.Convert(cmp.Or(cause, errStopping)))
	} else {
		frame = appendTrailers(frame, r.header)
	}
	binary.BigEndian.PutUint32(frame[1:], uint32(len(frame)-prefixBytes))
	r.prepare()
	_, _ = r.w.Write(frame) // fails only if the client is gone
}

func appendStatus(frame []byte, s *status.Status) []byte {
	frame = fmt.Appendf(frame, "grpc-status: %d\r\ngrpc-message: %s\r\n", s.Code(), url.PathEscape(s.Message()))
	if details, err := proto.Marshal(s.Proto()); err == nil && len(s.Details()) > 0 {
		frame = fmt.Appendf(frame, "grpc-status-details-bin: %s\r\n", base64.RawStdEncoding.EncodeToString(details))
	}
	return frame
}

func appendTrailers(frame []byte, header http.Header) []byte {
	for name, values := range header {
		if name, custom := strings.CutPrefix(name, http.TrailerPrefix); custom || strings.HasPrefix(name, "Grpc-") {
			for _, value := range values {
				frame = fmt.Appendf(frame, "%s: %s\r\n", strings.ToLower(name), value)
			}
		}
	}
	return frame
}
