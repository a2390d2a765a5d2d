package trino

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/lake/trinoclient"
	"github.com/runnel-io/runnel/service/internal/icebergtable"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/service/querysvc/internal/ddl"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/syntax"
	"github.com/runnel-io/runnel/service/querysvc/internal/trino/gateway"
	"github.com/runnel-io/runnel/service/querysvc/internal/trino/rewrite"
)

const (
	defaultSnapshotAge = 5 * 24 * time.Hour
	// minOrphanAge protects the files of a write that has not been committed yet.
	minOrphanAge = 24 * time.Hour
)

// iceberg runs a statement that alters or drops an Iceberg table. It leaves all others, and their errors, to the default engine.
func (r *run) iceberg(ctx context.Context, statement ddl.Statement) (handled bool, _ error) {
	var name ddl.Name
	var operation string
	alter, _ := statement.(*ddl.AlterTable)
	if drop, ok := statement.(*ddl.DropTable); ok && !drop.View {
		name, operation = r.store.Qualify(drop.Name), "DeleteTable"
	} else if alter != nil {
		name, operation = r.store.Qualify(alter.Name), "UpdateTable"
	}
	if operation == "" || r.ReadOnly || len(r.Parameters) > 0 {
		return false, nil
	}
	t, err := r.Catalog.Table(ctx, r.store.Realm, name.Database, name.Table, catalog.Latest)
	if err != nil || t.TableFormat() != catalog.Iceberg {
		return false, nil
	}
	if err := cmp.Or(r.store.May(operation, name), r.store.May("GetTable", name)); err != nil {
		return true, err
	}
	if alter == nil || alter.Iceberg.Vacuum { // Trino deletes files after it has committed, and hides some failures
		_, file, _ := strings.Cut(t.Parameters[catalog.MetadataLocation], "://")
		if err := r.store.Authorize("s3:DeleteObject", "arn:aws:s3:::"+file); err != nil {
			return true, err
		}
	}
	return true, r.withSession(ctx, func(ctx context.Context) error {
		r.session.DeleteOnlyIn(ownFolders(&t))
		target, err := r.target(ctx, name, gateway.Iceberg, "")
		steps := []string{"DROP TABLE " + target}
		if err == nil && alter != nil {
			steps, err = r.alterSteps(ctx, &t, target, alter)
		}
		for i := 0; i < len(steps) && err == nil; i++ {
			err = r.submit(ctx, trinoclient.Statement{SQL: steps[i]})
		}
		return err
	})
}

// ownFolders returns the folders in which Iceberg keeps a table's files. Trino would empty the whole location, which may be a bucket.
func ownFolders(t *catalog.Table) []lake.Location {
	file := t.Parameters[catalog.MetadataLocation]
	root, err := lake.Parse(file[:strings.LastIndex(file, "/metadata/")+1])
	if err != nil {
		return nil
	}
	return []lake.Location{root.Join("data/"), root.Join("metadata/")}
}

// alterSteps returns Trino's statements for one of Athena's. Each commits on its own, so what can be checked is checked first.
func (r *run) alterSteps(ctx context.Context, t *catalog.Table, target string, st *ddl.AlterTable) ([]string, error) {
	alter := "ALTER TABLE " + target
	switch change := st.Iceberg; {
	case change.RenameTo.Table != "":
		to := r.store.Qualify(change.RenameTo)
		_, err := r.store.CheckNew(ctx, to)
		if err = cmp.Or(err, r.store.May("DeleteTable", st.Name)); err != nil {
			return nil, err
		}
		renamed, err := r.target(ctx, to, gateway.Iceberg, "")
		return []string{alter + " RENAME TO " + renamed}, err
	case change.Add != nil:
		return addColumns(t, alter, change.Add)
	case change.Drop != "":
		return []string{alter + " DROP COLUMN " + trinoclient.Identifier(change.Drop)}, nil
	case change.Change != nil:
		return changeColumn(t, target, change)
	case change.Properties != nil:
		return setProperties(target, change.Properties)
	case change.Optimize:
		where, err := optimizeCondition(change.Where)
		return []string{alter + " EXECUTE optimize" + where}, err
	case change.Vacuum:
		return r.vacuum(ctx, t, alter)
	}
	return nil, invalid("%s is not supported for an Iceberg table", strings.ReplaceAll(st.Verb(), "_", " "))
}

func addColumns(t *catalog.Table, alter string, added []catalog.Column) (steps []string, _ error) {
	for _, c := range added {
		step := alter + " ADD COLUMN " + trinoclient.Identifier(c.Name) + " " + trinoType(c.Type)
		if c.Comment != "" {
			step += " COMMENT " + trinoclient.Literal(c.Comment)
		}
		steps = append(steps, step)
	}
	// This finds repeated names.
	return steps, ddl.SetColumns(&catalog.TableInput{StorageDescriptor: &catalog.StorageDescriptor{}}, slices.Concat(t.Columns(), added))
}

func changeColumn(t *catalog.Table, target string, change ddl.IcebergChange) (steps []string, _ error) {
	columns := t.Columns()
	at := ddl.IndexOf(columns, change.Column)
	if at < 0 {
		return nil, invalid("table %s has no column %q", t.Name, change.Column)
	}
	old, changed, column := columns[at], columns[at], trinoclient.Identifier(change.Column)
	change.Change(&changed)
	if kind := trinoType(changed.Type); kind != trinoType(old.Type) {
		steps = append(steps, fmt.Sprintf("ALTER TABLE %s ALTER COLUMN %s SET DATA TYPE %s", target, column, kind))
	}
	if changed.Comment != old.Comment {
		steps = append(steps, fmt.Sprintf("COMMENT ON COLUMN %s.%s IS %s", target, column, commentValue(changed.Comment)))
	}
	switch ddl.IndexOf(columns, changed.Name) {
	case at:
		return steps, nil
	case -1:
		return append(steps, fmt.Sprintf("ALTER TABLE %s RENAME COLUMN %s TO %s", target, column, trinoclient.Identifier(changed.Name))), nil
	}
	return nil, invalid("table %s already has a column %q", t.Name, changed.Name)
}

func commentValue(text string) string {
	if text == "" {
		return "NULL"
	}
	return trinoclient.Literal(text)
}

func setProperties(target string, given map[string]string) (steps []string, _ error) {
	properties, err := ddl.IcebergProperties(given)
	comment, hasComment := properties["comment"]
	if delete(properties, "comment"); len(properties) > 0 {
		steps = append(steps, "ALTER TABLE "+target+" SET PROPERTIES "+strings.Join(icebergAssignments(properties), ", "))
	}
	if hasComment {
		steps = append(steps, "COMMENT ON TABLE "+target+" IS "+commentValue(comment))
	}
	return steps, err
}

// icebergAssignments returns Iceberg's properties as Trino's, in the form name = value.
func icebergAssignments(properties map[string]string) (assignments []string) {
	var entries []string
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		if value := trinoclient.Literal(properties[name]); name == ddl.IcebergFormat {
			assignments = append(assignments, "format = "+value)
		} else {
			entries = append(entries, "("+trinoclient.Literal(name)+", "+value+")")
		}
	}
	if entries == nil {
		return assignments
	}
	return append(assignments, "extra_properties = map_from_entries(ARRAY["+strings.Join(entries, ", ")+"])")
}

// optimizeCondition returns the WHERE clause for the user's text, which must not reach any table.
func optimizeCondition(text string) (string, error) {
	if text == "" {
		return "", nil
	}
	condition, err := syntax.ParseExpr(text)
	if err != nil {
		return "", invalid("in the condition of OPTIMIZE: %v", err)
	}
	syntax.Walk(condition, func(n syntax.Node) bool {
		if _, ok := n.(*syntax.Query); ok {
			err = invalid("the condition of OPTIMIZE cannot have a sub-query")
		}
		return err == nil
	})
	if err == nil {
		text, err = rewrite.Literals(text, condition)
	}
	clause := " WHERE " + text
	return clause, cmp.Or(err, rewrite.Verify("SELECT 1"+clause, nil))
}

func (r *run) vacuum(ctx context.Context, t *catalog.Table, alter string) ([]string, error) {
	metadata, err := icebergtable.Load(ctx, r.store.Lake, &t.TableInput)
	if err != nil {
		return nil, err
	}
	ageMs := defaultSnapshotAge.Milliseconds()
	if text, ok := metadata.Properties[ddl.MaxSnapshotAgeMs]; ok {
		if ageMs, err = strconv.ParseInt(text, 10, 64); err != nil || ageMs < 0 {
			return nil, invalid("the property %s of table %s is not a number; set vacuum_max_snapshot_age_seconds", ddl.MaxSnapshotAgeMs, t.Name)
		}
	}
	for _, in := range r.session.Catalogs() {
		r.settings[in+".expire_snapshots_min_retention"], r.settings[in+".remove_orphan_files_min_retention"] = "0s", "0s"
	}
	return []string{
		fmt.Sprintf("%s EXECUTE expire_snapshots(retention_threshold => '%dms')", alter, ageMs),
		fmt.Sprintf("%s EXECUTE remove_orphan_files(retention_threshold => '%dms')", alter, max(ageMs, max(minOrphanAge, r.Timeout).Milliseconds())),
	}, nil
}
