package dynamodb

import (
	"context"
	"errors"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
	"github.com/runnel-io/runnel/service/tablesvc/internal/expr"
	"github.com/runnel-io/runnel/service/tablesvc/internal/store"
)

const conditionFailed = "The conditional request failed"

// writeItem writes a member, unless item is nil.
func writeItem(o shape.Out, name string, item attr.Item) {
	if item != nil {
		o.Member(name)
		o.Document(item)
	}
}

func itemList(items []attr.Item) shape.Reply {
	return func(o shape.Out) {
		for _, item := range items {
			o.Document(item)
		}
	}
}

// writeListEntry writes a map entry whose value is a list.
func writeListEntry(o shape.Out, key string, elements shape.Reply) {
	o.Key(key)
	o.BeginList()
	elements(o)
	o.EndList()
}

// parseItemRequest returns the item or key in a member, and the structure's expressions.
func parseItemRequest(in shape.Struct, member string) (attr.Item, expr.Compiled, error) {
	item, err := attr.ParseItem(in.Get(member).Bytes)
	if err != nil {
		return nil, expr.Compiled{}, err
	}
	compiled, err := compile(in)
	return item, compiled, err
}

// parseWrite returns a write without its table.
func parseWrite(in shape.Struct, action store.Action) (*store.Write, error) {
	member := "Key"
	if action == store.Put {
		member = "Item"
	}
	item, compiled, err := parseItemRequest(in, member)
	return &store.Write{Action: action, Item: item, Condition: compiled.Condition, Update: compiled.Update}, err
}

func (s service) getItem() awsapi.Operation {
	return awsapi.Operation{
		Name: "GetItem", Doc: "Returns the item with a primary key.",
		Input:  shapes.Structure("GetItemInput", tableMember, keyMember, attributesMember, consistentMember, capacityMember, projectionMember, namesMember),
		Errors: []string{awsapi.CodeResourceNotFound}, Resource: tableResource, Unaudited: true,
		Handle: s.handle(func(ctx context.Context, c call) (shape.Reply, error) {
			key, compiled, err := parseItemRequest(c.Struct, "Key")
			if err != nil {
				return nil, err
			}
			t, err := c.table(ctx)
			if err != nil {
				return nil, err
			}
			items, err := c.session.Get(ctx, store.Ref{Table: t, Key: key})
			if err != nil {
				return nil, err
			}
			item, used := compiled.Projection.Apply(items[0]), c.meter()
			used.read(t, nil, items[0].Size(), c.Bool("ConsistentRead"))
			return func(o shape.Out) {
				writeItem(o, "Item", item)
				used.writeOne(o)
			}, nil
		}),
	}
}

func (s service) putItem() awsapi.Operation {
	return s.writeOperation("PutItem", "Creates or replaces an item.", store.Put, itemMember)
}

func (s service) updateItem() awsapi.Operation {
	return s.writeOperation("UpdateItem",
		"Changes attributes of an item. An absent item is created, unless the update has only `REMOVE` and `DELETE` actions.", store.Update,
		keyMember, shapes.Optional("UpdateExpression", anyText, ""), updatesMember)
}

func (s service) deleteItem() awsapi.Operation {
	return s.writeOperation("DeleteItem", "Deletes an item. Deleting an absent item succeeds.", store.Delete, keyMember)
}

func (s service) writeOperation(name, doc string, action store.Action, own ...shape.Member) awsapi.Operation {
	members := append(append([]shape.Member{tableMember}, own...),
		conditionMember, namesMember, valuesMember, expectedMember, operatorMember,
		shapes.Optional("ReturnValues", shapes.Enum("ALL_NEW", "UPDATED_OLD", "ALL_OLD", "NONE", "UPDATED_NEW"), "only UpdateItem takes more than NONE and ALL_OLD"),
		onFailureMember, capacityMember, collectionsMember)
	return awsapi.Operation{
		Name: name, Doc: doc, Input: shapes.Structure(name+"Input", members...), Resource: tableResource, Unaudited: true,
		Errors: []string{awsapi.CodeResourceNotFound, codeConditionFailed, awsapi.CodeThroughputExceeded},
		Handle: s.handle(func(ctx context.Context, c call) (shape.Reply, error) { return c.write(ctx, action) }),
	}
}

func (c call) write(ctx context.Context, action store.Action) (shape.Reply, error) {
	returns := c.Get("ReturnValues").View()
	if action != store.Update && returns != "" && returns != "NONE" && returns != "ALL_OLD" {
		return nil, awsapi.Validation("ReturnValues can only be ALL_OLD or NONE")
	}
	w, err := parseWrite(c.Struct, action)
	if err != nil {
		return nil, err
	}
	if w.Table, err = c.table(ctx); err != nil {
		return nil, err
	}
	sizes, err := c.collections(ctx, w)
	if err != nil {
		return nil, err
	}
	switch err := c.session.Write(ctx, store.Token{}, w); {
	case errors.Is(w.Err, store.ErrCondition):
		old := oldOnFailure(c.Struct, w)
		return nil, (&awsapi.Error{Code: codeConditionFailed, Message: conditionFailed}).With(func(o shape.Out) { writeItem(o, "Item", old) })
	case w.Err != nil:
		return nil, w.Err
	case err != nil:
		return nil, err
	}
	attributes, used := returnedValues(returns, w), c.meter()
	used.wrote(w)
	return func(o shape.Out) {
		if len(attributes) > 0 {
			writeItem(o, "Attributes", attributes)
		}
		used.writeOne(o)
		sizes.writeOne(o)
	}, nil
}

// oldOnFailure returns the item that failed a write's condition, if the request asks for it.
func oldOnFailure(in shape.Struct, w *store.Write) attr.Item {
	if in.Get(onFailureMember.Name).View() == "ALL_OLD" {
		return w.Old
	}
	return nil
}

func returnedValues(which string, w *store.Write) attr.Item {
	switch which {
	case "ALL_OLD":
		return w.Old
	case "ALL_NEW":
		return w.New
	case "UPDATED_OLD":
		return w.Update.Updated(w.Old)
	case "UPDATED_NEW":
		return w.Update.Updated(w.New)
	}
	return nil
}
