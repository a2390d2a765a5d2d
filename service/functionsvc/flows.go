package functionsvc

import (
	"context"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/internal/aws/logsink"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

// triggerFlows is the logsink.Flows from streams to the functions of their enabled triggers.
func (s *Service) triggerFlows(ctx context.Context, from string) (to []string, _ error) {
	of, name, ok := awsarn.Parse(from, "kinesis", "stream/")
	if !ok {
		return nil, nil
	}
	all, err := s.mappings.All(ctx)
	for _, m := range all {
		if m.Enabled && !m.Deleted && m.Stream == s.env.Home.Full(of, name) {
			to = append(to, m.Function.ARN())
		}
	}
	return to, err
}

// functionFlows is the logsink.Flows from a function to its log group, its canary and its destinations.
func (s *Service) functionFlows(ctx context.Context, from string) ([]string, error) {
	of, _, ok := awsarn.Parse(from, "lambda", "function:")
	ref, err := store.ParseRef(of, from)
	if !ok || err != nil {
		return nil, nil
	}
	f, err := s.invoker.Resolve(ctx, ref)
	if stream.CodeOf(err) == stream.CodeNotFound {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	to, err := s.events.Destinations(ctx, ref, f)
	if canary := f.Aliases[ref.Qualifier].Canary; canary != "" {
		to = append(to, ref.At(canary).ARN())
	}
	return append(to, logsink.Entry{ARN: ref.Unqualified().ARN(), Group: f.Logging.Group}.GroupARN()), err
}

func (s *Service) addFlows() {
	logsink.AddFlows(s.env.Logs, s.triggerFlows)
	logsink.AddFlows(s.env.Logs, s.functionFlows)
}
