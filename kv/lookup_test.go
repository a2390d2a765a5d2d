package kv

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/kv/internal/schedule"
	"github.com/runnel-io/runnel/stream"
)

func keysOf(names ...string) (keys [][]byte) {
	for _, name := range names {
		keys = append(keys, []byte(name))
	}
	return keys
}

func TestLookup(t *testing.T) {
	inWorld(t, &world{size: 1}, func(t *testing.T, w *world) {
		p, ctx := w.at(0), t.Context()
		if items, err := p.Lookup(ctx, "p", keysOf("a")); err != nil || len(items) != 1 || p.InUse() || p.Leads("p") {
			t.Fatalf("an unused store: %v, %v", items, err)
		}
		schema := Condition{[]byte("schema"), commit(t, p, put("schema", "1"))}
		revision := commit(t, p, put("a", "x"))
		items, err := p.Lookup(ctx, "p", keysOf("b", "a"), schema)
		if want := []Item{{Key: []byte("b")}, {[]byte("a"), []byte("x"), revision}}; !slices.EqualFunc(items, want, sameItem) || !p.Leads("p") {
			t.Errorf("got %v, %v", items, err)
		}
		revision = commit(t, p, put("schema", "2"))
		_, err = p.Lookup(ctx, "p", keysOf("a"), schema)
		if e, _ := errors.AsType[*ConditionError](err); e == nil || e.Revision != revision {
			t.Errorf("after the schema has changed: %v", err)
		}

		commit(t, p, put("large", string(make([]byte, MaxValueBytes))))
		if items, err := p.Lookup(ctx, "p", slices.Repeat(keysOf("large"), 20)); len(items) != MaxLookupBytes/MaxValueBytes {
			t.Errorf("got %d large items, %v", len(items), err)
		}
		_, err = p.Lookup(ctx, "p", slices.Repeat(keysOf("a"), MaxLookupKeys+1))
		wantError(t, err, stream.CodeValidation, "has 1001")
		_, err = p.Lookup(ctx, "p", nil, Condition{Key: []byte("b")})
		wantError(t, err, stream.CodeValidation, "absent")
	})
}

// incrementInTurn takes think between its read and its commit, and returns how many commits it needed.
func incrementInTurn(ctx context.Context, p *process, think time.Duration) (attempts int, err error) {
	key := []byte("hot")
	turn, err := p.TakeTurn(ctx, "p", [][]byte{key})
	if err != nil {
		return 0, err
	}
	defer turn.Done()
	for attempts = 1; ; attempts++ {
		items, err := turn.Lookup(ctx)
		if err != nil {
			return attempts, err
		}
		time.Sleep(think)
		_, err = p.Commit(ctx, "p", Txn{If: []Condition{{key, items[0].Revision}}, Add: []Add{{key, 1}}})
		if _, conflict := errors.AsType[*ConditionError](err); !conflict {
			return attempts, err
		}
		turn.Lost(ctx)
	}
}

func TestWritersOnOneNodeDoNotConflict(t *testing.T) {
	inWorld(t, &world{size: 1}, func(t *testing.T, w *world) {
		var writers sync.WaitGroup
		for range 20 {
			writers.Go(func() {
				if attempts, err := incrementInTurn(t.Context(), w.at(0), time.Millisecond); attempts != 1 || err != nil {
					t.Errorf("%d attempts, %v", attempts, err)
				}
			})
		}
		writers.Wait()
		if n, left := get(t, w.at(0), "hot").Counter(), w.at(0).turns.Len(); n != 20 || left != 0 {
			t.Errorf("the counter is %d, and %d keys are still queued", n, left)
		}
	})
}

func TestASlowWriterOnAnotherNodeDoesNotStarve(t *testing.T) {
	inWorld(t, &world{size: 3}, func(t *testing.T, w *world) {
		check(t, eventually("write", func(ctx context.Context) error {
			_, err := incrementInTurn(ctx, w.at(0), 0)
			return err
		}))
		time.Sleep(30 * time.Second) // leaders move to their places
		leader := w.leader(t)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		var fast sync.WaitGroup
		fast.Go(func() {
			for ctx.Err() == nil {
				_, _ = incrementInTurn(ctx, w.at(leader), 5*time.Millisecond) // fails when ctx ends
			}
		})
		if attempts, err := incrementInTurn(ctx, w.at((leader+1)%3), 200*time.Millisecond); attempts < 2 || attempts > 3 || err != nil {
			t.Errorf("%d attempts, %v", attempts, err)
		}
		cancel()
		fast.Wait()

		abandoned, err := w.at((leader+1)%3).TakeTurn(t.Context(), "p", keysOf("hot"))
		check(t, err)
		abandoned.Lost(t.Context())
		began := time.Now()
		if _, err := incrementInTurn(t.Context(), w.at(leader), 0); err != nil || time.Since(began).Round(schedule.ClaimTimeout) != schedule.ClaimTimeout {
			t.Errorf("an abandoned claim delayed a writer by %v: %v", time.Since(began), err)
		}
	})
}
