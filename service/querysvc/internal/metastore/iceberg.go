package metastore

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/service/internal/icebergtable"
	"github.com/runnel-io/runnel/service/querysvc/internal/ddl"
)

func (s *Store) createIceberg(ctx context.Context, st *ddl.CreateTable) error {
	_, err := s.CheckNew(ctx, st.Name)
	if err == nil {
		err = icebergtable.Create(ctx, s.Lake, &st.Table, st.Partitioning, func() error { return s.Create(ctx, st.Name, &st.Table) })
	}
	if st.IfNotExists && exists(err) {
		return nil
	}
	return err
}

// showIceberg runs SHOW CREATE TABLE or SHOW TBLPROPERTIES. The partitioning and properties are in the table's metadata file.
func (s *Store) showIceberg(ctx context.Context, st *ddl.Show, t *catalog.Table) (*Result, error) {
	metadata, err := icebergtable.Load(ctx, s.Lake, &t.TableInput)
	if err != nil {
		return nil, err
	}
	shown := &catalog.Table{DatabaseName: t.DatabaseName, TableInput: catalog.TableInput{
		Name: t.Name, Parameters: ddl.AthenaProperties(metadata.Properties),
		StorageDescriptor: &catalog.StorageDescriptor{Location: metadata.Location, Columns: t.Columns()},
	}}
	if shown.Parameters["table_type"] = "ICEBERG"; st.Verb() == ddl.ShowProperties {
		return showTable(st, shown)
	}
	_, schema, err := metadata.Schema()
	if err != nil {
		return nil, invalid("table %s: %v", nameOf(t), err)
	}
	var partitioning []string
	for _, spec := range metadata.Specs {
		for i := 0; spec.ID == metadata.SpecID && i < len(spec.Fields); i++ {
			var field struct {
				Source    int    `json:"source-id"`
				Transform string `json:"transform"`
			}
			err := json.Unmarshal(spec.Fields[i], &field)
			switch at := slices.IndexFunc(schema.Fields, func(f hive.Field) bool { return f.ID == field.Source }); {
			case field.Transform == "void": // a field that was dropped
			case err != nil || at < 0:
				return nil, invalid("table %s is not partitioned by whole columns, which Athena's syntax requires", nameOf(t))
			default:
				partitioning = append(partitioning, ddl.PrintPartitionField(field.Transform, schema.Fields[at].Name))
			}
		}
	}
	return Lines("createtab_stmt", ddl.Print(shown, partitioning...)), nil
}
