package wire

import (
	"slices"
	"unicode/utf8"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/runnel-io/runnel/internal/lib/bufpool"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// This file codes the messages of PutDelivery. It decodes only the usual ones, and leaves all others to the
// protobuf library: malformed or oversized messages, unknown fields, and responses in which a record has failed.

// Field numbers of PutDeliveryRequest and PutDeliveryResponse in delivery.proto.
const (
	deliveryName, deliveryRecords = 1, 2
	deliveryResults               = 1
)

// DeliveryPut is a received PutDeliveryRequest whose records may alias gRPC's pooled buffers.
type DeliveryPut struct {
	runnelv1.PutDeliveryRequest

	buffers mem.BufferSlice
}

// Free removes the records and lets their buffers be used again. A caller that cannot be sure that the
// records are no longer read must not call it; the garbage collector then frees the buffers.
func (p *DeliveryPut) Free() {
	p.buffers.Free()
	p.buffers, p.Records = nil, nil
}

func (p *DeliveryPut) decode(data mem.BufferSlice) error {
	p.Reset()
	if !p.parse(&scattered{buffers: data, left: data.Len()}) {
		return decodeRequest(data, &p.PutDeliveryRequest)
	}
	data.Ref()
	p.buffers = slices.Clone(data)
	return nil
}

// parse reports whether msg has only a name, followed by no more records than a put may have.
func (p *DeliveryPut) parse(msg *scattered) bool {
	name, ok := msg.cutBytes(deliveryName)
	if !ok || !utf8.Valid(name) {
		return false
	}
	var records [][]byte
	for msg.left > 0 {
		data, ok := msg.cutBytes(deliveryRecords)
		if !ok || len(records) == stream.MaxPutRecords {
			return false
		}
		if records == nil { // records tend to have similar sizes
			records = make([][]byte, 0, min(1+2*msg.left/sizeBytesField(len(data)), stream.MaxPutRecords))
		}
		records = append(records, data)
	}
	p.Name, p.Records = string(name), records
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

// DeliveryAnswer is a PutDeliveryResponse on its way out.
type DeliveryAnswer struct{ Results []PutResult }

// ProtoReflect returns the answer as a generated message, for servers that do not use Codec.
func (a *DeliveryAnswer) ProtoReflect() protoreflect.Message {
	encoded, m := a.encode(), &runnelv1.PutDeliveryResponse{}
	defer encoded.Free()
	if err := proto.Unmarshal(encoded.Materialize(), m); err != nil {
		return (*runnelv1.PutDeliveryResponse)(nil).ProtoReflect() // only invalid UTF-8 in an error's text causes that
	}
	return m.ProtoReflect()
}

func (a *DeliveryAnswer) encode() mem.BufferSlice {
	buf := bufpool.Pool{}.Get(len(a.Results) * (sequenceMax + 4))
	b := (*buf)[:0]
	for i := range a.Results {
		at := len(b)
		b = appendResult(b, &a.Results[i])
		b[at] = tagByte(deliveryResults, protowire.BytesType) // a PutStreamResponse has its results in another field
	}
	*buf = b
	return mem.BufferSlice{mem.NewBuffer(buf, bufpool.Pool{})}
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
