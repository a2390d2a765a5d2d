package rpc

import (
	"time"

	"github.com/runnel-io/runnel/internal/lib/lists"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/engine"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

const (
	// messageBytes is the memory at which buffered rows are sent.
	messageBytes               = 256 << 10
	rowOverhead, valueOverhead = 112, 16
)

// rowBuffer turns rows into messages of bounded size, and skips those beyond a rate.
type rowBuffer struct {
	send      func(*runnelv1.SqlRows) error
	perSecond uint32 // for each stream; 0 for no limit
	streams   []bufferedStream
	bytes     int
}

type bufferedStream struct {
	engine.Stream
	rows     []*runnelv1.SqlRow
	skipped  uint64
	second   time.Time // the start of the second that admitted counts
	admitted uint32
}

func newRowBuffer(streams []engine.Stream, perSecond uint32, send func(*runnelv1.SqlRows) error) *rowBuffer {
	buffered := lists.Map(streams, func(s engine.Stream) bufferedStream { return bufferedStream{Stream: s} })
	return &rowBuffer{send: send, perSecond: perSecond, streams: buffered}
}

// Add implements preview.Sink.
func (b *rowBuffer) Add(stream int, row value.Row) (full bool) {
	s := &b.streams[stream]
	if b.perSecond > 0 {
		if time.Since(s.second) >= time.Second {
			s.second, s.admitted = time.Now(), 0
		}
		if s.admitted == b.perSecond {
			s.skipped++
			return false
		}
		s.admitted++
	}
	m := &runnelv1.SqlRow{RowtimeMs: row.Time, Values: make([]string, len(s.Columns))}
	for i, c := range s.Columns {
		if v := row.Values[i]; v.IsNull() {
			m.Nulls = append(m.Nulls, uint32(i))
		} else {
			m.Values[i] = validText(format.Text(v, c.Type))
		}
		b.bytes += valueOverhead + len(m.Values[i])
	}
	s.rows, b.bytes = append(s.rows, m), b.bytes+rowOverhead
	return b.bytes >= messageBytes
}

// Flush implements preview.Sink. It sends nothing for a stream whose rows were all skipped, so that
// the rate also limits messages.
func (b *rowBuffer) Flush() error { return b.flush(false) }

func (b *rowBuffer) flush(alsoCounts bool) error {
	b.bytes = 0
	for i := range b.streams {
		if s := &b.streams[i]; len(s.rows) > 0 || alsoCounts && s.skipped > 0 {
			m := &runnelv1.SqlRows{Stream: s.Name, Rows: s.rows, Skipped: s.skipped}
			s.rows, s.skipped = nil, 0
			if err := b.send(m); err != nil {
				return err
			}
		}
	}
	return nil
}
