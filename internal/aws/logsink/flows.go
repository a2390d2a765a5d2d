package logsink

import (
	"context"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/stream"
)

// Flows returns the ARNs of the resources to which a service passes data from the resource with the
// given ARN, which may belong to another service or not exist. For example, a trigger passes data from a
// stream to a function, and a function to its log group. It checks no permissions.
type Flows func(ctx context.Context, from string) (to []string, err error)

// AddFlows lets a sink that forwards logs find the loops that lead through a service. A service calls it
// during Register. Other sinks, and nil, ignore it.
func AddFlows(s Sink, f Flows) {
	if forwarder, ok := s.(interface{ AddFlows(Flows) }); ok {
		forwarder.AddFlows(f)
	}
}

// GroupARN returns the ARN of a log group, without the suffix ":*".
func GroupARN(of stream.Realm, name string) string { return awsarn.New("logs", of, "log-group:"+name) }
