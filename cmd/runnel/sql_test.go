package main

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

const sampleOrders = `{"item":"tea","price":3.5,"n":1}
{"item":"pot","price":120,"n":2}
{"item":"tea","price":4,"n":0}
`

// words splits a command line in which carets enclose an argument with spaces.
func words(command string) (args []string) {
	for i, part := range strings.Split(command, "^") {
		if i%2 == 1 {
			args = append(args, part)
		} else {
			args = append(args, strings.Fields(part)...)
		}
	}
	return args
}

// background is a command that runs beside the test.
type background struct {
	t         *testing.T
	command   string
	out, errs locked
	interrupt func()
	code      func() int // waits for the command to end
}

func (u awsUser) begin(command string) *background {
	ctx, cancel := context.WithTimeout(u.t.Context(), 3*time.Minute)
	ended := make(chan int, 1)
	b := &background{t: u.t, command: command, interrupt: cancel, code: sync.OnceValue(func() int { return <-ended })}
	go func() {
		ended <- runIn(ctx, u.t, append(words(command), "--key", u.keyFile), cli.Stdio{In: nil, Out: &b.out, Err: &b.errs})
	}()
	u.t.Cleanup(func() { cancel(); b.code() })
	return b
}

// shows waits until the command has printed text. It calls nudge between looks.
func (b *background) shows(text string, nudge ...func()) *background {
	b.t.Helper()
	testenv.EventuallyNoError(b.t, "runnel "+b.command+" prints "+text, func() error {
		printed := b.out.String() + b.errs.String()
		if strings.Contains(printed, text) {
			return nil
		}
		for _, f := range nudge {
			f()
		}
		return fmt.Errorf("it printed:\n%s", printed)
	})
	return b
}

func (b *background) ends(code int, text string) {
	b.t.Helper()
	if got := b.code(); got != code || !strings.Contains(b.out.String()+b.errs.String(), text) {
		b.t.Fatalf("runnel %s: code %d, want %d and %q:\n%s%s", b.command, got, code, text, &b.out, &b.errs)
	}
}

func (u awsUser) putLines(stream, lines string) {
	u.t.Helper()
	must(u.t, lines, "put", stream, "--partition-key", "k", "--key", u.keyFile)
}

func (u awsUser) createOrders(stream string) {
	u.t.Helper()
	u.expect("stream create "+stream+" --shards 2", cli.ExitOK)
	u.putLines(stream, sampleOrders)
}

func (u awsUser) expectExactly(command, want string, notes ...string) {
	u.t.Helper()
	if got := u.expect(command, cli.ExitOK, notes...); got != want {
		u.t.Errorf("runnel %s printed\n%.2000s\nwant\n%s", command, got, want)
	}
}

func TestSQLOnHistory(t *testing.T) {
	t.Parallel()
	u := newAWSUser(t, startDev(t, t.TempDir(), "--quotas", "off"), "")
	u.createOrders("orders")
	u.createOrders("000000000000/eu-west-1/far")
	u.putS3("/shop", "")
	u.putS3("/shop/items.csv", "item,stock\ntea,7\npot,9\n")
	const csv = "sql --no-follow --output csv "

	u.expectExactly("sql --no-follow --output json ^SELECT STREAM * FROM orders WHERE price > 100^", `{"item":"pot","price":120.0,"n":2}`+"\n")
	for _, mode := range []string{"arrival", "processing"} {
		u.expectExactly(csv+"--rowtime "+mode+" ^SELECT item, SUM(price) s FROM ORDERS WINDOWED BY STAGGER (PARTITION BY item RANGE INTERVAL '1' HOUR)^", "item,S\ntea,7.5\npot,120.0\n")
	}
	u.expectExactly(csv+"^SELECT COUNT(*) c FROM orders GROUP BY MONOTONIC(n / 10)^", "C\n3\n")
	u.expectExactly(csv+"--from 1h --limit 1 --column ^price DECIMAL(6,2)^ --column ^x CHAR(1) $.item^ ^SELECT price, x FROM orders^", "price,x\n3.50,t\n")
	u.expectExactly(csv+"--from 2999-01-01 ^SELECT n FROM orders^", "n\n")
	u.expectExactly(csv+"^SELECT 4 / n AS q FROM orders^", "Q\n4\n2\n", "rejected: Division by zero", `"item":"tea"`)
	u.expectExactly(csv+"--region eu-west-1 ^SELECT n FROM far^", "n\n1\n2\n0\n")
	u.expectExactly(csv+"--reference items=shop/items.csv ^SELECT stock FROM items i JOIN orders o ON o.item = i.item^", "stock\n7\n9\n7\n")

	const script = ` ^CREATE STREAM a (n INTEGER); CREATE PUMP p AS INSERT INTO a SELECT "n" FROM source_sql_stream_001^`
	u.expectExactly(csv+"--source orders"+script, "N\n1\n2\n0\n")
	u.expectExactly(csv+"--source orders --limit 1 --show source_sql_stream_001"+script, "item,price,n\ntea,3.5,1\n")
	u.expect(csv+script, cli.ExitUsage, "--source")
	u.expect(csv+"--source orders --show b"+script, cli.ExitUsage, "A, error_stream")

	u.expect("delivery create lake --from orders --to shop/lake/", cli.ExitOK)
	u.expect(csv+"^SELECT n FROM lake^", cli.ExitOK, "n 1 2 0")

	u.expect("sql ^SELECT prize FROM orders^", cli.ExitUsage, "line 1, column 8", "| ^^^^^ ", `"price" DOUBLE`)
	u.expect("sql ^SELECT * FROM orders, lake^", cli.ExitUsage, "only one stream")
	u.expect("sql ^SELEC 1^", cli.ExitUsage, "expected SELECT or CREATE")
	u.expect("sql ^SELECT * FROM orders LIMIT 1^", cli.ExitUsage, "--limit")
	u.expect("sql ^SELECT * FROM far^", cli.ExitNotFound, "eu-west-1")
	u.expect(`sql ^SELECT * FROM "000000000000/eu-west-1/far"^`, cli.ExitUsage, "not a valid stream name")
	u.expect("sql --from last-stopped ^SELECT * FROM orders^", cli.ExitUsage, "only an application")
	u.expect("sql --column ^n WIDE^ ^SELECT * FROM orders^", cli.ExitUsage, "WIDE")
	u.expect("sql --column ^n INTEGER $[^ ^SELECT * FROM orders^", cli.ExitUsage, "$[")
	u.expect("sql SELECT * FROM orders", cli.ExitUsage, "in quotes")
	u.expect("sql \xff", cli.ExitUsage, "UTF-8")
}

func TestSQLLive(t *testing.T) {
	t.Parallel()
	n := startDev(t, t.TempDir(), "--quotas", "off")
	u := newAWSUser(t, n, "")
	u.expect("stream create events", cli.ExitOK)
	u.expect("sql --no-follow ^SELECT * FROM events^", cli.ExitUsage, "no records")
	rows := u.begin("sql --output csv ^SELECT STREAM * FROM events^").shows("is empty")
	windows := u.begin("sql --output json ^SELECT COUNT(*) c FROM events GROUP BY STEP(ROWTIME BY INTERVAL '0.1' SECOND)^").shows("is empty")

	u.putLines("events", `{"text":"a","n":1}`)
	rows.shows("text,n\na,1\n")
	windows.shows(`{"C":1}`) // closed by time alone
	windows.interrupt()
	windows.ends(cli.ExitInterrupted, "")

	u.expect("stream reshard events --shards 2", cli.ExitOK)
	long := strings.Repeat("x", 300)
	u.putLines("events", fmt.Sprintf(`{"text":%q,"n":9007199254740993}`, long))
	rows.shows(long + ",9007199254740993\n") // neither is limited by the sample

	if o := n.stop(); o.code != cli.ExitOK {
		t.Errorf("the node exited with code %d: %s", o.code, o.err)
	}
	rows.ends(cli.ExitUnavailable, "Run it again")
}
