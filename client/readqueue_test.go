package client

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/stream"
)

func TestReplayQueueTimesOutOnlyWithoutProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const waiters, admitted = 10, 7
		c := &Client{cfg: config{timeout: time.Minute}, replays: replayQueue{slots: make(chan struct{}, 1)}}
		results := make([]chan error, waiters)
		for i := range results {
			results[i] = make(chan error, 1)
			go func() { results[i] <- c.enterReplayQueue(t.Context()) }()
			synctest.Wait()
		}
		for range admitted - 1 {
			time.Sleep(41 * time.Second)
			c.replays.leave(nil)
		}
		for i, result := range results {
			if err := <-result; (err == nil) != (i < admitted) || err != nil && stream.CodeOf(err) != stream.CodeUnavailable {
				t.Errorf("call %d: %v", i, err)
			}
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := c.enterReplayQueue(ctx); !errors.Is(err, context.Canceled) {
			t.Errorf("a canceled call: %v", err)
		}
	})
}
