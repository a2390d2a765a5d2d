package node

import (
	"context"
	"crypto/rand"
	"log/slog"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/delivery/convert"
	"github.com/runnel-io/runnel/stream"
)

// schemas is the catalogue of tables, which lies in the metadata.
func (n *Node) schemas() *catalog.Catalog {
	now := n.cfg.Broker.Now
	if now == nil {
		now = time.Now
	}
	return catalog.New(catalog.Config{Store: documents{n.broker}, Now: now, NewID: rand.Text})
}

// documents are those of the metadata.
type documents struct{ broker *broker.Broker }

func (d documents) SetDocument(ctx context.Context, name string, version uint32, value []byte) error {
	return d.broker.SetDocument(ctx, name, version, value)
}

func (d documents) Document(ctx context.Context, name string) (catalog.Document, error) {
	found, err := d.broker.Document(ctx, name)
	if err != nil || found == nil {
		return catalog.Document{}, err
	}
	return catalog.Document{Name: found.Name, Version: found.Version, Value: found.Value}, nil
}

func (d documents) Documents(ctx context.Context, prefix string) ([]catalog.Document, error) {
	found, err := d.broker.Documents(ctx, prefix)
	all := make([]catalog.Document, len(found))
	for i, one := range found {
		all[i] = catalog.Document{Name: one.Name, Version: one.Version, Value: one.Value}
	}
	return all, err
}

// tables are those of the catalogue of an account and region, for delivery streams.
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

// Landed implements convert.Tables: it registers the partition of a file whose directories say
// which one it is of, as in year=2026/month=12/. That it can not is told, and holds up nothing.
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
			return nil // the names say nothing of it
		}
		if _, values[i], _ = strings.Cut(parts[at], "="); values[i] == "" {
			return nil
		}
		last = max(last, at)
	}
	at := "s3://" + bucket + "/" + strings.Join(parts[:last+1], "/") + "/"
	if found.StorageDescriptor == nil || !strings.HasPrefix(at, strings.TrimSuffix(found.StorageDescriptor.Location, "/")+"/") {
		return nil // who may write files somewhere must not make them a part of any table
	}
	return t.all.AddPartition(ctx, t.of, database, table, values, at)
}
