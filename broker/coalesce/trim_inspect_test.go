package coalesce

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardkind"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// findings returns what "runnel inspect" and a restore would report about the group if the rows in
// lost were missing.
func (r *trimRig) findings(lost storage.Span) (found []string) {
	r.Helper()
	machine := shardkind.Kind.NewMachine(1, r.store, slog.New(slog.DiscardHandler))
	if err := machine.Restore(r.store); err != nil {
		r.Fatal(err)
	}
	checker := shardkind.Kind.NewChecker(kind.Inspection{
		Group: 1, Machine: machine, Loaded: true, StreamName: func(id stream.StreamID) string { return fmt.Sprint("stream ", id) },
		Report: func(p kind.Problem, where, format string, args ...any) {
			found = append(found, fmt.Sprintf("%s: %s: %s", p, where, fmt.Sprintf(format, args...)))
		},
	})
	it, err := r.store.NewIter(nil, nil)
	if err != nil {
		r.Fatal(err)
	}
	for ok := it.First(); ok; ok = it.Next() {
		for _, span := range machine.Spans() {
			if span.Has(it.Key()) && !lost.Has(it.Key()) {
				checker.Row(it.Key(), it.Value())
			}
		}
	}
	if err := errors.Join(it.Error(), it.Close()); err != nil {
		r.Fatal(err)
	}
	checker.Finish()
	return found
}

// noRows is an empty span.
var noRows = storage.Span{Lo: []byte{0}, Hi: []byte{0}}

// Delivered records may be gone, but the loss of a record that still waits must be reported.
func TestInspectionMissesOnlyUnreadRecords(t *testing.T) {
	trimming(t, func(r *trimRig) {
		r.do(shardlog.Prepare{Shards: []shardlog.ShardSpec{{ID: shard(3), RetentionHours: 168, UntilRead: true}}})
		r.do(shardlog.OpenShards{Shards: []shardlog.Opening{{ID: shard(3)}}})
		r.put(3)
		of := shardlog.ConsumerGroup{Stream: shard(3).Stream, Name: "g"}
		held := r.do(shardlog.LeaseShards{Of: of, Owner: shardlog.Owner{ID: "m"}, Shards: []shardlog.ExpectedLease{{Shard: 3}}})
		r.do(shardlog.SaveCheckpoints{Of: of, Member: "m", Saves: []shardlog.Save{
			{ExpectedLease: shardlog.ExpectedLease{Shard: 3, Epoch: held.Checkpoints[0].Epoch}, Next: r.machine.NextPosition()},
		}})
		r.run(11 * time.Minute)
		r.wantBlocks("the record is read", 0)

		r.put(3)
		r.wantBlocks("a new record waits", 1)
		if got := strings.Join(r.findings(shardkind.Kind.Bulk(1)), "\n"); !strings.Contains(got, "none of its 2 records were found") {
			r.Errorf("without the waiting record, the findings are %q", got)
		}
	})
}
