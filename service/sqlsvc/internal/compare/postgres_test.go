//go:build integration

package compare

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/engine"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

const inputColumns = "ID INTEGER, K INTEGER, I INTEGER, N BIGINT, PRICE DECIMAL(5,2), RATE DECIMAL(4,3), X DOUBLE PRECISION, " +
	"W VARCHAR(8), TAG VARCHAR(1), OK BOOLEAN, SEEN TIMESTAMP, EDGE32 INTEGER, EDGE64 BIGINT, WIDE DECIMAL(18,4)"

const postgresSetup = `
SET jit = off;
CREATE TABLE A (ROWTIME TIMESTAMP, ` + inputColumns + `);
CREATE TABLE B (LIKE A);
CREATE VIEW REFERENCE AS SELECT * FROM B;

CREATE FUNCTION step(t timestamp, d interval) RETURNS timestamp LANGUAGE sql IMMUTABLE
RETURN TIMESTAMP 'epoch' + floor(EXTRACT(epoch FROM t) / EXTRACT(epoch FROM d)) * d;

-- fit fails unless the digits of x fit in 64 bits, as those of a streaming DECIMAL must.
CREATE FUNCTION fit(x numeric) RETURNS numeric LANGUAGE sql
RETURN x + 0 * (x * 10::numeric ^ scale(x))::bigint;

-- attempt evaluates an expression on one row, and returns no row if that fails.
CREATE FUNCTION attempt(id integer, expression text) RETURNS SETOF text LANGUAGE plpgsql AS $$
BEGIN
	RETURN QUERY EXECUTE format('SELECT (%s)::text FROM A s WHERE ID = %s', expression, id);
EXCEPTION WHEN data_exception THEN
	RETURN;
END $$`

// TestPostgres runs random queries in the engine and in PostgreSQL, on the same random rows. The
// name of a subtest holds its seed, so -run repeats a failure.
func TestPostgres(t *testing.T) {
	db := startPostgres(t)
	kinds := []struct {
		name     string
		generate func(*generator) fragment
		count    int
	}{
		{"projection", (*generator).projection, 30},
		{"failing", (*generator).failing, 10},
		{"tumbling", (*generator).tumbling, 15},
		{"stagger", (*generator).stagger, 5},
		{"sliding", (*generator).sliding, 18},
		{"distinct", (*generator).distinct, 2},
		{"join", (*generator).join, 15},
		{"lookup", (*generator).lookup, 5},
	}
	for seed := range testenv.Size[uint64](10, 300) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			data := newDataset(t, &generator{Rand: random}, db)
			for _, kind := range kinds {
				compared := 0
				for range kind.count {
					query := kind.generate(&generator{random, []string{"s"}})
					n, err := data.compare(t.Context(), db, query, kind.name == "failing")
					if err != nil {
						t.Errorf("%s: %v\nRunnel: %s\nPostgreSQL: %s", kind.name, err, query.runnel, query.postgres)
					}
					compared += n
				}
				if compared == 0 && kind.count >= 10 {
					t.Errorf("no %s query returned a row", kind.name)
				}
			}
		})
	}
}

func startPostgres(t *testing.T) *pgconn.PgConn {
	address, stop, err := deliverytest.Postgres()
	must(t, err)
	t.Cleanup(stop)
	if address == "" {
		testenv.Missing(t, "PostgreSQL", "apt-get install postgresql")
	}
	user := url.UserPassword(deliverytest.PostgresUser, deliverytest.PostgresPassword)
	db, err := pgconn.Connect(t.Context(), fmt.Sprintf("postgres://%s@%s/postgres?sslmode=disable", user, address))
	must(t, err)
	t.Cleanup(func() { _ = db.Close(context.Background()) })
	must(t, db.Exec(t.Context(), postgresSetup).Close())
	return db
}

// A dataset holds the rows of the streams A and B, in the order of their arrival.
type dataset struct {
	catalog engine.Catalog
	rows    []value.Row
	inputs  []int // of each row
	table   [][]value.Value
}

// newDataset also replaces the rows in db. Each system parses the same JSON.
func newDataset(t *testing.T, g *generator, db *pgconn.PgConn) *dataset {
	schema := jsonSchema(inputColumns)
	columns, err := schema.Resolve()
	must(t, err)
	decoder, err := format.NewDecoder(schema, nil)
	must(t, err)
	d := &dataset{catalog: engine.Catalog{Inputs: []string{"A", "B"}, Columns: columns, Table: "REFERENCE", TableColumns: columns}}
	script := "DELETE FROM A; DELETE FROM B;"
	now := time.Date(2024, 2, 29, 23, 59, 30, 0, time.UTC)
	for id := range 100 {
		// Many rows share a time, or lie on or beside the edge of a window.
		later := now.Truncate(time.Second).Add(time.Duration(oneOf(g, 0, 0, 1, 500, 999, 1000, 1000, 4000)) * time.Millisecond)
		if later.After(now) {
			now = later
		}
		record, err := json.Marshal(g.record(id, now))
		must(t, err)
		values, rejected := decoder.Decode(nil, record)
		if len(rejected) > 0 {
			t.Fatalf("%s: %v", record, rejected[0])
		}
		input := oneOf(g, 0, 0, 1)
		if input == 1 {
			d.table = append(d.table, values)
		}
		d.inputs = append(d.inputs, input)
		d.rows = append(d.rows, value.Row{Time: now.UnixMilli(), Values: slices.Concat(values, make([]value.Value, len(value.SourceColumns)))})
		script += fmt.Sprintf("INSERT INTO %s SELECT * FROM json_populate_record(NULL::A, (SELECT json_object_agg(lower(key), value) FROM json_each('%s')));",
			d.catalog.Inputs[input], record)
	}
	must(t, db.Exec(t.Context(), script).Close())
	return d
}

func (g *generator) record(id int, now time.Time) map[string]any {
	const layout = "2006-01-02 15:04:05.000"
	signed := func(limit int64) int64 { return g.Int64N(2*limit+1) - limit }
	nullable := func(v any) any { return oneOf(g, nil, v, v, v, v, v, v, v) }
	decimal := func(n int64, scale int) any { return nullable(json.Number(fmt.Sprintf("%de-%d", n, scale))) }
	return map[string]any{
		"ID":      id,
		"ROWTIME": now.Format(layout),
		"K":       nullable(g.IntN(5) - 1),
		"I":       nullable(signed(oneOf[int64](g, 5, 999))),
		"N":       nullable(signed(99_999)),
		"PRICE":   decimal(oneOf(g, signed(99_999), signed(9)*50), 2),
		"RATE":    decimal(oneOf(g, signed(9_999), signed(16)*125), 3),
		"X":       nullable(float64(signed(40)) / oneOf(g, 4.0, 10.0)),
		"W":       nullable(g.word(8)),
		"TAG":     nullable(g.word(1)),
		"OK":      nullable(g.IntN(2) == 0),
		"SEEN":    nullable(time.UnixMilli(signed(2e12)).UTC().Format(layout)),
		"EDGE32":  nullable(oneOf(g, math.MinInt32, math.MaxInt32, -1, 32_767, 32_768, 46_341, signed(math.MaxInt32))),
		"EDGE64":  nullable(oneOf(g, math.MinInt64, math.MaxInt64, -1, 1<<31, 1<<32, 3_037_000_500, signed(1<<61))),
		"WIDE":    decimal(oneOf(g, 1e18-1, 1-1e18, 327_675_000, -10_000, signed(1<<g.IntN(59))), 4),
	}
}

// compare returns the number of rows on which both systems agree, or their first difference.
func (d *dataset) compare(ctx context.Context, db *pgconn.PgConn, query fragment, mayReject bool) (int, error) {
	results, err := db.Exec(ctx, query.postgres).ReadAll()
	if err != nil {
		return 0, err
	}
	program, err := engine.CompileQuery(query.runnel, d.catalog)
	if err != nil {
		return 0, err
	}
	rows, rejected, err := d.run(program)
	if err != nil {
		return 0, err
	}
	if len(rejected) > 0 && !mayReject {
		return 0, fmt.Errorf("a row was rejected: %s", rejected[0])
	}
	columns := append([]value.Column{{Type: value.Type{Kind: value.Timestamp}}}, program.Result().Columns...)
	var got, want [][]string
	for i, row := range rows {
		if i > 0 && row[0].Int() < rows[i-1][0].Int() {
			return 0, fmt.Errorf("ROWTIME decreases at row %d", i)
		}
		got = append(got, canonical(columns, func(c int) (string, bool) { return format.Text(row[c], columns[c].Type), row[c].IsNull() }))
	}
	for _, row := range results[0].Rows {
		want = append(want, canonical(columns, func(c int) (string, bool) { return string(row[c]), row[c] == nil }))
	}
	return len(got), difference(columns, got, want)
}

// run returns the result rows, each preceded by its ROWTIME, and the messages in error_stream.
// It restarts from a snapshot halfway.
func (d *dataset) run(program *engine.Program) (rows [][]value.Value, rejected []string, err error) {
	var instance *engine.Instance
	for i := range d.rows {
		if i == 0 || i == len(d.rows)/2 {
			if instance, err = d.restart(program, instance); err != nil {
				return nil, nil, err
			}
			instance.Subscribe(program.Result().Name, func(row value.Row) {
				rows = append(rows, append([]value.Value{value.OfInt(row.Time)}, value.CloneAll(row.Values)...))
			})
			instance.Subscribe(engine.ErrorStream, func(row value.Row) { rejected = append(rejected, row.Values[3].Text()) })
		}
		if err := instance.Push(d.inputs[i], d.rows[i:i+1]); err != nil {
			return nil, nil, err
		}
	}
	err = instance.Advance(d.rows[len(d.rows)-1].Time + time.Hour.Milliseconds())
	return rows, rejected, err
}

// restart returns a new instance with the state of previous, which may be nil.
func (d *dataset) restart(program *engine.Program, previous *engine.Instance) (*engine.Instance, error) {
	instance := program.New(engine.Limits{})
	if previous != nil {
		if err := instance.Restore(previous.Snapshot(nil)); err != nil {
			return nil, err
		}
	}
	return instance, instance.SetTable(d.table)
}

// canonical removes the differences in how the systems print equal values.
func canonical(columns []value.Column, cell func(column int) (text string, null bool)) []string {
	row := make([]string, len(columns))
	for c, column := range columns {
		text, null := cell(c)
		switch kind := column.Type.Kind; {
		case null:
			text = "NULL"
		case kind.IsText():
			text = strconv.Quote(text)
		case kind == value.Boolean:
			text = text[:1]
		case !kind.IsFloat() && strings.Contains(text, "."):
			text = strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
		}
		row[c] = text
	}
	return row
}

// difference ignores the order of rows; every query selects a unique key first. Floating-point
// values may differ by rounding, because the order of additions is not defined.
func difference(columns []value.Column, got, want [][]string) error {
	slices.SortFunc(got, slices.Compare)
	slices.SortFunc(want, slices.Compare)
	for i := range min(len(got), len(want)) {
		for c, column := range columns {
			if got[i][c] != want[i][c] && (!column.Type.Kind.IsFloat() || !near(got[i][c], want[i][c])) {
				return fmt.Errorf("column %d (%s) differs: got %v, want %v", c, column.Type, got[i], want[i])
			}
		}
	}
	if len(got) != len(want) {
		return fmt.Errorf("got %d rows, want %d", len(got), len(want))
	}
	return nil
}

func near(a, b string) bool {
	x, errX := strconv.ParseFloat(a, 64)
	y, errY := strconv.ParseFloat(b, 64)
	return errX == nil && errY == nil && math.Abs(x-y) <= 1e-11*max(1, math.Abs(y))
}
