package kinesisapi

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/queuesvc/internal/control"
	"github.com/runnel-io/runnel/stream"
)

var changeErrors = []string{awsapi.CodeResourceNotFound, awsapi.CodeResourceInUse, awsapi.CodeInvalidArgument, awsapi.CodeLimitExceeded}

func newQueueOf(r *awsapi.Request) control.Ref {
	return control.Ref{Realm: r.Caller.Realm, Name: r.Text("QueueName")}
}

func (a api) createQueue() awsapi.Operation {
	return awsapi.Operation{
		Name: "CreateQueue",
		Doc:  "Creates a queue on an on-demand stream.",
		Notes: []string{
			"The stream must be in the caller's account.",
			"The caller also needs kinesis:GetRecords on the stream and, with Tags, kinesis:TagResource on the queue.",
		},
		Input: shapes.Structure("CreateQueueInput",
			shapes.Required("QueueName", queueName, "unique in the account and region"),
			shapes.Required("StreamConfigurationList", shapes.List(shapes.Structure("QueueStreamConfiguration",
				streamARN, shapes.Optional("StartingPosition", startingPosition, "where delivery begins; LATEST by default"),
			), 1, 10_000), "exactly one entry"),
			shapes.Optional("QueueAttributes", queueAttributes, "the queue's settings"),
			shapes.Optional("Tags", tagMap, "up to 50 tags"),
		),
		Errors:   changeErrors,
		Resource: func(r *awsapi.Request) (string, error) { return newQueueOf(r).ARN(), nil },
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			spec, err := a.specOf(r)
			if err != nil {
				return nil, err
			}
			q, err := a.queues.Create(ctx, spec, r.Authorize)
			return a.description(q, stream.StatusCreating), err
		},
	}
}

func (a api) specOf(r *awsapi.Request) (spec control.Spec, err error) {
	if r.Len("StreamConfigurationList") != 1 {
		return spec, awsapi.Validation("StreamConfigurationList must contain exactly one entry.")
	}
	spec = control.Spec{Ref: newQueueOf(r), Tags: shapes.TextMap(r.Get("Tags"))}
	for _, source := range r.List("StreamConfigurationList") {
		if spec.Stream, err = a.streamOf(r, source.Text("StreamARN")); err != nil {
			return spec, err
		}
		start := source.Inner("StartingPosition")
		spec.Start, spec.TimestampMs = control.StartType(start.Text("Type")), start.Int("Timestamp", 0)
		if start.Has("Timestamp") != (spec.Start == control.AtTimestamp) {
			return spec, awsapi.Validation("StartingPosition.Timestamp is required if Type is AT_TIMESTAMP, and not allowed otherwise.")
		}
	}
	spec.Settings, err = settingsOf(r.Inner("QueueAttributes"))
	return spec, err
}

func settingsOf(attributes shape.Struct) (s control.Settings, err error) {
	if attributes.Has("VisibilityTimeoutSeconds") {
		s.VisibilitySeconds = new(int(attributes.Int("VisibilityTimeoutSeconds", 0)))
	}
	if attributes.Has("DeadLetterConfiguration") {
		dead := attributes.Inner("DeadLetterConfiguration")
		if dead.Has("MaxReceiveCount") != (dead.Text("TargetType") == targetBuiltIn) {
			return s, awsapi.Validation("DeadLetterConfiguration.MaxReceiveCount is required if TargetType is BUILT_IN, and not allowed otherwise.")
		}
		s.MaxReceiveCount = new(int(dead.Int("MaxReceiveCount", 0)))
	}
	return s, nil
}

type handler = func(context.Context, *awsapi.Request) (shape.Reply, error)

func (a api) describeQueue() awsapi.Operation {
	return awsapi.Operation{
		Name:     "DescribeQueue",
		Doc:      "Returns a queue's status, stream, starting position and attributes.",
		Input:    shapes.Structure("DescribeQueueInput", queueARN),
		Errors:   []string{awsapi.CodeResourceNotFound, awsapi.CodeInvalidArgument},
		Resource: queueResource,
		Handle: shapes.On(queueOf, func(ctx context.Context, _ *awsapi.Request, ref control.Ref) (shape.Reply, error) {
			q, err := a.queues.Describe(ctx, ref)
			if err != nil {
				return nil, err
			}
			return a.description(q, a.queues.Status(q)), nil
		}),
	}
}

func (a api) updateQueue() awsapi.Operation {
	return awsapi.Operation{
		Name:     "UpdateQueue",
		Doc:      "Changes the attributes of an ACTIVE queue. Records in flight keep their visibility timeouts.",
		Input:    shapes.Structure("UpdateQueueInput", queueARN, shapes.Required("QueueAttributes", queueAttributes, "absent attributes stay unchanged")),
		Errors:   changeErrors,
		Resource: queueResource,
		Handle: shapes.On(queueOf, func(ctx context.Context, r *awsapi.Request, ref control.Ref) (shape.Reply, error) {
			settings, err := settingsOf(r.Inner("QueueAttributes"))
			if err != nil {
				return nil, err
			}
			q, err := a.queues.Update(ctx, ref, settings)
			return a.description(q, stream.StatusUpdating), err
		}),
	}
}

func (a api) deleteQueue() awsapi.Operation {
	return awsapi.Operation{
		Name:     "DeleteQueue",
		Doc:      "Deletes a queue and invalidates its receipt handles. The stream keeps its records.",
		Input:    shapes.Structure("DeleteQueueInput", queueARN),
		Errors:   []string{awsapi.CodeResourceNotFound, awsapi.CodeInvalidArgument, awsapi.CodeLimitExceeded},
		Resource: queueResource,
		Handle: shapes.On(queueOf, func(ctx context.Context, _ *awsapi.Request, ref control.Ref) (shape.Reply, error) {
			return nil, a.queues.Delete(ctx, ref)
		}),
	}
}

func (a api) description(q *control.Queue, status stream.Status) shape.Reply {
	source := func(o shape.Out) {
		o.Text("StreamARN", a.home.ARN(q.Stream))
		o.Struct("StartingPosition", func(o shape.Out) {
			o.Text("Type", string(q.Start))
			if status != stream.StatusCreating {
				o.Time("Timestamp", q.EffectiveStartMs)
			} else if q.Start == control.AtTimestamp {
				o.Time("Timestamp", q.TimestampMs)
			}
		})
	}
	return func(o shape.Out) {
		o.Struct("QueueDescription", func(o shape.Out) {
			writeIdentity(o, q, status)
			o.List("StreamConfigurationList", func(o shape.Out) { o.Item(source) })
			o.Struct("QueueAttributes", func(o shape.Out) { writeAttributes(o, q) })
		})
	}
}

func writeIdentity(o shape.Out, q *control.Queue, status stream.Status) {
	o.Text("QueueName", q.Name)
	o.Text("QueueARN", q.ARN())
	o.Text("QueueStatus", string(status))
	o.Time("QueueCreationTimestamp", q.CreatedMs)
}

func writeAttributes(o shape.Out, q *control.Queue) {
	o.Int("VisibilityTimeoutSeconds", int64(q.VisibilitySeconds))
	o.Struct("DeadLetterConfiguration", func(o shape.Out) {
		if q.MaxReceiveCount == 0 {
			o.Text("TargetType", targetNone)
			return
		}
		o.Text("TargetType", targetBuiltIn)
		o.Int("MaxReceiveCount", int64(q.MaxReceiveCount))
	})
}
