package runnelsource

import (
	"testing"
	"unsafe"

	"google.golang.org/grpc/mem"

	"github.com/runnel-io/runnel/internal/core/mirror"
	mirrorv1 "github.com/runnel-io/runnel/proto/mirror/v1"
	"github.com/runnel-io/runnel/stream"
)

func TestRecordCostCoversARecord(t *testing.T) {
	if size := unsafe.Sizeof(mirror.Record{}); size > recordCost {
		t.Errorf("a record has %d bytes", size)
	}
}

func FuzzPage(f *testing.F) {
	block, err := stream.ParseBlock(stream.AppendBlock(nil, stream.BlockHeader{First: 5, ArrivedMs: 9}, []stream.Record{{PartitionKey: "a"}, {Data: []byte("b")}}))
	if err != nil {
		f.Fatal(err)
	}
	one, two := stream.ReadBlock{Block: block, First: 5, Last: 5}, stream.ReadBlock{Block: block, First: 6, Last: 6, Origins: []stream.Origin{{Number: "1"}, {Number: "2"}}}
	for _, blocks := range [][]stream.ReadBlock{{one, two}, {two, one}, {one, one}, {one}} {
		encoded, err := encodeResponse(&mirrorv1.ReadResponse{Records: 2}, blocks)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(*encoded)
	}
	f.Fuzz(func(t *testing.T, encoded []byte) {
		var resp mirrorv1.ReadResponse
		d := decoder{next: 5, credit: minPageCredit}
		if (pageCodec{}).Unmarshal(mem.BufferSlice{mem.SliceBuffer(encoded)}, &resp) != nil || d.decode(resp.GetBlocks(), resp.GetRecords()) != nil {
			return
		}
		last := stream.Position(4)
		for _, r := range d.page.Records {
			if r.Position <= last || r.Position >= d.next || r.Number != "" && !mirror.ValidNumber(r.Number) {
				t.Fatalf("accepted %+v after position %d", r, last)
			}
			last = r.Position
		}
		if d.credit < 0 || len(d.page.Records) != int(resp.GetRecords()) {
			t.Fatalf("accepted %d of %d records, with %d bytes of credit left", len(d.page.Records), resp.GetRecords(), d.credit)
		}
	})
}
