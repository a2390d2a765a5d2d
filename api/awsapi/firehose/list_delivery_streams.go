package firehose

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/broker"
)

func (s service) list() awsapi.Operation {
	return awsapi.Operation{
		Name: "ListDeliveryStreams",
		Doc:  "Lists the names of delivery streams in alphabetical order.",
		Input: shapes.Structure("ListDeliveryStreamsInput",
			shapes.Optional("Limit", shapes.Integer(1, 10_000), "page size, 10 by default"),
			shapes.Optional("DeliveryStreamType", deliveryType, "list only delivery streams of this type"),
			shapes.Optional("ExclusiveStartDeliveryStreamName", deliveryName, "start after this name"),
		),
		Resource: awsapi.WholeAccount,
		Errors:   []string{awsapi.CodeValidation, awsapi.CodeLimitExceeded},
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			after := ""
			if r.Has("ExclusiveStartDeliveryStreamName") {
				after = s.home.Full(r.Caller.Realm, r.Text("ExclusiveStartDeliveryStreamName"))
			}
			all, err := s.broker.ListDeliveries(ctx, r.Caller.Realm, after)
			if err != nil {
				return nil, err
			}
			kind := r.Text("DeliveryStreamType")
			page, more := shapes.Page(all, r.Int("Limit", 10), func(d broker.Delivery) bool { return kind == "" || kind == typeOf(&d) })
			names := make([]string, len(page))
			for i := range page {
				_, names[i] = s.home.Split(page[i].Name)
			}
			return func(o shape.Out) {
				o.Texts("DeliveryStreamNames", names...)
				o.Bool("HasMoreDeliveryStreams", more)
			}, nil
		},
	}
}
