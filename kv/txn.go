package kv

import (
	"bytes"
	"cmp"
	"fmt"
	"unicode/utf8"

	"github.com/runnel-io/runnel/kv/internal/eventform"
	"github.com/runnel-io/runnel/stream"
)

// Limits of a request. One that exceeds them fails with stream.CodeValidation.
const (
	MaxPartitionBytes = 128
	MaxKeyBytes       = 16 << 10
	MaxValueBytes     = 1 << 20
	// MaxEventBytes limits an event's data and partition key together. Every stream accepts
	// records of this size.
	MaxEventBytes = stream.DefaultMaxRecordBytes
	// MaxTxnBytes limits the keys, values, stream names and events of a transaction together.
	MaxTxnBytes = 8 << 20
	// MaxTxnOperations limits the elements of all lists in a transaction together.
	MaxTxnOperations = 10_000
	// MaxTxnRanges limits DeleteRanges and DiscardEvents together. A range deletion slows reads
	// until it is compacted, so use Delete for a few keys.
	MaxTxnRanges = 100
)

// Partition names a set of keys. A transaction or scan covers one partition.
type Partition string

// Txn is a transaction, which is applied entirely or not at all. If all its conditions hold, its
// other fields take effect in the order in which they are declared.
type Txn struct {
	If           []Condition
	DeleteRanges []Range
	Delete       [][]byte
	Put          []Put
	Add          []Add
	// DiscardEvents empties the partition's outboxes for these streams. Events that the relay is
	// sending at that moment may still arrive.
	DiscardEvents []string
	Emit          []Event
}

// Condition requires that the item at Key has Revision or, if Revision is 0, does not exist.
type Condition struct {
	Key      []byte `json:"key"`
	Revision uint64 `json:"revision"`
}

// Put creates or replaces an item.
type Put struct{ Key, Value []byte }

// Add changes a counter without reading it, so concurrent transactions do not conflict. The counter
// is an ordinary item; see [Item.Counter].
type Add struct {
	Key   []byte
	Delta int64
}

// Event is a record for a stream, or several records if Pack returned it.
type Event struct {
	Stream       string // full name; see stream.Realm
	PartitionKey string
	// Data must differ from what other partitions and writers put into the stream under the same
	// partition key, for example by containing an ID. After a change of leader or a long outage, the
	// relay may have to recognize the records that it has already sent by their content.
	Data []byte
}

// Range is the keys from Start up to but not including End. An empty End means no upper limit, so
// the zero Range is a whole partition.
type Range struct {
	Start []byte `json:"start"`
	End   []byte `json:"end"`
}

// Prefix returns the range of all keys that begin with prefix.
func Prefix(prefix []byte) Range {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] != 0xff {
			return Range{Start: prefix, End: append(prefix[:i:i], prefix[i]+1)}
		}
	}
	return Range{Start: prefix}
}

// ConditionError reports that a transaction was not applied because a condition did not hold.
type ConditionError struct {
	Index    int    `json:"index"`    // in Txn.If, of the first condition that failed
	Revision uint64 `json:"revision"` // of that item; 0 if it does not exist
}

func (e *ConditionError) Error() string {
	if e.Revision == 0 {
		return fmt.Sprintf("condition %d of the transaction failed: the key does not exist", e.Index)
	}
	return fmt.Sprintf("condition %d of the transaction failed: the key is at revision %d", e.Index, e.Revision)
}

// OutcomeUnknown reports whether a transaction for which Commit returned err may have been
// applied, or may still be. After any other error it has not been and never will be.
func OutcomeUnknown(err error) bool { return stream.CodeOf(err) == stream.CodeUnknownOutcome }

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeValidation, format, args...)
}

func (p Partition) check() error {
	if p == "" || len(p) > MaxPartitionBytes || !utf8.ValidString(string(p)) {
		return invalid("invalid partition name %.200q: it must be 1 to %d bytes of UTF-8", string(p), MaxPartitionBytes)
	}
	return nil
}

func checkKey(k []byte) error {
	if len(k) == 0 || len(k) > MaxKeyBytes {
		return invalid("a key must have 1 to %d bytes, not %d", MaxKeyBytes, len(k))
	}
	return nil
}

func (r Range) check() error {
	const longest = MaxKeyBytes + 1 // the bound just after a key is that key and a zero byte
	if n := max(len(r.Start), len(r.End)); n > longest {
		return invalid("a bound of a range is limited to %d bytes; this one has %d", longest, n)
	}
	if len(r.End) > 0 && bytes.Compare(r.Start, r.End) > 0 {
		return invalid("the range starts at %.64q, after its end %.64q", r.Start, r.End)
	}
	return nil
}

func (p Put) check() error {
	if len(p.Value) > MaxValueBytes {
		return invalid("the value of key %.64q has %d bytes; the limit is %d", p.Key, len(p.Value), MaxValueBytes)
	}
	return checkKey(p.Key)
}

func (e Event) check() error {
	if eventform.IsSealed(e.record()) && len(e.Data) <= MaxEventBytes+eventform.SealOverhead {
		return stream.CheckFullName(e.Stream)
	}
	return e.checkPlain()
}

func (e Event) checkPlain() error {
	if e.PartitionKey == "" {
		if records, ok := eventform.Unpack(make([]stream.Record, 0, MaxPackedRecords), e.record()); ok && eventform.Size(records) <= eventform.MaxPackedBytes {
			e.PartitionKey = records[0].PartitionKey
		}
	}
	if n := utf8.RuneCountInString(e.PartitionKey); n == 0 || n > stream.MaxPartitionKeyRunes || !utf8.ValidString(e.PartitionKey) {
		return invalid("the partition key of an event must be 1 to %d characters of UTF-8", stream.MaxPartitionKeyRunes)
	}
	if n := e.record().Size(); n > MaxEventBytes {
		return invalid("an event for stream %.200q has %d bytes; the limit is %d", e.Stream, n, MaxEventBytes)
	}
	return stream.CheckFullName(e.Stream)
}

func (e Event) record() stream.Record {
	return stream.Record{PartitionKey: e.PartitionKey, Data: e.Data}
}

// check returns an error if the transaction exceeds a limit.
func (t *Txn) check() error {
	if n := t.operations(); n > MaxTxnOperations {
		return invalid("the transaction has %d operations; the limit is %d", n, MaxTxnOperations)
	}
	if n := len(t.DeleteRanges) + len(t.DiscardEvents); n > MaxTxnRanges {
		return invalid("the transaction deletes %d ranges or outboxes; the limit is %d", n, MaxTxnRanges)
	}
	if n := t.Size(); n > MaxTxnBytes {
		return invalid("the transaction has %d bytes; the limit is %d", n, MaxTxnBytes)
	}
	return cmp.Or(
		firstError(t.If, func(c Condition) error { return checkKey(c.Key) }),
		firstError(t.DeleteRanges, Range.check),
		firstError(t.Delete, checkKey),
		firstError(t.Put, Put.check),
		firstError(t.Add, func(a Add) error { return checkKey(a.Key) }),
		firstError(t.DiscardEvents, stream.CheckFullName),
		firstError(t.Emit, Event.check),
	)
}

func firstError[T any](list []T, check func(T) error) error {
	for _, element := range list {
		if err := check(element); err != nil {
			return err
		}
	}
	return nil
}

func (t *Txn) operations() int {
	return len(t.If) + len(t.DeleteRanges) + len(t.Delete) + len(t.Put) + len(t.Add) + len(t.DiscardEvents) + len(t.Emit)
}

// Size returns the bytes that count against MaxTxnBytes.
func (t *Txn) Size() (n int) {
	for _, c := range t.If {
		n += len(c.Key)
	}
	for _, r := range t.DeleteRanges {
		n += len(r.Start) + len(r.End)
	}
	for _, k := range t.Delete {
		n += len(k)
	}
	for _, p := range t.Put {
		n += len(p.Key) + len(p.Value)
	}
	for _, a := range t.Add {
		n += len(a.Key) + counterBytes
	}
	for _, name := range t.DiscardEvents {
		n += len(name)
	}
	for _, e := range t.Emit {
		n += len(e.Stream) + e.record().Size()
	}
	return n
}
