package kinesis

import (
	"context"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/broker"
)

// consumersPage is the kind of ListStreamConsumers' page tokens. They hold the full name of the
// stream, a space, and the consumer that was listed last.
const consumersPage = "ListStreamConsumers"

func (s service) listConsumers() awsapi.Operation {
	return awsapi.Operation{
		Name: "ListStreamConsumers",
		Doc:  "Lists the consumers of a stream, sorted by name.",
		Input: shapes.Structure("ListStreamConsumersInput",
			shapes.Required("StreamARN", streamARN, "the stream"),
			shapes.Optional("NextToken", nextToken, "the token from the previous page"),
			shapes.Optional("MaxResults", pageLimit, "consumers per page; 100 by default, and larger values are reduced to 100"),
			shapes.Optional("StreamCreationTimestamp", timestamp, "distinguishes streams that have had the same name"),
			shapes.Optional("StreamId", streamID, "reserved, ignored"),
		),
		Errors: []string{
			awsapi.CodeResourceNotFound, awsapi.CodeInvalidArgument, awsapi.CodeLimitExceeded,
			awsapi.CodeExpiredNextToken, awsapi.CodeResourceInUse,
		},
		Resource: s.aboutStreamARN,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			name, after, err := s.consumersAfter(ctx, r)
			if err != nil {
				return nil, err
			}
			list, more, err := s.broker.ListConsumers(ctx, name, after, int(min(r.Int("MaxResults", maxDescribed), maxDescribed)))
			if err != nil {
				return nil, err
			}
			token := ""
			if more && len(list) > 0 {
				token = s.broker.SealPage(consumersPage, []byte(name+" "+list[len(list)-1].Name))
			}
			return func(o shape.Out) {
				shapes.WriteList(o, "Consumers", list, func(o shape.Out, c broker.ConsumerInfo) { consumerMembers(o, &c) })
				shapes.WriteText(o, "NextToken", token)
			}, nil
		},
	}
}

// consumersAfter is the stream and the consumer after which to begin.
func (s service) consumersAfter(ctx context.Context, r *awsapi.Request) (name, after string, err error) {
	if name, err = s.streamByARN(r); err != nil {
		return "", "", err
	}
	if !r.Has("NextToken") {
		return name, "", s.checkCreation(ctx, name, r)
	}
	if r.Has("StreamCreationTimestamp") {
		return "", "", awsapi.InvalidArgument("NextToken and StreamCreationTimestamp cannot be provided together.")
	}
	payload, err := s.broker.OpenPage(consumersPage, r.Text("NextToken"))
	if err != nil {
		return "", "", err
	}
	of, after, _ := strings.Cut(string(payload), " ")
	if of != name {
		return "", "", awsapi.InvalidArgument("NextToken belongs to a different stream than StreamARN.")
	}
	return name, after, nil
}
