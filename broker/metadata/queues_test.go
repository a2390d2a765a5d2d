package metadata

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/stream"
)

func TestQueuesAndTheirStream(t *testing.T) {
	t.Parallel()
	w := singleNode(t)
	s, limits := w.create("s", 1), Limits{Consumers: 2}
	set := func(name, old, value string) *SetQueue {
		return &SetQueue{Document: QueueDocuments + name, Stream: s.Name, StreamID: s.ID, Old: []byte(old), New: []byte(value), Limits: limits}
	}
	rejects := func(c Command, code stream.Code, reason string) {
		t.Helper()
		if got := w.refused(c, code); !strings.Contains(got, reason) {
			t.Errorf("%T: got %q, want %q", c, got, reason)
		}
	}
	rejects(set("a", "", "1"), stream.CodeInvalidArgument, "finalize")
	w.must(&Finalize{Version: VersionJournal})
	rejects(set("a", "", "1"), stream.CodeInvalidArgument, "on-demand")
	w.must(&SetMode{Name: "s", Mode: OnDemand})

	changed := w.m.QueuesChanged()
	w.must(set("a", "", "1"))
	select {
	case <-changed:
	default:
		t.Error("creating a queue did not close QueuesChanged")
	}
	w.refused(set("a", "", "2"), stream.CodeFenced)
	w.refused(set("a", "2", ""), stream.CodeFenced)
	w.refused(set("b", "", ""), stream.CodeInvalidArgument)
	w.refused(&SetQueue{Document: QueueDocuments + "b", Stream: "s", StreamID: s.ID + 1, New: []byte("1")}, stream.CodeNotFound)

	w.must(&RegisterConsumer{Stream: "s", Name: "first", Limits: limits})
	w.refused(&RegisterConsumer{Stream: "s", Name: "second", Limits: limits}, stream.CodeLimitExceeded)
	w.refused(set("b", "", "1"), stream.CodeLimitExceeded)
	w.must(set("a", "1", "2"))

	w.m = w.restore()
	deletion := &DeleteStream{Name: "s", EnforceConsumers: true}
	rejects(deletion, stream.CodeInUse, "1 queue")
	rejects(&SetMode{Name: "s", Mode: Provisioned}, stream.CodeInUse, "1 queue")
	w.must(set("a", "2", ""))
	w.must(deletion)
	rejects(set("a", "", "1"), stream.CodeInUse, "DELETING")
}
