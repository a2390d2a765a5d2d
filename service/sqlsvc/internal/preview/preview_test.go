package preview

import (
	"errors"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/engine"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
	"github.com/runnel-io/runnel/stream"
)

func TestAdmission(t *testing.T) {
	const budget = 100 << 20
	share := memory.NewShare(budget)
	pool := NewPool(source.Env{}, share)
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
	if share.Used() != 0 {
		t.Errorf("%d bytes stay reserved", share.Used())
	}
	share.Add(budget - 3*bufferBytes)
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
		if code, err := CompileAsApplication(&app.Definition{Code: query, Input: input}, func(int64) bool { return true }); err != nil {
			got = err.Error()
		} else {
			got = code.Rewritten
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q gives %q, want %q", query, got, want)
		}
	}
}

func TestCompiledCodeHoldsMemoryUntilItIsReleased(t *testing.T) {
	d := &app.Definition{Code: "SELECT STREAM price * 2 FROM IN_001", Input: &app.Input{
		Prefix: "IN", Parallelism: 1, Schema: format.Schema{Format: format.JSON, Columns: []format.Column{{Name: "price", Type: "REAL"}}},
	}}
	for _, compile := range []Compiler{CompileAny, CompileAsApplication} {
		share := memory.NewShare(1 << 20)
		pool := NewPool(source.Env{}, share)
		code, err := pool.Compile(t.Context(), d, compile)
		if err != nil {
			t.Fatal(err)
		}
		held := share.Used()
		if code.Release(); held == 0 || share.Used() != 0 {
			t.Errorf("the code held %d bytes, and %d after its release", held, share.Used())
		}
		others := share.Max() - held + 1
		share.Add(others)
		if _, err := pool.Compile(t.Context(), d, compile); !errors.Is(err, engine.ErrNoMemory) || share.Used() != others {
			t.Errorf("with a byte too few: %v; %d bytes stay reserved", err, share.Used()-others)
		}
	}
}
