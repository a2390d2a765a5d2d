package letterstore

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/runnel-io/runnel/kv"
)

// Census is the usage of all delivery streams that have ever stored an object. It is immutable.
type Census struct {
	store    *Store
	streams  map[string]*counters // by Owner.Key
	accounts map[string]int64     // bytes
}

type counters struct {
	account        string
	records, bytes int64
	bytesRow       kv.Condition
}

// Census reads the counters of all delivery streams.
func (s *Store) Census(ctx context.Context) (*Census, error) {
	c := &Census{store: s, streams: map[string]*counters{}, accounts: map[string]int64{}}
	for item, err := range s.scan(ctx, kv.Prefix([]byte(usageRows)), 0) {
		if err != nil {
			return nil, err
		}
		owner, row, _ := strings.Cut(strings.TrimPrefix(string(item.Key), usageRows), "/")
		if c.streams[owner] == nil {
			c.streams[owner] = &counters{}
		}
		switch n := c.streams[owner]; row {
		case usageAccount:
			n.account = string(item.Value)
		case usageBytes:
			n.bytes, n.bytesRow = item.Counter(), kv.Condition{Key: item.Key, Revision: item.Revision}
		case usageRecords:
			n.records = item.Counter()
		}
	}
	for _, n := range c.streams {
		c.accounts[n.account] += n.bytes
	}
	return c, nil
}

// Usage returns the usage of a delivery stream, and whether it has ever stored an object.
func (c *Census) Usage(o Owner) (_ Usage, stored bool) {
	n, stored := c.streams[o.Key()]
	if !stored {
		n = &counters{}
	}
	return c.store.usage(n.records, n.bytes, c.accounts[o.Account]), stored
}

// Sweep removes the objects of deleted delivery streams, and the parts that crashes have left behind.
// live has the Owner.Key of each delivery stream. It must have been read after the census, with a
// read barrier, so that an owner which it lacks is deleted and not new.
func (c *Census) Sweep(ctx context.Context, live map[string]bool) error {
	for owner, n := range c.streams {
		if live[owner] {
			continue
		}
		t := kv.Txn{If: []kv.Condition{n.bytesRow}, Add: []kv.Add{{Key: []byte(accountRows + n.account), Delta: -n.bytes}}}
		for _, rows := range []string{headRows, partRows, uploadRows, usageRows} {
			t.DeleteRanges = append(t.DeleteRanges, kv.Prefix(rowKey(rows, owner, "")))
		}
		if _, _, err := c.store.commit(ctx, t); err != nil { // after a concurrent change, the next sweep tries again
			return err
		}
	}
	return c.store.sweepUploads(ctx)
}

func (s *Store) sweepUploads(ctx context.Context) error {
	for item, err := range s.scan(ctx, kv.Prefix([]byte(uploadRows)), 0) {
		if err != nil {
			return err
		}
		if begunMs, _ := strconv.ParseInt(string(item.Value), 10, 64); time.Since(time.UnixMilli(begunMs)).Abs() < uploadLifetime {
			continue
		}
		owner, upload, _ := strings.Cut(strings.TrimPrefix(string(item.Key), uploadRows), "/")
		if err := s.dropUpload(ctx, kv.Condition{Key: item.Key, Revision: item.Revision}, owner, upload); err != nil {
			return err
		}
	}
	return nil
}
