package queue

import (
	"context"
	"math"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lib/retry"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// Queue refers to a queue by name. It holds no resources and is safe for concurrent use. If the queue
// is deleted and created again, later calls use the new queue, which rejects the old receipt handles.
type Queue struct{ source }

// New returns the queue with a name, an ACCOUNT/REGION/NAME or an ARN. It does not check that the
// queue exists.
func New(c *client.Client, name string) *Queue { return &Queue{source{api: c.Queues(), name: name}} }

// Settings are the attributes of a queue that can change. A nil field keeps the current value, or
// selects the default for a new queue.
type Settings struct {
	// Visibility is how long a received record stays hidden from other receivers: at most 12 hours,
	// rounded up to seconds. The default is 30 s.
	Visibility *time.Duration
	// MaxReceives is the number of unacknowledged receives that make a record a dead letter: 1 to
	// 1,000, or 0 to redeliver until the stream's retention ends. The default is 6.
	MaxReceives *int
}

func (s Settings) message() (m *runnelv1.QueueSettings, err error) {
	m = &runnelv1.QueueSettings{}
	if n := s.MaxReceives; n != nil {
		if *n < 0 || *n > math.MaxInt32 {
			return nil, invalid("the maximum receive count %d is out of range", *n)
		}
		m.MaxReceiveCount = new(uint32(*n))
	}
	m.VisibilityTimeoutSeconds, err = visibilitySeconds(s.Visibility)
	return m, err
}

// Spec describes a queue to create.
type Spec struct {
	Stream string // name or ARN of an on-demand stream
	// From is client.Latest, client.Horizon or client.AtTime. If it is nil, the queue delivers only
	// records that arrive after its creation.
	From     *client.From
	Settings Settings
	Tags     map[string]string
}

// Info describes a queue.
type Info struct {
	Name        string
	ARN         string
	StreamARN   string
	Status      client.Status
	Created     time.Time
	Start       time.Time // approximately where in the stream delivery began
	Visibility  time.Duration
	MaxReceives int // 0 if records never become dead letters
}

func infoOf(m *runnelv1.Queue) Info {
	if m == nil {
		return Info{}
	}
	return Info{
		Name: m.GetName(), ARN: m.GetArn(), StreamARN: m.GetStreamArn(), Status: client.Status(m.GetStatus()),
		Created: time.UnixMilli(m.GetCreatedMs()), Start: time.UnixMilli(m.GetFrom().GetTimestampMs()),
		Visibility: time.Duration(m.GetVisibilityTimeoutSeconds()) * time.Second, MaxReceives: int(m.GetMaxReceiveCount()),
	}
}

// Create creates a queue in the account and region of its stream, and waits until it delivers
// records. If the name is taken, it fails with stream.CodeInUse.
func Create(ctx context.Context, c *client.Client, name string, spec Spec) (_ *Queue, err error) {
	req := &runnelv1.CreateQueueRequest{Name: name, Stream: spec.Stream, Tags: spec.Tags}
	if req.Settings, err = spec.Settings.message(); err != nil {
		return nil, err
	}
	if req.From, err = fromMessage(spec.From); err != nil {
		return nil, err
	}
	resp, err := c.Queues().CreateQueue(ctx, req)
	if err != nil {
		return nil, err
	}
	info := infoOf(resp.GetQueue())
	q := New(c, info.ARN)
	for info.Status == client.StatusCreating {
		retry.Sleep(ctx, 100*time.Millisecond)
		if info, err = q.Describe(ctx); err != nil {
			return nil, err
		}
	}
	return q, nil
}

func fromMessage(from *client.From) (*runnelv1.From, error) {
	if from == nil || *from == client.Latest() {
		return &runnelv1.From{Kind: runnelv1.From_KIND_LATEST}, nil
	}
	if *from == client.Horizon() {
		return &runnelv1.From{Kind: runnelv1.From_KIND_TRIM_HORIZON}, nil
	}
	if t, ok := from.Time(); ok {
		return &runnelv1.From{Kind: runnelv1.From_KIND_AT_TIMESTAMP, TimestampMs: t.UnixMilli()}, nil
	}
	return nil, invalid("a queue must start at the latest record, the trim horizon or a time, not at a sequence number")
}

// Filter restricts the result of List.
type Filter struct {
	Region string // "" means the region of Stream, or else the cluster's
	Stream string // name or ARN; "" for all streams
}

// List returns the queues of the caller's account in one region, ordered by name.
func List(ctx context.Context, c *client.Client, f Filter) ([]Info, error) {
	resp, err := c.Queues().ListQueues(ctx, &runnelv1.ListQueuesRequest{Region: f.Region, Stream: f.Stream})
	var infos []Info
	for _, m := range resp.GetQueues() {
		infos = append(infos, infoOf(m))
	}
	return infos, err
}

// Describe returns the queue's definition.
func (q *Queue) Describe(ctx context.Context) (Info, error) {
	resp, err := q.api.DescribeQueue(ctx, &runnelv1.DescribeQueueRequest{Queue: q.name})
	return infoOf(resp.GetQueue()), err
}

// Update changes the queue's settings. Records in flight keep their visibility timeout.
func (q *Queue) Update(ctx context.Context, s Settings) (Info, error) {
	settings, err := s.message()
	if err != nil {
		return Info{}, err
	}
	resp, err := q.api.UpdateQueue(ctx, &runnelv1.UpdateQueueRequest{Queue: q.name, Settings: settings})
	return infoOf(resp.GetQueue()), err
}

// Delete deletes the queue and its dead letters. The stream keeps its records.
func (q *Queue) Delete(ctx context.Context) error {
	_, err := q.api.DeleteQueue(ctx, &runnelv1.DeleteQueueRequest{Queue: q.name})
	return err
}

// Stats counts a queue's records.
type Stats struct {
	Backlog     uint64 `json:"backlog"` // can be received now; it may be an overestimate
	InFlight    uint64 `json:"inFlight"`
	DeadLetters uint64 `json:"deadLetters"`
	OldestAgeMs int64  `json:"oldestAgeMs"`       // of the records that were never received
	Problem     string `json:"problem,omitempty"` // why a shard cannot be read

	// Totals since the queue was created.
	Received     uint64 `json:"received"` // includes Redelivered
	Redelivered  uint64 `json:"redelivered"`
	Acknowledged uint64 `json:"acknowledged"`
	DeadLettered uint64 `json:"deadLettered"`
	Restored     uint64 `json:"restored"`
	Discarded    uint64 `json:"discarded"` // acknowledged dead letters
	Expired      uint64 `json:"expired"`   // received, then removed by retention without an acknowledgement
}

// Stats returns the queue's current counts.
func (q *Queue) Stats(ctx context.Context) (Stats, error) {
	m, err := q.api.GetQueueStats(ctx, &runnelv1.GetQueueStatsRequest{Queue: q.name})
	return Stats{
		Backlog: m.GetBacklog(), InFlight: m.GetInFlight(), DeadLetters: m.GetDeadLetters(), OldestAgeMs: m.GetOldestAgeMs(),
		Problem: m.GetProblem(), Received: m.GetReceived(), Redelivered: m.GetRedelivered(), Acknowledged: m.GetAcknowledged(),
		DeadLettered: m.GetDeadLettered(), Restored: m.GetRestored(), Discarded: m.GetDiscarded(), Expired: m.GetExpired(),
	}, err
}

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeValidation, format, args...)
}
