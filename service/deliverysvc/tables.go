package deliverysvc

import (
	"context"
	"log/slog"
	"path"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/delivery/convert"
	"github.com/runnel-io/runnel/stream"
)

// tables gives format conversion the catalog's tables of one account and region.
type tables struct {
	all *catalog.Catalog
	of  stream.Realm
	log *slog.Logger
}

// Columns implements convert.Tables.
func (t tables) Columns(ctx context.Context, database, table, version string) ([]convert.Column, string, error) {
	found, err := t.all.Table(ctx, t.of, database, table, version)
	if err != nil {
		return nil, "", err
	}
	var columns []convert.Column
	for _, c := range found.Columns() {
		columns = append(columns, convert.Column{Name: c.Name, Type: c.Type})
	}
	return columns, found.VersionId, nil
}

// Landed implements convert.Tables: it registers the partition that an object's directories name,
// as in year=2026/month=12/. A failure is logged and does not hold up delivery.
func (t tables) Landed(ctx context.Context, database, table, bucket, name string) bool {
	err := t.register(ctx, database, table, bucket, name)
	if err != nil {
		t.log.Warn("cannot register a partition", "database", database, "table", table, "object", name, "error", err)
	}
	return err == nil
}

func (t tables) register(ctx context.Context, database, table, bucket, name string) error {
	found, err := t.all.Table(ctx, t.of, database, table, "")
	if err != nil || len(found.PartitionKeys) == 0 {
		return err
	}
	parts := strings.Split(path.Dir(name), "/")
	values, last := make([]string, len(found.PartitionKeys)), 0
	for i, key := range found.PartitionKeys {
		at := slices.IndexFunc(parts, func(part string) bool { return strings.HasPrefix(strings.ToLower(part), strings.ToLower(key.Name)+"=") })
		if at < 0 {
			return nil // the directories name no partition
		}
		if _, values[i], _ = strings.Cut(parts[at], "="); values[i] == "" {
			return nil
		}
		last = max(last, at)
	}
	at := "s3://" + bucket + "/" + strings.Join(parts[:last+1], "/") + "/"
	if found.StorageDescriptor == nil || !strings.HasPrefix(at, strings.TrimSuffix(found.StorageDescriptor.Location, "/")+"/") {
		return nil // the right to write to a bucket must not be enough to add files to any table
	}
	return t.all.AddPartition(ctx, t.of, database, table, values, at)
}
