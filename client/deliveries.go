package client

import (
	"context"
	"time"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// Bucket is where a delivery stream writes objects.
type Bucket struct {
	Name        string
	Prefix      string        // of names, with expressions as in Firehose
	ErrorPrefix string        // the same for failed records
	BufferMiB   int           // deliver when there is so much, 1 to 128
	BufferFor   time.Duration // or after so long, up to 15 minutes, in whole seconds
	Compression string        // UNCOMPRESSED, GZIP, ZIP, Snappy, HADOOP_SNAPPY or ZSTD
	Extension   string        // of names, instead of that of the compression
	TimeZone    string        // of times in names, "" is UTC
	KMSKey      string        // that the store encrypts objects with
}

// Delivery is a delivery stream.
type Delivery struct {
	Name   string
	Status Status
	Source string // the stream that its records come from, "" if they are put into it
	Bucket Bucket // if that is the destination
	// Destination is any, as DescribeDeliveryStream of Firehose tells of it: a JSON object.
	Destination string
	// Key is that which records that are put are encrypted with while they wait, "" for none. Only
	// DescribeDelivery tells it.
	Key     string
	Version int // of the bucket, from 1
	Created time.Time
	// Paused says why delivery is paused, and how to resume it. It is "" while delivery runs.
	Paused string
}

// DeliveryInfo is a delivery stream and how it does.
type DeliveryInfo struct {
	Delivery
	Shards []DeliveryShard
	Node   *DeliveryNode // that was asked; nil if it has no part in it
}

// DeliveryShard is how far a shard is delivered.
type DeliveryShard struct {
	ID         string
	Node       string // that delivers it, "" for none at the moment
	LagRecords uint64 // that are not delivered, at most
	Lag        time.Duration
	Finished   bool
}

// DeliveryNode is what a node has delivered since it started.
type DeliveryNode struct {
	Records, Bytes, Objects, Attempts uint64
	LastSuccess, LastFailure          time.Time
	LastError                         string
	Failed                            map[string]uint64 // records that were set aside, by the code of the error
	Failures                          []DeliveryFailure // the last ten of them, the oldest first
}

// DeliveryFailure is a record that was set aside.
type DeliveryFailure struct {
	At            time.Time
	Record        string // its sequence number, and its place in what a producer packed
	Code, Message string
	Data          []byte // its first 100 bytes
}

func (c *Client) deliveries() runnelv1.DeliveryServiceClient {
	return runnelv1.NewDeliveryServiceClient(c.routing.next().conn)
}

// CreateDelivery makes a delivery stream: of a stream's new records, or with source "" of
// those that are put into it.
func (c *Client) CreateDelivery(ctx context.Context, name, source string, to Bucket) error {
	return c.change(ctx, func(ctx context.Context) error {
		_, err := c.deliveries().CreateDelivery(ctx, &runnelv1.CreateDeliveryRequest{Name: name, Source: source, Bucket: bucketMessage(to)})
		return err
	})
}

// CreateDeliveryTo makes a delivery stream to any destination. It is a JSON object with the
// one member of CreateDeliveryStream of Firehose that has the configuration:
//
//	{"HttpEndpointDestinationConfiguration": {"EndpointConfiguration": {"Url": "https://example.com/in"}, "S3Configuration": {…}}}
func (c *Client) CreateDeliveryTo(ctx context.Context, name, source, destination string) error {
	return c.change(ctx, func(ctx context.Context) error {
		_, err := c.deliveries().CreateDelivery(ctx, &runnelv1.CreateDeliveryRequest{Name: name, Source: source, Destination: destination})
		return err
	})
}

// UpdateDeliveryTo changes the destination of that version to what a JSON object says, with
// the one member of UpdateDestination that has it. What it does not name stays.
func (c *Client) UpdateDeliveryTo(ctx context.Context, name string, version int, destination string) error {
	return c.change(ctx, func(ctx context.Context) error {
		_, err := c.deliveries().UpdateDelivery(ctx, &runnelv1.UpdateDeliveryRequest{Name: name, Version: count(version), Destination: destination})
		return err
	})
}

// UpdateDelivery replaces the bucket of that version. stream.CodeFenced says that there is
// a newer one.
func (c *Client) UpdateDelivery(ctx context.Context, name string, version int, to Bucket) error {
	return c.change(ctx, func(ctx context.Context) error {
		_, err := c.deliveries().UpdateDelivery(ctx, &runnelv1.UpdateDeliveryRequest{Name: name, Version: count(version), Bucket: bucketMessage(to)})
		return err
	})
}

// Deliveries lists all delivery streams by name.
func (c *Client) Deliveries(ctx context.Context) ([]Delivery, error) {
	var all []Delivery
	err := c.look(ctx, func(ctx context.Context) error {
		resp, err := c.deliveries().ListDeliveries(ctx, &runnelv1.ListDeliveriesRequest{})
		all = nil
		for _, d := range resp.GetDeliveries() {
			all = append(all, deliveryOf(d))
		}
		return err
	})
	return all, err
}

// DescribeDelivery tells what a delivery stream is and how it does.
func (c *Client) DescribeDelivery(ctx context.Context, name string) (DeliveryInfo, error) {
	var info DeliveryInfo
	err := c.look(ctx, func(ctx context.Context) error {
		resp, err := c.deliveries().DescribeDelivery(ctx, &runnelv1.DescribeDeliveryRequest{Name: name})
		info = DeliveryInfo{Delivery: deliveryOf(resp.GetDelivery())}
		for _, s := range resp.GetShards() {
			info.Shards = append(info.Shards, DeliveryShard{
				ID: s.GetShard(), Node: s.GetNode(), LagRecords: s.GetLagRecords(), Lag: time.Duration(s.GetLagMs()) * time.Millisecond, Finished: s.GetFinished(),
			})
		}
		if n := resp.GetNode(); n != nil {
			info.Node = &DeliveryNode{
				Records: n.GetRecords(), Bytes: n.GetBytes(), Objects: n.GetObjects(), Attempts: n.GetAttempts(),
				LastSuccess: timeOf(n.GetLastSuccessMs()), LastFailure: timeOf(n.GetLastFailureMs()), LastError: n.GetLastError(),
				Failed: n.GetFailed(),
			}
			for _, f := range n.GetFailures() {
				info.Node.Failures = append(info.Node.Failures, DeliveryFailure{
					At: timeOf(f.GetAtMs()), Record: f.GetRecord(), Code: f.GetCode(), Message: f.GetMessage(), Data: f.GetData(),
				})
			}
		}
		return err
	})
	return info, err
}

// DeleteDelivery deletes a delivery stream. What was put into it and is not delivered yet is
// lost.
func (c *Client) DeleteDelivery(ctx context.Context, name string) error {
	return c.change(ctx, func(ctx context.Context) error {
		_, err := c.deliveries().DeleteDelivery(ctx, &runnelv1.DeleteDeliveryRequest{Name: name})
		return err
	})
}

// PutDelivery stores up to 500 records that are to be delivered, one result for each.
func (c *Client) PutDelivery(ctx context.Context, name string, records [][]byte) ([]PutResult, error) {
	var results []PutResult
	err := c.change(ctx, func(ctx context.Context) error {
		resp, err := c.deliveries().PutDelivery(ctx, &runnelv1.PutDeliveryRequest{Name: name, Records: records})
		if err == nil && len(resp.GetResults()) != len(records) {
			return stream.Errorf(stream.CodeInternal, "the server answered %d records with %d results", len(records), len(resp.GetResults()))
		}
		results = nil
		for _, r := range resp.GetResults() {
			one := PutResult{Sequence: sequence(r.GetSequence())}
			if r.GetError() != nil {
				one.Err = wire.ToError(r.GetError())
			}
			results = append(results, one)
		}
		return err
	})
	return results, err
}

// FailedRecords says which records that were set aside are delivered again.
type FailedRecords struct {
	Kind   string    // why they were: processing-failed for example; "" for any reason
	Since  time.Time // when the first record of an object arrived, at least
	After  string    // the object before; "" at first
	DryRun bool      // count them, and leave them where they are
}

// RetriedObject is what came of an object of such records.
type RetriedObject struct {
	Name            string // "" if there are no more
	Records, Failed int
	Reason          string // of the last that failed
}

// longestRetry bounds one call of RetryDelivery: the destination may be slow.
const longestRetry = 15 * time.Minute

// RetryDelivery delivers the records of the next object that was set aside, and removes it.
// Those that fail stay set aside. It may be repeated at will.
func (c *Client) RetryDelivery(ctx context.Context, name string, which FailedRecords) (RetriedObject, error) {
	ctx, cancel := context.WithTimeout(ctx, longestRetry)
	defer cancel()
	req := &runnelv1.RetryDeliveryRequest{Name: name, Kind: which.Kind, After: which.After, DryRun: which.DryRun}
	if !which.Since.IsZero() {
		req.SinceMs = which.Since.UnixMilli()
	}
	var out RetriedObject
	err := c.unary(ctx, func(ctx context.Context) error {
		resp, err := c.deliveries().RetryDelivery(ctx, req)
		out = RetriedObject{Name: resp.GetObject(), Records: int(resp.GetRecords()), Failed: int(resp.GetFailed()), Reason: resp.GetReason()}
		return err
	}, wire.FromStatus)
	return out, err
}

func bucketMessage(b Bucket) *runnelv1.Bucket {
	return &runnelv1.Bucket{
		Name: b.Name, Prefix: b.Prefix, ErrorPrefix: b.ErrorPrefix, BufferMib: count(b.BufferMiB), BufferSeconds: count(int(b.BufferFor / time.Second)),
		Compression: b.Compression, Extension: b.Extension, TimeZone: b.TimeZone, KmsKey: b.KMSKey,
	}
}

func deliveryOf(m *runnelv1.Delivery) Delivery {
	b := m.GetBucket()
	return Delivery{
		Name: m.GetName(), Status: Status(m.GetStatus()), Source: m.GetSource(), Version: int(m.GetVersion()), Created: timeOf(m.GetCreatedMs()), Destination: m.GetDestination(), Key: m.GetKey(),
		Paused: m.GetPaused(),
		Bucket: Bucket{
			Name: b.GetName(), Prefix: b.GetPrefix(), ErrorPrefix: b.GetErrorPrefix(), BufferMiB: int(b.GetBufferMib()),
			BufferFor: time.Duration(b.GetBufferSeconds()) * time.Second, Compression: b.GetCompression(), Extension: b.GetExtension(),
			TimeZone: b.GetTimeZone(), KMSKey: b.GetKmsKey(),
		},
	}
}
