package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
)

func (u awsUser) createTable(name string) {
	u.t.Helper()
	u.dynamoDB("CreateTable", `{"TableName":"`+name+`","BillingMode":"PAY_PER_REQUEST",
		"AttributeDefinitions":[{"AttributeName":"user","AttributeType":"S"},{"AttributeName":"id","AttributeType":"N"},{"AttributeName":"state","AttributeType":"S"}],
		"KeySchema":[{"AttributeName":"user","KeyType":"HASH"},{"AttributeName":"id","KeyType":"RANGE"}],
		"LocalSecondaryIndexes":[{"IndexName":"by-state","Projection":{"ProjectionType":"KEYS_ONLY"},
			"KeySchema":[{"AttributeName":"user","KeyType":"HASH"},{"AttributeName":"state","KeyType":"RANGE"}]}]}`)
}

func TestTableCommands(t *testing.T) {
	t.Parallel()
	u := newAWSUser(t, startDev(t, t.TempDir(), "--quotas", "off"), "")
	u.expect("table list", cli.ExitOK, "There are no tables")
	u.createTable("orders")
	for id := range 6 { // more than one page
		u.dynamoDB("PutItem", fmt.Sprintf(`{"TableName":"orders","Item":{"user":{"S":"ann"},"id":{"N":"%d"},"state":{"S":"new"},"x":{"S":%q}}}`, id, strings.Repeat("x", 300_000)))
	}
	must(t, "", "stream", "create", "changes")
	u.dynamoDB("EnableKinesisStreamingDestination", `{"TableName":"orders","StreamArn":"arn:aws:kinesis:us-east-1:000000000000:stream/changes"}`)
	u.dynamoDB("UpdateTimeToLive", `{"TableName":"orders","TimeToLiveSpecification":{"Enabled":true,"AttributeName":"expires"}}`)
	for i := range 101 { // more than one page, with names that sort after those of the next region
		u.in("eu-west-1").createTable(fmt.Sprintf("t%03d", i))
	}

	u.expectLines("table list", 103, "000000000000/eu-west-1/t100 orders")
	u.expectLines("table list --region us-east-1", 2, "NAME orders")
	u.expect("table describe orders", cli.ExitOK, "key user (S), id (N)", "6 items", "time to live expires", "to stream changes: 0 records", "by-state local ACTIVE")
	u.expect("table describe t007 --region eu-west-1 --output json", cli.ExitOK, "eu-west-1:000000000000:table/t007", `{ "name": "id", "type": "N" }`, `"items": 0`)
	u.expectLines("table scan orders", 6)
	u.expectLines("table scan orders --limit 5", 5)
	u.expectLines("table scan orders --index by-state", 6, `{"id":{"N":"5"},"state":{"S":"new"},"user":{"S":"ann"}}`)
	u.expect("table get orders ann 3.0", cli.ExitOK, `"N": "3"`)

	u.expect("table get orders ann 7", cli.ExitNotFound, "no item")
	u.expect("table get orders ann", cli.ExitUsage, "sort key")
	u.expect("table get orders ann three", cli.ExitUsage, "three")
	u.expect("table get orders \xff 1", cli.ExitUsage, "UTF-8")
	u.expect("table scan t007", cli.ExitNotFound, "region us-east-1", "runnel table list")
	u.expect("table scan orders --index missing", cli.ExitUsage, "no index missing")
	u.expect("table scan orders/index/by-state", cli.ExitUsage, "invalid table name")
}

// The JSON of these items is 45 times their size, so each needs a page of its own.
func TestTableScanOfItemsWithLargeJSON(t *testing.T) {
	t.Parallel()
	u := newAWSUser(t, startDev(t, t.TempDir(), "--quotas", "off"), "")
	u.createTable("numbers")
	for id := range 2 {
		list := strings.Repeat(`,{"N":"1E125"}`, 10_000)[1:]
		u.dynamoDB("PutItem", fmt.Sprintf(`{"TableName":"numbers","Item":{"user":{"S":"ann"},"id":{"N":"%d"},"x":{"L":[%s]}}}`, id, list))
	}
	u.expectLines("table scan numbers", 2)
	var errs strings.Builder
	pages := 0
	if code := runIn(t.Context(), t, []string{"table", "scan", "numbers"}, cli.Stdio{In: nil, Out: onWrite(func() { pages++ }), Err: &errs}); code != cli.ExitOK || pages != 2 {
		t.Errorf("code %d after %d pages, want 2 pages: %s", code, pages, &errs)
	}
}

func TestTableCommandsFollowPolicies(t *testing.T) {
	t.Parallel()
	n := startDev(t, t.TempDir(), "--auth", "strict")
	owner := newAWSUser(t, n, "")
	owner.createTable("orders")
	owner.in("eu-west-1").createTable("orders")
	owner.dynamoDB("UpdateTimeToLive", `{"TableName":"orders","TimeToLiveSpecification":{"Enabled":true,"AttributeName":"expires"}}`)
	owner.expect("table describe orders", cli.ExitOK, "expires")

	narrow := newAWSUser(t, n, `{"Effect":"Allow","Action":"dynamodb:DescribeTable","Resource":"arn:aws:dynamodb:us-east-1:000000000000:table/orders"},
		{"Effect":"Allow","Action":"dynamodb:Scan","Resource":"arn:aws:dynamodb:*:*:table/orders/index/by-state"}`)
	if out := narrow.expect("table describe orders", cli.ExitOK, "lacks dynamodb:DescribeTimeToLive"); strings.Contains(out, "expires") {
		t.Errorf("the time to live is shown without the right to it:\n%s", out)
	}
	narrow.expect("table scan orders --index by-state", cli.ExitOK)
	narrow.expect("table scan orders", cli.ExitFailed, "dynamodb:Scan")
	narrow.expect("table get orders ann 1", cli.ExitFailed, "dynamodb:GetItem")
	narrow.expect("table list", cli.ExitFailed, "dynamodb:ListTables")

	regional := newAWSUser(t, n, `{"Effect":"Allow","Action":"dynamodb:*","Resource":"*","Condition":{"StringEquals":{"aws:RequestedRegion":"us-east-1"}}}`)
	regional.expectLines("table list", 2)
	regional.expect("table scan orders", cli.ExitOK)
	regional.expect("table list --region eu-west-1", cli.ExitFailed, "not authorized")
	regional.expect("table scan 000000000000/eu-west-1/orders", cli.ExitFailed, "not authorized")

	other := newAWSUser(t, n, "", "--for-account", "222222222222")
	other.createTable("theirs")
	other.expectLines("table list", 2, "222222222222/us-east-1/theirs")
	other.expect("table scan theirs --region us-east-1", cli.ExitOK)
	other.expect("table scan orders", cli.ExitFailed, "not authorized")
	owner.expect("table scan 222222222222/us-east-1/theirs", cli.ExitFailed, "not authorized")
}
