//go:build integration

package main

import (
	"context"
	"io"
	"os"
	"strings"
	"testing"
	"time"
)

func TestPutReportsLostQuorum(t *testing.T) {
	t.Parallel()
	setenv(t, "RUNNEL_DELIVERY_TO", t.TempDir())
	nodes, _ := startServers(t)
	must(t, "", "delivery", "create", "d", "--to", "lake")
	must(t, "", "stream", "create", "s")
	ctx, cancel := context.WithCancelCause(t.Context())
	in, w := io.Pipe()
	out, errs := &locked{}, &locked{}
	ended := make(chan int, 1)
	go func() { ended <- runIn(ctx, t, []string{"put", "s", "--random-key"}, stdio{in, out, errs}) }()
	_, _ = io.WriteString(w, "one\n")
	for must(t, "", "tail", "s", "--no-follow") == "" {
	}
	nodes[1].stop()
	nodes[2].stop()
	_, _ = io.WriteString(w, "two\n")
	for deadline := time.Now().Add(time.Minute); errs.String() == "" && time.Now().Before(deadline); {
		time.Sleep(50 * time.Millisecond)
	}
	if text := errs.String(); !strings.Contains(text, "runnel put: still retrying after") || !strings.Contains(text, "quorum") || out.String() != "" {
		t.Errorf("without a quorum, put printed %q and the errors %q", out, text)
	}
	// The node reports the failures of a delivery stream's records one by one, in a successful response.
	deliveryErrs := &locked{}
	deliveryEnded := make(chan int, 1)
	go func() {
		deliveryEnded <- runIn(ctx, t, []string{"delivery", "put", "d"}, stdio{strings.NewReader("x\n"), io.Discard, deliveryErrs})
	}()
	defer func() { <-deliveryEnded }()
	for deadline := time.Now().Add(time.Minute); deliveryErrs.String() == "" && time.Now().Before(deadline); {
		time.Sleep(50 * time.Millisecond)
	}
	if text := deliveryErrs.String(); !strings.Contains(text, "runnel delivery put: still retrying after") {
		t.Errorf("without a quorum, delivery put printed %q", text)
	}
	cancel(&interrupted{os.Interrupt})
	w.Close()
	if code := <-ended; code != exitInterrupted {
		t.Errorf("put ended with code %d: %s", code, errs)
	}
}
