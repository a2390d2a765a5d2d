package videoclient

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"github.com/runnel-io/runnel/internal/testkit/mkvtest"
)

// Upload is a PutMedia request with absolute timecodes and one H.264 track. Write sends clusters, and
// Close ends the request's body. Another goroutine may read the acknowledgements meanwhile.
type Upload struct {
	io.WriteCloser
	acks *json.Decoder
}

// Ack is an acknowledgement.
type Ack struct {
	EventType, FragmentNumber, ErrorCode, ErrorMessage string
	FragmentTimecode                                   int64
}

// Upload starts an upload and sends the Matroska header. The connection lasts until ctx ends.
func (s Stream) Upload(ctx context.Context) (*Upload, error) {
	body, media := io.Pipe()
	context.AfterFunc(ctx, func() { media.CloseWithError(ctx.Err()) })
	acks, err := s.post(ctx, "/putMedia", http.Header{
		"X-Amzn-Stream-Name": {s.Name}, "X-Amzn-Fragment-Timecode-Type": {"ABSOLUTE"}, "X-Amz-Content-Sha256": {"UNSIGNED-PAYLOAD"},
	}, body)
	if err != nil {
		return nil, err
	}
	_, err = media.Write(mkvtest.Header(mkvtest.H264))
	return &Upload{WriteCloser: media, acks: json.NewDecoder(acks)}, err
}

// Persisted waits for the next PERSISTED. It returns io.EOF if the response ends without an ERROR.
func (u *Upload) Persisted() (Ack, error) {
	for {
		var ack Ack
		if err := u.acks.Decode(&ack); err != nil || ack.EventType == "PERSISTED" {
			return ack, err
		}
		if ack.EventType == "ERROR" {
			return ack, fmt.Errorf("%s: %s", ack.ErrorCode, ack.ErrorMessage)
		}
	}
}

// Put sends a cluster and waits until it is persisted.
func (u *Upload) Put(cluster []byte) error {
	_, _ = u.Write(cluster) // If this fails, the response says why.
	_, err := u.Persisted()
	return err
}
