package nodetest

import (
	"fmt"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

func TestStandbyFollowsFilters(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.consumerSite(1), w.consumerSite(1)
		a.createOrders()
		w.check(errOf(a.broker().RegisterConsumer(w.ctx, "orders", "app", nil)))
		w.check(a.broker().CreateConsumerGroup(w.ctx, "orders", "app", stream.From{Kind: stream.Latest}))
		a.putLines("line")
		const last = `{"partitionKey":["3"]}`
		for i, pattern := range []string{`{"partitionKey":["1"]}`, `{"partitionKey":["2"]}`, "", last} {
			w.check(a.client.SetConsumerFilter(w.ctx, "orders", "app", pattern))
			w.check(a.client.SetGroupFilter(w.ctx, "orders", "app", pattern))
			if i == 0 {
				b.mirror("standby", a.site, "orders")
			}
			w.await("the standby has the filters", func() error {
				filters, _ := b.client.ListFilters(w.ctx, "orders")
				group, err := b.client.DescribeGroup(w.ctx, "orders", "app")
				if len(filters.Consumers) != 1 || filters.Consumers[0].Pattern != pattern || group.Filter != pattern {
					return fmt.Errorf("got %+v and %q, %v", filters, group.Filter, err)
				}
				return err
			})
		}
		b.promote("standby", false)
		w.wantError(errOf(b.client.Heartbeat(w.ctx, "orders", client.Heartbeat{Group: "app", Member: "m"})), stream.CodeInvalidArgument, last)
		f, err := b.client.Follow(w.ctx, "orders", client.Horizon(), client.AsConsumer("app"))
		w.check(err)
		defer f.Close()
		batch, err := f.Next(w.ctx)
		w.check(err)
		for r := range batch.Records() {
			if string(r.Data) != "line3\n" {
				t.Errorf("the consumer got %q", r.Data)
			}
		}
	})
}
