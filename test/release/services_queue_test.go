//go:build release

package release

import (
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// queue names a queue and its stream.
func (d *dataset) queue() string { return d.Name + "-queue" }

// createQueue creates a queue whose records stay in flight for longer than a test runs, and become
// dead letters after three receives.
func (d *dataset) createQueue(s *session) {
	s.settled(d.queue(), s.CreateStream(s.ctx, d.queue(), client.StreamSpec{Mode: client.OnDemand}))
	s.putLines(d.queue(), roundLines("before the starting position", 0))
	_, err := s.Queues().CreateQueue(s.ctx, &runnelv1.CreateQueueRequest{
		Name: d.queue(), Stream: d.queue(), Tags: map[string]string{"team": "billing"},
		Settings: &runnelv1.QueueSettings{VisibilityTimeoutSeconds: new(uint32(43_200)), MaxReceiveCount: new(uint32(3))},
	})
	check(s.t, err)
}

// writeQueue drains the queue, and then leaves three records in each state.
func (d *dataset) writeQueue(s *session) {
	live, dead := receiver{s, d.queue(), false}, receiver{s, d.queue(), true}
	if previous := d.Round - 1; previous > 0 {
		live.acknowledge(live.expect(received("returned", previous, 2), received("new", previous, 1)))
		live.giveBack(d.InFlight)
		live.acknowledge(live.expect(received("in flight", previous, 2)))
		dead.acknowledge(dead.expect(received("dead", previous, 3)))
	}
	putAndReceive := func(kind string) []string {
		s.putLines(d.queue(), roundLines(kind, d.Round))
		return live.expect(received(kind, d.Round, 1))
	}
	// Acknowledged records follow unfinished ones, so that one position per shard cannot describe the state.
	d.InFlight = putAndReceive("in flight")
	live.giveBack(putAndReceive("dead"))
	live.giveBack(live.expect(received("dead", d.Round, 2)))
	live.giveBack(live.expect(received("dead", d.Round, 3)))
	live.acknowledge(putAndReceive("acknowledged"))
	live.giveBack(putAndReceive("returned"))
	s.putLines(d.queue(), roundLines("new", d.Round))
}

func (d *dataset) observeQueue(s *session, seen document) {
	want := fmt.Sprintf("3 in flight, 3 dead, %d acknowledged", 3+12*(d.Round-1))
	// A record becomes a dead letter shortly after its last timeout has ended.
	testenv.EventuallyNoError(s.t, d.queue()+" has "+want, func() error {
		stats, err := s.Queues().GetQueueStats(s.ctx, &runnelv1.GetQueueStatsRequest{Queue: d.queue()})
		check(s.t, err)
		if got := fmt.Sprintf("%d in flight, %d dead, %d acknowledged", stats.GetInFlight(), stats.GetDeadLetters(), stats.GetAcknowledged()); got != want {
			return fmt.Errorf("it has %s", got)
		}
		seen.add(s.t, "totals of "+d.queue(), []uint64{stats.GetReceived(), stats.GetRedelivered(), stats.GetDeadLettered(), stats.GetDiscarded()})
		return nil
	})
	seen.addAWS(s, "kinesis:DescribeQueue", `{"QueueARN": %q}`, arn("kinesis", "queue/"+d.queue()))
	seen.addAWS(s, "kinesis:ListTagsForResource", `{"ResourceARN": %q}`, arn("kinesis", "queue/"+d.queue()))
}

// receiver receives and settles either the live records of a queue or its dead letters.
type receiver struct {
	*session
	queue       string
	deadLetters bool
}

// received describes the deliveries of a round's records of one kind.
func received(kind string, round, count int) (lines []string) {
	for _, line := range roundLines(kind, round) {
		lines = append(lines, fmt.Sprintf("%s, receive %d", line, count))
	}
	return lines
}

// expect receives the given deliveries and returns their handles. Any other delivery fails the test.
func (r receiver) expect(deliveries ...[]string) (handles []string) {
	r.t.Helper()
	want := slices.Concat(deliveries...)
	var got []string
	testenv.EventuallyNoError(r.t, r.queue+" delivers", func() error {
		resp, err := r.Queues().ReceiveQueueRecords(r.ctx, &runnelv1.ReceiveQueueRecordsRequest{Queue: r.queue, WaitMs: 1000, DeadLetters: r.deadLetters})
		check(r.t, err)
		for _, record := range resp.GetRecords() {
			got = append(got, fmt.Sprintf("%s, receive %d", record.GetData(), record.GetReceiveCount()))
			handles = append(handles, record.GetReceiptHandle())
		}
		if len(got) < len(want) {
			return sameLines("deliveries", got, want)
		}
		return nil
	})
	check(r.t, sameLines("deliveries of "+r.queue, got, want))
	return handles
}

func (r receiver) acknowledge(handles []string) {
	r.t.Helper()
	r.settle(runnelv1.QueueSettlement_ACTION_ACKNOWLEDGE, handles)
}

// giveBack ends the visibility timeout of records.
func (r receiver) giveBack(handles []string) {
	r.t.Helper()
	r.settle(runnelv1.QueueSettlement_ACTION_SET_VISIBILITY, handles)
}

func (r receiver) settle(action runnelv1.QueueSettlement_Action, handles []string) {
	r.t.Helper()
	resp, err := r.Queues().SettleQueueRecords(r.ctx, &runnelv1.SettleQueueRecordsRequest{
		Queue: r.queue, Settlement: &runnelv1.QueueSettlement{Action: action, ReceiptHandles: handles, DeadLetters: r.deadLetters},
	})
	check(r.t, err)
	if failures := resp.GetFailures(); len(failures) > 0 {
		r.t.Fatalf("%v in %s: %v", action, r.queue, failures)
	}
}
