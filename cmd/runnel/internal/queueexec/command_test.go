package queueexec

import (
	"context"
	"io"
	"os"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/queue"
)

func TestCommandGetsItsRecordAndIsKilledWithItsChildren(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	c, err := New([]string{"sh", "-c", `(sleep 120; echo survived) & printf %s "$RECORD_PARTITION_KEY $RECORD_RECEIVE_COUNT $(cat)"; wait`}, w, w)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() {
		defer w.Close()
		done <- c.Handle(ctx, queue.Record{StoredRecord: client.StoredRecord{PartitionKey: "$(k)\x00", Data: []byte("tea")}, Receives: 2})
	}()
	const want = "$(k)\uFFFD 2 tea"
	got := make([]byte, len(want))
	if _, err := io.ReadFull(r, got); err != nil || string(got) != want {
		t.Errorf("got %q, %v", got, err)
	}
	cancel()
	if rest, _ := io.ReadAll(r); <-done == nil || len(rest) > 0 {
		t.Errorf("the command was not killed, and printed %q", rest)
	}
}
