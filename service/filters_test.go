package service_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/stream"
)

func TestFiltersNeedTheirOwnRightsAndAreAudited(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n, ctx := startNode(t, auth.Strict), t.Context()
		user := func(statement string) *client.Client {
			key := n.key(client.KeySpec{Policies: []string{`{"Statement": [{"Effect": "Allow", ` + statement + `}]}`}})
			return n.Client(t, client.WithKey(key.AccessKeyID, key.SecretAccessKey, ""))
		}
		kinesis := user(`"Action": "kinesis:*", "Resource": "*"`)
		owner := user(`"Action": "runnel:SetConsumerFilter", "Resource": "arn:aws:kinesis:*:*:stream/s/consumer/mine:*"`)
		admin := user(`"Action": "runnel:SetGroupFilter", "Resource": "arn:aws:kinesis:*:*:stream/s"`)
		testcluster.Create(t, kinesis, "s", 1)
		for _, name := range []string{"mine", "theirs"} {
			_, err := n.Broker().RegisterConsumer(ctx, "s", name, nil)
			must(t, err)
		}
		must(t, n.Broker().CreateConsumerGroup(ctx, "s", "g", stream.From{Kind: stream.Latest}))

		const pattern = `{"data": {"n": [1]}}`
		_, listErr := owner.ListFilters(ctx, "s")
		for i, err := range []error{
			kinesis.SetConsumerFilter(ctx, "s", "mine", pattern), kinesis.SetGroupFilter(ctx, "s", "g", pattern),
			owner.SetConsumerFilter(ctx, "s", "theirs", pattern), owner.SetConsumerFilter(ctx, "s", "missing", ""), listErr,
		} {
			if err == nil || stream.CodeOf(err) != stream.CodeAccessDenied {
				t.Errorf("call %d: got %v", i, err)
			}
		}
		must(t, owner.SetConsumerFilter(ctx, "s", "mine", pattern))
		must(t, admin.SetGroupFilter(ctx, "s", "g", pattern))
		const logged = ` filter={\"data\":{\"n\":[1]}}","outcome":"ok"`
		for _, line := range []string{n.Broker().ConsumerARN("s", "mine") + logged, "stream/s group=g" + logged} {
			if !strings.Contains(n.audit.String(), line) {
				t.Errorf("the audit log lacks %s:\n%s", line, n.audit.String())
			}
		}

		_, err := kinesis.PutMany(ctx, "s", []client.Record{{PartitionKey: "k", Data: []byte("text")}, {PartitionKey: "k", Data: []byte(`{"n":1}`)}})
		must(t, err)
		sub, err := kinesis.Subscribe(ctx, "s", stream.ShardName(0), client.Horizon(), client.AsConsumer("mine"))
		must(t, err)
		defer sub.Close()
		_, err = sub.Next(ctx)
		must(t, err)
		for _, verdict := range []string{"matched", "not_json"} {
			n.expect(n.request("GET", n.admin+"/metrics", ""), http.StatusOK, "runnel_filter_"+verdict+`_records_total{consumer="mine",stream="s"} 1`+"\n")
		}
	})
}
