package firehose

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
)

func (s service) list() awsapi.Operation {
	return awsapi.Operation{
		Name: "ListDeliveryStreams",
		Doc:  "Lists the names of delivery streams in alphabetical order.",
		Input: input("ListDeliveryStreamsInput",
			optional("Limit", integer("ListDeliveryStreamsInputLimit", 1, 10_000), "page size, 10 by default"),
			optional("DeliveryStreamType", deliveryType, "list only delivery streams of this type"),
			optional("ExclusiveStartDeliveryStreamName", deliveryName, "start after this name"),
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
			var names []string
			for i := range all {
				if kind := r.Text("DeliveryStreamType"); kind == "" || kind == typeOf(&all[i]) {
					_, name := s.home.Split(all[i].Name)
					names = append(names, name)
				}
			}
			shown := names[:min(len(names), int(r.Int("Limit", 10)))]
			return func(o shape.Out) {
				o.Texts("DeliveryStreamNames", shown...)
				o.Bool("HasMoreDeliveryStreams", len(shown) < len(names))
			}, nil
		},
	}
}
