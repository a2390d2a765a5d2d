package bucketcheck

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestMountThatHangsBlocksNeitherChecksNorShutdown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k, err := Open(Place{})
		if err != nil {
			t.Fatal(err)
		}
		var stuck atomic.Int64
		repaired := make(chan struct{})
		access := func() error {
			stuck.Add(1)
			<-repaired
			return nil
		}

		ctx, cancel := context.WithTimeout(t.Context(), fileTimeout/2)
		defer cancel()
		if err := k.onDirectory(ctx, access); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("at a shutdown, got %v", err)
		}
		for range 2 * cap(k.looking) {
			// The node must notice the hang before its caller gives up.
			began := time.Now()
			if err := k.onDirectory(t.Context(), access); !errors.Is(err, errHangs) || time.Since(began) >= callTimeout {
				t.Errorf("got %v after %v", err, time.Since(began))
			}
		}
		if got := stuck.Load(); got != int64(cap(k.looking)) {
			t.Errorf("the mount holds %d goroutines, want %d", got, cap(k.looking))
		}

		close(repaired)
		synctest.Wait()
		if err := k.onDirectory(t.Context(), access); err != nil {
			t.Errorf("after the repair, got %v", err)
		}
	})
}
