package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/broker"
)

func (s service) updateWarmThroughput() awsapi.Operation {
	return awsapi.Operation{
		Name:     "UpdateStreamWarmThroughput",
		Doc:      "Changes the warm throughput of an ON_DEMAND stream. The account must have a minimum throughput commitment. The stream is UPDATING during the change.",
		Input:    addressed("UpdateStreamWarmThroughputInput", shapes.Required("WarmThroughputMiBps", mibps, "write throughput to keep available")),
		Errors:   settingErrors,
		Resource: s.aboutStream,
		Handle: shapes.On(s.stream, func(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
			info, err := s.broker.SetWarmThroughput(ctx, name, int(r.Int("WarmThroughputMiBps", 0)))
			if err != nil {
				return nil, err
			}
			return func(o shape.Out) {
				o.Text("StreamARN", info.ARN)
				o.Text("StreamName", s.plain(info.Name))
				warmThroughput(o, &info)
			}, nil
		}),
	}
}

func warmThroughput(o shape.Out, info *broker.StreamInfo) {
	o.Struct("WarmThroughput", func(o shape.Out) {
		o.Int("TargetMiBps", int64(info.WarmMiBps))
		o.Int("CurrentMiBps", int64(info.CurrentMiBps))
	})
}
