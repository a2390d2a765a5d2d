package kinesisapi

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/queuesvc/internal/control"
	"github.com/runnel-io/runnel/stream"
)

const (
	pageKind        = "ListQueues" // of pagination tokens, which hold the ARN of the last queue
	defaultPageSize = 100
)

func (a api) listQueues() awsapi.Operation {
	return awsapi.Operation{
		Name: "ListQueues",
		Doc:  "Lists the queues of the account and region, ordered by name.",
		Input: shapes.Structure("ListQueuesInput",
			shapes.Optional("MaxResults", shapes.Integer(1, 10_000), "queues per page; 100 by default"),
			shapes.Optional("NextToken", shapes.Text(1, 1<<20), "the token from the previous page"),
			shapes.Optional("StreamFilter", shapes.List(shapes.Structure("QueueStreamFilter",
				streamARN, shapes.Optional("StreamCreationTimestamp", timestamp, "distinguishes streams that have had the same name"),
			), 1, 10_000), "list only the queues of these streams; repeat it for each page"),
		),
		Errors:   []string{awsapi.CodeInvalidArgument, awsapi.CodeExpiredNextToken},
		Resource: awsapi.WholeAccount,
		Handle:   a.handleList,
	}
}

func (a api) handleList(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	after, err := a.lastListed(r)
	if err != nil {
		return nil, err
	}
	matches, err := a.streamFilter(r)
	if err != nil {
		return nil, err
	}
	all, err := a.queues.List(ctx, r.Caller.Realm)
	if err != nil {
		return nil, err
	}
	page, more := shapes.Page(all, r.Int("MaxResults", defaultPageSize), func(q *control.Queue) bool { return q.Name > after && matches(q) })
	token := ""
	if more {
		token = a.broker.SealPage(pageKind, []byte(page[len(page)-1].ARN()))
	}
	// A reply may run twice, so it must not read the clock.
	summaries := lists.Map(page, func(q *control.Queue) shape.Reply { return a.summary(q, a.queues.Status(q)) })
	return func(o shape.Out) {
		shapes.WriteList(o, "QueueSummaries", summaries, func(o shape.Out, summary shape.Reply) { summary(o) })
		shapes.WriteText(o, "NextToken", token)
	}, nil
}

func (a api) summary(q *control.Queue, status stream.Status) shape.Reply {
	return func(o shape.Out) {
		writeIdentity(o, q, status)
		o.List("Streams", func(o shape.Out) {
			o.Item(func(o shape.Out) {
				o.Text("StreamARN", a.home.ARN(q.Stream))
				o.Time("StreamCreationTimestamp", q.StreamCreatedMs)
			})
		})
	}
}

// lastListed returns the last name of the previous page, or "".
func (a api) lastListed(r *awsapi.Request) (string, error) {
	if !r.Has("NextToken") {
		return "", nil
	}
	arn, err := a.broker.OpenPage(pageKind, r.Text("NextToken"))
	if err != nil {
		return "", err
	}
	ref, err := control.ParseARN(string(arn))
	if err != nil || ref.Realm != r.Caller.Realm {
		return "", awsapi.InvalidArgument("NextToken belongs to another account or region.")
	}
	return ref.Name, nil
}

// streamFilter compares creation times in seconds, because some SDKs drop the fraction.
func (a api) streamFilter(r *awsapi.Request) (func(*control.Queue) bool, error) {
	type source struct {
		name       string
		hasTime    bool
		createdSec int64
	}
	wanted := map[source]bool{}
	for _, f := range r.List("StreamFilter") {
		name, err := a.streamOf(r, f.Text("StreamARN"))
		if err != nil {
			return nil, err
		}
		wanted[source{name, f.Has("StreamCreationTimestamp"), f.Int("StreamCreationTimestamp", 0) / 1000}] = true
	}
	return func(q *control.Queue) bool {
		return len(wanted) == 0 || wanted[source{name: q.Stream}] || wanted[source{q.Stream, true, q.StreamCreatedMs / 1000}]
	}, nil
}
