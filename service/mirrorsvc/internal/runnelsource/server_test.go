package runnelsource

import (
	"errors"
	"reflect"
	"slices"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/testkit/blockmix"
	mirrorv1 "github.com/runnel-io/runnel/proto/mirror/v1"
	"github.com/runnel-io/runnel/stream"
)

func TestDelayedCallsDoNotUndoAStop(t *testing.T) {
	simulate(t, 1, func(t *testing.T, w *world) {
		of := w.describe("s")
		w.Must(w.source.StopWrites(w.ctx, of))
		delayed := &mirrorv1.SetWritesRequest{Stream: "s", Identity: of.Identity, Epoch: 1}
		w.Must(w.source.AllowWrites(w.ctx, of))
		w.Put("s", "a")
		w.Must(w.source.StopWrites(w.ctx, of))
		if _, err := w.server.SetWrites(w.ctx, delayed); !errors.Is(err, errOvertaken) {
			t.Errorf("allowing writes: got %v", err)
		}
		if _, err := w.server.SetStandby(w.ctx, &mirrorv1.SetStandbyRequest{Stream: "s", Identity: of.Identity}); !errors.Is(err, errOvertaken) {
			t.Errorf("resuming the standby's resources: got %v", err)
		}
	})
}

// firstBlock reads the first block of a shard as it crosses the network.
func (w *world) firstBlock(shard uint32, acceptVector bool) stream.Block {
	w.t.Helper()
	conn, err := grpc.NewClient("passthrough:///"+w.there.Addr(1), grpc.WithContextDialer(w.dial), grpc.WithTransportCredentials(insecure.NewCredentials()))
	w.Must(err)
	defer func() { w.Must(conn.Close()) }()
	call, err := mirrorv1.NewSourceServiceClient(conn).Read(w.ctx)
	w.Must(err)
	of := w.describe("s")
	start := &mirrorv1.ReadStart{Shard: shard, CreatedSec: of.Shards[shard].CreatedSec, AcceptVector: acceptVector}
	w.Must(call.Send(&mirrorv1.ReadRequest{Stream: "s", Identity: of.Identity, CreditBytes: 1 << 20, Start: start}))
	resp, err := call.Recv()
	w.Must(err)
	encoded, _ := protowire.ConsumeBytes(resp.GetBlocks())
	block, err := stream.ParseCompressedBlock(encoded)
	w.Must(err)
	return block
}

func TestMirrorsReadDependentAndVectorBlocks(t *testing.T) {
	const shards = 24
	simulate(t, shards, func(t *testing.T, w *world) {
		records := append(blockmix.Events("", 200), blockmix.Large("large"))
		results, err := w.Broker.Put(w.ctx, "s", records)
		w.Must(errors.Join(err, blockmix.WantStored(w.Broker.Cluster().Store())))
		want := map[uint32][]stream.Record{}
		for i, r := range results {
			want[r.Shard] = append(want[r.Shard], stream.Record{PartitionKey: records[i].PartitionKey, Data: records[i].Data})
		}
		large := results[len(results)-1].Shard
		for shard, want := range want {
			before := w.received.Load()
			got := w.next(w.open(w.describe("s"), shard, mirror.Place{})).Records
			if !slices.EqualFunc(got, want, func(a mirror.Record, b stream.Record) bool { return reflect.DeepEqual(a.Record, b) }) {
				t.Errorf("shard %d: the %d records differ from the %d that were put", shard, len(got), len(want))
			}
			if sent := w.received.Load() - before; shard == large && sent > blockmix.VectorBytes/2 {
				t.Errorf("the vector block crossed the network in %d bytes", sent)
			}
		}
		for _, accept := range []bool{false, true} {
			if b := w.firstBlock(large, accept); compression.UsesVector(b) != accept || int(b.Header().Count) != len(want[large]) {
				t.Errorf("accept_vector is %t, and the block %+v uses the codec: %t", accept, b.Header(), compression.UsesVector(b))
			}
		}
	})
}
