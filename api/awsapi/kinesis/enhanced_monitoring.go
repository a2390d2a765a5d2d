package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

var metricNames = shapes.List(shapes.Enum("IncomingBytes", "IncomingRecords", "OutgoingBytes", "OutgoingRecords",
	"WriteProvisionedThroughputExceeded", "ReadProvisionedThroughputExceeded", "IteratorAgeMilliseconds", "ALL"), 1, 7)

func (s service) enableMonitoring() awsapi.Operation {
	return s.monitoring("EnableEnhancedMonitoring", true, "Enables shard-level metrics for a stream.")
}

func (s service) disableMonitoring() awsapi.Operation {
	return s.monitoring("DisableEnhancedMonitoring", false, "Disables shard-level metrics for a stream.")
}

func (s service) monitoring(name string, enable bool, doc string) awsapi.Operation {
	return awsapi.Operation{
		Name:     name,
		Doc:      doc,
		Input:    addressed(name+"Input", shapes.Required("ShardLevelMetrics", metricNames, "the metrics; ALL selects every one")),
		Errors:   settingErrors[:4],
		Resource: s.aboutStream,
		Handle: shapes.On(s.stream, func(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
			metrics := shapes.Texts(r.Get("ShardLevelMetrics"))
			before, after, err := s.broker.SetMonitoring(ctx, name, enable, metrics)
			if err != nil {
				return nil, err
			}
			return func(o shape.Out) {
				o.Text("StreamName", s.plain(name))
				o.Text("StreamARN", s.broker.StreamARN(name))
				o.Texts("CurrentShardLevelMetrics", before...)
				o.Texts("DesiredShardLevelMetrics", after...)
			}, nil
		}),
	}
}
