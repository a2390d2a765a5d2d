package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
)

func TestAppLifecycle(t *testing.T) {
	t.Parallel()
	u := newAWSUser(t, startDev(t, t.TempDir(), "--quotas", "off"), "")
	const orders, out = "000000000000/eu-west-1/orders", "000000000000/eu-west-1/out"
	app := func(command string, code int, texts ...string) string {
		t.Helper()
		return u.expect("app "+command+" --region eu-west-1", code, texts...)
	}
	u.createOrders(orders)
	u.expect("stream create "+out, cli.ExitOK)
	schema := filepath.Join(t.TempDir(), "schema.json")
	if err := os.WriteFile(schema, []byte(app("discover orders --output json", cli.ExitOK)), 0o600); err != nil {
		t.Fatal(err)
	}
	const create = "create sum --source orders --sql ^SELECT SUM(n) OVER (ROWS 9 PRECEDING) total FROM orders^ "
	app(create+"--to missing", cli.ExitNotFound, "stream:missing")
	app(create+"--to destination_sql_stream=out", cli.ExitUsage, "case-sensitive")
	app(create+"--to out --to out --to out --to out", cli.ExitUsage, "limit is 3")
	app("create bad --source orders --sql ^CREATE STREAM s (n INT);\nCREATE PUMP p AS INSERT INTO s SELECT n FROM source_sql_stream_001^", cli.ExitUsage, "line 2, column 39", `"n"`)
	app("list", cli.ExitOK, "There are no applications")

	app(create+"--to out --to-format csv --rowtime arrival --schema "+schema, cli.ExitOK)
	app(create, cli.ExitInUse)
	app("tail sum", cli.ExitInUse, "not running")
	u.expect("app start sum", cli.ExitNotFound, "eu-west-1")
	u.expect("app list --region us-east-1", cli.ExitOK, "There are no applications")
	written := u.begin("tail --from horizon " + out)
	app("start sum --from 1h", cli.ExitOK, "RUNNING")
	written.shows("1\n\n3\n\n3\n\n")
	app("list", cli.ExitOK, "sum RUNNING orders")
	app("describe sum", cli.ExitOK, "rowtime arrival", "DESTINATION_SQL_STREAM to out as CSV", `"TOTAL" BIGINT`)

	app("stop sum", cli.ExitOK, "stopped")
	u.putLines(orders, `{"n":10}`)
	app("start sum", cli.ExitOK)
	written.shows("1\n\n3\n\n3\n\n13\n\n") // the position and the window were kept

	app("update sum --sql ^SELECT x FROM orders^", cli.ExitUsage, `"X"`)
	app("update sum --rowtime processing", cli.ExitInUse, "stop application")
	u.expect("app update 000000000000/eu-west-1/sum --to out", cli.ExitOK, "unchanged")

	put := func() { u.putLines(orders, `{"item":"cup","n":5}`) }
	tail := u.begin("app tail sum --region eu-west-1 --output json").shows(`{"TOTAL":`, put)
	app("update sum --sql ^SELECT item, n FROM orders^", cli.ExitOK, "version 2")
	tail.shows(`{"item":"cup","n":5}`, put)
	u.begin("app tail sum error_stream --region eu-west-1 --limit 1").shows("Parse error", func() { u.putLines(orders, "junk") }).ends(cli.ExitOK, "")
	app("stop sum", cli.ExitOK)
	tail.ends(cli.ExitInUse, "")

	app("delete sum", cli.ExitOK, "deleted")
	app("delete sum", cli.ExitNotFound)
	app("delete sum --if-exists", cli.ExitOK)
	app("create early --source stream:later --column ^n INTEGER^ --sql ^SELECT n FROM later^", cli.ExitOK, `"n" INTEGER`)
}

func TestSQLFollowsPolicies(t *testing.T) {
	t.Parallel()
	n := startDev(t, t.TempDir(), "--auth", "strict", "--quotas", "off")
	owner := newAWSUser(t, n, "")
	for _, name := range []string{"orders", "secret", "000000000000/eu-west-1/orders"} {
		owner.createOrders(name)
	}
	owner.putS3("/shop", "")
	owner.putS3("/shop/t.json", `{"n":2,"word":"two"}`)
	const (
		query = "sql --no-follow ^SELECT * FROM orders^ "
		code  = " --sql ^SELECT n FROM source_sql_stream_001^ "
		join  = "sql --no-follow ^SELECT word FROM orders JOIN t USING (n)^ --reference T="
	)
	owner.expect(join+"shop/t.json", cli.ExitOK, "two")

	narrow := newAWSUser(t, n, `{"Effect":"Allow","Action":"kinesisanalytics:*","Resource":"*"},
		{"Effect":"Allow","Action":"kinesis:GetRecords","Resource":"arn:aws:kinesis:*:*:stream/orders"}`)
	narrow.expect(query, cli.ExitOK, "tea")
	narrow.expect("sql ^SELECT * FROM secret^", cli.ExitFailed, "kinesis:GetRecords")
	narrow.expect("sql ^SELECT * FROM missing^", cli.ExitFailed, "kinesis:GetRecords")
	narrow.expect("app discover stream:secret", cli.ExitFailed, "kinesis:GetRecords")
	narrow.expect(join+"shop/t.json", cli.ExitFailed, "s3:GetObject")
	narrow.expect("app create a --source stream:orders --to stream:secret"+code, cli.ExitFailed, "kinesis:PutRecords")
	schema := owner.expect("app discover secret --output json", cli.ExitOK)
	if o := call(t, schema, words("sql --no-follow --schema - --source stream:secret ^SELECT * FROM secret^ --key "+narrow.keyFile)...); o.code != cli.ExitFailed || o.out != "" {
		t.Errorf("a query with its own schema read a forbidden stream: %+v", o)
	}

	owner.expect("app create a --source orders --start"+code, cli.ExitOK)
	tail := narrow.begin("app tail a").shows("showing new rows")
	owner.expect("app update a --source secret", cli.ExitOK)
	tail.ends(cli.ExitFailed, "kinesis:GetRecords")

	lister := newAWSUser(t, n, `{"Effect":"Allow","Action":["kinesisanalytics:ListApplications","kinesis:*"],"Resource":"*"}`)
	lister.expect("app list", cli.ExitOK, "a RUNNING - -")
	for _, command := range []string{query, "app describe a", "app tail a", "app stop a", "app start a", "app delete a"} {
		lister.expect(command, cli.ExitFailed, "kinesisanalytics:")
	}

	regional := newAWSUser(t, n, `{"Effect":"Allow","Action":"*","Resource":"*","Condition":{"StringEquals":{"aws:RequestedRegion":"eu-west-1"}}}`)
	regional.expect(query+"--region eu-west-1", cli.ExitOK, "tea")
	regional.expect("app create loop --region eu-west-1 --source orders --to orders"+code, cli.ExitOK, "its own source")
	regional.expect("app list --region eu-west-1", cli.ExitOK, "eu-west-1/loop READY orders")
	regional.expect(query, cli.ExitFailed, "not authorized")
	regional.expect(query+"--region eu-west-1 --source arn:aws:kinesis:us-east-1:000000000000:stream/orders", cli.ExitFailed, "not authorized")

	other := newAWSUser(t, n, "", "--for-account", "222222222222")
	other.createOrders("222222222222/us-east-1/orders")
	other.putS3("/theirs", "")
	other.putS3("/theirs/t.json", `{"n":2,"word":"zwei"}`)
	other.expect(join+"theirs/t.json", cli.ExitOK, "zwei")
	other.expect(join+"shop/t.json", cli.ExitFailed, "shop")
	other.expect(query+"--source stream:000000000000/us-east-1/orders", cli.ExitFailed, "own account")
	if o := call(t, schema, words(query+"--schema - --preprocessor f --key "+other.keyFile)...); o.code != cli.ExitUsage || !strings.Contains(o.err, "own account") {
		t.Errorf("another account may call the operator's functions: %+v", o)
	}
	other.expect("app describe a", cli.ExitFailed, "not authorized")
	other.expect("app list", cli.ExitOK, "There are no applications")

	live := narrow.begin("sql --from horizon ^SELECT * FROM orders^").shows("tea")
	must(t, "", "key", "disable", narrow.key.AccessKeyID)
	live.ends(cli.ExitFailed, "")
}

// The key stays valid and may still preview; only the right to the source ends.
func TestSQLEndsWhenReadingIsRevoked(t *testing.T) {
	t.Parallel()
	n := startDev(t, t.TempDir(), "--auth", "strict", "--quotas", "off")
	owner, reader := newAWSUser(t, n, ""), newAWSUser(t, n, "", "--user", "reader")
	owner.createOrders("orders")
	live := reader.begin("sql --from horizon ^SELECT * FROM orders^").shows("tea")
	const arn = "arn:aws:kinesis:us-east-1:000000000000:stream/orders"
	policy := `{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Principal":{"AWS":"arn:aws:iam::000000000000:user/reader"},"Action":"kinesis:GetRecords","Resource":"` + arn + `"}]}`
	owner.send("kinesis", "POST", "/", fmt.Sprintf(`{"ResourceARN":%q,"Policy":%q}`, arn, policy),
		"Content-Type", "application/x-amz-json-1.1", "X-Amz-Target", "Kinesis_20131202.PutResourcePolicy")
	live.ends(cli.ExitFailed, "kinesis:GetRecords")
}
