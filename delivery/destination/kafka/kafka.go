// Package kafka delivers to a topic of Apache Kafka, each record as one, with its partition
// key as its key. All replicas in sync have a record before it counts as arrived.
package kafka

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"golang.org/x/sync/semaphore"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/reach"
	"github.com/runnel-io/runnel/internal/host/supervise"
)

// Kind is the category of records that Kafka does not take.
const Kind = "kafka-failed"

// Destination is a destination.Destination.
type Destination struct {
	client *kgo.Client
	calls  *semaphore.Weighted // of the client
}

const allCalls = math.MaxInt64

var _ destination.Destination = (*Destination)(nil)

var compressions = map[string]kgo.CompressionCodec{
	"": kgo.NoCompression(), "NONE": kgo.NoCompression(), "GZIP": kgo.GzipCompression(), "SNAPPY": kgo.SnappyCompression(), "LZ4": kgo.Lz4Compression(),
	"ZSTD": kgo.ZstdCompression(),
}

// New makes a Destination, which connects when it has something to deliver. Close ends it.
func New(to *definition.Kafka, dial *net.Dialer) (*Destination, error) {
	return NewWithTLS(to, dial, &tls.Config{MinVersion: tls.VersionTLS12})
}

// NewWithTLS is like New, but uses config for brokers that the definition reaches by TLS.
func NewWithTLS(to *definition.Kafka, dial *net.Dialer, config *tls.Config) (*Destination, error) {
	const (
		response = 2 << 20 // enough for the metadata of a topic with 40,000 partitions
		buffered = 64 << 20
		batch    = 1<<20 + 12       // what a topic takes unless it is told otherwise, and more than any record of Firehose
		patience = 10 * time.Second // for one request
		retries  = 3                // the engine tries again by itself, after a pause
	)
	options := []kgo.Opt{
		kgo.SeedBrokers(to.Servers...), kgo.DefaultProduceTopic(to.Topic), kgo.ClientID("runnel"),
		kgo.ProducerBatchCompression(compressions[to.Compression]), kgo.MaxBufferedBytes(buffered), kgo.ProducerBatchMaxBytes(batch), kgo.RecordRetries(retries), kgo.ProduceRequestTimeout(patience),
		kgo.UnknownTopicRetries(0),
		kgo.BrokerMaxReadBytes(response), kgo.FetchMaxBytes(response), // nothing is fetched, but the client compares the two
		kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			if to.TLS {
				return (&tls.Dialer{NetDialer: dial, Config: config}).DialContext(ctx, network, address)
			}
			return dial.DialContext(ctx, network, address)
		}),
	}
	if to.Mechanism != "" {
		options = append(options, kgo.SASL(mechanism(to)))
	}
	c, err := kgo.NewClient(options...)
	if err != nil {
		return nil, fmt.Errorf("create the Kafka client: %w", err)
	}
	return &Destination{c, semaphore.NewWeighted(allCalls)}, nil
}

func mechanism(to *definition.Kafka) sasl.Mechanism {
	secret := scram.Auth{User: to.User, Pass: string(to.Password)}
	switch to.Mechanism {
	case "SCRAM-SHA-256":
		return secret.AsSha256Mechanism()
	case "SCRAM-SHA-512":
		return secret.AsSha512Mechanism()
	}
	return plain.Auth{User: to.User, Pass: string(to.Password)}.AsMechanism()
}

// Close ends the connections.
func (d *Destination) Close() { d.client.Close() }

// Deliver implements destination.Destination.
func (d *Destination) Deliver(ctx context.Context, b *destination.Batch) (failed []destination.Failure, err error) {
	// So many are on their way at once. Those of a key stay in their order: a producer that
	// fails at one fails at those behind it, too.
	const most, mostBytes = 10_000, 16 << 20
	for group, err := range destination.Groups(b.Records, most, mostBytes) {
		if err != nil {
			return nil, err
		}
		a := attempt{Destination: d, failed: failed}
		a.send(ctx, group, false)
		failed = a.failed
	}
	return failed, nil
}

// attempt is one to have a group of records arrive.
type attempt struct {
	*Destination

	failed []destination.Failure
	down   error // why a record has to come again; then no more are sent
}

// send sends records. A broker refuses all that are in a request for the fault of one, or because
// together they are too large. So what it refuses is sent again by halves, and a record is given
// up only when it was alone.
func (a *attempt) send(ctx context.Context, group []destination.Record, alone bool) {
	var suspects []destination.Record
	for i, err := range a.outcomes(ctx, group, alone) {
		switch {
		case err == nil:
		case forGood(err) && !alone:
			suspects = append(suspects, group[i])
		default:
			a.failed = append(a.failed, failure(group[i].ID, err))
			if !forGood(err) {
				a.down = err
			}
		}
	}
	for half := range slices.Chunk(suspects, max(1, (len(suspects)+1)/2)) {
		a.send(ctx, half, len(half) == 1)
	}
}

// outcomes has nil for each record that has arrived.
func (a *attempt) outcomes(ctx context.Context, group []destination.Record, alone bool) []error {
	if a.down != nil {
		return slices.Repeat([]error{a.down}, len(group))
	}
	out := make([]*kgo.Record, len(group))
	place := make(map[*kgo.Record]int, len(group))
	for i := range group {
		out[i] = recordOf(&group[i])
		place[out[i]] = i
	}
	results, err := a.produce(ctx, out, alone)
	errs := slices.Repeat([]error{err}, len(group))
	for _, r := range results {
		errs[place[r.Record]] = r.Err
	}
	return errs
}

func recordOf(r *destination.Record) *kgo.Record {
	out := &kgo.Record{Value: r.Data, Timestamp: time.UnixMilli(r.ArrivedMs)}
	if r.Data == nil {
		out.Value = []byte{} // none would delete its key from a compacted topic
	}
	if r.PartitionKey != "" {
		out.Key = []byte(r.PartitionKey)
	}
	return out
}

// produce is ProduceSync that ends when its context does, though records may still be on
// their way then: for as long as a request may take, and no longer than the client lives.
// Records that go alone share no request with those of other calls.
func (d *Destination) produce(ctx context.Context, out []*kgo.Record, alone bool) (kgo.ProduceResults, error) {
	share := int64(1)
	if alone {
		share = allCalls
	}
	if err := d.calls.Acquire(ctx, share); err != nil {
		return nil, err
	}
	results := make(chan kgo.ProduceResults, 1)
	supervise.Go(ctx, func() {
		defer d.calls.Release(share)
		results <- d.client.ProduceSync(ctx, out...)
	})
	select {
	case r := <-results:
		return r, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func failure(id destination.ID, err error) destination.Failure {
	f := destination.Failure{Record: id, Again: !forGood(err), Code: "Kafka.ConnectionFailed", Message: err.Error()}
	if known := new(kerr.Error); errors.As(err, &known) {
		f.Code = "Kafka." + known.Message
	}
	f.Refused = reach.Unsent(err) || oneOf(err, kerr.UnknownTopicOrPartition, kerr.TopicAuthorizationFailed, kerr.SaslAuthenticationFailed)
	return f
}

func forGood(err error) bool {
	return oneOf(err, kerr.MessageTooLarge, kerr.InvalidRecord, kerr.RecordListTooLarge)
}

func oneOf(err error, these ...error) bool {
	return slices.ContainsFunc(these, func(one error) bool { return errors.Is(err, one) })
}
