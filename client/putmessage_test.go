package client

import (
	"bytes"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

func TestPutsAreCompressedOnlyForAServerThatHasNamedACodec(t *testing.T) {
	var codec atomic.Uint32
	var compressed, hangUp atomic.Bool
	server := &scripted{putStream: func(g putStreamServer) error {
		for {
			req, err := g.Recv()
			if err != nil || hangUp.Swap(false) {
				return err
			}
			compressed.Store(len(req.GetCompressed()) > 0)
			resp := &runnelv1.PutStreamResponse{Id: req.GetId(), Results: []*runnelv1.PutResult{{}}}
			if req.GetReportCodec() {
				resp.Codec = codec.Load()
			}
			if err := g.Send(resp); err != nil {
				return err
			}
		}
	}}
	c := clientOf(t, server.run(t), WithCompressedPuts())
	text := Record{PartitionKey: "k", Data: bytes.Repeat([]byte("text "), 1000)}
	expect := func(when string, r Record, want ...bool) {
		t.Helper()
		for i, want := range want {
			if _, err := c.PutBatch(limited(t), "s", []Record{r}); err != nil || compressed.Load() != want {
				t.Fatalf("%s, put %d: compressed is %t, want %t; error %v", when, i+1, compressed.Load(), want, err)
			}
		}
	}
	expect("an older server", text, false, false)
	codec.Store(uint32(frames.Fast))
	expect("a named codec", text, false, true)
	expect("an explicit hash key", Record{PartitionKey: "k", Data: text.Data, ExplicitHashKey: &stream.MaxHashKey}, false)
	expect("no key", Record{Data: text.Data}, false)
	expect("random data", Record{PartitionKey: "k", Data: testenv.Noise("put", 5000)}, false)
	expect("after random data", text, append(slices.Repeat([]bool{false}, 31), true)...)

	hangUp.Store(true)
	_, err := c.PutBatch(limited(t), "s", []Record{text})
	wantCode(t, err, stream.CodeUnknownOutcome)
	expect("a new put stream", text, false, true)
	codec.Store(257)
	expect("an unknown codec", text, true, false)
}
