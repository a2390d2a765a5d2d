package dynamodb

import (
	"cmp"

	"github.com/runnel-io/runnel/auth/deny"
)

// authorizeCapture returns an error unless the caller may send a table's changes to a stream. Change
// records hold whole items, so a Deny on any way of reading the table forbids it.
func (c call) authorizeCapture(table, streamName string) error {
	from, to := TableARN(c.Caller.Realm, table), c.Caller.Realm.ARN(streamName)
	return cmp.Or(
		c.Authorize("kinesis:PutRecords", to),
		deny.Check(c.Authorize, to, "kinesis:PutRecord"),
		deny.Check(c.Authorize, from, "dynamodb:GetItem", "dynamodb:BatchGetItem", "dynamodb:Query", "dynamodb:Scan"),
	)
}
