package wire

import (
	"slices"
	"unicode/utf8"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/runnel-io/runnel/internal/lib/bufpool"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// This file codes the messages of PutDelivery. It handles the usual ones, and leaves all others to the
// protobuf library: malformed or oversized messages, unknown fields, and responses in which a record has failed.

// Field numbers of PutDeliveryRequest and PutDeliveryResponse in delivery.proto.
const (
	deliveryName, deliveryRecords = 1, 2
	deliveryResults               = 1
)

// DeliveryPut is a received PutDeliveryRequest whose records may alias a pooled buffer. Codecs other than
// Codec decode it as the embedded message.
type DeliveryPut struct {
	runnelv1.PutDeliveryRequest

	buf mem.Buffer
}

// Free removes the records and lets their buffer be used again. A caller that cannot be sure that the
// records are no longer read must not call it; the garbage collector then frees the buffer.
func (p *DeliveryPut) Free() {
	if p.buf != nil {
		p.buf.Free()
	}
	p.buf, p.Records = nil, nil
}

func (p *DeliveryPut) decode(data mem.BufferSlice) error {
	p.Reset()
	p.buf = data.MaterializeToBuffer(bufpool.Pool{})
	if p.parse(p.buf.ReadOnlyData()) {
		return nil
	}
	p.Free()
	return decodeRequest(data, &p.PutDeliveryRequest)
}

// parse reports whether msg has only a name, followed by no more records than a put may have.
func (p *DeliveryPut) parse(msg []byte) bool {
	name, msg := cutBytes(msg, deliveryName)
	var records [stream.MaxPutRecords][]byte
	count := 0
	for ; len(msg) > 0; count++ {
		if count == len(records) || msg[0] != tagByte(deliveryRecords, protowire.BytesType) {
			return false
		}
		data, n := protowire.ConsumeBytes(msg[1:])
		if n < 0 {
			return false
		}
		records[count], msg = slices.Clip(data), msg[1+n:]
	}
	if !utf8.Valid(name) {
		return false
	}
	p.Name, p.Records = string(name), append([][]byte(nil), records[:count]...)
	return true
}

func (c codec) encodeDeliveryPut(m *runnelv1.PutDeliveryRequest) (mem.BufferSlice, error) {
	if m.GetName() == "" || !utf8.ValidString(m.GetName()) || len(m.ProtoReflect().GetUnknown()) > 0 {
		return c.plain.Marshal(m)
	}
	size := sizeBytesField(len(m.GetName()))
	for _, data := range m.GetRecords() {
		size += sizeBytesField(len(data))
	}
	buf := bufpool.Pool{}.Get(size)
	b := append(appendBytesHead((*buf)[:0], deliveryName, len(m.GetName())), m.GetName()...)
	for _, data := range m.GetRecords() {
		b = append(appendBytesHead(b, deliveryRecords, len(data)), data...)
	}
	*buf = b
	return mem.BufferSlice{mem.NewBuffer(buf, bufpool.Pool{})}, nil
}

// encodeDeliveryResults does not send unknown fields of successful results, which a server never sets.
func (c codec) encodeDeliveryResults(m *runnelv1.PutDeliveryResponse) (mem.BufferSlice, error) {
	failed := func(r *runnelv1.PutResult) bool { return r.GetError() != nil || r.GetSequence() == nil }
	if slices.ContainsFunc(m.GetResults(), failed) || len(m.ProtoReflect().GetUnknown()) > 0 {
		return c.plain.Marshal(m)
	}
	buf := bufpool.Pool{}.Get(len(m.GetResults()) * (sequenceMax + 4))
	b := (*buf)[:0]
	for _, r := range m.GetResults() {
		s, at := r.GetSequence(), len(b)
		b = appendResult(b, &PutResult{Sequence: stream.Sequence{
			CreatedSec: s.GetCreatedSec(), Position: stream.Position(s.GetPosition()), ArrivedSec: s.GetArrivedSec(), Shard: s.GetShard(),
		}})
		b[at] = tagByte(deliveryResults, protowire.BytesType) // a PutStreamResponse has its results in another field
	}
	*buf = b
	return mem.BufferSlice{mem.NewBuffer(buf, bufpool.Pool{})}, nil
}

func decodeDeliveryResults(data mem.BufferSlice, m *runnelv1.PutDeliveryResponse) error {
	buf := data.MaterializeToBuffer(bufpool.Pool{})
	defer buf.Free()
	msg := buf.ReadOnlyData()
	count := 0
	for result, rest := cutBytes(msg, deliveryResults); result != nil && count < stream.MaxPutRecords; count++ {
		result, rest = cutBytes(rest, deliveryResults)
	}
	m.Reset()
	results, sequences := make([]runnelv1.PutResult, count), make([]runnelv1.Sequence, count)
	m.Results = make([]*runnelv1.PutResult, count)
	rest := msg
	for i := range count {
		var result []byte
		if result, rest = cutBytes(rest, deliveryResults); !parseCanonicalSuccess(result, &sequences[i]) {
			return proto.Unmarshal(msg, m)
		}
		results[i].Sequence, m.Results[i] = &sequences[i], &results[i]
	}
	if len(rest) > 0 {
		return proto.Unmarshal(msg, m)
	}
	return nil
}

// parseCanonicalSuccess reports whether a PutResult has only a sequence, and parses that into s.
func parseCanonicalSuccess(result []byte, s *runnelv1.Sequence) bool {
	sequence, others := cutBytes(result, resultSequence)
	created, rest := cutVarint(sequence, seqCreated)
	position, rest := cutVarint(rest, seqPosition)
	arrived, rest := cutVarint(rest, seqArrived)
	shard, rest := cutVarint(rest, seqShard)
	s.CreatedSec, s.Position, s.ArrivedSec, s.Shard = int64(created), position, int64(arrived), uint32(shard)
	return sequence != nil && len(others) == 0 && len(rest) == 0
}
