package ingest

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/stream"
)

// A large record finds room although small ones come all the time.
func TestPutsAreNotOvertaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newWriteSemaphore(100, 100)
		small := acquire(t, r, 10)
		large := make(chan int64)
		go func() { large <- acquire(t, r, 95) }()
		synctest.Wait()
		later := make(chan int64)
		go func() { later <- acquire(t, r, 1) }()
		synctest.Wait()
		select {
		case <-later:
			t.Fatal("a small put has overtaken a large one")
		default:
		}
		r.release(clustertest.Here, small)
		r.release(clustertest.Here, <-large)
		r.release(clustertest.Here, <-later)
		if whole := acquire(t, r, 1000); whole != 100 { // all of it, once it is empty
			t.Fatalf("what is larger than the room holds %d", whole)
		}
	})
}

func TestPutsThatFindNoRoomComeAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newWriteSemaphore(100, 100)
		held := acquire(t, r, 100)
		begun := time.Now()
		_, err := r.acquire(t.Context(), clustertest.Here, 1)
		clustertest.WantCode(t, err, stream.CodeOverloaded, "write buffer is full")
		if waited := time.Since(begun); waited != acquireTimeout {
			t.Fatalf("waited %v", waited)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		_, err = r.acquire(ctx, clustertest.Here, 1)
		clustertest.WantCode(t, err, stream.CodeOverloaded, "write buffer is full")
		r.release(clustertest.Here, held)
		r.release(clustertest.Here, acquire(t, r, 100))
	})
}

func acquire(t *testing.T, r *writeSemaphore, bytes int64) int64 {
	held, err := r.acquire(t.Context(), clustertest.Here, bytes)
	if err != nil {
		t.Error(err)
	}
	return held
}

// A node that is slow fills its share, and no more: records for others find room at once.
func TestSlowNodesLeaveRoomToOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newWriteSemaphore(100, 50)
		slow := acquire(t, r, 50)
		refused := make(chan error)
		for range 20 {
			go func() {
				_, err := r.acquire(t.Context(), clustertest.Here, 10)
				refused <- err
			}()
		}
		synctest.Wait()
		begun := time.Now()
		held, err := r.acquire(t.Context(), clustertest.Elsewhere, 50)
		if err != nil || time.Since(begun) != 0 {
			t.Errorf("another node's records: %v after %v", err, time.Since(begun))
		}
		for range 20 {
			clustertest.WantCode(t, <-refused, stream.CodeOverloaded, "write buffer is full")
		}
		if waited := time.Since(begun); waited != acquireTimeout {
			t.Errorf("waited %v for a slow node", waited)
		}
		r.release(clustertest.Elsewhere, held)
		r.release(clustertest.Here, slow)
	})
}
