package main

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

const nestedOrders = `{"buyer":{"id":70},"id":1,"total":8,"lines":[{"sku":"a","qty":2},{"sku":"b","qty":3}],"notes":[{"by":"x","text":"late"}],"t":1,"T":2}
{"buyer":{"id":71},"id":2,"total":3,"lines":[{"sku":"a","qty":1}],"notes":[],"t":3,"T":4,"partition_key":"own"}
`

func TestSQLOnNestedRecords(t *testing.T) {
	t.Parallel()
	u := newAWSUser(t, startDev(t, t.TempDir(), "--quotas", "off"), "")
	u.expect("stream create orders", cli.ExitOK)
	u.putLines("orders", nestedOrders)
	u.putS3("/shop", "")
	u.putS3("/shop/stock.json", `{"products":[{"sku":"a","shelf":5},{"sku":"b","shelf":6}]}`)
	const csv, all = "sql --no-follow --output csv ", " GROUP BY MONOTONIC(id * 0)^"

	u.expectExactly(csv+"^SELECT COUNT(*) n, SUM(total) qty FROM orders"+all, "N,QTY\n2,11\n") // an alias names no member
	u.expectExactly(csv+"^SELECT id, id0, buyer FROM orders WHERE id = 1^", "id,id0,buyer\n1,70,\"{\"\"id\"\":70}\"\n")
	u.expectExactly(csv+"^SELECT t, T, col_partition_key p FROM orders^", "t,T,P\n1,2,\n3,4,own\n", "partition_key means the built-in column")
	u.expectExactly(csv+"^SELECT id, SKU, qty FROM (SELECT * FROM orders)^", "id,sku,qty\n1,a,2\n1,b,3\n2,a,1\n", "each element of $.lines")
	u.expectExactly(csv+"^SELECT id, text FROM orders^", "id,text\n1,late\n2,\n", "each element of $.notes")
	u.expectExactly(csv+"--column ^qty DOUBLE^ ^SELECT qty FROM orders^", "qty\n2.0\n3.0\n1.0\n")
	u.expect(csv+"^SELECT sku, text FROM orders^", cli.ExitUsage, "$.notes", "$.lines", "only one array")
	u.expect(csv+"^SELECT colour FROM orders^", cli.ExitUsage, `can also name "buyer"`)
	u.expectExactly(csv+"--reference stock=shop/stock.json ^SELECT id, shelf FROM orders JOIN stock ON stock.sku = 'b'^", "id,shelf\n1,6\n2,6\n")
	u.expectExactly(csv+"^SELECT AVG(total) a FROM orders"+all, "A\n5\n", "drop the fraction", `"total"`)

	for name, c := range map[string]struct{ query, want string }{
		"whole": {"SELECT id, total FROM orders", "id,total\n1,8\n2,3\n"},
		"split": {"SELECT id, qty FROM orders", "id,qty\n1,2\n1,3\n2,1\n"},
	} {
		u.expect("stream create "+name+" --shards 1", cli.ExitOK)
		u.expect("app create "+name+" --source orders --to "+name+" --sql ^"+c.query+"^", cli.ExitOK)
		u.expect("app start "+name+" --from horizon", cli.ExitOK)
		testenv.Eventually(t, name+" has the rows "+c.want, func() bool {
			return call(t, "", words(csv+"^SELECT * FROM "+name+"^")...).out == c.want
		})
	}
	// The stored schema still knows that its types are guesses.
	u.putLines("orders", `{"id":3,"total":"007"}`+"\n"+`{"id":4,"Total":5}`)
	u.describes("whole", "rejected 1 row", "ignored $.Total")
}

func TestAppUpdateExpandsOnlyNamedArrays(t *testing.T) {
	t.Parallel()
	u := newAWSUser(t, startDev(t, t.TempDir(), "--quotas", "off"), "")
	u.expect("stream create orders", cli.ExitOK)
	u.putLines("orders", nestedOrders)
	u.expect("app discover orders --output json", cli.ExitOK, `omits the column "qty" BIGINT $.lines[0:].qty`)
	for name, c := range map[string]struct{ before, after, want string }{
		"fewer": {"id, qty", "id, total", "id,total\n1,8\n2,3\n"},
		"more":  {"id", "id, qty", "id,qty\n1,2\n1,3\n2,1\n"},
		"other": {"id, qty", "id, text", "id,text\n1,late\n2,\n"},
		"same":  {"id, qty", "qty, total", "qty,total\n2,8\n3,8\n1,3\n"},
	} {
		u.expect("stream create "+name+"s --shards 1", cli.ExitOK)
		u.expect("app create "+name+" --source orders --to "+name+"s --sql ^SELECT "+c.before+" FROM orders^", cli.ExitOK)
		u.expect("app update "+name+" --sql ^SELECT "+c.after+" FROM orders^", cli.ExitOK)
		u.expect("app start "+name+" --from horizon", cli.ExitOK)
		testenv.Eventually(t, name+" has the rows "+c.want, func() bool {
			return call(t, "", words("sql --no-follow --output csv ^SELECT * FROM "+name+"s^")...).out == c.want
		})
	}
}

// describes waits until "app describe" prints all texts.
func (u awsUser) describes(app string, texts ...string) {
	u.t.Helper()
	for _, text := range texts {
		testenv.Eventually(u.t, "app describe prints "+text, func() bool {
			return strings.Contains(strings.Join(strings.Fields(u.expect("app describe "+app, cli.ExitOK)), " "), text)
		})
	}
}

func TestSQLCountsCutText(t *testing.T) {
	t.Parallel()
	u := newAWSUser(t, startDev(t, t.TempDir(), "--quotas", "off"), "")
	u.expect("stream create words", cli.ExitOK)
	u.putLines("words", `{"w":"tea"}`+"\n"+`{"w":"cup   "}`+"\n"+`{"w":"été!"}`+"\n"+`{"w":"saucers"}`)
	u.putS3("/shop", "")
	u.putS3("/shop/long.csv", "k,n\n"+strings.Repeat("x", 70000)+",1\n")
	const definition = ` --source words --column ^w VARCHAR(5)^ --reference R=shop/long.csv `
	const code = `^CREATE FUNCTION f(p VARCHAR(4)) RETURNS VARCHAR(9) RETURN p;
		CREATE STREAM o (a CHAR(3), asked VARCHAR(1), fixed VARCHAR(2), passed VARCHAR(9), parsed VARCHAR(9));
		CREATE PUMP p AS INSERT INTO o SELECT "w", CAST("w" AS VARCHAR(1)), 'abc', f("w"), VARIABLE_COLUMN_LOG_PARSE("w", 'x TYPE VARCHAR(2)', ';').x
		FROM source_sql_stream_001 LEFT JOIN r ON "w" = "k"^`
	cuts := []string{
		`1 value too long for input column "w" VARCHAR(5)`, `2 values too long for column "O"."A" CHAR(3)`,
		`4 values too long for column "O"."FIXED" VARCHAR(2)`, `1 value too long for parameter "P" VARCHAR(4)`,
		`4 values too long for log field "X" VARCHAR(2)`, `1 value too long for reference column "k" VARCHAR(65534)`,
	}
	u.expect("sql --no-follow"+definition+code, cli.ExitOK, cuts...)

	u.expect("app create copy"+definition+"--sql "+code, cli.ExitOK)
	u.expect("app start copy --from horizon", cli.ExitOK)
	u.describes("copy", cuts...)
	u.expect("app describe copy --output json", cli.ExitOK, `"cutValues": 13`) // the CAST is not counted

	// An update replays the old table before it loads the new one.
	u.expect("app update copy", cli.ExitOK)
	u.putLines("words", `{"w":"saucers"}`)
	u.describes("copy", `1 value too long for input column`, `1 value too long for reference column`)
}
