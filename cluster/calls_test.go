package cluster

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/stream"
)

// flaky forwards calls to another Cluster, and loses the responses to the first few.
type flaky struct {
	to   *Cluster
	lose int
}

func (f *flaky) Call(ctx context.Context, _, name string, request []byte) ([]byte, error) {
	response, err := f.to.Serve(ctx, name, request)
	if f.lose--; f.lose >= 0 {
		return nil, stream.Errorf(stream.CodeUnknownOutcome, "the response was lost")
	}
	return response, err
}

func TestOnlyIdempotentCallsAreRepeated(t *testing.T) {
	for _, idempotent := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			call, runs := Call[int, int]{Name: "test.double", Idempotent: idempotent}, 0
			leader := bystander(t, nil)
			Handle(leader, call, func(_ context.Context, n int) (int, error) {
				runs++
				return 2 * n, nil
			})
			c := bystander(t, &flaky{to: leader, lose: 1})
			c.RememberLeader(1, "a")
			time.AfterFunc(time.Second, func() { c.RememberLeader(1, "a") })
			got, err := AtLeader(t.Context(), c, 1, call, 21)
			if idempotent && (err != nil || got != 42 || runs != 2) || !idempotent && (stream.CodeOf(err) != stream.CodeUnknownOutcome || runs != 1) {
				t.Errorf("idempotent %v: %d, %v after %d runs", idempotent, got, err, runs)
			}
		})
	}
}

func TestServe(t *testing.T) {
	ctx, call := t.Context(), Call[string, Raw]{Name: "test.raw"}
	server := bystander(t, nil)
	Handle(server, call, func(_ context.Context, text string) (Raw, error) { return Raw(text), nil })
	c := bystander(t, &flaky{to: server})
	if got, err := AtNode(ctx, c, "a", call, "not JSON"); err != nil || string(got) != "not JSON" {
		t.Errorf("%q, %v", got, err)
	}
	_, err := AtNode(ctx, c, "", call, "")
	wantCode(t, err, stream.CodeInvalidArgument, "unknown peer call")
	_, err = server.Serve(ctx, "test.absent", nil)
	wantCode(t, err, stream.CodeInvalidArgument, "older version")
	_, err = server.Serve(ctx, call.Name, []byte("{"))
	wantCode(t, err, stream.CodeInvalidArgument, "decode the request")
	server.cancel()
	_, err = AtNode(ctx, c, "a", call, "")
	wantCode(t, err, stream.CodeUnavailable, "shutting down")
}
