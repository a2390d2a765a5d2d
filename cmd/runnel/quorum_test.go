package main

import (
	"context"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

func TestPutReportsLostQuorum(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		setenv(t, "RUNNEL_DELIVERY_TO", t.TempDir())
		nodes, _ := startServers(t)
		must(t, "", "delivery", "create", "d", "--to", "lake")
		must(t, "", "stream", "create", "s")
		ctx, cancel := context.WithCancelCause(t.Context())
		in, w := io.Pipe()
		out, errs := &locked{}, &locked{}
		ended := make(chan int, 1)
		go func() {
			ended <- runIn(ctx, t, []string{"put", "s", "--random-key"}, cli.Stdio{In: in, Out: out, Err: errs})
		}()
		_, _ = io.WriteString(w, "one\n")
		testenv.Eventually(t, "the record is stored", func() bool { return must(t, "", "tail", "s", "--no-follow") != "" })
		nodes[1].stop()
		nodes[2].stop()
		_, _ = io.WriteString(w, "two\n")
		testenv.Eventually(t, "the command reports its retries", func() bool { return errs.String() != "" })
		if text := errs.String(); !strings.Contains(text, "runnel put: still retrying after") || !strings.Contains(text, "quorum") || out.String() != "" {
			t.Errorf("without a quorum, put printed %q and the errors %q", out, text)
		}
		// The node reports the failures of a delivery stream's records one by one, in a successful response.
		deliveryErrs := &locked{}
		deliveryEnded := make(chan int, 1)
		go func() {
			deliveryEnded <- runIn(ctx, t, []string{"delivery", "put", "d"}, cli.Stdio{In: strings.NewReader("x\n"), Out: io.Discard, Err: deliveryErrs})
		}()
		defer func() { <-deliveryEnded }()
		testenv.Eventually(t, "the command reports its retries", func() bool { return deliveryErrs.String() != "" })
		if text := deliveryErrs.String(); !strings.Contains(text, "runnel delivery put: still retrying after") {
			t.Errorf("without a quorum, delivery put printed %q", text)
		}
		cancel(&cli.Interrupted{Signal: os.Interrupt})
		w.Close()
		if code := <-ended; code != cli.ExitInterrupted {
			t.Errorf("put ended with code %d: %s", code, errs)
		}
	})
}
