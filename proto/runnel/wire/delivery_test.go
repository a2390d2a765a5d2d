package wire

import (
	"bytes"
	"slices"
	"testing"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// inFrames splits a message into buffers of that size, with empty ones between them.
func inFrames(msg []byte, size int) (frames mem.BufferSlice) {
	for frame := range slices.Chunk(msg, size) {
		frames = append(frames, mem.SliceBuffer(frame), mem.SliceBuffer(nil))
	}
	return frames
}

func sameBytesAsLibrary(t *testing.T, ours any, m proto.Message) {
	t.Helper()
	got, err := Codec().Marshal(ours)
	want, wantErr := proto.Marshal(m)
	if (err == nil) != (wantErr == nil) || err == nil && !bytes.Equal(got.Materialize(), want) {
		t.Errorf("the codec writes %x (%v), the library %x (%v)", got.Materialize(), err, want, wantErr)
	}
	got.Free()
}

func FuzzDeliveryMessages(f *testing.F) {
	stored := &runnelv1.PutResult{Sequence: &runnelv1.Sequence{CreatedSec: -1, Position: 1 << 40, ArrivedSec: 5, Shard: 2}}
	for _, m := range []proto.Message{
		&runnelv1.PutDeliveryRequest{Name: "d", Records: [][]byte{[]byte("a"), nil, make([]byte, 200), make([]byte, 17<<10), nil}},
		&runnelv1.PutDeliveryRequest{Name: "d", Records: make([][]byte, stream.MaxPutRecords+1)},
		&runnelv1.PutDeliveryRequest{Records: [][]byte{[]byte("a")}},
		&runnelv1.PutDeliveryResponse{Results: []*runnelv1.PutResult{stored, stored, {Sequence: &runnelv1.Sequence{}}}},
		&runnelv1.PutDeliveryResponse{Results: []*runnelv1.PutResult{stored, {Error: &runnelv1.Error{Message: "no"}}, {}}},
		&runnelv1.PutDeliveryResponse{Results: slices.Repeat([]*runnelv1.PutResult{stored}, stream.MaxPutRecords+1)},
	} {
		b, err := proto.Marshal(m)
		if err != nil {
			f.Fatal(err)
		}
		for _, frame := range []uint16{0, 6, 16<<10 - 1} {
			f.Add(b, frame)
			f.Add(b[:len(b)-1], frame)
		}
	}
	f.Fuzz(func(t *testing.T, b []byte, frame uint16) {
		frames := inFrames(b, 1+int(frame))
		var put DeliveryPut
		var request runnelv1.PutDeliveryRequest
		switch err, want := Codec().Unmarshal(frames, &put), proto.Unmarshal(b, &request); {
		case len(b) > freeElements && stream.CodeOf(err) == stream.CodeValidation:
		case (err == nil) != (want == nil), err == nil && !proto.Equal(&put.PutDeliveryRequest, &request):
			t.Errorf("the codec reads %v (%v), the library %v (%v)", &put.PutDeliveryRequest, err, &request, want)
		case err == nil:
			sameBytesAsLibrary(t, &request, &request)
		}
		var got, response runnelv1.PutDeliveryResponse
		if err, want := Codec().Unmarshal(frames, &got), proto.Unmarshal(b, &response); (err == nil) != (want == nil) || err == nil && !proto.Equal(&got, &response) {
			t.Errorf("the codec reads %v (%v), the library %v (%v)", &got, err, &response, want)
		}
	})
}

func TestDeliveryAnswerIsPlainProtobuf(t *testing.T) {
	failure := stream.Errorf(stream.CodeOverloaded, "%0300d", 1) // outgrows the buffer
	answer := &DeliveryAnswer{Results: []PutResult{{Sequence: stream.Sequence{CreatedSec: 1, Position: 300, ArrivedSec: 3, Shard: 4}}, {Err: failure}, {}}}
	sameBytesAsLibrary(t, answer, &runnelv1.PutDeliveryResponse{Results: []*runnelv1.PutResult{
		{Sequence: &runnelv1.Sequence{CreatedSec: 1, Position: 300, ArrivedSec: 3, Shard: 4}}, {Error: FromError(failure)}, {Sequence: &runnelv1.Sequence{}},
	}})
}

func TestDeliveryPutOfMillionsOfRecordsIsRejected(t *testing.T) {
	msg := append([]byte{deliveryName<<3 | 2, 1, 'd'}, bytes.Repeat([]byte{deliveryRecords<<3 | 2, 0}, 1_000_000)...)
	var put DeliveryPut
	if err := Codec().Unmarshal(slice(msg), &put); stream.CodeOf(err) != stream.CodeValidation || len(put.GetRecords()) != 0 {
		t.Errorf("%d records, %v", len(put.GetRecords()), err)
	}
}
