// Package putcodec compresses the records of a put, as PutStreamRequest.compressed.
package putcodec

import (
	"sync"

	"google.golang.org/protobuf/proto"

	"github.com/runnel-io/runnel/internal/lib/frames"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

const (
	// MinBytes and MaxBytes bound the keys and data of a put that is compressed.
	MinBytes, MaxBytes = 2 << 10, frames.MaxPlainBytes

	// skippedPuts is how many puts are sent plain after one that did not shrink.
	skippedPuts = 31
	// maxStreams bounds Codecs, from which deleted streams are not removed.
	maxStreams = 4096
)

// Codecs holds the codecs that a server has named on one PutStream call. The zero value is empty. It is
// safe for concurrent use.
type Codecs struct {
	mu      sync.Mutex
	streams map[string]state
}

type state struct {
	codec frames.Codec
	skip  int
}

// Learn records the codec in a response. One that this version does not know counts as none.
func (c *Codecs) Learn(stream string, codec uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if codec == 0 || codec > uint32(frames.Small) {
		delete(c.streams, stream)
		return
	}
	if c.streams == nil || len(c.streams) > maxStreams {
		c.streams = map[string]state{}
	}
	c.streams[stream] = state{frames.Codec(codec), c.streams[stream].skip}
}

// Next returns the codec to try for the stream's next put.
func (c *Codecs) Next(stream string) frames.Codec {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.streams[stream]
	if s.skip > 0 {
		c.streams[stream] = state{s.codec, s.skip - 1}
		return frames.None
	}
	return s.codec
}

// Missed records that a put did not shrink.
func (c *Codecs) Missed(stream string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s, ok := c.streams[stream]; ok {
		c.streams[stream] = state{s.codec, skippedPuts}
	}
}

// Encoder gathers records that are compressed together.
type Encoder struct {
	plain   []byte
	records runnelv1.CompressedRecords
}

var encoders = sync.Pool{New: func() any { return new(Encoder) }}

// NewEncoder returns an empty encoder. The caller must Release it after the last Flush.
func NewEncoder() *Encoder { return encoders.Get().(*Encoder) }

// Release makes the encoder's buffers available to other puts.
func (e *Encoder) Release() { encoders.Put(e) }

// Add copies a record into the encoder.
func (e *Encoder) Add(key string, data []byte) {
	e.plain = append(append(e.plain, key...), data...)
	e.records.Sizes = append(e.records.Sizes, uint32(len(key)), uint32(len(data)))
}

// Flush appends the added records to dst as one element of PutStreamRequest.compressed.
func (e *Encoder) Flush(dst []byte, codec frames.Codec) []byte {
	e.records.Frames = frames.Append(e.records.Frames[:0], codec, e.plain)
	request := &runnelv1.PutStreamRequest{Compressed: []*runnelv1.CompressedRecords{&e.records}}
	dst, _ = proto.MarshalOptions{}.MarshalAppend(dst, request) // only strings can be invalid
	e.plain, e.records.Sizes = e.plain[:0], e.records.Sizes[:0]
	return dst
}
