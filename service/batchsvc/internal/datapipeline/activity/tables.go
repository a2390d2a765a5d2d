package activity

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service/batchsvc/internal/datapipeline/definition"
	"github.com/runnel-io/runnel/service/internal/awscall"
)

const (
	scanItems       = 1000
	writeItems      = 25 // the limit of BatchWriteItem
	writeBatchBytes = 1 << 20
)

// item has the attributes of an item in DynamoDB's JSON.
type item map[string]json.RawMessage

func (a *attempt) callTable(ctx context.Context, table definition.Data, operation string, input, output any) error {
	caller := *a.caller
	caller.Region = cmp.Or(table.Region, caller.Region)
	err := a.env.AWS.As(supervise.Jobs, &caller).Do(ctx, awscall.Call{API: "DynamoDB_20120810", Operation: operation, Input: input}, output)
	if err != nil {
		return fmt.Errorf("%s of table %s: %w", operation, table.Table, err)
	}
	return ctx.Err()
}

func (a *attempt) readTable(ctx context.Context, from definition.Data, visit func(row) error) error {
	input := map[string]any{"TableName": from.Table, "Limit": scanItems, "ConsistentRead": true}
	for n := 0; ; {
		var page struct {
			Items            []item
			LastEvaluatedKey item
		}
		err := a.callTable(ctx, from, "Scan", input, &page)
		for i := 0; i < len(page.Items) && err == nil; i++ {
			n++
			err = visit(row{origin: fmt.Sprintf("item %d of %s", n, from.Table), item: page.Items[i]})
		}
		if input["ExclusiveStartKey"] = page.LastEvaluatedKey; err != nil || len(page.LastEvaluatedKey) == 0 {
			return err
		}
	}
}

// writeTable needs no transaction, because a retry puts the same keys again.
func (a *attempt) writeTable(ctx context.Context, to definition.Data, rows source) error {
	var batch []row
	bytes := 0
	err := rows(func(r row) error {
		if r.blank {
			return nil
		}
		attributes, err := r.toItem()
		if err != nil {
			return fmt.Errorf("%s: %w", r.origin, err)
		}
		for name, value := range attributes {
			bytes += len(name) + len(value)
		}
		if batch = append(batch, row{origin: r.origin, item: attributes}); len(batch) == writeItems || bytes >= writeBatchBytes {
			batch, bytes, err = nil, 0, a.putItems(ctx, to, batch)
		}
		return err
	})
	if err != nil || len(batch) == 0 {
		return err
	}
	return a.putItems(ctx, to, batch)
}

func (a *attempt) putItems(ctx context.Context, to definition.Data, batch []row) error {
	requests := make([]struct{ PutRequest struct{ Item item } }, len(batch))
	for i, r := range batch {
		requests[i].PutRequest.Item = r.item
	}
	var result struct{ UnprocessedItems map[string]json.RawMessage }
	err := a.callTable(ctx, to, "BatchWriteItem", map[string]any{"RequestItems": map[string]any{to.Table: requests}}, &result)
	if err == nil && len(result.UnprocessedItems) == 0 {
		return nil
	}
	// Single puts accept a key that repeats, and show which row is invalid.
	for _, r := range batch {
		if err := a.callTable(ctx, to, "PutItem", map[string]any{"TableName": to.Table, "Item": r.item}, nil); err != nil {
			return fmt.Errorf("%s: %w", r.origin, err)
		}
	}
	return nil
}

// toItem leaves out the values that are NULL.
func (r row) toItem() (_ item, err error) {
	if r.item != nil {
		return r.item, nil
	}
	if len(r.values) != len(r.columns) {
		return nil, fmt.Errorf("the row has %d values instead of %d", len(r.values), len(r.columns))
	}
	attributes := item{}
	for i, c := range r.columns {
		kind := cmp.Or(c.AttributeType(), "S")
		if r.values[i] == nil || *r.values[i] == "" && kind != "S" {
			continue
		}
		typed := map[string]any{}
		switch text := *r.values[i]; kind {
		case "N":
			typed["N"] = text
		case "BOOL":
			typed["BOOL"], err = strconv.ParseBool(text)
		case "B":
			typed["B"], err = hex.DecodeString(strings.TrimPrefix(text, `\x`))
		default:
			typed["S"] = text
		}
		if err != nil || attributes[c.Name] != nil {
			return nil, fmt.Errorf("the column %s is repeated, or its value is not of the type %s", c.Name, c.Type)
		}
		attributes[c.Name], _ = json.Marshal(typed)
	}
	return attributes, nil
}

// valuesFor matches the attributes of an item to columns. As in Redshift, it ignores case. Other rows match by position.
func (r row) valuesFor(columns []string) ([]*string, error) {
	if r.item == nil {
		return r.values, nil
	}
	values, matched := make([]*string, len(columns)), make([]bool, len(columns))
	for name, attribute := range r.item {
		i := slices.Index(columns, name)
		if i < 0 {
			i = slices.IndexFunc(columns, func(c string) bool { return strings.EqualFold(c, name) && r.item[c] == nil })
		}
		switch {
		case i < 0:
		case matched[i]:
			return nil, fmt.Errorf("%s has several attributes that differ from the column %s only in case", r.origin, columns[i])
		default:
			values[i], matched[i] = attributeText(attribute), true
		}
	}
	if !slices.Contains(matched, true) {
		return nil, fmt.Errorf("no attribute of %s has the name of a column", r.origin)
	}
	return values, nil
}

// attributeText returns bytes as PostgreSQL writes them, and sets, lists and maps as plain JSON.
func attributeText(attribute json.RawMessage) *string {
	switch v := plain(attribute).(type) {
	case nil:
		return nil
	case string:
		return &v
	case []byte:
		return new(`\x` + hex.EncodeToString(v))
	default:
		text, _ := json.Marshal(v)
		return new(string(text))
	}
}

// plain removes the types from an attribute, which is valid because the table service has written it.
func plain(attribute json.RawMessage) any {
	var v struct {
		S, BOOL, SS, BS any
		N               json.Number
		NS              []json.Number
		B               []byte
		L               []json.RawMessage
		M               item
	}
	switch _ = json.Unmarshal(attribute, &v); {
	case v.N != "":
		return v.N
	case v.NS != nil:
		return v.NS
	case v.B != nil:
		return v.B
	case v.L != nil:
		list := make([]any, len(v.L))
		for i, element := range v.L {
			list[i] = plain(element)
		}
		return list
	case v.M != nil:
		members := map[string]any{}
		for name, member := range v.M {
			members[name] = plain(member)
		}
		return members
	}
	return cmp.Or(v.S, v.BOOL, v.SS, v.BS)
}
