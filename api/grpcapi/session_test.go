package grpcapi

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/stream"
)

// lockable is a cluster with a key that can be disabled.
type lockable struct {
	oneKey
	disabled atomic.Bool
}

func (l *lockable) Key(string) (auth.Key, bool) {
	k := l.key
	k.Disabled = l.disabled.Load()
	return k, true
}

// A session ends, at the latest, watchEvery after this node has heard that its key is disabled.
func TestSessionsEndWithTheirKeys(t *testing.T) {
	if watchEvery > 300*time.Millisecond {
		t.Errorf("sessions look every %v; TestLockedOutKeysAreKnownInTime in broker counts on 300 ms", watchEvery)
	}
	for _, after := range []time.Duration{0, 1, watchEvery - 1, watchEvery, 5*watchEvery + 1} {
		synctest.Test(t, func(t *testing.T) {
			keys := &lockable{}
			g := newGate(Access{Guard: auth.New(auth.Config{Mode: auth.Strict, Keys: keys})})
			s := &session{gate: g, allowed: map[broker.Resource]uint64{}}
			ctx, end := context.WithCancelCause(t.Context())
			defer end(nil)
			go watch(ctx, s.review, end)
			time.Sleep(after)
			synctest.Wait()
			if ctx.Err() != nil {
				t.Fatal("it has ended with a good key")
			}
			keys.disabled.Store(true)
			time.Sleep(watchEvery)
			synctest.Wait()
			if code := stream.CodeOf(context.Cause(ctx)); ctx.Err() == nil || code != stream.CodeAccessDenied {
				t.Errorf("disabled after %v: %v", after, context.Cause(ctx))
			}
		})
	}
}
