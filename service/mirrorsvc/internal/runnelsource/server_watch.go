package runnelsource

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/wake"
	mirrorv1 "github.com/runnel-io/runnel/proto/mirror/v1"
	"github.com/runnel-io/runnel/stream"
)

const (
	heartbeatEvery = time.Second
	// watermarkTimeout limits how long a group without a leader delays the other shards of its stream.
	watermarkTimeout = time.Second
	watermarkWaitMs  = 100
	maxWaits         = 50_000
	// waitBytes is the memory of one wait, here and in the broker.
	waitBytes = 1 << 10
)

// watched is the server's side of a Watch call.
type watched struct {
	*server
	name     string
	id       stream.StreamID
	waits    map[uint64]serverWait
	lastID   uint64
	reserved *memory.Reservation

	mu     sync.Mutex
	woken  []uint64
	signal wake.Signal
}

type serverWait struct {
	at     broker.Place
	cancel context.CancelFunc
}

func (s *server) Watch(call mirrorv1.SourceService_WatchServer) error {
	return serve(call.Context(), s.env.Stopping, call.Recv, func(ctx context.Context, first *mirrorv1.WatchRequest, later <-chan *mirrorv1.WatchRequest) error {
		id, err := s.resolve(ctx, first)
		if err != nil {
			return err
		}
		w := &watched{
			server: s, name: first.GetStream(), id: id, waits: map[uint64]serverWait{}, signal: wake.New(),
			reserved: s.env.Memory.Share(memory.ServiceStreams).Reserve(),
		}
		defer w.reserved.Release()
		heartbeat := time.NewTicker(heartbeatEvery)
		defer heartbeat.Stop()
		for err = w.update(ctx, first); err == nil; {
			select {
			case req := <-later:
				err = w.update(ctx, req)
			case <-w.signal:
				if woken := w.takeWoken(); len(woken) > 0 {
					err = call.Send(&mirrorv1.WatchResponse{Woken: woken})
				}
			case <-heartbeat.C:
				completeMs := w.watermark(ctx)
				err = call.Send(&mirrorv1.WatchResponse{Woken: w.takeWoken(), IdleThrough: w.lastID, CompleteMs: completeMs})
			case <-ctx.Done():
				err = ctx.Err()
			}
		}
		return err
	})
}

func (w *watched) update(ctx context.Context, req *mirrorv1.WatchRequest) error {
	for _, add := range req.GetAdd() {
		id := add.GetId()
		if id <= w.lastID || len(w.waits) == maxWaits {
			return stream.Errorf(stream.CodeValidation, "a call can have at most %d waits, and their IDs must increase", maxWaits)
		}
		if !w.reserved.GrowTo(int64(len(w.waits)+1) * waitBytes) {
			return stream.Errorf(stream.CodeOverloaded, "the node has no memory to watch more shards")
		}
		ctx, cancel := context.WithCancel(ctx)
		at := broker.Place{Shard: stream.ShardID{Stream: w.id, Index: add.GetShard()}, Next: stream.Position(add.GetNext())}
		w.waits[id], w.lastID = serverWait{at, cancel}, id
		w.broker.Watch(ctx, w.name, stream.ShardName(add.GetShard()), at.Next, func() { w.wake(id) })
	}
	for _, id := range req.GetCancel() {
		w.remove(id)
	}
	return nil
}

func (w *watched) remove(id uint64) bool {
	wait, ok := w.waits[id]
	if ok {
		wait.cancel()
		delete(w.waits, id)
	}
	return ok
}

// wake may be called from any goroutine.
func (w *watched) wake(ids ...uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.woken = append(w.woken, ids...)
	w.signal.Notify()
}

func (w *watched) takeWoken() []uint64 {
	w.mu.Lock()
	ids := w.woken
	w.woken = nil
	w.mu.Unlock()
	return slices.DeleteFunc(ids, func(id uint64) bool { return !w.remove(id) })
}

// watermark returns a time before which no record will arrive for any wait. It wakes the waits for which
// it cannot promise that, and their reads then report the records or the error.
func (w *watched) watermark(ctx context.Context) int64 {
	ctx, cancel := context.WithTimeout(ctx, watermarkTimeout)
	defer cancel()
	nowMs, groups := w.broker.Cluster().NowMs(), w.byGroup()
	marks := make(chan int64, len(groups))
	for group, ids := range groups {
		// An idle group writes an entry to advance its time. With whole seconds, all calls share that entry.
		req := broker.ProgressRequest{Group: group, UntilMs: nowMs - nowMs%1000, WaitMs: watermarkWaitMs}
		for _, id := range ids {
			req.Places = append(req.Places, w.waits[id].at)
		}
		supervise.Go(ctx, func() {
			var markMs int64
			defer func() { marks <- markMs }()
			progress, err := w.broker.Progress(ctx, req)
			if err != nil {
				w.wake(ids...)
				progress.WatermarkMs = nowMs
			}
			for _, i := range progress.Readable {
				w.wake(ids[i])
			}
			markMs = progress.WatermarkMs
		})
	}
	completeMs := nowMs
	for range groups {
		completeMs = min(completeMs, <-marks)
	}
	return completeMs
}

// byGroup returns the IDs of the waits by data group, and wakes those whose shards are gone.
func (w *watched) byGroup() map[uint32][]uint64 {
	s, ok := w.broker.Cluster().Metadata().StreamByID(w.id)
	if !ok {
		w.wake(slices.Collect(maps.Keys(w.waits))...)
		return nil
	}
	groups := map[uint32][]uint64{}
	for id, wait := range w.waits {
		if shard, ok := s.Shard(wait.at.Shard.Index); ok {
			groups[shard.Group] = append(groups[shard.Group], id)
		} else {
			w.wake(id)
		}
	}
	return groups
}
