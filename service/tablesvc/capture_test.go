package tablesvc_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/service/tablesvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

const describeDestination = "DescribeKinesisStreamingDestination"

// startCapture returns a node whose table "things" sends its changes to the stream "changes".
func startCapture(t *testing.T, change ...func(*node.Config)) (*testNode, *client.Client) {
	n := startNode(t, change...)
	streams := n.Client(t)
	n.do("CreateTable", newTable("things", "id:S"))
	n.fails("EnableKinesisStreamingDestination", destination("things", "changes"), "ResourceNotFound")
	testcluster.Create(t, streams, "changes", 1)
	n.do("EnableKinesisStreamingDestination", destination("things", "changes"))
	return n, streams
}

func TestOnlyRealChangesAreCaptured(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n, streams := startCapture(t)
		put, remove := on("things", "Item", itemOf("id", "a")), on("things", "Key", itemOf("id", "a"))
		n.do("PutItem", put)
		n.do("PutItem", put)
		n.fails("UpdateItem", increment("things", "a", "ConditionExpression", "n = :one"), "ConditionalCheckFailed")
		n.do("TransactWriteItems", obj{"TransactItems": []obj{{"Update": increment("things", "a")}}})
		n.do("DeleteItem", remove)
		n.do("DeleteItem", remove)
		n.do("DisableKinesisStreamingDestination", destination("things", "changes"))
		n.do(describeDestination, on("things"), `"DISABLED"`)
		n.do("UpdateItem", increment("things", "unseen"))
		n.do("EnableKinesisStreamingDestination", destination("things", "changes"))
		n.do("UpdateKinesisStreamingDestination", destination("things", "changes",
			"UpdateKinesisStreamingConfiguration", obj{"ApproximateCreationDateTimePrecision": "MICROSECOND"}))
		n.do("PutItem", put)

		changes := awaitChanges(t, streams, "changes", 4)
		checkChains(t, changes)
		var names []string
		for _, ch := range changes {
			names = append(names, ch.EventName)
		}
		if fmt.Sprint(names) != "[INSERT MODIFY REMOVE INSERT]" || !strings.Contains(changes[3].data, "MICROSECOND") {
			t.Errorf("got %+v", changes)
		}
	})
}

func TestChangeTimesIncreaseAcrossDeletionsAndClocks(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n, streams := startCapture(t)
		slow := n.frontend()
		slow.skew.Store(int64(-time.Minute))
		const rounds = 20
		var g errgroup.Group
		for id := range 3 {
			g.Go(func() (err error) {
				for i := 0; i < rounds && err == nil; i++ {
					if _, err = slow.served("UpdateItem", increment("things", fmt.Sprint(id))); err == nil {
						_, err = n.served("DeleteItem", on("things", "Key", itemOf("id", fmt.Sprint(id))))
					}
				}
				return err
			})
		}
		check(t, g.Wait())
		checkChains(t, awaitChanges(t, streams, "changes", 3*2*rounds))
	})
}

func deleteChanges(t *testing.T, streams *client.Client) {
	check(t, streams.DeleteStream(t.Context(), "changes"))
	testenv.EventuallyNoError(t, "the stream is deleted", func() error {
		if _, err := streams.DescribeStream(t.Context(), "changes"); stream.CodeOf(err) != stream.CodeNotFound {
			return fmt.Errorf("the stream is not gone: %w", err)
		}
		return nil
	})
}

func TestChangesWaitForADeletedStream(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n, streams := startCapture(t)
		n.do("CreateTable", newTable("sibling", "id:S"))
		n.do("EnableKinesisStreamingDestination", destination("sibling", "changes"))
		deleteChanges(t, streams)
		n.do("UpdateItem", increment("things", "a"))
		n.do("DeleteTable", on("sibling")) // must not discard the records in the outbox that they share
		n.do(describeDestination, on("things"), "does not exist", "waiting: 1")
		n.awaitMetric(`runnel_table_destination_failing{stream="changes",table="things"} 1`)
		n.awaitMetric(`runnel_table_destination_backlog_records{stream="changes",table="things"} 1`)

		testcluster.Create(t, streams, "changes", 1)
		checkChains(t, awaitChanges(t, streams, "changes", 1))
		n.do(describeDestination, on("things"), "recreated")
	})
}

func TestChangesAreDiscardedWhenDestinationAndStreamAreGone(t *testing.T) {
	t.Parallel()
	for operation, input := range map[string]obj{"DeleteTable": on("things"), "DisableKinesisStreamingDestination": destination("things", "changes")} {
		t.Run(operation, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				n, streams := startCapture(t)
				deleteChanges(t, streams)
				n.do("UpdateItem", increment("things", "old"))
				n.do(operation, input)

				testcluster.Create(t, streams, "changes", 1)
				n.do("CreateTable", newTable("successor", "id:S"))
				n.do("EnableKinesisStreamingDestination", destination("successor", "changes"))
				n.do("UpdateItem", increment("successor", "new"))
				if first := awaitChanges(t, streams, "changes", 1)[0]; first.DynamoDB.Keys.text("id") != "new" {
					t.Errorf("the new stream begins with %s", first.data)
				}
			})
		})
	}
}

func TestBackgroundWorkDiscardsChangesThatDeleteTableLeft(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n, streams := startCapture(t)
		deleteChanges(t, streams)
		n.do("UpdateItem", increment("things", "a"))
		n.frontend(func(cfg *store.Config) {
			cfg.DescribeStream = func(context.Context, string) (stream.StreamInfo, error) {
				return stream.StreamInfo{}, stream.Errorf(stream.CodeUnavailable, "no leader")
			}
		}).do("DeleteTable", on("things"))
		n.awaitNoRows("o")
		if backlog, err := n.KV().Backlog(t.Context(), "tables/home", "changes"); err != nil || backlog.Events != 0 {
			t.Errorf("the outbox has %+v, %v", backlog, err)
		}
	})
}

func TestAThrottledStreamGetsEveryChange(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n, streams := startCapture(t, func(cfg *node.Config) { cfg.Broker.Quotas = true })
		const items = 6 // 1.8 MB, and the shard takes 1 MiB a second
		n.fill("things", items, func(i int) item { return itemOf("id", fmt.Sprint(i), "text", strings.Repeat("x", 300_000)) })
		checkChains(t, awaitChanges(t, streams, "changes", items))
	})
}

func TestAChangeThatExceedsARecordIsReported(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n, _ := startCapture(t)
		n.do("PutItem", on("things", "Item", item{"id": {"S": "a"}, "blob": zeros(400_000)}))
		n.do("UpdateItem", increment("things", "a")) // two images, each in base64 twice
		n.do(describeDestination, on("things"), "exceeded 1 MiB: 1")
		n.awaitMetric("runnel_table_changes_skipped_total 1")
	})
}

func TestTimeToLive(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n, streams := startCapture(t)
		const expiring = 250 // more than one transaction deletes
		now := int(time.Now().Unix())
		n.fill("things", expiring-1, func(i int) item { return itemOf("id", fmt.Sprint(i), "until", now-1-i) })
		kept := []item{
			itemOf("id", "never"), itemOf("id", "text", "until", fmt.Sprint(now-1)), itemOf("id", "ancient", "until", 3600),
			itemOf("id", "milliseconds", "until", now*1000), itemOf("id", "extended", "until", now+3600),
		}
		n.fill("things", len(kept), func(i int) item { return kept[i] })
		n.do("UpdateTimeToLive", on("things", "TimeToLiveSpecification", obj{"Enabled": true, "AttributeName": "until"}))
		n.await("DescribeTimeToLive", on("things"), `"ENABLED"`)
		n.do("PutItem", on("things", "Item", itemOf("id", "extended", "until", now+3*3600)))
		n.do("PutItem", on("things", "Item", itemOf("id", "soon", "until", now+3601)))

		later := n.frontend() // it expires items at the same time as the node
		later.skew.Store(int64(2 * time.Hour))
		later.runBackgroundWork()
		changes := awaitChanges(t, streams, "changes", 2*expiring+len(kept)+1)
		left := checkChains(t, changes)
		for _, it := range kept {
			if left[it.text("id")] == nil {
				t.Errorf("%v was deleted", it)
			}
		}
		for _, ch := range changes {
			if (ch.EventName == "REMOVE") != (ch.UserIdentity["type"] == "Service") {
				t.Fatalf("wrong identity: %s", ch.data)
			}
		}
		n.do("Scan", on("things"), fmt.Sprintf(`"Count":%d,`, len(kept)))
		n.do("UpdateTimeToLive", on("things", "TimeToLiveSpecification", obj{"Enabled": false, "AttributeName": "until"}))
		n.do("DescribeTimeToLive", on("things"), `"DISABLED"`)
	})
}
