package client

import (
	"context"
	"time"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// Bucket configures a delivery stream's object storage destination.
type Bucket struct {
	Name        string
	Prefix      string        // object name prefix; supports Firehose prefix expressions
	ErrorPrefix string        // the same, for the error output
	BufferMiB   int           // buffer size that triggers a write, 1 to 128
	BufferFor   time.Duration // buffer age that triggers a write, in whole seconds up to 15 minutes
	Compression string        // UNCOMPRESSED, GZIP, ZIP, Snappy, HADOOP_SNAPPY or ZSTD
	Extension   string        // file extension; overrides the one implied by Compression
	TimeZone    string        // time zone of timestamps in object names; "" means UTC
	KMSKey      string        // key for server-side encryption by the object store
}

// Delivery describes a delivery stream.
type Delivery struct {
	Name   string
	Status Status
	Source string // source stream, or "" for direct put
	Bucket Bucket // set if the destination is a bucket
	// Destination is the configuration of any type of destination, as a JSON object in the format
	// of Firehose's DescribeDeliveryStream.
	Destination string
	// Key is the key that encrypts directly put records until they are delivered, or "" if they are
	// not encrypted. Only DescribeDelivery sets it.
	Key     string
	Version int // version of the destination configuration, from 1
	Created time.Time
	// Paused says why delivery is paused, and how to resume it. It is "" while delivery runs.
	Paused string
}

// DeliveryInfo describes a delivery stream and its progress.
type DeliveryInfo struct {
	Delivery
	Shards []DeliveryShard
	Node   *DeliveryNode // statistics of the responding node; nil if it takes no part in this delivery stream
}

// DeliveryShard is the delivery progress of one shard.
type DeliveryShard struct {
	ID         string
	Node       string        // node that delivers the shard, or "" if it is unassigned
	LagRecords uint64        // upper bound on the number of undelivered records
	Lag        time.Duration // age of the oldest undelivered record
	Finished   bool
}

// DeliveryNode holds one node's statistics for a delivery stream since the node started.
type DeliveryNode struct {
	Records, Bytes, Objects, Attempts uint64
	LastSuccess, LastFailure          time.Time
	LastError                         string
	Failed                            map[string]uint64 // number of dead-lettered records, by error code
	Failures                          []DeliveryFailure // the last ten dead-lettered records, oldest first
}

// DeliveryFailure describes a record that was written to the error output.
type DeliveryFailure struct {
	At            time.Time
	Record        string // sequence number, and index within an aggregated record
	Code, Message string
	Data          []byte // first 100 bytes of the record
}

func (c *Client) deliveries(kind callKind) runnelv1.DeliveryServiceClient {
	return runnelv1.NewDeliveryServiceClient(unaryConn{c, kind})
}

// CreateDelivery creates a delivery stream that writes to a bucket. It delivers the new records of
// the source stream or, if source is "", records sent with PutDelivery.
func (c *Client) CreateDelivery(ctx context.Context, name, source string, to Bucket) error {
	_, err := c.deliveries(mutating).CreateDelivery(ctx, &runnelv1.CreateDeliveryRequest{Name: name, Source: source, Bucket: bucketMessage(to)})
	return err
}

// CreateDeliveryTo is like CreateDelivery, for any type of destination. destination is a JSON
// object that holds one destination member of a Firehose CreateDeliveryStream request:
//
//	{"HttpEndpointDestinationConfiguration": {"EndpointConfiguration": {"Url": "https://example.com/in"}, "RetryOptions": {…}}}
//
// Without an S3Configuration, the cluster keeps the dead letters; see DeadLetterUsage.
func (c *Client) CreateDeliveryTo(ctx context.Context, name, source, destination string) error {
	return c.CreateDeliveryWith(ctx, name, DeliverySpec{Source: source, Destination: destination})
}

// UpdateDeliveryTo updates the destination of a delivery stream. destination is a JSON object that
// holds one destination member of a Firehose UpdateDestination request; omitted settings keep their
// values. version must be the current Delivery.Version.
func (c *Client) UpdateDeliveryTo(ctx context.Context, name string, version int, destination string) error {
	_, err := c.deliveries(mutating).UpdateDelivery(ctx, &runnelv1.UpdateDeliveryRequest{Name: name, Version: count(version), Destination: destination})
	return err
}

// UpdateDelivery replaces the bucket configuration of a delivery stream. It fails with
// stream.CodeFenced if version is not the current Delivery.Version.
func (c *Client) UpdateDelivery(ctx context.Context, name string, version int, to Bucket) error {
	_, err := c.deliveries(mutating).UpdateDelivery(ctx, &runnelv1.UpdateDeliveryRequest{Name: name, Version: count(version), Bucket: bucketMessage(to)})
	return err
}

// Deliveries returns all delivery streams, sorted by name.
func (c *Client) Deliveries(ctx context.Context) ([]Delivery, error) {
	resp, err := c.deliveries(idempotent).ListDeliveries(ctx, &runnelv1.ListDeliveriesRequest{})
	return convertAll(resp.GetDeliveries(), deliveryOf), err
}

// DescribeDelivery returns the configuration and progress of a delivery stream.
func (c *Client) DescribeDelivery(ctx context.Context, name string) (DeliveryInfo, error) {
	resp, err := c.deliveries(idempotent).DescribeDelivery(ctx, &runnelv1.DescribeDeliveryRequest{Name: name})
	info := DeliveryInfo{Delivery: deliveryOf(resp.GetDelivery())}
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
	return info, err
}

// DeleteDelivery deletes a delivery stream. Directly put records that have not been delivered are
// lost, and so are its dead letters in the cluster.
func (c *Client) DeleteDelivery(ctx context.Context, name string) error {
	_, err := c.deliveries(mutating).DeleteDelivery(ctx, &runnelv1.DeleteDeliveryRequest{Name: name})
	return err
}

// PutDelivery sends up to 500 records to a direct-put delivery stream and returns one result per
// record. Check each result: records can fail individually.
func (c *Client) PutDelivery(ctx context.Context, name string, records [][]byte) ([]PutResult, error) {
	resp, err := c.deliveries(mutating).PutDelivery(ctx, &runnelv1.PutDeliveryRequest{Name: name, Records: records})
	if err == nil && len(resp.GetResults()) != len(records) {
		return nil, stream.Errorf(stream.CodeInternal, "invalid server response: sent %d records, got %d results", len(records), len(resp.GetResults()))
	}
	if err != nil {
		return nil, err
	}
	results := make([]PutResult, len(records))
	for i, r := range resp.GetResults() {
		results[i].Sequence = sequence(r.GetSequence())
		if r.GetError() != nil {
			results[i].Err = wire.ToError(r.GetError())
		}
	}
	return results, nil
}

// FailedRecords selects the dead-lettered records that RetryDelivery redelivers.
type FailedRecords struct {
	Kind   string    // failure type, such as processing-failed; "" for all types
	Since  time.Time // only objects whose first record arrived at or after this time
	After  string    // RetriedObject.Name from the previous call; "" on the first call
	DryRun bool      // count the records without redelivering or deleting them
}

// RetriedObject is the result of redelivering one error output object.
type RetriedObject struct {
	Name            string // object name, or "" if no objects remain
	Records, Failed int    // records in the object, and how many of them failed again
	Reason          string // error of the last record that failed
}

// longestRetry bounds one call of RetryDelivery: the destination may be slow.
const longestRetry = 15 * time.Minute

// RetryDelivery redelivers the records of the next error output object and deletes that object.
// Records that fail again stay in the error output. To process every object, call it with After set
// to the previous Name until Name is "". It is safe to repeat a call.
func (c *Client) RetryDelivery(ctx context.Context, name string, which FailedRecords) (RetriedObject, error) {
	ctx, cancel := context.WithTimeout(ctx, longestRetry)
	defer cancel()
	req := &runnelv1.RetryDeliveryRequest{Name: name, Kind: which.Kind, After: which.After, DryRun: which.DryRun}
	if !which.Since.IsZero() {
		req.SinceMs = which.Since.UnixMilli()
	}
	var out RetriedObject
	err := c.unary(ctx, func(ctx context.Context) error {
		resp, err := runnelv1.NewDeliveryServiceClient(c.routing.next().conn).RetryDelivery(ctx, req)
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
