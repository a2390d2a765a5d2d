package sqlsvc

import (
	"context"
	"strings"

	"github.com/runnel-io/runnel/internal/aws/logsink"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/stream"
)

func (s *Service) addFlows() { logsink.AddFlows(s.env.Logs, s.flows) }

// flows is the logsink.Flows from the sources of running applications to their functions and outputs.
func (s *Service) flows(ctx context.Context, from string) (to []string, _ error) {
	if !strings.HasPrefix(from, "arn:aws:kinesis:") && !strings.HasPrefix(from, "arn:aws:firehose:") {
		return nil, nil
	}
	all, err := s.manager.Apps.All(ctx)
	for _, summary := range all {
		if !summary.Status.Active() {
			continue
		}
		a, err := s.manager.Apps.Get(ctx, summary.Key)
		if err != nil && stream.CodeOf(err) != stream.CodeNotFound {
			return nil, err
		}
		if err != nil || a.Input == nil {
			continue
		}
		if of, name := a.Input.Source.Split(); app.NewResource(a.Input.Source.Kind, of, name).ARN != from {
			continue
		}
		if a.Input.Processor != nil {
			to = append(to, a.Input.Processor.ARN)
		}
		for _, out := range a.Outputs {
			to = append(to, out.Destination.ARN)
		}
	}
	return to, err
}
