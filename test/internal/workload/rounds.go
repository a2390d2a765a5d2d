package workload

import (
	"context"
	"fmt"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// Keys is the number of records in a round.
const Keys = 32

// Rounds puts lines of the form KEY:ROUND, one round after the other. It repeats a round until all of
// it is acknowledged, so the stream may hold a line more than once.
type Rounds struct {
	Client *client.Client
	Stream string
	done   atomic.Int64
}

// Done returns the number of acknowledged rounds, which count from 0.
func (r *Rounds) Done() int { return int(r.done.Load()) }

// Put puts the next round. Calls must not overlap.
func (r *Rounds) Put(ctx context.Context) error {
	var records []client.Record
	for key := range Keys {
		records = append(records, client.Record{PartitionKey: strconv.Itoa(key), Data: []byte(roundLine(key, r.Done()))})
	}
	return testenv.Poll(ctx, func() error {
		results, err := r.Client.PutBatch(ctx, r.Stream, records)
		for _, result := range results {
			if result.Err != nil {
				return result.Err
			}
		}
		if err == nil {
			r.done.Add(1)
		}
		return err
	})
}

// start puts rounds in the background. Stopping the clients lets the last round finish, so that none
// of it is stored later.
func (r *Rounds) start(t testing.TB) *clients {
	c := newClients(t)
	c.repeat(func(context.Context) time.Duration {
		ctx, cancel := context.WithTimeout(t.Context(), testenv.WaitTimeout)
		defer cancel()
		_ = r.Put(ctx) // A round that fails shows as a lack of progress.
		return 100 * time.Millisecond
	})
	return c
}

// fresh returns the first round that has certainly not begun.
func (r *Rounds) fresh() int { return r.Done() + 1 }

func roundLine(key, round int) string { return fmt.Sprintf("%d:%d\n", key, round) }
