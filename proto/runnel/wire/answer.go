package wire

import (
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/runnel-io/runnel/internal/lib/bufpool"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// Field numbers of PutStreamResponse, PutResult and Sequence.
const (
	answerID, answerResults, answerError          = 1, 2, 3
	answerForwarded, answerCodec                  = 4, 5
	resultSequence, resultError, resultRepeated   = 1, 2, 3
	seqCreated, seqPosition, seqArrived, seqShard = 1, 2, 3, 4
	sequenceMax                                   = 4 * (1 + maxVarint)
)

// PutResult is a PutResult message: Sequence counts if Err is nil.
type PutResult struct {
	Sequence stream.Sequence
	Err      *stream.Error
	// Repeated reports to a forwarding node that an earlier attempt of an AWS SDK's call had stored the record.
	Repeated bool
}

// PutAnswer is a PutStreamResponse.
type PutAnswer struct {
	ID      uint64
	Results []PutResult
	Err     *stream.Error // the batch failed as a whole
	// Forwarded tells that another node leads the shard of a record.
	Forwarded bool
	// Codec is the number of the stream's codec, if the request has asked for it.
	Codec uint32
}

func (a *PutAnswer) encode() mem.BufferSlice {
	pool := bufpool.Pool{}
	buf := pool.Get(32 + len(a.Results)*(sequenceMax+4))
	b := appendVarintField((*buf)[:0], answerID, a.ID)
	for i := range a.Results {
		b = appendResult(b, &a.Results[i])
	}
	if a.Err != nil {
		b = appendError(b, answerError, a.Err)
	}
	if a.Forwarded {
		b = appendVarintField(b, answerForwarded, 1)
	}
	b = appendVarintField(b, answerCodec, uint64(a.Codec))
	if cap(b) != cap(*buf) { // long error texts outgrew it
		pool.Put(buf)
		return mem.BufferSlice{mem.SliceBuffer(b)}
	}
	*buf = b
	return mem.BufferSlice{mem.NewBuffer(buf, pool)}
}

func appendResult(b []byte, r *PutResult) []byte {
	if r.Err != nil {
		sub := appendError(nil, resultError, r.Err)
		return append(appendBytesHead(b, answerResults, len(sub)), sub...)
	}
	// Both lengths fit in one byte, so they can be filled in afterwards.
	at := len(b)
	b = append(b, tagByte(answerResults, protowire.BytesType), 0, tagByte(resultSequence, protowire.BytesType), 0)
	b = appendSequence(b, r.Sequence)
	b[at+3] = byte(len(b) - at - 4)
	if r.Repeated {
		b = appendVarintField(b, resultRepeated, 1)
	}
	b[at+1] = byte(len(b) - at - 2)
	return b
}

func appendSequence(b []byte, s stream.Sequence) []byte {
	b = appendVarintField(b, seqCreated, uint64(s.CreatedSec))
	b = appendVarintField(b, seqPosition, uint64(s.Position))
	b = appendVarintField(b, seqArrived, uint64(s.ArrivedSec))
	return appendVarintField(b, seqShard, uint64(s.Shard))
}

func appendError(b []byte, num protowire.Number, e *stream.Error) []byte {
	sub, err := proto.Marshal(FromError(e))
	if err != nil { // the text is not UTF-8
		sub, _ = proto.Marshal(FromError(&stream.Error{Code: e.Code}))
	}
	return append(appendBytesHead(b, num, len(sub)), sub...)
}

func (a *PutAnswer) decode(data mem.BufferSlice) error {
	buf := data.MaterializeToBuffer(bufpool.Pool{})
	defer buf.Free()
	*a = PutAnswer{Results: a.Results[:0]}
	msg := buf.ReadOnlyData()
	a.ID, msg = cutVarint(msg, answerID)
	return each(a.cutCanonicalResults(msg), func(f field) error {
		switch {
		case f.is(answerID, protowire.VarintType):
			a.ID = f.v
		case f.is(answerResults, protowire.BytesType):
			r, err := parseResult(f.b)
			a.Results = append(a.Results, r)
			return err
		case f.is(answerError, protowire.BytesType):
			var err error
			a.Err, err = parseError(f.b)
			return err
		case f.is(answerForwarded, protowire.VarintType):
			a.Forwarded = f.v != 0
		case f.is(answerCodec, protowire.VarintType):
			a.Codec = uint32(f.v)
		}
		return nil
	})
}

func parseResult(msg []byte) (r PutResult, err error) {
	for len(msg) > 0 {
		f, rest, err := next(msg)
		if err != nil {
			return r, err
		}
		switch {
		case f.is(resultSequence, protowire.BytesType):
			err = parseSequence(f.b, &r.Sequence)
		case f.is(resultError, protowire.BytesType):
			r.Err, err = parseError(f.b)
		case f.is(resultRepeated, protowire.VarintType):
			r.Repeated = f.v != 0
		}
		if err != nil {
			return r, err
		}
		msg = rest
	}
	return r, nil
}

func parseSequence(msg []byte, s *stream.Sequence) error {
	for len(msg) > 0 {
		f, rest, err := next(msg)
		if err != nil {
			return err
		}
		if f.typ == protowire.VarintType {
			switch f.num {
			case seqCreated:
				s.CreatedSec = int64(f.v)
			case seqPosition:
				s.Position = stream.Position(f.v)
			case seqArrived:
				s.ArrivedSec = int64(f.v)
			case seqShard:
				s.Shard = uint32(f.v)
			}
		}
		msg = rest
	}
	return nil
}

func parseError(msg []byte) (*stream.Error, error) {
	var m runnelv1.Error
	if err := proto.Unmarshal(msg, &m); err != nil {
		return nil, errMalformed
	}
	return ToError(&m), nil
}
