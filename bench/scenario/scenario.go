// Package scenario is what the loads of `runnel bench` do: which stream they use, who puts and who reads
// at the same time, and what is counted. How records are put at a rate is in package load, how they
// travel in overgrpc and overaws.
package scenario

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/producer"
)

// Streams makes streams and tells of their shards.
type Streams interface {
	// Create returns when the stream can be used.
	Create(ctx context.Context, name string, shards int) error
	Delete(ctx context.Context, name string) error
	Shards(ctx context.Context, name string) ([]string, error)
}

// Records are the ways to and from the records of a stream.
type Records interface {
	Putter(name string) load.Putter
	// Poller reads by asking, and rests for idle when there is nothing new.
	Poller(name string, idle time.Duration) load.Reader
	// Subscriber is sent records as they come, until leave.
	Subscriber(ctx context.Context, name string, number int) (r load.Reader, leave func(context.Context) error, err error)
}

// Producing is a Service that also has producers, which take records and answer later.
type Producing interface {
	// Producer is one for a stream. leave returns when everything has its answer.
	Producer(name string, cfg producer.Config) (to load.Sender, leave func(context.Context) error, err error)
}

// Service is what is loaded.
type Service interface {
	Streams
	Records
}

// nativeService is a Service that uses Runnel's own client.
type nativeService interface {
	Client() *client.Client
	DeliveryPutter(name string) load.Putter
}

// Config is what a scenario is told.
type Config struct {
	Service Service
	Stream  string // "": one of its own, which is deleted at the end
	// NamePrefix is put before the name of a stream of its own: "account/region/" for another region.
	NamePrefix string
	Shards     int // of that

	Callers  int
	Batch    int
	Producer *producer.Config // what produce puts through; nil: callers put and wait
	Pace     load.Pace
	Duration time.Duration // 0: until the context ends
	Keys     load.Keys
	Sizes    load.Sizes
	// Source, if set, returns a source that replaces the random records. Its payloads are put
	// unchanged, and Sizes must describe them. queue, verify and soak do not accept one.
	Source func(callers, batch int) load.Source

	Readers int           // of each shard, or of the queue; for group, its members
	Push    bool          // they subscribe
	Idle    time.Duration // how long they rest when there is nothing new, if they ask; for usual, the interval between polls
	Fill    int64         // bytes that are put first into a stream of its own that is only read

	ReceiveBatch int // the most records in one receive from a queue

	Checkpoints time.Duration // the interval between a group's checkpoints; 0: after every batch
	Delivery    Delivery

	Setup []figures.Setting // for the report

	Measuring
}

// scenario is one kind of load.
type scenario struct {
	run         func(*Run, context.Context) error
	puts, reads bool // which meters it has
	ownPayloads bool // it checks each record by what it wrote into the payload
	native      bool // it needs a nativeService
}

// scenarios are what there is, by name.
var scenarios = map[string]scenario{
	"produce":  {run: bySource((*Run).produce, (*Run).produceCustom), puts: true},
	"consume":  {run: (*Run).consume, reads: true},
	"fanout":   {run: bySource((*Run).together, (*Run).followCustom), puts: true, reads: true},
	"mixed":    {run: bySource((*Run).together, (*Run).followCustom), puts: true, reads: true},
	"usual":    {run: (*Run).usual, puts: true, reads: true},
	"group":    {run: (*Run).group, puts: true, reads: true, native: true},
	"delivery": {run: (*Run).delivery, puts: true, reads: true, native: true},
	"queue":    {run: (*Run).queue, puts: true, reads: true, ownPayloads: true},
	"verify":   {run: (*Run).verify, puts: true, reads: true, ownPayloads: true},
	"soak":     {run: (*Run).soak, puts: true, reads: true, ownPayloads: true},
}

// mostPrepared bounds what the batches of all callers take.
const mostPrepared = 1 << 30

// New prepares a run of the scenario of that name.
func New(name string, cfg Config) (*Run, error) {
	s, known := scenarios[name]
	if !known {
		return nil, fmt.Errorf("unknown scenario %q", name)
	}
	if _, can := cfg.Service.(Producing); cfg.Producer != nil && (!can || name != "produce" || cfg.Batch != 1) {
		return nil, errors.New("--producer requires bench produce with --protocol grpc, and cannot be combined with --batch")
	}
	if _, can := cfg.Service.(Queuing); name == "queue" && (!can || cfg.Readers < 1 || cfg.ReceiveBatch < 1) {
		return nil, errors.New("the queue scenario requires a service with queues, at least one reader, and a ReceiveBatch of at least 1")
	}
	if _, can := cfg.Service.(nativeService); s.native && !can {
		return nil, fmt.Errorf("the %s load requires --protocol grpc", name)
	}
	if s.ownPayloads && cfg.Source != nil {
		return nil, fmt.Errorf("the %s scenario writes its own payloads in order to check them, and does not accept a Source", name)
	}
	if name == "group" && cfg.Readers < 1 || name == "delivery" && cfg.Delivery.Buckets == nil {
		return nil, errors.New("the group scenario requires at least one reader, and the delivery scenario requires Delivery.Buckets")
	}
	if name == "usual" && cfg.Idle <= 0 {
		return nil, errors.New("the usual scenario requires a positive Idle, which is the interval between its polls")
	}
	if name == "soak" && cfg.Stream != "" {
		return nil, errors.New("soak creates a new stream for each round and does not accept --stream; use verify for an existing stream")
	}
	if least := load.LeastBytes(cfg.Callers, cfg.Batch, cfg.Sizes); name != "consume" && least > mostPrepared {
		return nil, fmt.Errorf("%d callers with a batch of %d records each need %d MiB, but the limit is %d MiB; lower --callers, --batch or the record size",
			cfg.Callers, cfg.Batch, least>>20, mostPrepared>>20)
	}
	return newRun(name, s, cfg), nil
}
