package checkpoint

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

// MaxDataBytes limits the data of an output record. It leaves room for any partition key, or for an envelope.
const MaxDataBytes = kv.MaxEventBytes - 1024

// Target is where committed records wait for delivery. Exactly one field is set.
type Target struct {
	Stream string `json:"stream,omitempty"` // the full name of a stream, whose outbox the store relays
	Queue  string `json:"queue,omitempty"`  // the ID of an output, whose Queue the owner drains
}

func (t Target) queuePrefix() string { return "q/" + t.Queue + "/" }
func (t Target) sizeKey() []byte     { return []byte("n/" + t.Queue) }

// Output is records for one target.
type Output struct {
	Target  Target
	Records []stream.Record
}

func (h *head) emit(txn *kv.Txn, outputs []Output, key sealer) error {
	filling := map[Target]int{} // the index in txn.Put of each queue's last item
	firstItem := len(txn.Put)
	var queues []Target // of each item from firstItem on
	for _, o := range outputs {
		if !slices.Contains(h.Targets, o.Target) {
			h.Targets = append(slices.Clip(h.Targets), o.Target)
		}
		if o.Target.Queue == "" {
			events, err := key.events(kv.Pack(o.Target.Stream, o.Records))
			if err != nil {
				return err
			}
			txn.Emit = append(txn.Emit, events...)
			continue
		}
		for _, r := range o.Records {
			at, ok := filling[o.Target]
			if !ok || len(txn.Put[at].Value)+len(r.Data) > chunkBytes {
				at, filling[o.Target] = len(txn.Put), len(txn.Put)
				txn.Put = append(txn.Put, kv.Put{Key: numberedKey(o.Target.queuePrefix(), h.NextQueued)})
				queues = append(queues, o.Target)
				h.NextQueued++
			}
			txn.Put[at].Value = Entries(txn.Put[at].Value).Add(r.Data)
		}
	}
	added := map[Target]int64{}
	for i, t := range queues {
		item := &txn.Put[firstItem+i]
		*item = key.item(*item)
		added[t] += int64(len(item.Value))
	}
	for t, bytes := range added {
		txn.Add = append(txn.Add, kv.Add{Key: t.sizeKey(), Delta: bytes})
	}
	return nil
}

// Targets returns the targets that may have undelivered records.
func (l *Lease) Targets() []Target { return l.head.Targets }

// Discard drops the undelivered records of a target.
func (l *Lease) Discard(ctx context.Context, t Target) error {
	next := l.head
	next.Targets = slices.DeleteFunc(slices.Clone(next.Targets), func(other Target) bool { return other == t })
	if t.Queue == "" {
		next.Events = maps.Clone(next.Events)
		delete(next.Events, t.Stream)
		return l.commit(ctx, next, kv.Txn{DiscardEvents: []string{t.Stream}})
	}
	return l.commit(ctx, next, kv.Txn{DeleteRanges: []kv.Range{kv.Prefix([]byte(t.queuePrefix()))}, Delete: [][]byte{t.sizeKey()}})
}

// Backlog returns the undelivered bytes of an application's target and, for a stream, the error of
// the last attempt to deliver them.
func Backlog(ctx context.Context, store *kv.Store, id string, t Target) (bytes int64, problem string, err error) {
	if t.Queue == "" {
		backlog, err := store.Backlog(ctx, Partition(id), t.Stream)
		return int64(backlog.Bytes), backlog.Problem, err
	}
	item, err := store.Get(ctx, Partition(id), t.sizeKey())
	return item.Counter(), "", err
}

// Queue reads the committed records of an output. It needs no lease, because delivery from a
// queue is at least once. It is not safe for concurrent use.
type Queue struct {
	store     *kv.Store
	keys      *envelope.Keys
	partition kv.Partition
	target    Target
	unread    kv.Range // skips the tombstones of removed items
	peeked    []kv.Item
}

// Queued is a record in a Queue. Its ID is the same each time that it is read.
type Queued struct {
	ID   string
	Data []byte
}

// OpenQueue returns the queue of an application's output.
func OpenQueue(store *kv.Store, keys *envelope.Keys, id, output string) *Queue {
	t := Target{Queue: output}
	return &Queue{store: store, keys: keys, partition: Partition(id), target: t, unread: kv.Prefix([]byte(t.queuePrefix()))}
}

// Peek returns the oldest records, up to about 1 MiB, and whether more follow.
func (q *Queue) Peek(ctx context.Context) (records []Queued, more bool, err error) {
	page, err := q.store.Scan(ctx, q.partition, kv.Query{Range: q.unread, MaxItems: 2000})
	if err != nil {
		return nil, false, err
	}
	for _, item := range page.Items {
		value, err := q.open(ctx, item)
		if err != nil {
			return nil, false, err
		}
		entries, err := Entries(value).split()
		if err != nil {
			return nil, false, err
		}
		number := binary.BigEndian.Uint64(item.Key[len(item.Key)-8:])
		for i, data := range entries {
			records = append(records, Queued{fmt.Sprintf("%d-%d", number, i), data})
		}
	}
	q.peeked = page.Items
	return records, page.Next != nil, nil
}

// Remove removes the records of the last Peek. It is safe to repeat after an error.
func (q *Queue) Remove(ctx context.Context) error {
	if len(q.peeked) == 0 {
		return nil
	}
	// Items are removed oldest first, so the others exist if the first does.
	txn := kv.Txn{If: []kv.Condition{{Key: q.peeked[0].Key, Revision: q.peeked[0].Revision}}, Add: []kv.Add{{Key: q.target.sizeKey()}}}
	for _, item := range q.peeked {
		txn.Delete = append(txn.Delete, item.Key)
		txn.Add[0].Delta -= int64(len(item.Value))
	}
	_, err := q.store.Commit(ctx, q.partition, txn)
	if err == nil {
		q.unread.Start = txn.Delete[len(txn.Delete)-1]
	} else if _, gone := errors.AsType[*kv.ConditionError](err); !gone {
		return err
	}
	q.peeked = nil
	return nil
}
