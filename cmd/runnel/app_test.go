package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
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
	u.expect("stream create "+out, exitOK)
	schema := filepath.Join(t.TempDir(), "schema.json")
	if err := os.WriteFile(schema, []byte(app("discover orders --output json", exitOK)), 0o600); err != nil {
		t.Fatal(err)
	}
	const create = "create sum --source orders --sql ^SELECT SUM(n) OVER (ROWS 9 PRECEDING) total FROM orders^ "
	app(create+"--to missing", exitNotFound, "stream:missing")
	app(create+"--to destination_sql_stream=out", exitUsage, "case-sensitive")
	app(create+"--to out --to out --to out --to out", exitUsage, "limit is 3")
	app("create bad --source orders --sql ^CREATE STREAM s (n INT);\nCREATE PUMP p AS INSERT INTO s SELECT n FROM source_sql_stream_001^", exitUsage, "line 2, column 39", `"n"`)
	app("list", exitOK, "There are no applications")

	app(create+"--to out --to-format csv --rowtime arrival --schema "+schema, exitOK)
	app(create, exitInUse)
	app("tail sum", exitInUse, "not running")
	u.expect("app start sum", exitNotFound, "eu-west-1")
	u.expect("app list --region us-east-1", exitOK, "There are no applications")
	written := u.begin("tail --from horizon " + out)
	app("start sum --from 1h", exitOK, "RUNNING")
	written.shows("1\n\n3\n\n3\n\n")
	app("list", exitOK, "sum RUNNING orders")
	app("describe sum", exitOK, "rowtime arrival", "DESTINATION_SQL_STREAM to out as CSV", `"TOTAL" BIGINT`)

	app("stop sum", exitOK, "stopped")
	u.putLines(orders, `{"n":10}`)
	app("start sum", exitOK)
	written.shows("1\n\n3\n\n3\n\n13\n\n") // the position and the window were kept

	app("update sum --sql ^SELECT x FROM orders^", exitUsage, `"X"`)
	app("update sum --rowtime processing", exitInUse, "stop application")
	u.expect("app update 000000000000/eu-west-1/sum --to out", exitOK, "unchanged")

	put := func() { u.putLines(orders, `{"item":"cup","n":5}`) }
	tail := u.begin("app tail sum --region eu-west-1 --output json").shows(`{"TOTAL":`, put)
	app("update sum --sql ^SELECT item, n FROM orders^", exitOK, "version 2")
	tail.shows(`{"item":"cup","n":5}`, put)
	u.begin("app tail sum error_stream --region eu-west-1 --limit 1").shows("Parse error", func() { u.putLines(orders, "junk") }).ends(exitOK, "")
	app("stop sum", exitOK)
	tail.ends(exitInUse, "")

	app("delete sum", exitOK, "deleted")
	app("delete sum", exitNotFound)
	app("delete sum --if-exists", exitOK)
	app("create early --source stream:later --column ^n INTEGER^ --sql ^SELECT n FROM later^", exitOK, `"n" INTEGER`)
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
	owner.expect(join+"shop/t.json", exitOK, "two")

	narrow := newAWSUser(t, n, `{"Effect":"Allow","Action":"kinesisanalytics:*","Resource":"*"},
		{"Effect":"Allow","Action":"kinesis:GetRecords","Resource":"arn:aws:kinesis:*:*:stream/orders"}`)
	narrow.expect(query, exitOK, "tea")
	narrow.expect("sql ^SELECT * FROM secret^", exitFailed, "kinesis:GetRecords")
	narrow.expect("sql ^SELECT * FROM missing^", exitFailed, "kinesis:GetRecords")
	narrow.expect("app discover stream:secret", exitFailed, "kinesis:GetRecords")
	narrow.expect(join+"shop/t.json", exitFailed, "s3:GetObject")
	narrow.expect("app create a --source stream:orders --to stream:secret"+code, exitFailed, "kinesis:PutRecords")
	schema := owner.expect("app discover secret --output json", exitOK)
	if o := call(t, schema, words("sql --no-follow --schema - --source stream:secret ^SELECT * FROM secret^ --key "+narrow.keyFile)...); o.code != exitFailed || o.out != "" {
		t.Errorf("a query with its own schema read a forbidden stream: %+v", o)
	}

	owner.expect("app create a --source orders --start"+code, exitOK)
	tail := narrow.begin("app tail a").shows("showing new rows")
	owner.expect("app update a --source secret", exitOK)
	tail.ends(exitFailed, "kinesis:GetRecords")

	lister := newAWSUser(t, n, `{"Effect":"Allow","Action":["kinesisanalytics:ListApplications","kinesis:*"],"Resource":"*"}`)
	lister.expect("app list", exitOK, "a RUNNING - -")
	for _, command := range []string{query, "app describe a", "app tail a", "app stop a", "app start a", "app delete a"} {
		lister.expect(command, exitFailed, "kinesisanalytics:")
	}

	regional := newAWSUser(t, n, `{"Effect":"Allow","Action":"*","Resource":"*","Condition":{"StringEquals":{"aws:RequestedRegion":"eu-west-1"}}}`)
	regional.expect(query+"--region eu-west-1", exitOK, "tea")
	regional.expect("app create loop --region eu-west-1 --source orders --to orders"+code, exitOK, "its own source")
	regional.expect("app list --region eu-west-1", exitOK, "eu-west-1/loop READY orders")
	regional.expect(query, exitFailed, "not authorized")
	regional.expect(query+"--region eu-west-1 --source arn:aws:kinesis:us-east-1:000000000000:stream/orders", exitFailed, "not authorized")

	other := newAWSUser(t, n, "", "--for-account", "222222222222")
	other.createOrders("222222222222/us-east-1/orders")
	other.putS3("/theirs", "")
	other.putS3("/theirs/t.json", `{"n":2,"word":"zwei"}`)
	other.expect(join+"theirs/t.json", exitOK, "zwei")
	other.expect(join+"shop/t.json", exitFailed, "shop")
	other.expect(query+"--source stream:000000000000/us-east-1/orders", exitFailed, "own account")
	if o := call(t, schema, words(query+"--schema - --preprocessor f --key "+other.keyFile)...); o.code != exitUsage || !strings.Contains(o.err, "own account") {
		t.Errorf("another account may call the operator's functions: %+v", o)
	}
	other.expect("app describe a", exitFailed, "not authorized")
	other.expect("app list", exitOK, "There are no applications")

	live := narrow.begin("sql --from horizon ^SELECT * FROM orders^").shows("tea")
	must(t, "", "key", "disable", narrow.key.AccessKeyID)
	live.ends(exitFailed, "")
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
	live.ends(exitFailed, "kinesis:GetRecords")
}
