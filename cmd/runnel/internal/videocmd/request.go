package videocmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/internal/lib/matroska"
	"github.com/runnel-io/runnel/stream"
)

var (
	errSuperseded = errors.New("a newer upload has taken over the stream")
	errStalled    = stream.Errorf(stream.CodeUnavailable, "the node has stopped responding")
)

// ack is an acknowledgement, or with err the end of a request.
type ack struct {
	EventType, ErrorCode, ErrorMessage string
	FragmentTimecode, ErrorID          int64

	final bool // the fragment gets no later acknowledgement
	err   error
}

// request is one call of PutMedia.
type request struct {
	fragments chan fragment // closing it ends the body
	acks      chan ack
	cancel    func()
	written   atomic.Int64 // bytes of fragments
}

func startRequest(ctx context.Context, c *awsjson.Client, arn string) *request {
	ctx, cancel := context.WithCancel(ctx)
	r := &request{fragments: make(chan fragment, maxInFlight), acks: make(chan ack), cancel: cancel}
	go func() { r.report(ctx, ack{err: r.run(ctx, c, arn)}) }()
	return r
}

func (r *request) report(ctx context.Context, a ack) {
	select {
	case r.acks <- a:
	case <-ctx.Done():
	}
}

func (r *request) run(ctx context.Context, c *awsjson.Client, arn string) error {
	body, w := io.Pipe()
	context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) })
	response, err := c.PutMedia(ctx, http.Header{
		"X-Amzn-Stream-Arn": {arn}, "X-Amzn-Fragment-Timecode-Type": {"ABSOLUTE"}, "X-Runnel-Sparse-Tracks": {"true"},
	}, body)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	// Media is sent only now. A frozen node would find it when it wakes, and take the stream back.
	go func() { w.CloseWithError(r.write(ctx, w)) }()
	final := "PERSISTED"
	if response.Header.Get("X-Runnel-Retention-Hours") == "0" { // it can differ from one request to the next
		final = "RECEIVED"
	}
	for acks := json.NewDecoder(response.Body); ; {
		var a ack
		switch err := acks.Decode(&a); {
		case err != nil:
			return stream.Errorf(stream.CodeUnavailable, "the connection to %s ended: %v", c.Endpoint, err)
		case a.EventType != "ERROR":
			a.final = a.EventType == final
			r.report(ctx, a)
		case a.ErrorCode == "UPLOAD_SUPERSEDED":
			return errSuperseded
		case a.ErrorID == 4000 || a.ErrorID >= 5000: // a failed read, or a fault of the server
			return stream.Errorf(stream.CodeUnavailable, "%s", cmp.Or(a.ErrorMessage, a.ErrorCode))
		default:
			return fmt.Errorf("%s: %s", a.ErrorCode, a.ErrorMessage)
		}
	}
}

func (r *request) write(ctx context.Context, w io.Writer) error {
	for header := (*matroska.Header)(nil); ; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case f, ok := <-r.fragments:
			if !ok {
				return nil
			}
			if f.header != header {
				header = f.header
				_, _ = w.Write(header.Raw) // if this fails, so does the next write
			}
			for piece := range slices.Chunk(f.data, 32<<10) {
				if _, err := w.Write(piece); err != nil {
					return err
				}
				r.written.Add(int64(len(piece)))
			}
		}
	}
}

// finish ends the body and briefly waits for the node, which would otherwise count a failed upload.
func (r *request) finish() {
	close(r.fragments)
	select {
	case <-r.acks:
	case <-time.After(time.Second):
	}
}
