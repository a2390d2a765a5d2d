package fetch

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/stream"
)

// Who finds that everything has expired waits for what comes, and not for that.
func TestSubscribersPassWhatHasExpired(t *testing.T) {
	var c clock
	n, svc := start(t, c.config(), Config{})
	n.Append(n.Active("s").OpenShards()[0], "old")
	s, err := svc.Subscribe(clustertest.Context(t), "s", "0", stream.From{Kind: stream.TrimHorizon})
	if err != nil {
		t.Fatal(err)
	}
	c.advance(25 * time.Hour)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if p, err := s.read(ctx, 1000); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("it is to look again at once: %+v %v", p, err)
	}
}
