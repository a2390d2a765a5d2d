//go:build release

package release

import (
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/client"
)

func (d *dataset) table() string   { return d.Name + "-table" }
func (d *dataset) changes() string { return d.Name + "-changes" }

// createTable creates a table with a global and a local index, time to live and change capture.
func (d *dataset) createTable(s *session) {
	s.settled(d.changes(), s.CreateStream(s.ctx, d.changes(), client.StreamSpec{Shards: 1}))
	s.aws("dynamodb:CreateTable", `{"TableName": %q, "BillingMode": "PAY_PER_REQUEST", "Tags": [{"Key": "team", "Value": "shop"}],
		"AttributeDefinitions": [{"AttributeName": "customer", "AttributeType": "S"}, {"AttributeName": "n", "AttributeType": "N"},
			{"AttributeName": "stage", "AttributeType": "S"}],
		"KeySchema": [{"AttributeName": "customer", "KeyType": "HASH"}, {"AttributeName": "n", "KeyType": "RANGE"}],
		"GlobalSecondaryIndexes": [{"IndexName": "global", "Projection": {"ProjectionType": "KEYS_ONLY"},
			"KeySchema": [{"AttributeName": "stage", "KeyType": "HASH"}, {"AttributeName": "n", "KeyType": "RANGE"}]}],
		"LocalSecondaryIndexes": [{"IndexName": "local", "Projection": {"ProjectionType": "ALL"},
			"KeySchema": [{"AttributeName": "customer", "KeyType": "HASH"}, {"AttributeName": "stage", "KeyType": "RANGE"}]}]}`, d.table())
	s.aws("dynamodb:UpdateTimeToLive", `{"TableName": %q, "TimeToLiveSpecification": {"Enabled": true, "AttributeName": "expires"}}`, d.table())
	s.aws("dynamodb:EnableKinesisStreamingDestination", `{"TableName": %q, "StreamArn": %q}`, d.table(), streamARN(d.changes()))
}

// Round r inserts the items 10r to 10r+3 and deletes the first of them. The next round changes the
// stage of the second, which has to replace index entries that another binary may have written.
const itemsPerRound = 4

func itemKey(n int) string {
	return fmt.Sprintf(`"customer": {"S": "customer-%d"}, "n": {"N": "%d"}`, n%2, n)
}

// itemJSON returns an item that has attributes of every type.
func itemJSON(n int, stage string) string {
	return fmt.Sprintf(`{%s, "stage": {"S": %q}, "expires": {"N": "99999999999"}, "total": {"N": "-%d.25"}, "image": {"B": "AAEC/w=="},
		"lines": {"L": [{"M": {"größe": {"BOOL": true}}}, {"NULL": true}]}, "labels": {"SS": ["a"]}, "sizes": {"NS": ["7"]}, "blobs": {"BS": ["AQ=="]}}`,
		itemKey(n), stage, n)
}

func (d *dataset) writeTable(s *session) {
	first := 10 * d.Round
	var puts []string
	for i := range itemsPerRound {
		puts = append(puts, fmt.Sprintf(`{"Put": {"TableName": %q, "Item": %s}}`, d.table(), itemJSON(first+i, "open")))
	}
	s.aws("dynamodb:TransactWriteItems", `{"TransactItems": [%s]}`, strings.Join(puts, ","))
	s.aws("dynamodb:DeleteItem", `{"TableName": %q, "Key": {%s}}`, d.table(), itemKey(first))
	if d.Round > 1 {
		s.aws("dynamodb:UpdateItem", `{"TableName": %q, "Key": {%s}, "ConditionExpression": "stage = :open", "UpdateExpression": "SET stage = :paid",
			"ExpressionAttributeValues": {":open": {"S": "open"}, ":paid": {"S": "paid"}}}`, d.table(), itemKey(first-10+1))
	}
}

// wantedTable returns the table's items, the entries of its global index, and its changes.
func (d *dataset) wantedTable() (items, entries, changes []string) {
	for round := 1; round <= d.Round; round++ {
		for i := range itemsPerRound {
			n, stage := 10*round+i, "open"
			changes = append(changes, fmt.Sprint("INSERT ", n))
			if i == 0 {
				changes = append(changes, fmt.Sprint("REMOVE ", n))
				continue
			}
			if i == 1 && round < d.Round {
				stage, changes = "paid", append(changes, fmt.Sprint("MODIFY ", n))
			}
			items = append(items, itemJSON(n, stage))
			entries = append(entries, fmt.Sprintf(`{%s, "stage": {"S": %q}}`, itemKey(n), stage))
		}
	}
	return items, entries, changes
}

func (d *dataset) observeTable(s *session, seen document) {
	scan := func(what, parameters string, wantJSON []string) {
		var got, want []string
		for _, item := range decode[struct{ Items []any }](s.t, s.aws("dynamodb:Scan", `{"TableName": %q%s}`, d.table(), parameters)).Items {
			got = append(got, fmt.Sprint(item)) // which sorts the members
		}
		for _, item := range wantJSON {
			want = append(want, fmt.Sprint(decode[any](s.t, []byte(item))))
		}
		check(s.t, sameLines(what+" of "+d.table(), got, want))
	}
	items, entries, changes := d.wantedTable()
	scan("items", "", items)
	scan("local index", `, "IndexName": "local"`, items)
	scan("global index", `, "IndexName": "global"`, entries)

	type change struct {
		EventName string
		DynamoDB  struct{ Keys map[string]struct{ N string } }
	}
	s.waitForLines(d.changes(), changes, func(data []byte) string {
		c := decode[change](s.t, data)
		return c.EventName + " " + c.DynamoDB.Keys["n"].N
	})

	for _, action := range []string{"dynamodb:DescribeTable", "dynamodb:DescribeTimeToLive", "dynamodb:DescribeKinesisStreamingDestination"} {
		seen.addAWS(s, action, `{"TableName": %q}`, d.table())
	}
	seen.addAWS(s, "dynamodb:ListTagsOfResource", `{"ResourceArn": %q}`, arn("dynamodb", "table/"+d.table()))
}

func (d *dataset) encryptedTable() string { return d.Name + "-vault" }

func (d *dataset) createEncryptedTable(s *session) {
	s.aws("dynamodb:CreateTable", `{"TableName": %q, "BillingMode": "PAY_PER_REQUEST",
		"AttributeDefinitions": [{"AttributeName": "customer", "AttributeType": "S"}, {"AttributeName": "n", "AttributeType": "N"}],
		"KeySchema": [{"AttributeName": "customer", "KeyType": "HASH"}, {"AttributeName": "n", "KeyType": "RANGE"}],
		"SSESpecification": {"Enabled": true, "SSEType": "KMS", "KMSMasterKeyId": %q}}`, d.encryptedTable(), d.keyAlias())
}

func (d *dataset) writeEncryptedTable(s *session) {
	s.aws("dynamodb:PutItem", `{"TableName": %q, "Item": %s}`, d.encryptedTable(), itemJSON(d.Round, "secret"))
}

// observeEncryptedTable reads by key, because a scan would not notice a change in how keys are stored.
func (d *dataset) observeEncryptedTable(s *session, seen document) {
	for round := 1; round <= d.Round; round++ {
		got := s.aws("dynamodb:GetItem", `{"TableName": %q, "Key": {%s}}`, d.encryptedTable(), itemKey(round))
		if fmt.Sprint(decode[struct{ Item any }](s.t, got).Item) != fmt.Sprint(decode[any](s.t, []byte(itemJSON(round, "secret")))) {
			s.t.Fatalf("item %d of %s is %s", round, d.encryptedTable(), got)
		}
	}
	seen.addAWS(s, "dynamodb:DescribeTable", `{"TableName": %q}`, d.encryptedTable())
}
