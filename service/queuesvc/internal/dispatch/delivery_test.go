package dispatch

import (
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/service/queuesvc/internal/ledger"
	"github.com/runnel-io/runnel/stream"
)

func TestLifeOfARecord(t *testing.T) {
	simulate(t, 4, func(t *testing.T, f *fixture) {
		data := f.put(10)
		f.wantStats(Stats{Backlog: 10})
		all := f.wantData(f.receive(ReceiveRequest{Limit: 10}), data...)
		began, first := time.Now(), all[0]
		f.ack(false, all[1:])
		f.ack(false, all[1:])

		second := f.wantData(f.receive(ReceiveRequest{Limit: 10, Wait: MaxWait}), string(first.Data))[0]
		if hidden := time.Since(began); hidden < timeout || hidden > timeout+10*time.Millisecond {
			t.Errorf("the record was hidden for %v", hidden)
		}
		if second.Receives != 2 || second.ID() != first.ID() || second.FirstReceivedMs != first.FirstReceivedMs {
			t.Errorf("delivered as %+v and then as %+v", first, second)
		}
		f.wantAck(false, []string{first.Handle}, ledger.Superseded)

		dead := f.wantData(f.receive(ReceiveRequest{Dead: true, Limit: 10, Wait: MaxWait}), string(first.Data))
		f.wantData(f.drain(false))
		f.wantAck(false, []string{second.Handle, dead[0].Handle}, ledger.Superseded, ledger.WrongLane)
		f.wantStats(Stats{Dead: 1, DeadInFlight: 1, Received: 11, Redelivered: 1, Acknowledged: 9, DeadLettered: 1})

		f.succeed(f.m.Restore(t.Context(), f.q, handles(dead)))
		f.succeed(f.m.Restore(t.Context(), f.q, handles(dead)))
		restored := f.wantData(f.drain(false), string(first.Data))
		if dead[0].Receives != 2 || restored[0].Receives != 1 {
			t.Errorf("%d receives as a dead letter, %d after the restore", dead[0].Receives, restored[0].Receives)
		}
		time.Sleep(2 * timeout)
		f.ack(false, restored) // late, but nobody else has received it
		f.wantStats(Stats{Received: 12, Redelivered: 2, Acknowledged: 10, DeadLettered: 1, Restored: 1})
	})
}

func TestStartingPositionsAndReshards(t *testing.T) {
	simulate(t, 2, func(t *testing.T, f *fixture) {
		old := f.put(20)
		time.Sleep(2 * time.Second)
		startMs, recent := time.Now().UnixMilli(), f.put(20)
		after, err := f.m.Latest(t.Context(), f.q.Stream)
		f.Must(err)
		f.ack(false, f.wantData(f.drain(false), slices.Concat(old, recent)...))
		later := f.put(20)
		f.Must(f.Broker.SplitShard(t.Context(), "s", stream.ShardName(0), stream.EvenRanges(2)[0].Middle()))
		later = append(later, f.put(20)...)
		f.Must(f.Broker.MergeShards(t.Context(), "s", stream.ShardName(3), stream.ShardName(1)))
		later = append(later, f.put(20)...)
		f.wantData(f.drain(false), later...)

		f.define(Queue{ID: 2, After: after})
		f.wantStats(Stats{Backlog: 60})
		f.wantData(f.drain(false), later...)
		f.define(Queue{ID: 3, StartMs: startMs})
		f.wantStats(Stats{Backlog: 80})
		f.wantData(f.drain(false), slices.Concat(recent, later)...)

		f.define(Queue{ID: 4, StartMs: time.Now().Add(time.Second).UnixMilli()})
		f.wantData(f.drain(false))
		f.put(20)
		time.Sleep(time.Second)
		future := f.put(20)
		f.wantData(f.drain(false), future...)
	})
}
