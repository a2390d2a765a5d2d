// Package letterstore keeps the error objects of delivery streams in the key-value store, for
// delivery streams whose dead letters do not go to a bucket.
//
// An object is a head row and compressed parts. The transaction that writes the head also updates the
// counters, so an object is visible and counted as a whole or not at all. All rows are in one
// partition, which lets that transaction cover the account's counter too. docs/internals/formats/delivery.md
// describes the rows, which need format version 7.
package letterstore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

// Partition has all rows.
const Partition kv.Partition = "delivery/dead-letters"

const (
	headFormat = 1
	// partBytes is the content of a part before compression. The result stays below kv.MaxValueBytes.
	partBytes = 512 << 10
	// objectBytes is what an object counts for its head and its keys, so that the cap also limits tiny objects.
	objectBytes = 512
	// writersPerNode bounds a node's load on the key-value store, and how far concurrent objects can exceed a cap.
	writersPerNode = 4
	// uploadLifetime is how long the parts of an unfinished object are kept. A writer that takes longer fails.
	uploadLifetime = 15 * time.Minute
)

// KV is the part of kv.Store that a Store uses.
type KV interface {
	Commit(ctx context.Context, p kv.Partition, t kv.Txn) (revision uint64, err error)
	Lookup(ctx context.Context, p kv.Partition, keys [][]byte, unchanged ...kv.Condition) ([]kv.Item, error)
	Scan(ctx context.Context, p kv.Partition, q kv.Query) (kv.Page, error)
}

// Config is what a Store is made of.
type Config struct {
	KV   KV
	Keys *envelope.Keys // nil without a key ring
	// StreamCap and AccountCap are the stored bytes from which a delivery stream, or all delivery
	// streams of an account, can add no object.
	StreamCap, AccountCap int64
	// AwaitBackup returns when no backup can have a later write without having the earlier ones.
	AwaitBackup func(context.Context) error
}

// Store holds the objects of all delivery streams. It is safe for concurrent use.
type Store struct {
	cfg     Config
	writers *semaphore.Weighted
}

// New returns a Store.
func New(cfg Config) *Store { return &Store{cfg, semaphore.NewWeighted(writersPerNode)} }

// Owner is one incarnation of a delivery stream.
type Owner struct {
	ID uint64
	// CreatedMs distinguishes the delivery streams that get one ID before and after a restore.
	CreatedMs int64
	Account   string
}

// Key identifies the owner in the keys of rows.
func (o Owner) Key() string { return fmt.Sprintf("%d-%d", o.ID, o.CreatedMs) }

// The first segments of row keys. The second is Owner.Key, except in accountRows.
const (
	headRows    = "head/"
	partRows    = "part/"
	uploadRows  = "upload/"
	usageRows   = "usage/"
	accountRows = "account/"
)

// The last segments of the keys in usageRows.
const (
	usageAccount = "account"
	usageBytes   = "bytes"
	usageRecords = "records"
)

func rowKey(rows, owner, rest string) []byte { return []byte(rows + owner + "/" + rest) }

func partKey(owner, upload string, n int) []byte {
	return rowKey(partRows, owner, fmt.Sprintf("%s/%06d", upload, n))
}

func partRange(owner, upload string) kv.Range { return kv.Prefix(rowKey(partRows, owner, upload+"/")) }

// head is the value of a row in headRows.
type head struct {
	Format  int    `json:"format"`
	Upload  string `json:"upload"`
	Parts   int    `json:"parts"`
	Bytes   int64  `json:"bytes"` // as counted against the caps
	Records int64  `json:"records"`
	// Key is the data key of the parts, or nil if they are not encrypted.
	Key *envelope.Ref `json:"key,omitempty"`
}

func decodeHead(item kv.Item) (h head, err error) {
	if err := json.Unmarshal(item.Value, &h); err != nil {
		return h, fmt.Errorf("decode the row %q: %w", item.Key, err)
	}
	if h.Format != headFormat {
		return h, fmt.Errorf("the row %q has format %d; upgrade this node", item.Key, h.Format)
	}
	return h, nil
}

// count returns the changes to the counters for an object that is added (sign 1) or removed (sign -1).
func (h *head) count(o Owner, sign int64) []kv.Add {
	return []kv.Add{
		{Key: rowKey(usageRows, o.Key(), usageBytes), Delta: sign * h.Bytes},
		{Key: rowKey(usageRows, o.Key(), usageRecords), Delta: sign * h.Records},
		{Key: []byte(accountRows + o.Account), Delta: sign * h.Bytes},
	}
}

// Usage is what a delivery stream and its account have stored.
type Usage struct {
	Records, Bytes, AccountBytes int64
	StreamCap, AccountCap        int64
}

// Ratio returns the larger of the used fractions of the two caps.
func (u Usage) Ratio() float64 {
	return max(float64(u.Bytes)/float64(u.StreamCap), float64(u.AccountBytes)/float64(u.AccountCap))
}

// Problem names the cap that has been reached. It returns "" if the delivery stream can add objects.
func (u Usage) Problem() string {
	switch {
	case u.Bytes >= u.StreamCap:
		return fmt.Sprintf("its dead letters in the cluster have reached the cap of %d MiB (--dead-letter-size)", u.StreamCap>>20)
	case u.AccountBytes >= u.AccountCap:
		return fmt.Sprintf("the dead letters of its account in the cluster have reached the cap of %d MiB (--dead-letter-account-size)", u.AccountCap>>20)
	}
	return ""
}

// Remedy says how to get below the caps. name is the full name of the delivery stream.
func (u Usage) Remedy(name string) string {
	whose := ""
	if u.Bytes < u.StreamCap {
		name, whose = "NAME", "for the account's delivery streams with the most dead letters, "
	}
	return fmt.Sprintf(`%sfix the cause and run "runnel delivery retry %s", or run "runnel delivery dead-letters export %[2]s FILE --discard"`, whose, name)
}

// Usage returns the current usage of a delivery stream.
func (s *Store) Usage(ctx context.Context, o Owner) (Usage, error) {
	items, err := s.cfg.KV.Lookup(ctx, Partition, [][]byte{
		rowKey(usageRows, o.Key(), usageRecords), rowKey(usageRows, o.Key(), usageBytes), []byte(accountRows + o.Account),
	})
	if err != nil {
		return Usage{}, err
	}
	return s.usage(items[0].Counter(), items[1].Counter(), items[2].Counter()), nil
}

func (s *Store) usage(records, bytes, accountBytes int64) Usage {
	return Usage{Records: records, Bytes: bytes, AccountBytes: max(accountBytes, bytes), StreamCap: s.cfg.StreamCap, AccountCap: s.cfg.AccountCap}
}

func (s *Store) get(ctx context.Context, key []byte) (kv.Item, error) {
	items, err := s.cfg.KV.Lookup(ctx, Partition, [][]byte{key})
	if err != nil {
		return kv.Item{}, err
	}
	return items[0], nil
}

// scan yields the rows of a range, which it reads in pages of that many rows.
func (s *Store) scan(ctx context.Context, r kv.Range, pageRows int) iter.Seq2[kv.Item, error] {
	return func(yield func(kv.Item, error) bool) {
		for q := (&kv.Query{Range: r, MaxItems: pageRows}); q != nil; {
			page, err := s.cfg.KV.Scan(ctx, Partition, *q)
			if err != nil {
				yield(kv.Item{}, err)
				return
			}
			for _, item := range page.Items {
				if !yield(item, nil) {
					return
				}
			}
			q = page.Next
		}
	}
}

// commit reports whether the conditions of a transaction held. An unknown outcome becomes
// stream.CodeUnavailable, because every change here is safe to begin again.
func (s *Store) commit(ctx context.Context, t kv.Txn) (revision uint64, held bool, err error) {
	revision, err = s.cfg.KV.Commit(ctx, Partition, t)
	if _, failed := errors.AsType[*kv.ConditionError](err); failed {
		return 0, false, nil
	}
	if err != nil && kv.OutcomeUnknown(err) {
		err = stream.Wrap(stream.CodeUnavailable, err, "the key-value store did not confirm a change to the dead letters")
	}
	return revision, err == nil, err
}
