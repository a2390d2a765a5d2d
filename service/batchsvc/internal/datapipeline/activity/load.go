package activity

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/delivery/copycommand"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/batchsvc/internal/datapipeline/definition"
)

const (
	columnsQuery = "SELECT coalesce(json_agg(attname ORDER BY attnum), '[]') FROM pg_attribute WHERE attrelid = $1::regclass AND attnum > 0 AND NOT attisdropped AND "
	// These complete columnsQuery.
	notComputed = "attgenerated = ''"
	notIdentity = " AND attidentity <> 'a'"
	// The key is the primary key, or else the only unique index.
	inKey = `EXISTS (SELECT FROM pg_index WHERE indrelid = attrelid AND attnum = ANY (indkey[0:indnkeyatts - 1]) AND (indisprimary OR
		indisunique AND indpred IS NULL AND indexprs IS NULL AND (SELECT count(*) FROM pg_index WHERE indrelid = attrelid AND indisunique) = 1))`
)

func (s session) columns(ctx context.Context, table, condition string) (names []string, _ error) {
	text, err := s.db.Value(ctx, columnsQuery+condition, table)
	if err == nil {
		err = json.Unmarshal([]byte(text), &names)
	}
	return names, err
}

func columnList(prefix string, names []string) string {
	return strings.Join(lists.Map(names, func(name string) string { return prefix + copycommand.Quote(name) }), ", ")
}

// writeDatabase writes all rows or none.
func (a *attempt) writeDatabase(ctx context.Context, to definition.Data, rows source) error {
	return a.connected(ctx, to.Database, func(s session) error {
		return s.once(ctx, func() error { return s.load(ctx, to, rows) })
	})
}

func (s session) load(ctx context.Context, to definition.Data, rows source) error {
	if err := s.prepareTable(ctx, to); err != nil {
		return err
	}
	loaded := notComputed + notIdentity
	if slices.Contains(strings.Fields(strings.ToUpper(s.CopyFrom)), "EXPLICIT_IDS") {
		loaded = notComputed
	}
	columns, err := s.columns(ctx, to.Table, loaded)
	if err != nil {
		return err
	}
	if s.Transform == "" && cmp.Or(s.InsertMode, "append") == "append" {
		return s.fill(ctx, to.Table, columns, to.Insert, rows)
	}
	merge, err := s.mergeStatements(ctx, to, columns)
	if err == nil { // transformSql knows the table by this name
		err = s.db.Exec(ctx, fmt.Sprintf("CREATE TEMP TABLE staging AS SELECT %s FROM %s WITH NO DATA", columnList("", columns), to.Table))
	}
	if err == nil {
		err = s.fill(ctx, "staging", columns, "", rows)
	}
	if err == nil && s.Transform != "" {
		err = s.run(ctx, "transformSql", "CREATE TEMP TABLE runnel_transformed (LIKE staging); INSERT INTO runnel_transformed "+s.Transform+
			"; DROP TABLE staging; ALTER TABLE runnel_transformed RENAME TO staging")
	}
	if err != nil {
		return err
	}
	return s.db.Exec(ctx, merge)
}

// fill appends the input to a table.
func (s session) fill(ctx context.Context, table string, columns []string, insert string, rows source) error {
	if s.CopyFrom != "" {
		return s.run(ctx, "COPY", "COPY "+table+" FROM "+s.CopyFrom)
	}
	placeholders := strings.TrimPrefix(strings.Repeat(",?", len(columns)), ",")
	insert = cmp.Or(insert, fmt.Sprintf("INSERT INTO %s (%s) VALUES (%s)", table, columnList("", columns), placeholders))
	return s.db.Insert(ctx, insert, func(width int, add func(string, []*string) error) error {
		return rows(func(r row) error {
			values, err := r.valuesFor(columns)
			if err != nil || r.blank && width != 1 {
				return err
			}
			return add(r.origin, values)
		})
	})
}

// mergeStatements returns the SQL that moves the rows of the table staging into the output, as insertMode says.
func (s session) mergeStatements(ctx context.Context, to definition.Data, columns []string) (_ string, err error) {
	insert := fmt.Sprintf("INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT * FROM staging s", to.Table, columnList("", columns))
	switch s.InsertMode {
	case "append":
		return insert, nil
	case "truncate": // unlike TRUNCATE, DELETE does not block readers
		return "DELETE FROM " + to.Table + "; " + insert, nil
	}
	keys := to.Keys
	if keys == nil {
		keys, err = s.columns(ctx, to.Table, inKey)
	}
	switch sameKey := fmt.Sprintf("(%s) = (%s)", columnList("s.", keys), columnList("t.", keys)); {
	case len(keys) == 0:
		return "", cmp.Or(err, fmt.Errorf("insertMode %s needs primaryKeys in the output, because PostgreSQL knows no primary key of %s", strings.ToUpper(s.InsertMode), to.Table))
	case s.InsertMode == "keep_existing":
		return fmt.Sprintf("ANALYZE staging; %s WHERE NOT EXISTS (SELECT FROM %s t WHERE %s)", insert, to.Table, sameKey), nil
	default:
		return fmt.Sprintf("ANALYZE staging; DELETE FROM %s t USING staging s WHERE %s; %s", to.Table, sameKey, insert), nil
	}
}
