package videosvc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/internal/lib/matroska"
	"github.com/runnel-io/runnel/service/videosvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

// ack is an acknowledgement of PutMedia.
type ack struct {
	EventType        string
	FragmentTimecode *int64 `json:",omitempty"` // in the units of the upload's TimestampScale
	FragmentNumber   string `json:",omitempty"`
	ErrorID          int    `json:"ErrorId,omitempty"`
	ErrorCode        string `json:",omitempty"`
	ErrorMessage     string `json:",omitempty"` // AWS sends none
}

// ackWriter sends the response of PutMedia. It is safe for concurrent use.
type ackWriter struct {
	w     http.ResponseWriter
	abort context.CancelCauseFunc // called if the producer does not take an acknowledgement

	mu      sync.Mutex
	pending []ack // the fragments that have begun but are not stored yet
	err     error
}

func (a *ackWriter) send(event string, about ack) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.err != nil {
		return
	}
	about.EventType = event
	if a.err = json.NewEncoder(a.w).Encode(about); a.err == nil {
		a.err = http.NewResponseController(a.w).Flush()
	}
	if a.err != nil {
		a.abort(a.err)
	}
}

func (a *ackWriter) begin(fragment ack) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.pending = append(a.pending, fragment)
}

func (a *ackWriter) stored() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.pending = a.pending[1:]
}

// fail sends the last acknowledgement, after all other calls have returned. It names the oldest fragment
// that is not stored, because producers resume from there.
func (a *ackWriter) fail(err error) {
	var about ack
	if len(a.pending) > 0 {
		about = a.pending[0]
	}
	about.ErrorID, about.ErrorCode = errorID(err)
	message := err.Error()
	if about.ErrorID >= firstKeyErrorID || stream.CodeOf(err) != stream.CodeInternal {
		message = awsapi.ErrorOf(err).Message
	}
	// The C producer's parser has a small buffer and knows no escapes, and others split the response at braces.
	about.ErrorMessage = strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' || strings.ContainsRune(`"\{}<>&`, r) {
			return -1
		}
		return r
	}, fmt.Sprintf("%.300s", message))
	a.send("ERROR", about)
}

const firstKeyErrorID, internalErrorID = 4500, 5000

var (
	errRead         = errors.New("cannot read the request body")
	errTooLong      = errors.New("a fragment is longer than 20 seconds; send shorter clusters")
	errTimecode     = errors.New("a cluster's timestamp must be later than the previous cluster's timestamp")
	errProducerTime = errors.New("the start time plus the cluster's timestamp is after the year 2100; check the timecode type")
	errNoFrames     = errors.New("a fragment must have a frame of every track")
)

var errorIDs = []struct {
	id    int
	name  string
	cause error
}{
	{4000, "STREAM_READ_ERROR", errRead},
	{4000, "STREAM_READ_ERROR", matroska.ErrTruncated},
	{4001, "MAX_FRAGMENT_SIZE_REACHED", matroska.ErrTooLarge},
	{4002, "MAX_FRAGMENT_DURATION_REACHED", errTooLong},
	{4003, "UPLOAD_SUPERSEDED", store.ErrFenced}, // AWS has no name for this; its 4003 also means that the connection is over
	{4004, "FRAGMENT_TIMECODE_LESSER_THAN_PREVIOUS", errTimecode},
	{4006, "INVALID_MKV_DATA", matroska.ErrInvalid},
	{4007, "INVALID_PRODUCER_TIMESTAMP", errProducerTime},
	{4008, "STREAM_NOT_ACTIVE", store.ErrDeleted},
	{4009, "FRAGMENT_METADATA_LIMIT_REACHED", matroska.ErrTooManyTags},
	{4010, "TRACK_NUMBER_MISMATCH", matroska.ErrUnknownTrack},
	{4011, "FRAMES_MISSING_FOR_TRACK", errNoFrames},
	{4012, "MORE_THAN_ALLOWED_TRACKS_FOUND", matroska.ErrTooManyTracks},
}

// errorID returns AWS's number and name for an error that ends a transfer.
func errorID(err error) (id int, name string) {
	if err == store.ErrGone { // errors.Is would take it for ErrDeleted
		return 4000, "FRAGMENT_NOT_FOUND"
	}
	for _, e := range errorIDs {
		if errors.Is(err, e.cause) {
			return e.id, e.name
		}
	}
	switch stream.CodeOf(err) {
	case stream.CodeKeyAccessDenied:
		return firstKeyErrorID, "KMS_KEY_ACCESS_DENIED"
	case stream.CodeKeyDisabled:
		return 4501, "KMS_KEY_DISABLED"
	case stream.CodeKeyInvalidState:
		return 4505, "KMS_KEY_INVALID_STATE"
	case stream.CodeKeyNotFound:
		return 4506, "KMS_KEY_NOT_FOUND"
	case stream.CodeDiskFull, stream.CodeThroughputExceeded:
		return 5001, "ARCHIVAL_ERROR"
	}
	return internalErrorID, "INTERNAL_ERROR"
}
