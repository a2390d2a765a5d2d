//go:build real

package dynamodb

import (
	"flag"
	"math/rand/v2"
	"strings"
	"testing"
)

var (
	seed  = flag.Uint64("seed", 1, "seed of the generated requests")
	cases = flag.Int("cases", 1000, "number of requests of each kind")
)

// kinds lists the generated requests. Each goes to the table whose sort key has type keyType.
var kinds = []struct {
	name, operation string
	generate        func(g *generator, keyType string)
}{
	{"KeyCondition", "Query", func(g *generator, keyType string) {
		g.request["KeyConditionExpression"] = g.damage(g.keyCondition(keyType))
		g.request["ProjectionExpression"] = "sk"
		g.request["ScanIndexForward"] = g.oneIn(2)
	}},
	{"Filter", "Query", func(g *generator, _ string) {
		g.request["KeyConditionExpression"] = "pk = " + g.constant(object{"S": "p"})
		g.request["FilterExpression"] = g.damage(g.condition(g.IntN(3)))
		g.request["ProjectionExpression"] = "sk"
	}},
	{"Projection", "GetItem", func(g *generator, _ string) {
		g.request["ProjectionExpression"] = g.damage(g.list(5, func() string { return g.path(g.pick(allTypes...)) }))
	}},
	{"Condition", "DeleteItem", func(g *generator, _ string) {
		g.request["ConditionExpression"] = g.damage(g.condition(g.IntN(3)))
	}},
	{"Update", "UpdateItem", func(g *generator, _ string) {
		update := g.damage(g.update())
		if g.request["UpdateExpression"] = update; !strings.Contains(update, "[") {
			g.request["ReturnValues"] = g.pick("ALL_NEW", "UPDATED_OLD", "UPDATED_NEW")
		}
	}},
	{"Expected", "DeleteItem", func(g *generator, _ string) {
		g.request["Expected"] = g.legacyConditions()
	}},
	{"AttributeUpdates", "UpdateItem", func(g *generator, _ string) {
		g.request["AttributeUpdates"] = g.legacyUpdates()
		g.request["ReturnValues"] = g.pick("ALL_NEW", "UPDATED_OLD", "UPDATED_NEW")
	}},
}

func TestRandomExpressionsAgreeWithDynoxide(t *testing.T) {
	both := pair{startRunnel(t), startDynoxide(t)}
	for _, keyType := range orderedTypes {
		both.createTable(t, keyType)
	}
	for i, kind := range kinds {
		t.Run(kind.name, func(t *testing.T) {
			g := &generator{Rand: rand.New(rand.NewPCG(*seed, uint64(i)))}
			outcomes := map[string]int{}
			for range *cases {
				keyType := g.pick(orderedTypes...)
				table, item := "sorted"+keyType, g.fields(2)
				key := object{"pk": object{"S": "p"}, "sk": object{keyType: g.pick(scalars[keyType][1:]...)}}
				item["pk"], item["sk"], item["twin"] = key["pk"], key["sk"], g.value("M", 2)
				if outcome := both.compare(t, "PutItem", object{"TableName": table, "Item": item}); outcome != succeeded {
					t.Fatalf("PutItem %s: %s", text(item), outcome)
				}
				if g.request = (object{"TableName": table}); kind.operation != "Query" {
					g.request["Key"] = key
				}
				kind.generate(g, keyType)
				outcome := both.compare(t, kind.operation, g.request)
				if outcome == differed || both.compare(t, "GetItem", object{"TableName": table, "Key": key, "ConsistentRead": true}) == differed {
					t.Logf("request %s\nitem %s", text(g.request), text(item))
				}
				outcomes[outcome]++
			}
			if t.Log(outcomes); outcomes[succeeded] < *cases/5 {
				t.Error("too few requests succeeded for the comparison to mean much")
			}
		})
	}
}

// The outcomes of a request, besides the code of an error.
const (
	succeeded = "succeeded"
	differed  = "differed"
)

// pair is Runnel and Dynoxide.
type pair [2]server

func (p pair) createTable(t *testing.T, keyType string) {
	table := "sorted" + keyType
	for _, s := range p {
		s.await(t, "CreateTable", object{
			"TableName": table, "BillingMode": "PAY_PER_REQUEST",
			"KeySchema":            []object{{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "sk", "KeyType": "RANGE"}},
			"AttributeDefinitions": []object{{"AttributeName": "pk", "AttributeType": "S"}, {"AttributeName": "sk", "AttributeType": keyType}},
		}, "TableDescription")
		s.await(t, "DescribeTable", object{"TableName": table}, `"TableStatus":"ACTIVE"`)
	}
}

// compare sends a request to both servers and returns the outcome. Errors are compared by code,
// because their wording differs even between AWS regions.
func (p pair) compare(t *testing.T, operation string, input object) string {
	var bodies, outcomes [2]string
	for i, s := range p {
		output, err := s.call(operation, input)
		if err != nil {
			t.Fatalf("%s %s: %v", operation, text(input), err)
		}
		bodies[i], outcomes[i] = text(output), succeeded
		if code, failed := output["__type"].(string); failed {
			outcomes[i] = code[strings.Index(code, "#")+1:]
		}
	}
	if outcomes[0] != outcomes[1] || outcomes[0] == succeeded && bodies[0] != bodies[1] {
		t.Errorf("%s differs\nRunnel %s\nDynoxide %s", operation, bodies[0], bodies[1])
		return differed
	}
	return outcomes[0]
}
