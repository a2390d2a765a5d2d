package wire

import (
	"encoding/binary"
	"io"
	"sync/atomic"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/runnel-io/runnel/internal/lib/bufpool"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// Field numbers of SubscribeShardsResponse and ShardEvent.
const (
	shardEvents            = 1
	eventID, eventResponse = 1, 2
)

// EventWriter builds a SubscribeShardsResponse. It can be sent once. Sent, if it is set, is called when the
// message is on the wire. After the end of the connection it may not be called.
type EventWriter struct {
	Sent func()

	w    chunkWriter
	size int
}

// Len returns the size of the message so far.
func (e *EventWriter) Len() int { return e.size }

func (e *EventWriter) write(b []byte) {
	e.w.left = chunkBytes // more may follow
	e.w.write(b)
}

// Add appends an event without blocks.
func (e *EventWriter) Add(event *runnelv1.ShardEvent) error {
	encoded, err := proto.MarshalOptions{}.MarshalAppend(appendBytesHead(nil, shardEvents, proto.Size(event)), event)
	if err == nil {
		e.size += len(encoded)
		e.write(encoded)
	}
	return err
}

// AddPush appends the blocks of a subscription, and ignores p.Sent. It copies small blocks, and reports
// whether the message refers to the memory of any other.
func (e *EventWriter) AddPush(id uint64, p *Push) (refers bool) {
	var room [pushRestBytes]byte
	rest := p.appendRest(room[:0])
	push := p.blocksSize() + len(rest)
	event := sizeBytesField(sizeBytesField(push))
	if id != 0 {
		event += 1 + protowire.SizeVarint(id)
	}
	e.size += sizeBytesField(event)

	var frame [blockFraming]byte
	head := appendVarintField(appendBytesHead(frame[:0], shardEvents, event), eventID, id)
	e.write(appendBytesHead(appendBytesHead(head, eventResponse, sizeBytesField(push)), pushMessage, push))
	for i := range p.Blocks {
		b := &p.Blocks[i]
		e.write(b.appendHead(frame[:0]))
		if len(b.Encoded) < copyBelow {
			e.write(b.Encoded)
		} else {
			e.w.cut(mem.SliceBuffer(b.Encoded))
			refers = true
		}
		e.write(b.appendTail(frame[:0]))
	}
	e.write(rest)
	return refers
}

// cut appends a buffer. A short run of bytes before it is copied out, so that it does not occupy a chunk.
func (w *chunkWriter) cut(b mem.Buffer) {
	if len(w.buf) < chunkBytes/8 {
		w.out, w.buf = append(w.out, mem.SliceBuffer(append([]byte(nil), w.buf...)), b), w.buf[:0]
		return
	}
	w.out = append(w.flush(), b)
}

// encode puts a short end into the buffer that reports the sending, so that a small message to a slow reader
// does not hold a whole chunk.
func (e *EventWriter) encode() mem.BufferSlice {
	w := &e.w
	if w.pooled == nil || len(w.buf) >= chunkBytes/2 {
		return append(w.flush(), last(nil, e.Sent))
	}
	end := bufpool.Pool{}.Get(max(len(w.buf), leastPooled))
	*end = append((*end)[:0], w.buf...)
	bufpool.Pool{}.Put(w.pooled)
	return append(w.out, mem.NewBuffer(end, pooled(e.Sent)))
}

// EventReader receives a SubscribeShardsResponse. Each event gets memory of its own, so that a subscription
// whose reader stalls does not keep the events of others in memory.
type EventReader struct {
	// Pooled puts large events into buffers that the caller may give back to package bufpool.
	// It may be set while the caller waits for a message.
	Pooled atomic.Bool
	Events []Event
}

// Event is a ShardEvent that is not decoded yet.
type Event struct {
	Encoded []byte
	Buffer  *[]byte // holds Encoded if that is pooled
}

func (e *EventReader) decode(data mem.BufferSlice) error {
	clear(e.Events)
	e.Events = e.Events[:0]
	r := data.Reader()
	defer r.Close()
	for r.Remaining() > 0 {
		tag, err := binary.ReadUvarint(r)
		if err != nil {
			return errMalformed
		}
		if tag != protowire.EncodeTag(shardEvents, protowire.BytesType) {
			return e.decodeWhole(own(data))
		}
		size, err := binary.ReadUvarint(r)
		if err != nil || size > uint64(r.Remaining()) {
			return errMalformed
		}
		var event Event
		if e.Pooled.Load() && size >= leastPooled {
			event.Buffer = bufpool.Pool{}.Get(int(size))
			event.Encoded = *event.Buffer
		} else {
			event.Encoded = bufpool.Uncleared(int(size))
		}
		if _, err := io.ReadFull(r, event.Encoded); err != nil {
			return errMalformed
		}
		e.Events = append(e.Events, event)
	}
	return nil
}

// decodeWhole decodes a message that has unknown fields.
func (e *EventReader) decodeWhole(msg []byte) error {
	e.Events = e.Events[:0]
	return each(msg, func(f field) error {
		if f.is(shardEvents, protowire.BytesType) {
			e.Events = append(e.Events, Event{Encoded: append([]byte(nil), f.b...)})
		}
		return nil
	})
}

// Peek returns the ID of the event's subscription, and whether the event is a push without blocks.
func (e Event) Peek() (id uint64, empty bool, err error) {
	id, push, err := e.split()
	if err != nil || push == nil {
		return id, false, err
	}
	for len(push) > 0 {
		var f field
		if f, push, err = next(push); err != nil || f.is(pushBlocks, protowire.BytesType) {
			return id, false, err
		}
	}
	return id, true, nil
}

// split returns the event's ID, and its SubscribeBlocks if it has nothing else.
func (e Event) split() (id uint64, push []byte, err error) {
	others := 0
	err = each(e.Encoded, func(f field) error {
		if f.is(eventID, protowire.VarintType) {
			id = f.v
			return nil
		}
		others, push = others+1, nil
		if others == 1 && f.is(eventResponse, protowire.BytesType) {
			if inner, after, err := next(f.b); err == nil && inner.is(pushMessage, protowire.BytesType) && len(after) == 0 {
				push = inner.b
			}
		}
		return nil
	})
	return id, push, err
}

// Decode returns the event, or nil after it has set p to the event's blocks, which alias Encoded. It
// reuses p.Blocks.
func (e Event) Decode(p *Push) (*runnelv1.ShardEvent, error) {
	_, push, err := e.split()
	if err != nil {
		return nil, err
	}
	if push == nil {
		event := &runnelv1.ShardEvent{}
		if err := proto.Unmarshal(e.Encoded, event); err != nil || event.GetResponse().GetBlocks() == nil {
			return event, err
		}
		p.Set(event.GetResponse().GetBlocks())
		return nil, nil
	}
	*p = Push{Blocks: p.Blocks[:0]}
	return nil, each(push, func(f field) error {
		switch {
		case f.is(pushBlocks, protowire.BytesType):
			var b runnelv1.Block
			if err := parseBlock(f.b, &b); err != nil {
				return err
			}
			p.Blocks = append(p.Blocks, Block{b.Encoded, stream.Position(b.First), stream.Position(b.Last)})
		case f.is(pushNext, protowire.VarintType):
			p.Next = stream.Position(f.v)
		case f.is(pushBehind, protowire.VarintType):
			p.MillisBehind = int64(f.v)
		case f.is(pushStale, protowire.VarintType):
			p.StaleMs = int64(f.v)
		case f.is(pushForwarded, protowire.VarintType):
			p.Forwarded = f.v != 0
		case f.is(pushSkipped, protowire.VarintType):
			p.Skipped = f.v
		case f.is(pushNotJSON, protowire.VarintType):
			p.NotJSON = f.v
		}
		return nil
	})
}

// Set makes p the same as m. It reuses p.Blocks.
func (p *Push) Set(m *runnelv1.SubscribeBlocks) {
	*p = Push{
		Blocks: p.Blocks[:0], Next: stream.Position(m.GetNext()), MillisBehind: m.GetMillisBehind(), StaleMs: m.GetStaleMs(), Forwarded: m.GetForwarded(),
		Skipped: m.GetSkipped(), NotJSON: m.GetSkippedNotJson(),
	}
	for _, b := range m.GetBlocks() {
		p.Blocks = append(p.Blocks, Block{b.GetEncoded(), stream.Position(b.GetFirst()), stream.Position(b.GetLast())})
	}
}
