package metastore

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"strings"

	"github.com/runnel-io/runnel/auth/deny"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/service/querysvc/internal/ddl"
	"github.com/runnel-io/runnel/service/querysvc/internal/scan"
	"github.com/runnel-io/runnel/service/querysvc/internal/serde"
	"github.com/runnel-io/runnel/stream"
)

// viewDatabase is the property of a view that holds the database for its unqualified names.
const viewDatabase = "runnel.default_database"

func nameOf(t *catalog.Table) ddl.Name { return ddl.Name{Database: t.DatabaseName, Table: t.Name} }

// Table returns a table or view. Its StorageDescriptor is never nil.
func (s *Store) Table(ctx context.Context, n ddl.Name) (*catalog.Table, error) {
	return s.tableFor(ctx, "GetTable", n)
}

func (s *Store) tableFor(ctx context.Context, operation string, n ddl.Name) (*catalog.Table, error) {
	n = s.Qualify(n)
	if err := s.may(operation, n); err != nil {
		return nil, err
	}
	t, err := s.Catalog.Table(ctx, s.Realm, n.Database, n.Table, catalog.Latest)
	if missing(err) {
		return nil, stream.Errorf(stream.CodeNotFound, "table %.520s does not exist", n)
	}
	t.StorageDescriptor = cmp.Or(t.StorageDescriptor, &catalog.StorageDescriptor{})
	return &t, err
}

func (s *Store) tables(ctx context.Context, database string) ([]catalog.Table, error) {
	if err := s.may("GetTables", ddl.Name{Database: database}); err != nil {
		return nil, err
	}
	tables, err := s.Catalog.Tables(ctx, s.Realm, database)
	if missing(err) && database == DefaultDatabase {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return deny.Filter(s.Probe, tables, func(t *catalog.Table) string { return catalog.ARN(s.Realm, t.DatabaseName, t.Name) }, deny.SeeTable...)
}

// CheckNew returns the database in which the caller may create a table. The error has
// stream.CodeInUse if the name is taken.
func (s *Store) CheckNew(ctx context.Context, n ddl.Name) (catalog.Database, error) {
	n = s.Qualify(n)
	if _, err := s.tableFor(ctx, "CreateTable", n); !missing(err) {
		return catalog.Database{}, cmp.Or(err, taken(n))
	}
	d, err := s.Catalog.Database(ctx, s.Realm, n.Database)
	if missing(err) && n.Database == DefaultDatabase {
		err = s.may("CreateDatabase", ddl.Name{Database: n.Database})
	}
	return d, err
}

func taken(n ddl.Name) error { return stream.Errorf(stream.CodeInUse, "table %s already exists", n) }

// Create creates a table or view.
func (s *Store) Create(ctx context.Context, n ddl.Name, t *catalog.TableInput, partitions ...catalog.Partition) error {
	n = s.Qualify(n)
	if err := s.may("CreateTable", n); err != nil {
		return err
	}
	if len(partitions) > 0 {
		if err := s.MayRegister(n); err != nil {
			return err
		}
	}
	err := s.Catalog.CreateTableWithPartitions(ctx, s.Realm, n.Database, *t, partitions)
	if missing(err) && n.Database == DefaultDatabase {
		if err := s.createDatabase(ctx, &ddl.CreateDatabase{Database: catalog.DatabaseInput{Name: n.Database}, IfNotExists: true}); err != nil {
			return err
		}
		err = s.Catalog.CreateTableWithPartitions(ctx, s.Realm, n.Database, *t, partitions)
	}
	if exists(err) {
		return taken(n)
	}
	return err
}

// CheckReadable returns an error if a query could not read a table with this definition.
func CheckReadable(t *catalog.TableInput) error {
	if _, err := lake.Parse(t.StorageDescriptor.Location); err != nil {
		return err
	}
	return scan.Check(t)
}

func (s *Store) checkDefinition(t *catalog.TableInput) error {
	if !s.AnyFormat {
		return CheckReadable(t)
	}
	_, err := lake.Parse(t.StorageDescriptor.Location)
	return err
}

func (s *Store) createTable(ctx context.Context, st *ddl.CreateTable) error {
	if st.Table.Parameters["table_type"] == "ICEBERG" {
		return s.createIceberg(ctx, st)
	}
	if err := s.checkDefinition(&st.Table); err != nil {
		return err
	}
	err := s.Create(ctx, st.Name, &st.Table)
	if st.IfNotExists && exists(err) {
		return nil
	}
	return err
}

func (s *Store) alterTable(ctx context.Context, st *ddl.AlterTable) error {
	t, err := s.tableFor(ctx, "UpdateTable", st.Name)
	if err != nil {
		return err
	}
	if err := CheckKind(t, false); err != nil {
		return err
	}
	if err := checkPlain(t); err != nil {
		return err
	}
	// A table that is unreadable already may be repaired in several steps.
	wasReadable := s.checkDefinition(&t.TableInput) == nil
	t.Parameters = ddl.Merge(t.Parameters, nil)
	if err := st.Apply(&t.TableInput); err != nil {
		return err
	}
	if err := s.checkDefinition(&t.TableInput); err != nil && wasReadable {
		return err
	}
	return s.Catalog.UpdateTable(ctx, s.Realm, t.DatabaseName, t.TableInput, catalog.Update{Version: t.VersionId})
}

func checkPlain(t *catalog.Table) error {
	if err := serde.CheckPlain(&t.TableInput); err != nil {
		return invalid("table %s: %v", nameOf(t), err)
	}
	return nil
}

// CheckKind returns an error if t is a view where a table is wanted, or the reverse.
func CheckKind(t *catalog.Table, wantView bool) error {
	switch isView := t.TableType == ddl.View; {
	case isView == wantView:
		return nil
	case isView:
		return invalid("%s is a view, not a table", nameOf(t))
	}
	return invalid("%s is a table, not a view", nameOf(t))
}

func (s *Store) dropTable(ctx context.Context, st *ddl.DropTable) error {
	t, err := s.tableFor(ctx, "DeleteTable", st.Name)
	if err == nil {
		err = CheckKind(t, st.View)
	}
	if err == nil {
		err = s.Catalog.DeleteTable(ctx, s.Realm, t.DatabaseName, t.Name)
	}
	if st.IfExists && missing(err) {
		return nil
	}
	return err
}

// CreateView stores a view in the form that clients of Athena's DuckDB engine read.
func (s *Store) CreateView(ctx context.Context, st *ddl.CreateView, columns []catalog.Column) error {
	view := catalog.TableInput{
		Name: st.Name.Table, TableType: ddl.View, ViewOriginalText: st.Query, StorageDescriptor: &catalog.StorageDescriptor{},
		Parameters: map[string]string{"duckdb_view": "true", viewDatabase: s.Database},
	}
	if err := ddl.SetColumns(&view, columns); err != nil {
		return err
	}
	if err := s.Create(ctx, st.Name, &view); exists(err) && st.IfNotExists {
		return nil
	} else if !exists(err) || !st.Replace {
		return err
	}
	old, err := s.tableFor(ctx, "UpdateTable", st.Name)
	if err != nil {
		return err
	}
	if err := CheckKind(old, true); err != nil {
		return err
	}
	return s.Catalog.UpdateTable(ctx, s.Realm, old.DatabaseName, view, catalog.Update{Version: old.VersionId})
}

// ViewQuery returns the query of a view and the database for its unqualified names. It also reads
// the form that Trino and Athena engine version 3 store. Anyone with glue:UpdateTable can write the query.
func ViewQuery(view *catalog.Table) (query, database string, err error) {
	encoded, trino := strings.CutPrefix(view.ViewOriginalText, "/* Presto View:")
	if !trino {
		return view.ViewOriginalText, cmp.Or(view.Parameters[viewDatabase], view.DatabaseName), nil
	}
	var definition struct{ OriginalSQL, Schema string }
	data, err := base64.StdEncoding.DecodeString(strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(encoded), "*/")))
	if err != nil || json.Unmarshal(data, &definition) != nil {
		return "", "", invalid("the definition of view %s cannot be decoded; replace the view", nameOf(view))
	}
	return definition.OriginalSQL, cmp.Or(definition.Schema, view.DatabaseName), nil
}
