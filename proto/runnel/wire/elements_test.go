package wire

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	_ "github.com/runnel-io/runnel/proto/node/v1"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

func nested(number protowire.Number, inner []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), inner)
}

// floods returns, for each repeated or map field below d, a message with one element too many in it.
func floods(d protoreflect.MessageDescriptor) map[protoreflect.FullName][]byte {
	all := map[protoreflect.FullName][]byte{}
	for i := range d.Fields().Len() {
		fd := d.Fields().Get(i)
		if fd.IsPacked() {
			all[fd.FullName()] = nested(fd.Number(), make([]byte, 8*(freeElements+1)))
		} else if fd.Cardinality() == protoreflect.Repeated {
			all[fd.FullName()] = bytes.Repeat(nested(fd.Number(), nil), freeElements+1)
		}
		if fd.Message() != nil {
			for name, msg := range floods(fd.Message()) {
				all[name] = nested(fd.Number(), msg)
			}
		}
	}
	return all
}

func TestEveryRepeatedFieldOfEveryRequestIsCounted(t *testing.T) {
	checked := 0
	protoregistry.GlobalFiles.RangeFiles(func(file protoreflect.FileDescriptor) bool {
		for i := range file.Services().Len() {
			methods := file.Services().Get(i).Methods()
			for j := range methods.Len() {
				input := methods.Get(j).Input()
				for name, msg := range floods(input) {
					m := dynamicpb.NewMessage(input)
					err := Codec().Unmarshal(slice(msg), m)
					if stream.CodeOf(err) != stream.CodeValidation || !strings.Contains(err.Error(), string(name)) || proto.Size(m) > 0 {
						t.Errorf("%s in %s: %v", name, input.FullName(), err)
					}
					checked++
				}
			}
		}
		return true
	})
	if checked < 10 {
		t.Errorf("only %d fields were found", checked)
	}
}

func TestElementLimits(t *testing.T) {
	lease := &runnelv1.HeldLease{Shard: stream.ShardName(1), Epoch: 1}
	for _, c := range []struct {
		element *runnelv1.HeldLease
		n       int
		valid   bool
	}{{&runnelv1.HeldLease{}, freeElements, true}, {lease, maxElements, true}, {lease, maxElements + 1, false}} {
		msg, err := proto.Marshal(&runnelv1.HeartbeatRequest{Held: slices.Repeat([]*runnelv1.HeldLease{c.element}, c.n)})
		if err != nil {
			t.Fatal(err)
		}
		var got runnelv1.HeartbeatRequest
		if err := Codec().Unmarshal(slice(msg), &got); (err == nil) != c.valid || c.valid && len(got.GetHeld()) != c.n {
			t.Errorf("%d leases of %v: %d decoded, %v", c.n, c.element, len(got.GetHeld()), err)
		}
	}
}

// No request has packed or recursive fields yet, so protobuf's own messages stand in.
func TestPackedAndRecursiveFields(t *testing.T) {
	packed := nested(1, nested(1, make([]byte, freeElements))) // SourceCodeInfo.location[0].path
	deep := make([]byte, 0)
	for range freeElements / 2 {
		deep = nested(3, deep) // DescriptorProto.nested_type
	}
	for m, msg := range map[proto.Message][]byte{&descriptorpb.SourceCodeInfo{}: packed, &descriptorpb.DescriptorProto{}: deep} {
		if err := decodeRequest(slice(msg), m); stream.CodeOf(err) != stream.CodeValidation {
			t.Errorf("%T: %v", m, err)
		}
	}
}

// The count is never lower than the number of elements that the library decodes.
func FuzzCount(f *testing.F) {
	f.Add(slices.Concat(nested(3, nested(1, []byte("id"))), nested(4, nil)))
	f.Fuzz(func(t *testing.T, msg []byte) {
		var m runnelv1.PutSchemaRequest
		c := counter{limit: len(msg)}
		err := c.message(msg, m.ProtoReflect().Descriptor(), 0)
		if proto.Unmarshal(msg, &m) == nil && err == nil && c.count < len(m.GetColumns())+len(m.GetPartitionKeys()) {
			t.Errorf("counted %d elements of %v", c.count, &m)
		}
	})
}
