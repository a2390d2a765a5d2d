package deliverysvc

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

const (
	backlogRows     kv.Partition = "delivery/unregistered"
	backlogFormat                = 1
	backlogInterval              = 10 * time.Second
	backlogTimeout               = time.Minute // of one round
	// maxUnsaved bounds the memory for files that cannot be stored in backlogRows.
	maxUnsaved = 10_000

	automatically = "once that is resolved, delivery registers the partitions automatically"
)

// partitionBacklog holds one delivered file for each folder whose partition could not be registered,
// and keeps trying to register it. The files are in the key-value store, because the usual cause is
// that the catalog is full. Every node works on the whole backlog, which is safe because registering
// is idempotent. It is safe for concurrent use.
type partitionBacklog struct {
	kv      *kv.Store
	broker  *broker.Broker
	catalog *catalog.Catalog
	log     *slog.Logger

	mu      sync.Mutex
	unsaved map[string]deliveredFile    // by row key; lost if the node stops
	blocked map[string]health.Condition // by tableKey; replaced, never modified
}

// backlogRow is a value in backlogRows; see docs/internals/formats/catalog.md.
type backlogRow struct {
	Format int
	deliveredFile
}

// tableKey is the prefix of the row keys of a table.
func tableKey(of stream.Realm, database, table string) string {
	return fmt.Sprintf("%s/%s/%q/%q/", of.Account, of.Region, strings.ToLower(database), strings.ToLower(table))
}

func (f *deliveredFile) tableKey() string { return tableKey(f.Realm, f.Database, f.Table) }
func (f *deliveredFile) folder() string   { return "s3://" + f.Bucket + "/" + path.Dir(f.Object) + "/" }
func (f *deliveredFile) rowKey() string   { return f.tableKey() + f.folder() }

// add records a file whose registration has failed with cause.
func (b *partitionBacklog) add(ctx context.Context, f deliveredFile, cause error) {
	b.log.Warn("cannot register a partition; will retry", "database", f.Database, "table", f.Table, "folder", f.folder(), "error", cause)
	err := b.save(ctx, f)
	if err == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, known := b.unsaved[f.rowKey()]; known || len(b.unsaved) < maxUnsaved {
		b.unsaved[f.rowKey()] = f
		return
	}
	b.log.Error("cannot remember a partition; run MSCK REPAIR TABLE", "database", f.Database, "table", f.Table, "folder", f.folder(), "error", err)
}

func (b *partitionBacklog) save(ctx context.Context, f deliveredFile) error {
	// RequireVersion would upgrade a standalone node, and end its chance of a rollback, without being asked.
	if version := b.broker.Topology().Version; version < metadata.VersionRepair {
		return fmt.Errorf("format version %d cannot store unregistered partitions", version)
	}
	value, err := json.Marshal(backlogRow{backlogFormat, f})
	if err == nil {
		_, err = b.kv.Commit(ctx, backlogRows, kv.Txn{Put: []kv.Put{{Key: []byte(f.rowKey()), Value: value}}})
	}
	return err
}

// run retries the backlog until ctx ends.
func (b *partitionBacklog) run(ctx context.Context) {
	for tick := time.Tick(backlogInterval); ; {
		select {
		case <-tick:
			b.retry(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// retry registers the partitions of each table up to its first failure, so a round is cheap while
// the catalog is full. A round that is cut short clears no condition.
func (b *partitionBacklog) retry(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, backlogTimeout)
	defer cancel()
	blocked := map[string]health.Condition{}
	b.retryUnsaved(ctx, blocked)
	err := b.retrySaved(ctx, blocked)
	b.mu.Lock()
	defer b.mu.Unlock()
	if err != nil {
		maps.Copy(blocked, b.blocked)
	}
	b.blocked = blocked
}

// try reports whether a file's partition is now registered. If not, its table is in blocked.
func (b *partitionBacklog) try(ctx context.Context, f *deliveredFile, blocked map[string]health.Condition) bool {
	if _, failed := blocked[f.tableKey()]; failed {
		return false
	}
	err := f.register(ctx, b.catalog)
	if err != nil {
		blocked[f.tableKey()] = f.condition(err)
	}
	return err == nil
}

func (b *partitionBacklog) retryUnsaved(ctx context.Context, blocked map[string]health.Condition) {
	b.mu.Lock()
	files := slices.Collect(maps.Values(b.unsaved))
	b.mu.Unlock()
	canSave := true
	for _, f := range files {
		if !b.try(ctx, &f, blocked) {
			if canSave = canSave && b.save(ctx, f) == nil; !canSave {
				c := blocked[f.tableKey()]
				c.Remedy = automatically + ", unless this node restarts first; in that case run MSCK REPAIR TABLE"
				blocked[f.tableKey()] = c
				continue
			}
		}
		b.mu.Lock()
		delete(b.unsaved, f.rowKey())
		b.mu.Unlock()
	}
}

func (b *partitionBacklog) retrySaved(ctx context.Context, blocked map[string]health.Condition) error {
	if b.kv == nil || !b.kv.InUse() {
		return nil
	}
	for from := []byte(nil); ; {
		page, err := b.kv.Scan(ctx, backlogRows, kv.Query{Range: kv.Range{Start: from}, MaxItems: 1})
		if err != nil || len(page.Items) == 0 {
			return err
		}
		item, row := page.Items[0], backlogRow{}
		from = append(slices.Clip(item.Key), 0)
		switch {
		case json.Unmarshal(item.Value, &row) != nil || row.Format != backlogFormat: // left to a newer node
		case !b.try(ctx, &row.deliveredFile, blocked):
			from = kv.Prefix([]byte(row.tableKey())).End
		default:
			if _, err := b.kv.Commit(ctx, backlogRows, kv.Txn{Delete: [][]byte{item.Key}}); err != nil {
				return err
			}
		}
	}
}

// condition describes a failure to register the file. Users who may not read records see the message
// only up to its first colon, so the folder, which can quote a record, comes after that.
func (f *deliveredFile) condition(cause error) health.Condition {
	table := fmt.Sprintf("table %s.%s (%s, %s)", strings.ToLower(f.Database), strings.ToLower(f.Table), f.Realm.Account, f.Realm.Region)
	return health.Condition{
		Kind: health.PartitionsMissing, Subject: table,
		Message: fmt.Sprintf("queries of %s miss delivered files: partitions such as %.300s are not registered: %v", table, f.folder(), cause),
		Remedy:  automatically,
	}
}

// blockedTables returns the conditions of the last round by tableKey. The map must not be modified.
func (b *partitionBacklog) blockedTables() map[string]health.Condition {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.blocked
}

// conditions is a health.Source.
func (b *partitionBacklog) conditions() []health.Condition {
	return slices.Collect(maps.Values(b.blockedTables()))
}
