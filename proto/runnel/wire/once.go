package wire

import (
	"math"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// Field numbers of Once.
const onceProducer, onceEpoch, onceSequence, onceShard, onceAge, onceCreated = 1, 2, 3, 4, 5, 6

// ageMs rounds up: a batch that was put before is never as young as a new one.
func ageMs(o *stream.Once) uint64 {
	return uint64((o.Age + time.Millisecond - 1) / time.Millisecond)
}

func fromAgeMs(ms uint64) time.Duration {
	return time.Duration(min(ms, math.MaxInt64/uint64(time.Millisecond))) * time.Millisecond
}

func onceSize(o *stream.Once) int {
	n := sizeBytesField(len(o.Producer))
	for _, v := range [...]uint64{o.Epoch, o.Sequence, uint64(o.Shard), ageMs(o), uint64(o.CreatedSec)} {
		if v != 0 {
			n += 1 + protowire.SizeVarint(v)
		}
	}
	return n
}

// appendOnce appends o as PutStreamRequest.once.
func appendOnce(b []byte, o *stream.Once) []byte {
	b = appendBytesHead(b, putOnce, onceSize(o))
	b = append(appendBytesHead(b, onceProducer, len(o.Producer)), o.Producer[:]...)
	b = appendVarintField(b, onceEpoch, o.Epoch)
	b = appendVarintField(b, onceSequence, o.Sequence)
	b = appendVarintField(b, onceShard, uint64(o.Shard))
	b = appendVarintField(b, onceAge, ageMs(o))
	return appendVarintField(b, onceCreated, uint64(o.CreatedSec))
}

func parseOnce(msg []byte, o *stream.Once) error {
	return each(msg, func(f field) error {
		switch {
		case f.is(onceProducer, protowire.BytesType):
			if len(f.b) == len(o.Producer) { // else there is none, which is refused
				copy(o.Producer[:], f.b)
			}
		case f.is(onceEpoch, protowire.VarintType):
			o.Epoch = f.v
		case f.is(onceSequence, protowire.VarintType):
			o.Sequence = f.v
		case f.is(onceShard, protowire.VarintType):
			o.Shard = uint32(f.v)
		case f.is(onceAge, protowire.VarintType):
			o.Age = fromAgeMs(f.v)
		case f.is(onceCreated, protowire.VarintType):
			o.CreatedSec = int64(f.v)
		}
		return nil
	})
}

// ToOnce is what a message says.
func ToOnce(m *runnelv1.Once) (o stream.Once, err error) {
	if len(m.GetProducer()) != len(o.Producer) {
		return o, stream.Errorf(stream.CodeValidation, "a producer ID must be %d bytes, not %d", len(o.Producer), len(m.GetProducer()))
	}
	copy(o.Producer[:], m.GetProducer())
	o.Epoch, o.Sequence, o.Shard, o.Age = m.GetEpoch(), m.GetSequence(), m.GetShard(), fromAgeMs(m.GetAgeMs())
	o.CreatedSec = m.GetCreatedSec()
	return o, nil
}
