package store

import (
	"cmp"
	"context"
	"fmt"

	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/stream"
)

const (
	formPlain, formSealed = 1, 2
	keyPurpose            = "logs"

	// MaxBatchBytes limits the sizes of the events in a batch or a page.
	MaxBatchBytes = 1 << 20
	// MaxBatchEvents limits their number.
	MaxBatchEvents = 10_000
	// EventOverhead is what AWS adds to the length of a message.
	EventOverhead = 26
)

var errCorrupt = stream.Errorf(stream.CodeCorrupt, "A batch of log events is corrupt, or was written by a newer release.")

// Key is the KMS key that a user has chosen for a group.
type Key struct {
	ID   string       `json:"id"` // as the user wrote it
	Data envelope.Ref `json:"data"`
}

// NewKey returns a data key for the KMS key with that ARN.
func (s *Store) NewKey(ctx context.Context, arn string) (Key, error) {
	key, err := s.env.Keys.Generate(ctx, arn, keyPurpose)
	if err != nil {
		return Key{}, err
	}
	return Key{arn, key.Ref()}, nil
}

// dataKey returns the key for the new events of a group, or nil if there is no key ring.
func (s *Store) dataKey(ctx context.Context, g *Group) (*envelope.Key, error) {
	switch ref := s.defaultKey.Load(); {
	case g.Key.ID != "":
		return s.env.Keys.Get(ctx, g.Key.Data)
	case s.env.Keys == nil:
		return nil, nil
	case ref != nil:
		if key, err := s.env.Keys.Get(ctx, *ref); err == nil { // otherwise the alias may have moved to another key
			return key, nil
		}
	}
	key, err := s.env.Keys.Generate(ctx, keyring.DefaultAlias, keyPurpose)
	if err == nil {
		s.defaultKey.Store(new(key.Ref()))
	}
	return key, err
}

// Order is the place of an event in a search: by timestamp, and then by arrival.
type Order struct {
	TimeMs   int64
	Position stream.Position // of the batch
	Index    int             // in the batch
}

// Compare returns -1, 0 or 1.
func (o Order) Compare(p Order) int {
	return cmp.Or(cmp.Compare(o.TimeMs, p.TimeMs), cmp.Compare(o.Position, p.Position), cmp.Compare(o.Index, p.Index))
}

// Next returns the least Order after o.
func (o Order) Next() Order { return Order{o.TimeMs, o.Position, o.Index + 1} }

// Event is a log event. Append uses only TimeMs and Message.
type Event struct {
	Order
	Message    string
	Stream     string
	IngestedMs int64
	source     stream.StreamID
}

// Size returns the bytes that count against MaxBatchBytes.
func (e Event) Size() int { return len(e.Message) + EventOverhead }

// ID returns 56 digits that are unique in the cluster.
func (e Event) ID() string {
	return fmt.Sprintf("%013d%018d%020d%05d", e.TimeMs, e.source, e.Position, e.Index)
}

// Batch is at least one event of a log stream, in the order of their timestamps and within the limits of a batch.
type Batch struct {
	Stream *Stream
	Events []Event
}

func (b Batch) encode(groupID string, key *envelope.Key) []byte {
	firstMs, lastMs := b.Events[0].TimeMs, b.Events[len(b.Events)-1].TimeMs
	header := varint.AppendSized(varint.Append([]byte{formPlain}, b.Stream.ID), b.Stream.Name)
	header = varint.Append(header, firstMs, lastMs, int64(len(b.Events)))
	var body []byte
	for _, e := range b.Events {
		body = varint.AppendSized(varint.Append(body, e.TimeMs-firstMs), e.Message)
	}
	if key != nil {
		header[0] = formSealed
		body = key.Seal(body, append([]byte(groupID), header...))
	}
	return append(header, body...)
}

// record is a stored batch. Its header is not encrypted, so that indexing needs no key.
type record struct {
	source       stream.StreamID
	streamID     uint64
	streamName   string
	first, last  Order
	arrivedMs    int64
	header, body []byte
}

func parseRecord(data []byte, at stream.Position) (record, error) {
	r := varint.NewReader(data)
	form := r.Byte()
	rec := record{streamID: r.Uint64(), streamName: r.Text(), first: Order{r.Int64(), at, 0}}
	rec.last = Order{r.Int64(), at, int(r.AtMost(MaxBatchEvents)) - 1}
	if rec.body = r.Rest(); r.Failed() || form != formPlain && form != formSealed {
		return rec, errCorrupt
	}
	rec.header = data[:len(data)-len(rec.body)]
	return rec, nil
}

// events passes the events of the record to visit, until that fails.
func (rec record) events(ctx context.Context, keys *envelope.Keys, groupID string, visit func(Event) error) (err error) {
	body := rec.body
	if rec.header[0] == formSealed {
		body, err = keys.Open(ctx, body, append([]byte(groupID), rec.header...))
	}
	r := varint.NewReader(body)
	for i := 0; i <= rec.last.Index && err == nil; i++ {
		e := Event{Order{rec.first.TimeMs + r.Int64(), rec.first.Position, i}, r.Text(), rec.streamName, rec.arrivedMs, rec.source}
		if r.Failed() {
			return errCorrupt
		}
		err = cmp.Or(visit(e), ctx.Err())
	}
	return err
}

// Append stores up to stream.MaxPutRecords batches, each atomically. It returns how many of them, from
// the first, are known to be stored.
func (s *Store) Append(ctx context.Context, g *Group, batches ...Batch) (int, error) {
	if err := s.throttle.admit(g, batches, s.env.Now()); err != nil {
		return 0, err
	}
	key, err := s.dataKey(ctx, g)
	if err != nil {
		return 0, err
	}
	if _, err := s.hidden(g).Open(ctx); err != nil {
		return 0, err
	}
	results, err := s.env.Broker.Put(ctx, g.hiddenName(), lists.Map(batches, func(b Batch) stream.PutRecord {
		return stream.PutRecord{PartitionKey: "-", Data: b.encode(g.ID, key)}
	}))
	for i, r := range results {
		if r.Err != nil {
			return i, ofGroup(r.Err)
		}
	}
	return len(results), ofGroup(err)
}

// ofGroup keeps the name of a deleted hidden stream out of an error.
func ofGroup(err error) error {
	if stream.CodeOf(err) == stream.CodeNotFound {
		return errNoGroup
	}
	return err
}
