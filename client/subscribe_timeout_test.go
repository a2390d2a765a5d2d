package client

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/stream"
)

func TestSubscribeTimeoutIsNotACancellation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := answering(nil)
		s.subscribe = newShardLog().subscribe
		c := clientOf(t, s.run(t, grpc.MaxConcurrentStreams(1)), WithAttemptTimeout(time.Second))
		first, err := c.Subscribe(t.Context(), "s", someShard, Horizon())
		if err != nil {
			t.Fatal(err)
		}
		defer first.Close()
		_, err = c.Subscribe(t.Context(), "s", someShard, Horizon())
		if stream.CodeOf(err) != stream.CodeUnavailable || errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "did not start within 1s") {
			t.Errorf("got %v (%v), want a timeout", err, stream.CodeOf(err))
		}
	})
}
