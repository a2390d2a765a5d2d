package preview

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
	"github.com/runnel-io/runnel/stream"
)

func TestAdmission(t *testing.T) {
	const budget = 100 << 20
	free := int64(budget)
	pool := NewPool(source.Env{}, func(bytes int64) (func(), bool) {
		if bytes > free {
			return nil, false
		}
		free -= bytes
		return func() { free += bytes }, true
	})
	var open []*Preview
	fill := func(account string, want int) {
		t.Helper()
		for n := 0; ; n++ {
			v, err := pool.Admit(account)
			if err == nil {
				open = append(open, v)
				continue
			}
			if n != want || stream.CodeOf(err) != stream.CodeLimitExceeded {
				t.Fatalf("account %s got %d previews, want %d: %v", account, n, want, err)
			}
			return
		}
	}
	fill("a", MaxPerAccount)
	fill("b", MaxPreviews-MaxPerAccount)
	fill("c", 0)
	if small, large := open[0].cover(30<<20), open[0].cover(60<<20); small != nil || large == nil {
		t.Errorf("growth within the budget: %v; beyond it: %v", small, large)
	}
	for _, v := range open {
		v.Close()
	}
	if free != budget {
		t.Errorf("%d bytes stay reserved", budget-free)
	}
	free = 3 * bufferBytes
	fill("a", 3)
}

func TestCompileAsApplication(t *testing.T) {
	input := &app.Input{
		Prefix: "IN", Parallelism: 1, Source: app.NewResource(app.Stream, stream.Realm{Account: "000000000000", Region: "us-east-1"}, "orders"),
		Schema: format.Schema{Format: format.JSON, Columns: []format.Column{{Name: "price", Type: "REAL"}, {Name: "orders", Type: "INTEGER"}}},
	}
	for query, want := range map[string]string{
		"SELECT 'é price',\r\n Price\rFROM orders -- price":         "SELECT 'é price',\r\n \"price\"\rFROM \"IN_001\" -- price\n",
		"SELECT orders.orders FROM orders;":                         `SELECT "IN_001"."orders" FROM "IN_001";`,
		`SELECT price FROM (SELECT price * 2 AS price FROM in_001)`: `SELECT price FROM (SELECT "price" * 2 AS price FROM "IN_001")`,
		`(SELECT o.price FROM "orders" o)`:                          `(SELECT o."price" FROM "IN_001" o)`,
		"SELECT ROWTIME FROM orders":                                `"ROW_TIME" TIMESTAMP`,
		"SELECT NULL AS x FROM orders":                              `cannot write column "X"`,
		"SELECT * FROM other":                                       `"OTHER" not found`,
	} {
		var got string
		if code, err := CompileAsApplication(&app.Definition{Code: query, Input: input}); err != nil {
			got = err.Error()
		} else {
			got = code.Rewritten
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q gives %q, want %q", query, got, want)
		}
	}
}
