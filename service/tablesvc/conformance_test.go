package tablesvc_test

import (
	"slices"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

// These tests pin behaviour that DynamoDB's documentation leaves open, and that public test suites
// have recorded from AWS.

func TestRemovalsDoNotCreateAnItem(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startNode(t)
		n.do("CreateTable", newTable("things", "id:S"))
		n.do("UpdateItem", on("things", "Key", itemOf("id", "a"), "UpdateExpression", "REMOVE x, y.z"))
		n.do("Scan", on("things"), `"Count":0`)
	})
}

func TestKeyConditionsCombineWithExpressions(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startNode(t)
		n.do("CreateTable", newTable("things", "id:S"))
		n.do("PutItem", on("things", "Item", itemOf("id", "a", "x", 1)))
		query := on("things", "KeyConditions", obj{"id": obj{"ComparisonOperator": "EQ", "AttributeValueList": []obj{{"S": "a"}}}},
			"FilterExpression", "attribute_exists(x)", "ProjectionExpression", "x")
		n.do("Query", query, `"Items":[{"x":{"N":"1"}}]`)
		query["KeyConditionExpression"] = "id = :id"
		n.fails("Query", query, "Can not use both")
	})
}

func TestAMismatchedKeyCancelsATransaction(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startNode(t)
		other := n.frontend()
		transaction := func(action string, ids ...any) obj {
			var actions []obj
			for _, id := range ids {
				actions = append(actions, obj{action: on("things", "Key", itemOf("id", id))})
			}
			return obj{"TransactItems": actions}
		}
		for operation, action := range map[string]string{"TransactGetItems": "Get", "TransactWriteItems": "Delete"} {
			n.do("CreateTable", newTable("things", "id:S"))
			other.fails(operation, transaction(action, "a", 1, 2), "[None, ValidationError, None]")
			other.fails(operation, transaction(action, ""), "#ValidationException")

			// The other node's cached key schema must not cancel a valid transaction.
			n.do("DeleteTable", on("things"))
			n.do("CreateTable", newTable("things", "id:N"))
			other.do(operation, transaction(action, 1, 2))
			n.do("DeleteTable", on("things"))
		}
	})
}

func TestRequestsThatAWSRejects(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		const arn = "arn:aws:dynamodb:us-east-1:000000000000:table/things"
		n := startNode(t)
		n.do("CreateTable", newTable("things", "id:S"))
		key, tag := itemOf("id", "a"), func(tags ...obj) obj { return obj{"ResourceArn": arn, "Tags": append([]obj{}, tags...)} }

		n.fails("Query", on("things", "Limit", 0), "Value at 'Limit'")
		n.fails("Scan", on("things", "Limit", 0), "Value '0' at 'limit'")
		n.fails("BatchGetItem", obj{"RequestItems": obj{"things": obj{"Keys": slices.Repeat([]item{key}, 101)}}}, "Value at 'RequestItems.things.member.Keys'")
		n.fails("BatchWriteItem", obj{"RequestItems": obj{"things": slices.Repeat([]obj{{"DeleteRequest": obj{"Key": key}}}, 26)}}, "Map value must satisfy")

		n.do("TagResource", tag(obj{"Key": "é 1_.:/=+-@", "Value": ""}))
		n.fails("TagResource", tag(obj{"Key": "a", "Value": "b!"}), "may contain only")
		n.fails("TagResource", tag(), "Tags must not be empty")

		n.fails("UpdateTable", newIndex("things", "byX", obj{"ProjectionType": "INCLUDE", "NonKeyAttributes": []string{"a", "b", "a"}}, "x:S"), "Duplicate")
		n.fails("UpdateTable", on("things", "GlobalSecondaryIndexUpdates", []obj{{"Delete": obj{"IndexName": "one"}}, {"Delete": obj{"IndexName": "two"}}}), "LimitExceeded")
		provision := on("things", "BillingMode", "PROVISIONED", "ProvisionedThroughput", obj{"ReadCapacityUnits": 5, "WriteCapacityUnits": 5})
		n.do("UpdateTable", provision)
		n.fails("UpdateTable", provision, "will not change")
	})
}
