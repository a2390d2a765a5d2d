package attempts

import (
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/broker/internal/staterows"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// A group keeps its marks for at least WindowMs of the time that it has lived through, and removes them a period at a
// time. Replicas must remove the same rows, so other values need another format version.
const (
	WindowMs    = 180_000
	periodMs    = 20_000
	keptPeriods = WindowMs / periodMs
)

const rowVersion = 1

// rowKey sorts behind the group's own row, which a restore expects among the first.
func rowKey(group uint32, period int64, entry uint64) []byte {
	return be.AppendUint64(be.AppendUint64(key.GroupState(group, "shardretries"), uint64(period)), entry)
}

// row holds the marks of one entry.
type row struct {
	period, stampMs int64
	marks           []byte
}

// Log is the part of a group's state machine that stores marks. Only the goroutine that applies entries uses it.
type Log struct {
	Group uint32
	Index *Index

	period  int64 // of the latest entry
	until   int64 // the period at which the newest row is removed; 0 if there is none
	pending []row // of the batch that is being applied
	expired bool  // that batch has removed rows
}

// Restore replaces what the Index has of the group by the stored marks.
func (l *Log) Restore(r storage.Reader, livedMs int64) error {
	*l = Log{Group: l.Group, Index: l.Index, period: livedMs / periodMs}
	l.Index.DropGroup(l.Group)
	lo := rowKey(l.Group, 0, 0)
	return staterows.Scan(r, lo, rowKey(l.Group, l.period+1, 0), func(k, v []byte) error {
		fields := varint.NewReader(v)
		if version := fields.Byte(); version != rowVersion {
			return fmt.Errorf("row of put attempts: version %d is unknown", version)
		}
		x := row{stampMs: fields.Int64(), marks: fields.Rest()}
		if fields.Failed() || len(k) != len(lo) || Check(x.marks) != nil {
			return errors.New("row of put attempts: malformed")
		}
		x.period = int64(be.Uint64(k[len(k)-16:]))
		l.until = x.period + keptPeriods + 1
		if !planted.On(planted.RetryLostAtStart) {
			l.Index.add(l.Group, x)
		}
		return nil
	})
}

// Advance removes the rows that have left the window. Call it for each entry, before Add.
func (l *Log) Advance(b *storage.Batch, livedMs int64) {
	period := livedMs / periodMs
	if period == l.period {
		return
	}
	if l.period < l.until && period > keptPeriods {
		b.DeleteRange(rowKey(l.Group, 0, 0), rowKey(l.Group, period-keptPeriods, 0))
		l.expired = true
	}
	l.period = period
}

// Add stores the marks of an entry. They must have passed Check, and must not change until Publish.
func (l *Log) Add(b *storage.Batch, entry uint64, stampMs int64, marks []byte) {
	value := varint.Append(append(make([]byte, 0, 8+len(marks)), rowVersion), stampMs)
	b.Set(rowKey(l.Group, l.period, entry), append(value, marks...))
	l.pending, l.until = append(l.pending, row{l.period, stampMs, marks}), l.period+keptPeriods+1
}

// Publish updates the Index once the batch has been written.
func (l *Log) Publish() {
	if l.expired {
		l.Index.dropBefore(l.Group, l.period-keptPeriods)
	}
	for _, r := range l.pending {
		l.Index.add(l.Group, r)
	}
	clear(l.pending)
	l.pending, l.expired = l.pending[:0], false
}
