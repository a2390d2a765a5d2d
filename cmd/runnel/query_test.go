//go:build integration

package main

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

func TestQueryCommand(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("duckdb"); err != nil {
		testenv.Missing(t, "duckdb", "put DuckDB on PATH")
	}
	n := startDev(t, t.TempDir(), "--auth", "strict")
	u := newAWSUser(t, n, "", "--for-account", "222222222222")
	u.putS3("/lake", "")
	u.expect("stream create orders --region eu-west-1", cli.ExitOK)
	must(t, `{"item":"a,b","price":2}`+"\n"+`{"price":3}`, "put", "orders", "--region", "eu-west-1", "--partition-key", "k", "--key", u.keyFile)
	must(t, "CREATE DATABASE shop; -- a comment;\nCREATE TABLE shop.sales WITH (location = 's3://lake/sales/') AS FROM orders;",
		"query", "--file", "-", "--stream", "orders", "--from", "1d", "--region", "eu-west-1", "--key", u.keyFile)

	const query = "query --region eu-west-1 --database shop "
	for command, want := range map[string]string{
		"^FROM sales^":              "item         price\na,b              2\nNULL             3\n",
		"--output csv ^FROM sales^": "item,price\n\"a,b\",2\n,3\n",
		"--output csv --stream orders --to 2001-01-01 ^SELECT item, price FROM orders^":                            "item,price\n",
		"--output json --parameter 3 ^SELECT *, 'nan'::DOUBLE AS d, to_json([1]) AS j FROM sales WHERE price = ?^": `{"item":null,"price":3,"d":"NaN","j":[1]}` + "\n",
	} {
		if got := u.expect(query+command, cli.ExitOK); got != want {
			t.Errorf("%s printed %q, want %q", command, got, want)
		}
	}
	u.expectExactly(query+"--output csv ^SELECT len('ab') AS n^", "n\n2\n", "warning: The query is in DuckDB's dialect", "the function len does not exist")
	u.expect(query+"^SHOW TABLES; SELECT colour FROM sales; DROP TABLE sales^", cli.ExitUsage, "statement 2 of 3", "colour")
	u.expect(query+"^EXPLAIN FROM sales^", cli.ExitOK, "Files after pruning: 1")
	u.expect("query ^FROM shop.sales^", cli.ExitNotFound, "table shop.sales does not exist")
	u.expect("query --from 1h ^FROM orders^", cli.ExitUsage, "need --stream")
	u.expect("query --stream orders --to soon ^FROM orders^", cli.ExitUsage, "--to: invalid time")
	u.expect("query SHOW TABLES", cli.ExitUsage, "in quotes")

	// The header gets only the first warning. The second query has one from its text, and a later one from its rows.
	u.putS3("/lake/docs/a", `{"doc":{"Key":1}}`)
	u.expect(query+"^CREATE EXTERNAL TABLE docs (doc string) ROW FORMAT SERDE 'org.openx.data.jsonserde.JsonSerDe' LOCATION 's3://lake/docs/'^", cli.ExitOK)
	for _, sql := range []string{"SELECT doc FROM docs", "SELECT doc, CAST('2026-03-01T10:00:00+02:00' AS timestamp) FROM docs"} {
		o := call(t, "", "query", "--region", "eu-west-1", "--database", "shop", "--key", u.keyFile, sql)
		if strings.Count(o.err, "has keys with capitals") != 1 || strings.Count(o.err, "drops the offset") != strings.Count(sql, "CAST") {
			t.Errorf("%s: each warning must be printed once, got %q", sql, o.err)
		}
	}

	narrow := newAWSUser(t, n, `{"Effect":"Allow","Action":["athena:*","glue:Get*","s3:ListBucket"],"Resource":"*"}`, "--for-account", "222222222222")
	narrow.expect(query+"^FROM sales^", cli.ExitFailed, "s3:GetObject")
	narrow.expect(query+"--stream orders ^FROM orders^", cli.ExitFailed, "kinesis:GetShardIterator")
	narrow.expect(query+"^DROP TABLE sales^", cli.ExitFailed, "glue:DeleteTable")
	other := newAWSUser(t, n, "")
	other.expect(query+"--stream 222222222222/eu-west-1/orders ^FROM orders^", cli.ExitUsage)
	other.expect("query ^COPY (SELECT 1) TO 's3://lake/theirs/'^", cli.ExitFailed, "another account")

	u.expect("chart save ^All sales^ ^FROM orders;^ --type bar --y a,b --stream orders --from 15m", cli.ExitOK)
	u.expect("chart list", cli.ExitOK, "All sales bar FROM orders")
	u.expect("chart list --output json", cli.ExitOK, `"streamSeconds": 900`, `"y": [ "a", "b" ]`)
	u.expect("chart save Pie ^FROM sales^ --type pie", cli.ExitUsage, "invalid type")
	other.expect("chart delete ^All sales^", cli.ExitNotFound, "runnel chart list")
	u.expect("chart delete ^All sales^", cli.ExitOK)
	u.expect("chart list --output json", cli.ExitOK, "[]")
}
