package partrows

import (
	"context"

	"github.com/runnel-io/runnel/internal/lake/partkey"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

const (
	// maxPartitions is AWS Glue's limit for a table. Concurrent writers can overshoot it.
	maxPartitions  = 10_000_000
	maxValuesBytes = 16_000
	maxDataBytes   = 512 << 10

	// MaxAccountBytes limits the keys and data of an account's partitions, which share the disks with the
	// streams. Concurrent writers can overshoot it by one batch each.
	MaxAccountBytes = 4 << 30

	// A batch ends when it has reached one of these sizes.
	batchItems = 500
	batchBytes = 512 << 10
)

// Check returns an error if the row is too large to be stored.
func (r Row) Check() error {
	if n := len(partkey.Append(nil, r.Values)); n > maxValuesBytes {
		return stream.Errorf(stream.CodeValidation, "The values of the partition have %d bytes together; the limit is %d.", n, maxValuesBytes)
	}
	if len(r.Data) > maxDataBytes {
		return stream.Errorf(stream.CodeValidation, "The partition has %d bytes with its statistics; the limit is %d.", len(r.Data), maxDataBytes)
	}
	return nil
}

// batch is a transaction that keeps a table's counters exact.
type batch struct {
	kv.Txn
	table    *Table
	counters map[string]int // indexes in Add, by key
	growth   int64          // in partitions
	bytes    int64          // the growth in bytes
	room     int64          // the bytes that the account had left
}

func (t *Table) newBatch() *batch {
	return &batch{Txn: kv.Txn{If: []kv.Condition{t.state}}, table: t, counters: map[string]int{}}
}

func (b *batch) count(values []string, delta int64) {
	b.growth += delta
	for i, value := range values {
		key := b.table.counterKey(i, partkey.ShapeOf(value))
		if at, ok := b.counters[string(key)]; ok {
			b.Add[at].Delta += delta
		} else {
			b.counters[string(key)] = len(b.Add)
			b.Add = append(b.Add, kv.Add{Key: key, Delta: delta})
		}
	}
}

func (b *batch) commit(ctx context.Context) error {
	t := b.table
	b.Add = append(b.Add, kv.Add{Key: t.size.Key, Delta: b.bytes}, kv.Add{Key: t.accountKey(), Delta: b.bytes})
	_, err := t.store.Commit(ctx, t.partition, b.Txn)
	return err
}

// sizeOf returns what a row counts against MaxAccountBytes.
func sizeOf(key, data []byte) int64 {
	if len(data) == 0 {
		return 0
	}
	return int64(len(key) + len(data))
}

// replace adds the change of an item to a row, or its deletion if the row has no data.
func (b *batch) replace(old kv.Item, row Row) error {
	if err := row.Check(); err != nil {
		return err
	}
	bytes := sizeOf(old.Key, row.Data) - sizeOf(old.Key, old.Value)
	if bytes > 0 && b.bytes+bytes > b.room {
		return stream.Errorf(stream.CodeLimitExceeded,
			"The partitions of account %s have reached their limit of %d GiB; delete partitions or tables, which keeps their files.",
			b.table.id.Account, MaxAccountBytes>>30)
	}
	switch exists := old.Revision != 0; {
	case row.Data == nil && exists:
		b.count(row.Values, -1)
	case row.Data != nil && !exists:
		if b.table.count+b.growth >= maxPartitions {
			return stream.Errorf(stream.CodeLimitExceeded, "The table has reached its limit of %d partitions; delete some, or use partition projection.", maxPartitions)
		}
		b.count(row.Values, 1)
	}
	b.bytes += bytes
	b.If = append(b.If, kv.Condition{Key: old.Key, Revision: old.Revision})
	if row.Data == nil {
		b.Delete = append(b.Delete, old.Key)
	} else {
		b.Put = append(b.Put, kv.Put{Key: old.Key, Value: row.Data})
	}
	return nil
}

// Import adds rows that do not exist and records a new Progress, atomically. It does nothing if another
// caller has imported since t was opened. In both cases the table must be opened again.
// The methods that read and edit rows may be used only after the last Import.
func (t *Table) Import(ctx context.Context, rows []Row, progress byte) error {
	b := t.newBatch()
	b.Put = []kv.Put{{Key: t.state.Key, Value: []byte{progress}}}
	for _, row := range rows {
		b.count(row.Values, 1)
		key := partkey.Append(t.prefix, row.Values)
		b.bytes += sizeOf(key, row.Data)
		b.Put = append(b.Put, kv.Put{Key: key, Value: row.Data})
	}
	if err := b.commit(ctx); !isConflict(err) {
		return err
	}
	return nil
}

// Edit replaces each of the partitions with what change returns for its index, and returns an error
// or nil for each. Nil data stands for no partition. change is called again after a conflict.
func (t *Table) Edit(ctx context.Context, which [][]string, change func(i int, old []byte) ([]byte, error)) []error {
	failed := make([]error, len(which))
	for done := 0; done < len(which); {
		n, err := t.editBatch(ctx, which[done:], failed[done:], func(i int, old []byte) ([]byte, error) { return change(done+i, old) })
		switch {
		case err == nil:
			done += n
		case !isConflict(err):
			for ; done < len(which); done++ {
				failed[done] = err
			}
		}
	}
	return failed
}

// editBatch edits the first n partitions in one transaction.
func (t *Table) editBatch(ctx context.Context, which [][]string, failed []error, change func(int, []byte) ([]byte, error)) (n int, err error) {
	items, err := t.lookup(ctx, which)
	if err != nil {
		return 0, err
	}
	used, err := t.store.Lookup(ctx, t.partition, [][]byte{t.accountKey()})
	if err != nil {
		return 0, err
	}
	b, written := t.newBatch(), map[string]bool{}
	b.room = MaxAccountBytes - used[0].Counter()
	// A partition that is named again starts the next batch, which sees this one's change.
	for size := 0; n < len(items) && size < batchBytes && !written[string(items[n].Key)]; n++ {
		data, err := change(n, items[n].Value)
		if err == nil {
			err = b.replace(items[n], Row{which[n], data})
		}
		if failed[n] = err; err == nil {
			written[string(items[n].Key)] = true
			size += len(data)
		}
	}
	if len(written) > 0 {
		if err := b.commit(ctx); err != nil {
			return 0, err
		}
	}
	t.count += b.growth
	return n, nil
}
