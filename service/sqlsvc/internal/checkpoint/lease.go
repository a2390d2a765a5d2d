package checkpoint

import (
	"cmp"
	"context"
	"crypto/rand"
	"maps"
	"math"
	"slices"

	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/jobs"
)

const (
	// MaxRecords and MaxRecordBytes limit the output of one Change.
	MaxRecords     = 9000
	MaxRecordBytes = 4 << 20

	// txnChunks is how many chunks one transaction writes.
	txnChunks = 8
	// maxPointDeletes is how many chunks are deleted one by one, which is cheaper than a range.
	maxPointDeletes = 256
)

// ErrFenced means that another owner, or a later generation, has the application.
var ErrFenced = jobs.ErrFenced

// Lease is the right to change a checkpoint. It ends when someone else acquires one, so safety
// depends on no clock. It is not safe for concurrent use, and must be dropped after any error.
type Lease struct {
	jobs.Fence // on the head
	// CountEvents lets Image.Delivered succeed while the application keeps writing. It needs format version 7.
	CountEvents bool

	keys *envelope.Keys
	head head
}

// Acquire takes the lease of an application for one of its generations.
func Acquire(ctx context.Context, store *kv.Store, keys *envelope.Keys, id string, generation int64) (*Lease, error) {
	l := &Lease{Fence: jobs.Fence{KV: store, Partition: Partition(id), Key: []byte(headKey)}, keys: keys}
	item, err := store.Get(ctx, l.Partition, l.Fence.Key)
	if err != nil {
		return nil, err
	}
	if l.head, err = decodeHead(item); err != nil {
		return nil, err
	}
	if l.head.Generation > generation {
		return nil, ErrFenced
	}
	l.Revision, l.head.Owner, l.head.Generation = item.Revision, rand.Text(), generation
	var txn kv.Txn
	for prefix, s := range map[string]span{setupPrefix: l.head.Setup, logPrefix: l.head.Log} {
		uncommitted := span{First: s.Next, Next: math.MaxUint64}.keys(prefix)
		page, err := store.Scan(ctx, l.Partition, kv.Query{Range: uncommitted, MaxItems: 1})
		if err != nil {
			return nil, err
		}
		if len(page.Items) > 0 {
			txn.DeleteRanges = append(txn.DeleteRanges, uncommitted)
		}
	}
	return l, l.commit(ctx, l.head, txn)
}

// ReadProgress returns an application's committed progress without taking its lease.
func ReadProgress(ctx context.Context, store *kv.Store, id string) (Progress, error) {
	item, err := store.Get(ctx, Partition(id), []byte(headKey))
	if err != nil {
		return Progress{}, err
	}
	h, err := decodeHead(item)
	return h.Progress, err
}

// Progress returns the committed progress.
func (l *Lease) Progress() Progress { return l.head.Progress }

// Setup returns the entries of the last Change.Setup, or none if there is no checkpoint.
func (l *Lease) Setup(ctx context.Context) ([][]byte, error) {
	return l.read(ctx, setupPrefix, l.head.Setup)
}

// Log returns the last snapshot, followed by the steps since then. It waits for their keys.
func (l *Lease) Log(ctx context.Context) ([][]byte, error) { return l.read(ctx, logPrefix, l.head.Log) }

func (l *Lease) read(ctx context.Context, prefix string, s span) ([][]byte, error) {
	var chunks [][]byte
	for q := (&kv.Query{Range: s.keys(prefix)}); q != nil && s.First < s.Next; {
		page, err := l.KV.Scan(ctx, l.Partition, *q)
		if err != nil {
			return nil, err
		}
		for _, item := range page.Items {
			chunks = append(chunks, item.Value)
		}
		q = page.Next
	}
	if uint64(len(chunks)) == s.Next-s.First {
		if err := l.openChunks(ctx, prefix, s, chunks); err != nil {
			return nil, err
		}
		return Entries(slices.Concat(chunks...)).split()
	}
	if err := l.commit(ctx, l.head, kv.Txn{}); err != nil { // a new owner may have replaced them
		return nil, err
	}
	return nil, unreadable("chunks are missing")
}

// Change is an atomic change of a checkpoint.
type Change struct {
	// Setup, unless it is empty, replaces the entries that say how to interpret the log.
	Setup Entries
	// Log is appended to the log, or replaces it if Snapshot is set.
	Log      Entries
	Snapshot bool
	Progress Progress
	Output   []Output
	// Key encrypts this and later changes, except their Setup, which has no values of the input.
	// Nil keeps the previous key, unless Snapshot is set.
	Key *envelope.Ref
}

// Merge adds the effect of a later change, whose memory c takes over.
func (c *Change) Merge(later Change) {
	if len(later.Setup) > 0 {
		c.Setup = later.Setup
	}
	if later.Snapshot {
		c.Log, c.Snapshot = later.Log, true
	} else {
		c.Log = append(c.Log, later.Log...)
	}
	c.Key = cmp.Or(later.Key, c.Key) // the earlier output needs it in any case
	c.Progress, c.Output = later.Progress, append(c.Output, later.Output...)
}

// Commit applies a change, retrying temporary errors until ctx ends. Chunks that do not fit into
// the transaction are written ahead of it, where no reader looks until the head includes them.
func (l *Lease) Commit(ctx context.Context, c Change) error {
	return l.change(ctx, c, len(c.Setup) > 0)
}

func (l *Lease) change(ctx context.Context, c Change, replaceSetup bool) error {
	next := l.head
	next.Progress = c.Progress
	if c.Key != nil || c.Snapshot {
		next.Key = c.Key
	}
	key, err := l.sealer(ctx, next.Key)
	if err != nil {
		return err
	}
	var txn kv.Txn
	next.Setup.write(&txn, setupPrefix, c.Setup, replaceSetup, false)
	next.Log.write(&txn, logPrefix, c.Log, c.Snapshot, key.active())
	for ; len(txn.Put) > txnChunks; txn.Put = txn.Put[txnChunks:] {
		if err := l.commit(ctx, l.head, kv.Txn{Put: key.chunks(txn.Put[:txnChunks:txnChunks])}); err != nil {
			return err
		}
	}
	txn.Put = key.chunks(txn.Put)
	if err := next.emit(&txn, c.Output, key); err != nil {
		return err
	}
	if l.CountEvents && len(txn.Emit) > 0 {
		next.Events = map[string]int64{}
		maps.Copy(next.Events, l.head.Events)
		for _, e := range txn.Emit {
			next.Events[e.Stream]++
		}
	}
	return l.commit(ctx, next, txn)
}

func (s *span) write(txn *kv.Txn, prefix string, data []byte, replace, sealed bool) {
	if replace {
		s.Sealed = 0
	}
	if replace && s.Next-s.First > maxPointDeletes {
		txn.DeleteRanges, s.First = append(txn.DeleteRanges, s.keys(prefix)), s.Next
	}
	for ; replace && s.First < s.Next; s.First++ {
		txn.Delete = append(txn.Delete, numberedKey(prefix, s.First))
	}
	for chunk := range slices.Chunk(data, chunkBytes) {
		txn.Put = append(txn.Put, kv.Put{Key: numberedKey(prefix, s.Next), Value: chunk})
		s.Next++
		if sealed {
			s.Sealed++
		}
	}
}

// commit applies txn together with a new head. Its owner and sequence make each head unique.
func (l *Lease) commit(ctx context.Context, next head, txn kv.Txn) error {
	next.Sequence = l.head.Sequence + 1
	row, err := next.encode()
	if err != nil {
		return err
	}
	if err = l.Fence.Commit(ctx, row, txn); err == nil {
		l.head = next
	}
	return err
}

// Delete removes the checkpoint and the undelivered output, which ends the lease.
func (l *Lease) Delete(ctx context.Context) error {
	for _, t := range l.Targets() {
		if err := l.Discard(ctx, t); err != nil {
			return err
		}
	}
	_, err := l.KV.Commit(ctx, l.Partition, kv.Txn{DeleteRanges: []kv.Range{{}}})
	return err
}
