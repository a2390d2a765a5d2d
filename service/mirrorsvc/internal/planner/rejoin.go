package planner

import (
	"context"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/connect"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/reverse"
	"github.com/runnel-io/runnel/stream"
)

var errChangedSinceReverse = &definition.Stop{
	Cause: definition.NameTaken, Message: `the local stream has changed since "runnel mirror reverse" kept it`,
}

// Reversal returns the configuration with which a mirror takes over the streams of a former primary.
func (ps *Planners) Reversal(m *definition.Mirror, source *connect.Source) reverse.Config {
	return reverse.Config{
		Broker: ps.env.Broker, Source: source.Runnel, Standby: ps.standby, Memory: ps.env.Memory.Share(memory.Mirrors),
		AcceptsEncrypted: m.Spec.AcceptsEncrypted(), CopiesPolicy: m.Spec.Realm() == stream.Realm{Account: m.SourceAccount, Region: m.Spec.SourceRegion},
	}
}

// rejoin makes a copy of the stream that "mirror reverse" has kept, and returns its new state.
func (f *follower) rejoin(ctx context.Context, local mirror.Local) (mirror.Local, error) {
	if local.Role.State != mirror.Stopped {
		return local, errChangedSinceReverse
	}
	switch joined, err := reverse.Rejoin(ctx, f.Reversal(f.m, f.source), local.Name, f.name, f.m.ID); {
	case err != nil:
		return local, err
	case !joined:
		return local, errChangedSinceReverse
	}
	return f.env.Broker.Mirrors().Describe(ctx, local.Name)
}
