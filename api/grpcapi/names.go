package grpcapi

import (
	"cmp"
	"context"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// reach refuses names by which callers must not speak of a stream: those behind delivery
// streams and channels belong to the cluster, and one of its own realm has one name, the plain one.
func (g *gate) reach(name string) error {
	of, plain := g.cfg.Home.Split(name)
	switch {
	case stream.Hidden(name):
		return stream.Errorf(stream.CodeNotFound, "stream %.300s not found", name)
	case plain != name && of == g.cfg.Home:
		return stream.Errorf(stream.CodeValidation, "%.300s is in this cluster's default account and region; refer to it as %.300s", name, plain)
	}
	return nil
}

// reachAll is reach for all that a request names.
func (g *gate) reachAll(req any) error {
	if _, ok := req.(*runnelv1.DeleteChartRequest); ok {
		return nil // the name is a title, whatever it looks like
	}
	if r, ok := req.(interface{ GetStream() string }); ok {
		return g.reach(r.GetStream())
	}
	if r, ok := req.(*runnelv1.CreateDeliveryRequest); ok {
		return cmp.Or(g.reach(r.GetName()), g.reach(r.GetSource()))
	}
	if r, ok := req.(interface{ GetName() string }); ok {
		return g.reach(r.GetName())
	}
	return nil
}

type gateKey struct{}

// reached is reach for a stream of messages, whose context has the gate that it came through.
// Parts of this program come through none.
func reached(ctx context.Context, name string) error {
	if g, ok := ctx.Value(gateKey{}).(*gate); ok {
		return g.reach(name)
	}
	return nil
}
