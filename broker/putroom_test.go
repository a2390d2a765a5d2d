package broker

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/stream"
)

// A large record finds room although small ones come all the time.
func TestPutsAreNotOvertaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newPutRoom(100, 100)
		small := enter(t, r, 10)
		large := make(chan int64)
		go func() { large <- enter(t, r, 95) }()
		synctest.Wait()
		later := make(chan int64)
		go func() { later <- enter(t, r, 1) }()
		synctest.Wait()
		select {
		case <-later:
			t.Fatal("a small put has overtaken a large one")
		default:
		}
		r.leave(here, small)
		r.leave(here, <-large)
		r.leave(here, <-later)
		if whole := enter(t, r, 1000); whole != 100 { // all of it, once it is empty
			t.Fatalf("what is larger than the room holds %d", whole)
		}
	})
}

func TestPutsThatFindNoRoomComeAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newPutRoom(100, 100)
		held := enter(t, r, 100)
		begun := time.Now()
		_, err := r.enter(t.Context(), here, 1)
		wantCode(t, err, stream.CodeOverloaded, "write buffer is full")
		if waited := time.Since(begun); waited != roomPatience {
			t.Fatalf("waited %v", waited)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		_, err = r.enter(ctx, here, 1)
		wantCode(t, err, stream.CodeOverloaded, "write buffer is full")
		r.leave(here, held)
		r.leave(here, enter(t, r, 100))
	})
}

func enter(t *testing.T, r *putRoom, bytes int64) int64 {
	held, err := r.enter(t.Context(), here, bytes)
	if err != nil {
		t.Error(err)
	}
	return held
}

// A node that is slow fills its share, and no more: records for others find room at once.
func TestSlowNodesLeaveRoomToOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newPutRoom(100, 50)
		slow := enter(t, r, 50)
		refused := make(chan error)
		for range 20 {
			go func() {
				_, err := r.enter(t.Context(), here, 10)
				refused <- err
			}()
		}
		synctest.Wait()
		begun := time.Now()
		held, err := r.enter(t.Context(), elsewhere, 50)
		if err != nil || time.Since(begun) != 0 {
			t.Errorf("another node's records: %v after %v", err, time.Since(begun))
		}
		for range 20 {
			wantCode(t, <-refused, stream.CodeOverloaded, "write buffer is full")
		}
		if waited := time.Since(begun); waited != roomPatience {
			t.Errorf("waited %v for a slow node", waited)
		}
		r.leave(elsewhere, held)
		r.leave(here, slow)
	})
}
