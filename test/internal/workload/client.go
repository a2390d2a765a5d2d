package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// Connect returns a client that is closed when the test ends.
func Connect(t testing.TB, endpoint string, opts ...client.Option) *client.Client {
	t.Helper()
	c, err := client.New(endpoint, opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// NoRetries makes a client try each call once, so that each put has one outcome.
func NoRetries() client.Option {
	return client.WithRetry(client.RetryPolicy{Attempts: 1, Base: time.Millisecond, Max: time.Millisecond})
}

// Create repeats a call that creates or starts a resource, because any call can meet an election.
// "In use" counts as success, since an earlier attempt may have taken effect.
func Create(t testing.TB, what string, create func() error) {
	t.Helper()
	testenv.EventuallyNoError(t, what+" exists", func() error { return ignoreInUse(create()) })
}

func ignoreInUse(err error) error {
	if stream.CodeOf(err) == stream.CodeInUse {
		return nil
	}
	return err
}

// duringElections repeats a read while the cluster answers that a shard has no leader, as clients
// must. It returns any other error at once.
func duringElections(ctx context.Context, read func() error) (err error) {
	_ = testenv.Poll(ctx, func() error {
		if err = read(); errors.Is(err, ErrMaybeMore) || stream.CodeOf(err) == stream.CodeUnavailable {
			return err
		}
		return nil
	})
	return err
}

// CreateStream creates a stream and waits until it is active.
func CreateStream(t testing.TB, c *client.Client, name string, spec client.StreamSpec) {
	t.Helper()
	Create(t, "stream "+name, func() error { return c.CreateStream(t.Context(), name, spec) })
	testenv.EventuallyNoError(t, name+" is active", func() error {
		_, err := c.WaitActive(t.Context(), name)
		return err
	})
}

// Reshard begins to change a stream's number of shards, and does not wait for the end.
func Reshard(t testing.TB, c *client.Client, name string, shards int) {
	t.Helper()
	testenv.EventuallyNoError(t, name+" is being resharded", func() error {
		info, err := c.WaitActive(t.Context(), name)
		if err == nil && info.OpenShards != shards {
			_, err = c.UpdateShardCount(t.Context(), name, shards)
		}
		return err
	})
}

// Records returns the data of a stream's records, shard by shard. Parent shards come first.
func Records(ctx context.Context, c *client.Client, name string) (records []string, err error) {
	err = duringElections(ctx, func() error {
		records = nil
		shards, err := c.ListShards(ctx, name, client.ShardFilter{})
		for _, shard := range shards {
			for r, err := range c.ReadShard(ctx, name, shard.ID, client.Horizon()) {
				if err != nil {
					return fmt.Errorf("read %s of %s: %w", shard.ID, name, err)
				}
				records = append(records, string(r.Data))
			}
		}
		return err
	})
	return records, err
}

// Equal returns an error that describes the first difference between two lists of rows.
func Equal(name string, got, want []string) error {
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			return fmt.Errorf("%s: row %d of %d is %q, want %q of %d", name, i, len(got), got[i], want[i], len(want))
		}
	}
	if len(got) != len(want) {
		return fmt.Errorf("%s has %d rows, want %d", name, len(got), len(want))
	}
	return nil
}

func sorted(rows []string) []string { return slices.Sorted(slices.Values(rows)) }

func atLeast(what string, got, want int) error {
	if got < want {
		return fmt.Errorf("%s: %d of %d", what, got, want)
	}
	return nil
}
