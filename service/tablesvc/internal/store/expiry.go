package store

import (
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
)

const (
	expiryItems = 200 // per transaction
	// DynamoDB ignores older times, which are more likely durations or mistakes.
	maxExpiryAge = 5 * 365 * 24 * time.Hour
)

// NewExpiry returns the Table.Expiry for an attribute that holds epoch seconds.
func NewExpiry(attribute string) *Index {
	return &Index{Key: Schema{Hash: Attribute{attribute, "N"}}, Projection: ProjectKeys}
}

// expiredTimes returns the half-open range of times at which items are deleted now.
func expiredTimes(now time.Time) (from, to int64) { return now.Add(-maxExpiryAge).Unix(), now.Unix() }

func (t *Table) expired(item attr.Item, now time.Time) bool {
	from, to := expiredTimes(now)
	seconds, ok := item.Get(t.Expiry.Key.Hash.Name).Int64()
	return ok && from <= seconds && seconds < to
}

// expire deletes some expired items, starting at a key of the expiry index or, if that is nil, with
// the oldest. It returns where to continue, or nil if no more are due.
func (s *Session) expire(ctx context.Context, name string, start []byte) (next []byte, err error) {
	for limit := expiryItems; ; limit = max(1, limit/8) {
		err := s.Do(ctx, func() (err error) {
			next, err = s.expirePage(ctx, name, start, limit)
			return err
		})
		if !errors.Is(err, ErrTooLarge) || limit == 1 {
			return next, err
		}
	}
}

func (s *Session) expirePage(ctx context.Context, name string, start []byte, limit int) (next []byte, err error) {
	t, err := s.Table(ctx, name)
	if err != nil || t.Expiry == nil {
		return nil, err
	}
	from, to := expiredTimes(s.store.cfg.Now())
	due := kv.Range{Start: t.expiryKey(attr.Int(from)), End: t.expiryKey(attr.Int(to))}
	if string(due.Start) < string(start) && string(start) < string(due.End) {
		due.Start = start
	}
	page, err := s.kv.Scan(ctx, s.partition, kv.Query{Range: due, MaxItems: limit})
	if err != nil || len(page.Items) == 0 {
		return nil, err
	}
	writes := make([]*Write, len(page.Items))
	for i, row := range page.Items {
		item, _, err := t.decodeItem(row)
		if err != nil {
			return nil, err
		}
		writes[i] = &Write{Action: expire, Table: t, Item: t.KeyOf(nil, item)}
	}
	if err := s.Write(ctx, Token{}, writes...); err != nil || page.Next == nil {
		return nil, err
	}
	return page.Next.Range.Start, nil
}

// sweep deletes the request tokens and tombstones that have outlived their purpose.
func (s *Session) sweep(ctx context.Context) error {
	return eachPage(ctx, s.kv, s.partition, kv.Prefix([]byte{spaceTemporary}), func(rows []kv.Item) error {
		var txn kv.Txn
		now := s.store.cfg.Now()
		for _, row := range rows {
			timeUs, _, err := splitRow(row)
			if err != nil {
				return err
			}
			if outlived(timeUs, now) {
				txn.If, txn.Delete = append(txn.If, unchanged(row)), append(txn.Delete, row.Key)
			}
		}
		if len(txn.Delete) == 0 {
			return nil
		}
		if _, err := s.kv.Commit(ctx, s.partition, txn); !isConflict(err) { // the next sweep retries
			return err
		}
		return nil
	})
}
