package ingest

import (
	"testing"

	"github.com/runnel-io/runnel/stream"
)

func TestForwardErrorsNameTheCause(t *testing.T) {
	link := stream.Errorf(stream.CodeUnavailable, "node n1 cannot reach node n2 on port 7072")
	for _, c := range []struct {
		err  error
		want string
	}{
		{stream.Wrap(stream.CodeUnavailable, link, "the put was not sent"), "forwarding to the leader, node n2, failed: the put was not sent: " + link.Message},
		{stream.Wrap(stream.CodeUnknownOutcome, link, "lost"), "forwarding to the leader, node n2, failed: lost: " + link.Message},
		{stream.Errorf(stream.CodeUnavailable, "the leader's own answer"), "the leader's own answer"},
	} {
		got := explainForward("n2", c.err).(*stream.Error) //nolint:errorlint // callers see the outermost error
		if got.Message != c.want || got.Code != stream.CodeOf(c.err) {
			t.Errorf("got %v %q, want %q", got.Code, got.Message, c.want)
		}
	}
}
