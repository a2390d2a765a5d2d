package kinesis

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/stream"
)

// streamsPage is the kind of ListStreams' page tokens. They hold the last full name.
const streamsPage = "ListStreams"

func (s service) listStreams() awsapi.Operation {
	return awsapi.Operation{
		Name: "ListStreams",
		Doc:  "Lists the streams of the account and region, sorted by name.",
		Input: shapes.Structure("ListStreamsInput",
			shapes.Optional("Limit", pageLimit, "streams per page; 100 by default, and larger values are reduced to 100"),
			shapes.Optional("ExclusiveStartStreamName", streamName, "start after this name"),
			shapes.Optional("NextToken", nextToken, "the token from the previous page; takes precedence over ExclusiveStartStreamName"),
		),
		Errors:   []string{awsapi.CodeLimitExceeded, awsapi.CodeExpiredNextToken, awsapi.CodeInvalidArgument},
		Resource: awsapi.WholeAccount,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			realm := r.Caller.Realm
			after, err := s.streamsAfter(realm, r)
			if err != nil {
				return nil, err
			}
			infos, more, err := s.broker.ListStreams(ctx, realm, after, int(min(r.Int("Limit", maxDescribed), maxDescribed)))
			if err != nil {
				return nil, err
			}
			token := ""
			if more && len(infos) > 0 {
				token = s.broker.SealPage(streamsPage, []byte(infos[len(infos)-1].Name))
			}
			return func(o shape.Out) {
				o.Bool("HasMoreStreams", more)
				shapes.WriteText(o, "NextToken", token)
				o.List("StreamNames", func(o shape.Out) {
					for i := range infos {
						o.Encoder.Text(s.plain(infos[i].Name))
					}
				})
				shapes.WriteList(o, "StreamSummaries", infos, func(o shape.Out, info broker.StreamInfo) { s.listed(o, &info) })
			}, nil
		},
	}
}

// streamsAfter is the full name after which to begin, "" for the first stream.
func (s service) streamsAfter(realm stream.Realm, r *awsapi.Request) (string, error) {
	if !r.Has("NextToken") && r.Has("ExclusiveStartStreamName") {
		return s.home.Full(realm, r.Text("ExclusiveStartStreamName")), nil
	}
	return s.resumeAfter(r, streamsPage, realm)
}

func (s service) listed(o shape.Out, info *broker.StreamInfo) {
	o.Text("StreamName", s.plain(info.Name))
	o.Text("StreamARN", info.ARN)
	o.Text("StreamStatus", string(info.Status))
	o.Struct("StreamModeDetails", func(o shape.Out) { o.Text("StreamMode", info.Mode) })
	o.Time("StreamCreationTimestamp", info.CreatedMs)
}

// resumeAfter returns the full name that a request's NextToken holds, or "" if it has no token.
func (s service) resumeAfter(r *awsapi.Request, kind string, realm stream.Realm) (string, error) {
	if !r.Has("NextToken") {
		return "", nil
	}
	payload, err := s.broker.OpenPage(kind, r.Text("NextToken"))
	if err != nil {
		return "", err
	}
	if of, _ := s.home.Split(string(payload)); of != realm {
		return "", awsapi.InvalidArgument("NextToken belongs to another account or region.")
	}
	return string(payload), nil
}
