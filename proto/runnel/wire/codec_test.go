package wire

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

func slice(b []byte) mem.BufferSlice { return mem.BufferSlice{mem.SliceBuffer(b)} }

// A message of a few MiB names at most one record too many, however many empty
// ones it has.
func TestMillionsOfRecords(t *testing.T) {
	put := bytes.Repeat([]byte{putRecords<<3 | 2, 0}, 1_000_000)
	var batch PutBatch
	if err := Codec().Unmarshal(slice(put), &batch); err != nil || len(batch.Entries) != stream.MaxPutRecords+1 {
		t.Errorf("%d entries, %v", len(batch.Entries), err)
	}
	var req runnelv1.PutRecordsRequest
	put = append([]byte{1<<3 | 2, 1, 's'}, bytes.Repeat([]byte{2<<3 | 2, 0}, 1_000_000)...)
	if err := Codec().Unmarshal(slice(put), &req); stream.CodeOf(err) != stream.CodeValidation || len(req.GetRecords()) != 0 {
		t.Errorf("%d records, %v", len(req.GetRecords()), err)
	}
}

// Whatever comes over the wire, the codec reads what the library reads, or
// refuses it.
func FuzzUnmarshal(f *testing.F) {
	key := &runnelv1.HashKey{Hi: 1, Lo: 2}
	once := &runnelv1.Once{Producer: []byte("0123456789abcdef"), Epoch: 1, Sequence: 1 << 40, Shard: 3, AgeMs: 5}
	for _, m := range []proto.Message{
		&runnelv1.PutStreamRequest{Id: 7, Stream: "s", Records: []*runnelv1.PutEntry{{PartitionKey: "k"}}, Once: once, TraceParent: "00-1-2-01"},
		&runnelv1.PutStreamRequest{Id: 7, Stream: "s", Records: []*runnelv1.PutEntry{{PartitionKey: "k", ExplicitHashKey: key, Data: []byte("d")}, {}}},
		&runnelv1.PutStreamResponse{Id: 7, Results: []*runnelv1.PutResult{{Sequence: &runnelv1.Sequence{Position: 9}}, {Error: &runnelv1.Error{Message: "no"}}}},
		&runnelv1.ReadRecordsResponse{Blocks: []*runnelv1.Block{{Encoded: []byte("b"), First: 1, Last: 2}}, NextIterator: "n"},
		&runnelv1.SubscribeResponse{Response: &runnelv1.SubscribeResponse_Blocks{Blocks: &runnelv1.SubscribeBlocks{Blocks: []*runnelv1.Block{{First: 1}}}}},
	} {
		b, err := proto.Marshal(m)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, m := range []proto.Message{&runnelv1.ReadRecordsResponse{}, &runnelv1.SubscribeResponse{}, &runnelv1.PutRecordsRequest{}} {
			plain := m.ProtoReflect().New().Interface()
			if Codec().Unmarshal(slice(b), m) == nil && proto.Unmarshal(b, plain) == nil {
				if read, ok := m.(*runnelv1.ReadRecordsResponse); ok && !sameBlocks(read, plain.(*runnelv1.ReadRecordsResponse)) {
					t.Errorf("the codec reads %v, the library %v", m, plain)
				}
			}
		}
		var batch PutBatch
		var req runnelv1.PutStreamRequest
		if Codec().Unmarshal(slice(b), &batch) == nil && proto.Unmarshal(b, &req) == nil {
			if batch.ID != req.GetId() || batch.Stream != req.GetStream() || len(batch.Entries) != min(len(req.GetRecords()), stream.MaxPutRecords+1) {
				t.Errorf("the codec reads %v, the library %v", batch, &req)
			}
			if batch.Trace != req.GetTraceParent() && len(req.GetTraceParent()) <= maxTrace {
				t.Errorf("the codec reads trace %q, the library %q", batch.Trace, req.GetTraceParent())
			}
			if want, err := ToOnce(req.GetOnce()); err == nil && (!batch.IsOnce || batch.Once != want) {
				t.Errorf("the codec reads %+v, the library %+v", batch.Once, want)
			}
			for i, e := range batch.Entries {
				want := req.GetRecords()[i]
				hash := want.GetExplicitHashKey()
				sameHash := e.HasHash == (hash != nil) && e.Hash == stream.HashKey{Hi: hash.GetHi(), Lo: hash.GetLo()}
				if !sameHash || e.PartitionKey != want.GetPartitionKey() || !bytes.Equal(e.Data, want.GetData()) {
					t.Errorf("the codec reads %+v, the library %v", e, want)
				}
			}
		}
		var answer PutAnswer
		var resp runnelv1.PutStreamResponse
		if Codec().Unmarshal(slice(b), &answer) == nil && proto.Unmarshal(b, &resp) == nil {
			if answer.ID != resp.GetId() || answer.Codec != resp.GetCodec() || !slices.EqualFunc(answer.Results, resp.GetResults(), sameResult) {
				t.Errorf("the codec reads %+v, the library %v", answer, &resp)
			}
		}
	})
}

func sameResult(r PutResult, m *runnelv1.PutResult) bool {
	s := m.GetSequence()
	return (r.Err != nil) == (m.GetError() != nil) && r.Sequence == stream.Sequence{
		CreatedSec: s.GetCreatedSec(), Position: stream.Position(s.GetPosition()), ArrivedSec: s.GetArrivedSec(), Shard: s.GetShard(),
	}
}

// What a client sends is what the library reads.
func TestPutMessage(t *testing.T) {
	entries := AppendEntry(nil, &PutEntry{PartitionKey: "k", Data: []byte("d")})
	for _, once := range []*stream.Once{nil, {Producer: stream.ProducerID{1, 2}, Epoch: 3, Sequence: 1 << 62, Shard: 1 << 31, Age: time.Nanosecond}} {
		m := &PutMessage{ID: 7, Stream: "s", Once: once, Trace: "00-1-2-01", Entries: &entries, Pool: mem.NopBufferPool{}, ReportCodec: once != nil}
		b, err := Codec().Marshal(m)
		if err != nil || b.Len() != m.Len() {
			t.Fatalf("%d bytes instead of %d, %v", b.Len(), m.Len(), err)
		}
		var req runnelv1.PutStreamRequest
		if err := proto.Unmarshal(b.Materialize(), &req); err != nil || req.GetId() != 7 || req.GetStream() != "s" || len(req.GetRecords()) != 1 || req.GetTraceParent() != "00-1-2-01" {
			t.Fatalf("%v, %v", &req, err)
		}
		got, err := ToOnce(req.GetOnce())
		if once == nil {
			if req.GetOnce() != nil {
				t.Errorf("%v", &req)
			}
			continue
		}
		want := *once
		want.Age = time.Millisecond // a batch that was put before is not new
		if err != nil || got != want {
			t.Errorf("%+v, %v, want %+v", got, err, want)
		}
	}
}

func sameBlocks(a, b *runnelv1.ReadRecordsResponse) bool {
	if len(a.GetBlocks()) != len(b.GetBlocks()) {
		return false
	}
	for i, x := range a.GetBlocks() {
		if y := b.GetBlocks()[i]; !bytes.Equal(x.GetEncoded(), y.GetEncoded()) || x.GetFirst() != y.GetFirst() || x.GetLast() != y.GetLast() {
			return false
		}
	}
	return true
}
