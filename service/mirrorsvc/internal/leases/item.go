package leases

import (
	"context"
	"encoding/json"
)

// maxTableBytes limits a table in JSON. It is enough for about 25,000 leases.
const maxTableBytes = 16 << 20

// item is a row of a table, with its values as DynamoDB encodes them.
type item map[string]json.RawMessage

// table has items by their leaseKey.
type table map[string]item

// text returns a string or number attribute, or "" if there is none.
func (i item) text(name string) string {
	var value struct{ S, N string }
	_ = json.Unmarshal(i[name], &value) // any other value is no text
	return value.S + value.N
}

func textValue(s string) json.RawMessage {
	encoded, _ := json.Marshal(map[string]string{"S": s}) // cannot fail
	return encoded
}

var zero = json.RawMessage(`{"N":"0"}`)

// input is the body of a request.
type input = map[string]any

func scan(ctx context.Context, call func(ctx context.Context, operation string, in, out any) error, name string) (table, error) {
	const pageOverheadBytes = 4 << 10 // so that endless empty pages reach the limit too
	items, in := table{}, input{"TableName": name, "ConsistentRead": true, "Limit": 1000}
	for size := 0; size < maxTableBytes; size += pageOverheadBytes {
		var out struct {
			Items            []item
			LastEvaluatedKey item
		}
		if err := call(ctx, "Scan", in, &out); err != nil {
			return nil, err
		}
		if out.Items == nil {
			return nil, invalid("the response to Scan is not from DynamoDB; check the lease endpoint")
		}
		for _, it := range out.Items {
			key := it.text("leaseKey")
			if key == "" {
				return nil, invalid("an item has no leaseKey, so this is not a table of the Kinesis Client Library")
			}
			items[key] = it
			for name, value := range it {
				size += len(name) + len(value)
			}
		}
		if len(out.LastEvaluatedKey) == 0 {
			return items, nil
		}
		in["ExclusiveStartKey"] = out.LastEvaluatedKey
	}
	return nil, invalid("it is larger than the limit of %d MiB", maxTableBytes>>20)
}
