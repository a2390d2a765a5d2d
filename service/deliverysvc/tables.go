package deliverysvc

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/delivery/convert"
	"github.com/runnel-io/runnel/stream"
)

// tables gives format conversion the catalog's tables of one account and region.
type tables struct {
	all     *catalog.Catalog
	of      stream.Realm
	backlog *partitionBacklog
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
// as in year=2026/month=12/. A failure does not hold up delivery, because waiting records can
// expire. The partition goes into the backlog instead.
func (t tables) Landed(ctx context.Context, database, table, bucket, name string) bool {
	file := deliveredFile{Realm: t.of, Database: database, Table: table, Bucket: bucket, Object: name}
	err := file.register(ctx, t.all)
	if err != nil {
		t.backlog.add(ctx, file, err)
		// A backup with the next checkpoint must have the backlog's row. If ctx ends, there is no checkpoint.
		_ = t.all.AwaitBackup(ctx)
	}
	return err == nil
}

// deliveredFile is an object that holds rows of a table.
type deliveredFile struct {
	Realm           stream.Realm
	Database, Table string
	Bucket, Object  string
}

// register adds the file's partition to the catalog, if the table exists and needs one.
func (f *deliveredFile) register(ctx context.Context, c *catalog.Catalog) error {
	found, err := c.Table(ctx, f.Realm, f.Database, f.Table, "")
	if stream.CodeOf(err) == stream.CodeNotFound {
		return nil
	}
	if err != nil || len(found.PartitionKeys) == 0 {
		return err
	}
	parts := strings.Split(path.Dir(f.Object), "/")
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
	at := "s3://" + f.Bucket + "/" + strings.Join(parts[:last+1], "/") + "/"
	if found.StorageDescriptor == nil || !strings.HasPrefix(at, strings.TrimSuffix(found.StorageDescriptor.Location, "/")+"/") {
		return nil // the right to write to a bucket must not be enough to add files to any table
	}
	return c.AddPartition(ctx, f.Realm, f.Database, f.Table, values, at)
}
