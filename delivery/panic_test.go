package delivery

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/stream"
)

// panicky is a Source that panics at the nth call of any of its methods or of pass.
type panicky struct {
	Source
	n atomic.Int32
}

func (p *panicky) pass() {
	if p.n.Add(-1) == 0 {
		panic("planted")
	}
}

func (p *panicky) Heartbeat(ctx context.Context, name string, h client.Heartbeat) (client.Leases, error) {
	p.pass()
	return p.Source.Heartbeat(ctx, name, h)
}

func (p *panicky) Checkpoint(ctx context.Context, name, group, member string, marks []client.ShardCheckpoint) ([]error, error) {
	p.pass()
	return p.Source.Checkpoint(ctx, name, group, member, marks)
}

func (p *panicky) Subscribe(ctx context.Context, name, shard string, from client.From) (Reader, error) {
	p.pass()
	return p.Source.Subscribe(ctx, name, shard, from)
}

func (p *panicky) Watch(ctx context.Context, name, shard string, next stream.Position, f func()) {
	p.pass()
	p.Source.Watch(ctx, name, shard, next, f)
}

func TestDeliveryIsExactlyOnceAfterAPanicInAnyDependency(t *testing.T) {
	for n, reached := int32(1), true; reached && !t.Failed(); n++ {
		synctest.Test(t, func(t *testing.T) {
			c, s := newMemoryCluster(t, 1), newShelf(t)
			p := &panicky{Source: c}
			p.n.Store(n)
			s.fail = func() error { p.pass(); return nil }
			e := New(Config{
				Streams: &fixed{streams: []Stream{orders(0)}}, Source: p,
				Open:    openerOf(func(string) destination.Store { p.pass(); return s }),
				Paused:  func(uint64) string { p.pass(); return "" },
				Observe: func(Event) { p.pass() },
			})
			var supervisor supervise.Supervisor
			supervisor.Configure(supervise.Config{Logger: slog.New(slog.DiscardHandler)})
			ctx, cancel := context.WithTimeout(supervisor.Service(supervise.Delivery).Context(t.Context()), 2*time.Minute)
			defer cancel()
			c.put(0, "a")
			time.AfterFunc(time.Minute, func() { c.put(0, "b") })
			e.Run(ctx)
			synctest.Wait() // a panic while leaving is reported after the pipeline is done

			reached = p.n.Load() <= 0
			if got := strings.Join(s.contents(), ""); got != "ab" || reached != (len(supervisor.Conditions()) == 1) {
				t.Errorf("a panic in call %d: delivered %q, conditions %v", n, got, supervisor.Conditions())
			}
			if held := len(e.healthy.memory.holds) + len(e.failing.memory.holds); held > 0 {
				t.Errorf("a panic in call %d: %d batches still hold memory", n, held)
			}
		})
	}
}
