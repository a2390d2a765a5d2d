package executor

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/service/querysvc/internal/ddl"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
	"github.com/runnel-io/runnel/service/querysvc/internal/metastore"
	"github.com/runnel-io/runnel/service/querysvc/internal/partition"
	"github.com/runnel-io/runnel/service/querysvc/internal/scan"
	"github.com/runnel-io/runnel/service/querysvc/internal/streamtable"
	"github.com/runnel-io/runnel/stream"
)

// A view can use another several times, so a short query can expand exponentially.
const (
	maxViewDepth     = 16
	maxReferences    = 256
	maxExpandedBytes = 64 << 20
)

// binding says how to resolve the names in a query.
type binding struct {
	schemaOnly bool       // tables have their columns but no files
	lenient    bool       // see scan.Request
	views      []ddl.Name // that are being expanded or created, outermost first
}

// binder replaces the table names in a query with relations that the caller may read.
type binder struct {
	*run
	binding
	session    *duckdb.Session
	records    *duckdb.Relation // of Request.Stream, once they have been read
	references int
	expanded   int
}

func (b *binder) bind(ctx context.Context, q *duckdb.Query, database string) (_ duckdb.Relation, err error) {
	if b.references += len(q.Tables); b.references > maxReferences {
		return duckdb.Relation{}, invalid("the query and its views refer to tables more than %d times", maxReferences)
	}
	relations := make([]duckdb.Relation, len(q.Tables))
	for i, ref := range q.Tables {
		if relations[i], err = b.resolve(ctx, ref, q.Columns, database); err != nil {
			return duckdb.Relation{}, err
		}
		if b.expanded += len(relations[i].SQL); b.expanded > maxExpandedBytes {
			return duckdb.Relation{}, invalid("the query's views and file lists exceed %d MiB; select fewer partitions", maxExpandedBytes>>20)
		}
	}
	return q.Bind(relations), nil
}

// resolve returns the relation for a table name. mentioned has the column names that the query uses.
func (b *binder) resolve(ctx context.Context, ref duckdb.TableRef, mentioned []string, database string) (relation duckdb.Relation, err error) {
	name := ddl.Name{Database: strings.ToLower(cmp.Or(ref.Database, database)), Table: strings.ToLower(ref.Name)}
	switch base, partitions := strings.CutSuffix(name.Table, "$partitions"); {
	case ref.Catalog != "" && !strings.EqualFold(ref.Catalog, ddl.Catalog):
		return relation, stream.Errorf(stream.CodeNotFound, "catalog %.255q does not exist; the only catalog is AwsDataCatalog", ref.Catalog)
	case b.Stream != nil && len(b.views) == 0 && ref.Database == "" && strings.EqualFold(ref.Name, b.Stream.Name):
		return b.stream(ctx, mentioned)
	case name.Database == metastore.InformationSchema:
		relation.SQL, err = b.store.Information(ctx, name.Table)
		return relation, err
	case partitions && base != "":
		return b.store.PartitionsRelation(ctx, b.session, ddl.Name{Database: name.Database, Table: base})
	case slices.Contains(b.views, name):
		return relation, invalid("view %s refers to itself", name)
	}
	t, err := b.store.Table(ctx, name)
	if err != nil {
		return relation, err
	}
	if t.TableType == ddl.View {
		return b.view(ctx, name, t, ref.Conjuncts)
	}
	return b.table(ctx, t, ref.Conjuncts, mentioned)
}

// view expands a view with the caller's rights. Its text is checked like the caller's own.
func (b *binder) view(ctx context.Context, name ddl.Name, view *catalog.Table, conjuncts []duckdb.Conjunct) (relation duckdb.Relation, err error) {
	if len(b.views) == maxViewDepth {
		return duckdb.Relation{}, invalid("views are nested more than %d levels deep at %s", maxViewDepth, name)
	}
	sql, database, err := metastore.ViewQuery(view)
	if err != nil {
		return duckdb.Relation{}, err
	}
	q, err := b.session.ParseView(ctx, sql, conjuncts)
	if err == nil {
		b.views = append(b.views, name)
		relation, err = b.bind(ctx, q, database)
		b.views = b.views[:len(b.views)-1]
	}
	if e, ok := errors.AsType[*duckdb.Error](err); ok {
		err = &duckdb.Error{Kind: e.Kind, Message: "in view " + name.String() + ": " + e.Message}
	} else if stream.CodeOf(err) == stream.CodeNotFound {
		err = stream.Errorf(stream.CodeNotFound, "in view %s: %v", name, err)
	}
	return relation, err
}

func (b *binder) table(ctx context.Context, t *catalog.Table, conjuncts []duckdb.Conjunct, mentioned []string) (_ duckdb.Relation, err error) {
	req := scan.Request{
		Table: *t, Lake: b.store.Lake, Session: b.session,
		Conjuncts: conjuncts, Columns: mentioned, Lenient: b.lenient, Scanned: b.scanned,
	}
	if b.schemaOnly {
		return scan.Empty(req)
	}
	if len(t.PartitionKeys) > 0 && !partition.Projected(&t.TableInput) {
		if req.Partitions, err = b.store.Partitions(ctx, t); err != nil {
			return duckdb.Relation{}, err
		}
	}
	relation, err := scan.Open(ctx, req)
	if err != nil {
		return duckdb.Relation{}, err
	}
	b.stats.ScannedFiles += len(relation.Files)
	return relation, nil
}

func (b *binder) scanned(bytes int64) error {
	if b.stats.ScannedBytes += bytes; b.MaxScannedBytes > 0 && b.stats.ScannedBytes > b.MaxScannedBytes {
		return stream.Errorf(stream.CodeLimitExceeded, "the query would scan more than the workgroup's limit of %d bytes", b.MaxScannedBytes)
	}
	return nil
}

func (b *binder) stream(ctx context.Context, mentioned []string) (duckdb.Relation, error) {
	if b.records != nil {
		return *b.records, nil
	}
	if err := stream.CheckName(b.Stream.Name); err != nil {
		return duckdb.Relation{}, err
	}
	name := b.Home.Full(b.Caller.Realm, b.Stream.Name)
	for _, action := range []string{"kinesis:GetShardIterator", "kinesis:GetRecords"} {
		if err := b.Caller.Authorize(action, b.Home.ARN(name)); err != nil {
			return duckdb.Relation{}, err
		}
	}
	relation, err := streamtable.Open(ctx, streamtable.Request{
		Broker: b.Broker, Session: b.session, Stream: name, From: b.Stream.From, To: b.Stream.To, Columns: mentioned, Scanned: b.scanned,
		OnEncrypted: func() { b.stats.Encrypted = true },
	})
	b.records = &relation
	return relation, err
}
