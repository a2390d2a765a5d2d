package wire

import (
	"strings"
	"sync"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/runnel-io/runnel/stream"
)

// An element of a repeated or map field takes as little as two bytes on the wire, and about a
// hundred once it is decoded. These limits hold for the elements of all fields of a request together.
const (
	freeElements    = 10_000 // allowed in a request of any size
	bytesPerElement = 16     // beyond those, the request must have this many bytes for each
	maxElements     = 100_000
	maxNesting      = 32
)

// decodeRequest decodes a request message, unless it has too many elements. That error is a
// *stream.Error. The count follows the message's descriptor, so it covers fields that are added later.
func decodeRequest(data mem.BufferSlice, m proto.Message) error {
	buf := data.MaterializeToBuffer(mem.DefaultBufferPool())
	defer buf.Free() // proto.Unmarshal copies what it keeps
	msg := buf.ReadOnlyData()
	if len(msg) > freeElements {
		c := counter{limit: min(max(freeElements, len(msg)/bytesPerElement), maxElements)}
		if err := c.message(msg, m.ProtoReflect().Descriptor(), 0); err != nil {
			return err
		}
	}
	return proto.Unmarshal(msg, m)
}

// isRequest relies on the protobuf lint rule that names the input of every method ...Request.
func isRequest(m proto.Message) bool {
	return strings.HasSuffix(string(m.ProtoReflect().Descriptor().Name()), "Request")
}

// counter counts the elements of an encoded message without decoding them.
type counter struct{ count, limit int }

func (c *counter) message(msg []byte, d protoreflect.MessageDescriptor, depth int) error {
	if depth > maxNesting {
		return stream.Errorf(stream.CodeValidation, "the request nests messages more than %d deep", maxNesting)
	}
	fields := fieldsToCount(d)
	if len(fields) == 0 {
		return nil
	}
	return each(msg, func(f field) error {
		fd, ok := fields[f.num]
		if !ok {
			return nil
		}
		if fd.repeated {
			if c.count += elementsIn(f, fd.kind); c.count > c.limit {
				return stream.Errorf(stream.CodeValidation, "field %s has too many elements: a request of this size may have %d in all; send fewer per request", fd.name, c.limit)
			}
		}
		if fd.inner == nil || f.typ != protowire.BytesType {
			return nil
		}
		return c.message(f.b, fd.inner, depth+1)
	})
}

// elementsIn returns how many elements one occurrence of a repeated field holds: numbers may be packed.
func elementsIn(f field, kind protoreflect.Kind) int {
	if f.typ != protowire.BytesType {
		return 1
	}
	switch kind {
	case protoreflect.MessageKind, protoreflect.GroupKind, protoreflect.StringKind, protoreflect.BytesKind:
		return 1
	case protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind, protoreflect.FloatKind:
		return len(f.b) / 4
	case protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind, protoreflect.DoubleKind:
		return len(f.b) / 8
	}
	n := 0
	for _, b := range f.b {
		if b < 0x80 { // the last byte of a varint
			n++
		}
	}
	return n
}

// countedField is a field that is repeated, or a message that can contain a repeated field.
type countedField struct {
	name     protoreflect.FullName
	kind     protoreflect.Kind
	repeated bool
	inner    protoreflect.MessageDescriptor // nil if there is nothing to count inside
}

var countedFields sync.Map // protoreflect.MessageDescriptor to map[protowire.Number]countedField

func fieldsToCount(d protoreflect.MessageDescriptor) map[protowire.Number]countedField {
	if known, ok := countedFields.Load(d); ok {
		return known.(map[protowire.Number]countedField)
	}
	fields := map[protowire.Number]countedField{}
	for i := range d.Fields().Len() {
		fd := d.Fields().Get(i)
		f := countedField{name: fd.FullName(), kind: fd.Kind(), repeated: fd.Cardinality() == protoreflect.Repeated}
		if inner := fd.Message(); inner != nil && canExpand(inner, 0) {
			f.inner = inner
		}
		if f.repeated || f.inner != nil {
			fields[fd.Number()] = f
		}
	}
	countedFields.Store(d, fields)
	return fields
}

// canExpand reports whether a message can contain a repeated field, or nest without end.
func canExpand(d protoreflect.MessageDescriptor, depth int) bool {
	for i := range d.Fields().Len() {
		fd := d.Fields().Get(i)
		if fd.Cardinality() == protoreflect.Repeated || fd.Message() != nil && (depth == maxNesting || canExpand(fd.Message(), depth+1)) {
			return true
		}
	}
	return false
}
