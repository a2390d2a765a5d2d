package verify

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// flaky is a node whose pass takes an hour, with an outage after each minute. It never gives up a loss.
type flaky struct {
	began        time.Time
	outage       time.Duration
	ofConnection bool
	ids          map[string]bool
}

var errAway = stream.Errorf(stream.CodeUnavailable, "away")

func (f flaky) VerifyCluster(_ context.Context, req *runnelv1.VerifyClusterRequest, _ ...grpc.CallOption) (*runnelv1.VerifyClusterResponse, error) {
	f.ids[req.GetId()] = true
	age := time.Since(f.began)
	r := &runnelv1.DamageReport{Node: "a", Done: age > time.Hour}
	if age%(time.Minute+f.outage) > time.Minute {
		if r.Error = "away"; f.ofConnection {
			return nil, errAway
		}
	}
	return &runnelv1.VerifyClusterResponse{Reports: []*runnelv1.DamageReport{r, {Node: "b", Done: true}}}, nil
}

func (flaky) ListDamage(context.Context, *runnelv1.ListDamageRequest, ...grpc.CallOption) (*runnelv1.ListDamageResponse, error) {
	findings := []*runnelv1.DamageFinding{{Lost: []*runnelv1.LostRange{{Stream: "s"}}}}
	return &runnelv1.ListDamageResponse{Reports: []*runnelv1.DamageReport{{Node: "a", Done: true, Findings: findings}}}, nil
}

func (flaky) AcceptLoss(context.Context, *runnelv1.AcceptLossRequest, ...grpc.CallOption) (*runnelv1.AcceptLossResponse, error) {
	return &runnelv1.AcceptLossResponse{}, nil
}

func hasCode(err error, code int) bool {
	f, ok := errors.AsType[*cli.Failure](err)
	return ok && f.Code == code
}

func TestVerifyOutlastsShortOutages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, ofConnection := range []bool{false, true} {
			f := flaky{time.Now(), 29 * time.Second, ofConnection, map[string]bool{}}
			c := Command{Service: &f, Out: io.Discard, Err: io.Discard}
			if err := c.Verify(t.Context()); err != nil || time.Since(f.began) < time.Hour || len(f.ids) != 1 {
				t.Errorf("%+v: got %v after %v", f, err, time.Since(f.began))
			}
			f.began, f.outage = time.Now(), 31*time.Second
			if err := c.Verify(t.Context()); !errors.Is(err, errAway) && !hasCode(err, cli.ExitUnavailable) {
				t.Errorf("%+v: got %v", f, err)
			}
		}
	})
}

func TestAcceptLossFailsIfLossesRemain(t *testing.T) {
	c := Command{Service: flaky{}, Out: io.Discard, Err: io.Discard}
	if err := c.AcceptLoss(t.Context(), "s", true); !hasCode(err, cli.ExitCorrupt) {
		t.Errorf("got %v", err)
	}
}
