package dynamodb

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"maps"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
	"github.com/runnel-io/runnel/service/tablesvc/internal/expr"
	"github.com/runnel-io/runnel/service/tablesvc/internal/store"
)

const maxTransactionActions = 100

var (
	transactWrites = shapes.List(shapes.Structure("TransactWriteItem",
		transactAction("ConditionCheck", keyMember, shapes.Required("ConditionExpression", anyText, "")),
		transactAction("Put", itemMember, conditionMember),
		transactAction("Delete", keyMember, conditionMember),
		transactAction("Update", keyMember, shapes.Required("UpdateExpression", anyText, ""), conditionMember),
	), 1, maxTransactionActions)

	transactActions = map[string]store.Action{"ConditionCheck": store.Check, "Put": store.Put, "Delete": store.Delete, "Update": store.Update}
)

func transactAction(name string, own ...shape.Member) shape.Member {
	return shapes.Optional(name, shapes.Structure(name, append(own, tableMember, namesMember, valuesMember, onFailureMember)...), "needs `dynamodb:"+name+"Item` on its table")
}

func transactionError(err error) error {
	switch {
	case errors.Is(err, store.ErrDuplicate):
		return attr.Invalidf("Transaction request cannot include multiple operations on one item")
	case errors.Is(err, store.ErrTokenReused):
		return &awsapi.Error{Code: codeTokenMismatch, Message: "The ClientRequestToken was used for a different request within the last 10 minutes"}
	}
	return err
}

func (s service) transactGetItems() awsapi.Operation {
	get := shapes.Required("Get", shapes.Structure("Get", keyMember, tableMember, projectionMember, namesMember), "needs `dynamodb:GetItem` on its table")
	return awsapi.Operation{
		Name: "TransactGetItems", Doc: "Returns up to 100 items and 4 MB from one snapshot of several tables.",
		Input: shapes.Structure("TransactGetItemsInput",
			shapes.Required("TransactItems", shapes.List(shapes.Structure("TransactGetItem", get), 1, maxTransactionActions), ""), capacityMember),
		Errors: []string{awsapi.CodeResourceNotFound, codeCanceled}, AnyCaller: true, Unaudited: true, // see authorizedTable
		Handle: s.handle(func(ctx context.Context, c call) (shape.Reply, error) {
			refs, projections, err := c.parseTransactGets(ctx)
			if err != nil {
				return nil, err
			}
			items, err := c.session.Get(ctx, refs...)
			if err != nil {
				return nil, transactionError(err)
			}
			used, size := c.transactionMeter("ReadCapacityUnits"), 0
			for i, item := range items {
				used.read(refs[i].Table, nil, item.Size(), true)
				items[i], size = projections[i].Apply(item), size+item.Size()
			}
			if len(items) < len(refs) || size > store.MaxTransactionBytes {
				return nil, awsapi.Validation("Transaction payload size cannot exceed 4MB")
			}
			return func(o shape.Out) {
				shapes.WriteList(o, "Responses", items, func(o shape.Out, item attr.Item) { writeItem(o, "Item", item) })
				used.writeList(o)
			}, nil
		}),
	}
}

func (c call) parseTransactGets(ctx context.Context) (refs []store.Ref, projections []*expr.Projection, err error) {
	for _, element := range c.List("TransactItems") {
		in := element.Inner("Get")
		key, compiled, err := parseItemRequest(in, "Key")
		if err != nil {
			return nil, nil, err
		}
		t, err := c.authorizedTable(ctx, "GetItem", in.Text("TableName"))
		if err != nil {
			return nil, nil, err
		}
		refs, projections = append(refs, store.Ref{Table: t, Key: key}), append(projections, compiled.Projection)
	}
	for i, ref := range refs {
		if !ref.Table.Key.Matches(ref.Key) {
			return nil, nil, &keyMismatch{ref.Table.CheckKey(ref.Key), i, len(refs)}
		}
	}
	return refs, projections, nil
}

func (s service) transactWriteItems() awsapi.Operation {
	return awsapi.Operation{
		Name: "TransactWriteItems", Doc: "Applies up to 100 actions and 4 MB to several tables, entirely or not at all.",
		Notes: []string{"concurrent transactions wait for each other and never fail with `TransactionConflict`. " +
			"A transaction is limited to 8 MB including its index entries and change records."},
		Input: shapes.Structure("TransactWriteItemsInput", shapes.Required("TransactItems", transactWrites, "one action each"), capacityMember, collectionsMember,
			shapes.Optional("ClientRequestToken", shapes.Text(1, 36), "makes the request idempotent for 10 minutes")),
		Errors:    []string{awsapi.CodeResourceNotFound, codeCanceled, codeTokenMismatch, awsapi.CodeThroughputExceeded},
		AnyCaller: true, Unaudited: true, // see authorizedTable
		Handle: s.handle(func(ctx context.Context, c call) (shape.Reply, error) {
			writes, inputs, err := c.parseTransactWrites(ctx)
			if err != nil {
				return nil, err
			}
			sizes, err := c.collections(ctx, writes...)
			if err != nil {
				return nil, err
			}
			if err := c.session.Write(ctx, c.token(), writes...); errors.Is(err, store.ErrRejected) {
				return nil, canceled(reasonsOf(writes, inputs))
			} else if err != nil {
				return nil, transactionError(err)
			}
			used := c.transactionMeter("WriteCapacityUnits")
			used.wrote(writes...)
			return func(o shape.Out) {
				used.writeList(o)
				sizes.writeMap(o)
			}, nil
		}),
	}
}

func (c call) parseTransactWrites(ctx context.Context) (writes []*store.Write, inputs []shape.Struct, err error) {
	for _, element := range c.List("TransactItems") {
		kind := only(element)
		if kind == "" {
			return nil, nil, awsapi.Validation("TransactItems can only contain one of Check, Put, Update or Delete")
		}
		in := element.Inner(kind)
		w, err := parseWrite(in, transactActions[kind])
		if err != nil {
			return nil, nil, err
		}
		if w.Table, err = c.authorizedTable(ctx, kind+"Item", in.Text("TableName")); err != nil {
			return nil, nil, err
		}
		writes, inputs = append(writes, w), append(inputs, in)
	}
	for i, w := range writes {
		if !w.Table.Key.Matches(w.Item) {
			return nil, nil, &keyMismatch{w.Check(), i, len(writes)}
		}
	}
	return writes, inputs, nil
}

// keyMismatch cancels a transaction because one action's key does not fit its table. It wraps an
// *attr.Error, so that the session first tries again with a fresh table definition.
type keyMismatch struct {
	error
	action, actions int
}

func (e *keyMismatch) Unwrap() error { return e.error }

func (e *keyMismatch) reasons() []reason {
	reasons := slices.Repeat([]reason{{code: "None"}}, e.actions)
	reasons[e.action] = reason{code: "ValidationError", message: e.Error()}
	return reasons
}

// reason is an action's part in the cancellation of a transaction.
type reason struct {
	code, message string
	item          attr.Item
}

func reasonsOf(writes []*store.Write, inputs []shape.Struct) []reason {
	reasons := make([]reason, len(writes))
	for i, w := range writes {
		switch {
		case w.Err == nil:
			reasons[i] = reason{code: "None"}
		case errors.Is(w.Err, store.ErrCondition):
			reasons[i] = reason{"ConditionalCheckFailed", conditionFailed, oldOnFailure(inputs[i], w)}
		default:
			reasons[i] = reason{code: "ValidationError", message: w.Err.Error()}
		}
	}
	return reasons
}

func canceled(reasons []reason) error {
	codes := lists.Map(reasons, func(r reason) string { return r.code })
	return (&awsapi.Error{Code: codeCanceled}).With(func(o shape.Out) {
		o.Text("Message", "Transaction cancelled, please refer cancellation reasons for specific reasons ["+strings.Join(codes, ", ")+"]")
		shapes.WriteList(o, "CancellationReasons", reasons, func(o shape.Out, r reason) {
			o.Text("Code", r.code)
			shapes.WriteText(o, "Message", r.message)
			writeItem(o, "Item", r.item)
		})
	})
}

func (c call) token() store.Token {
	if !c.Has("ClientRequestToken") {
		return store.Token{}
	}
	h := sha256.New()
	digest(h, transactWrites, c.Get("TransactItems"))
	return store.Token{ID: c.Text("ClientRequestToken"), Digest: h.Sum(nil)}
}

// digest hashes a valid value in a canonical form, because a client that repeats a request may
// serialize its maps in another order.
func digest(h hash.Hash, s *shape.Shape, v shape.Value) {
	switch s.Kind {
	case shape.Structure:
		for i, m := range s.Members {
			if v.Items[i].Set {
				fmt.Fprintf(h, "%q", m.Name)
				digest(h, m.Shape, v.Items[i])
			}
		}
	case shape.List:
		for _, element := range v.Items {
			digest(h, s.Element, element)
		}
	case shape.Map:
		all := maps.Collect(entries(v))
		for _, key := range slices.Sorted(maps.Keys(all)) {
			fmt.Fprintf(h, "%q", key)
			digest(h, s.Element, all[key])
		}
	case shape.Document:
		if item, err := attr.ParseOperands(v.Bytes); err == nil {
			v.Bytes = item.Encode(nil)
		}
	}
	fmt.Fprintf(h, "%d:", len(v.Bytes))
	h.Write(v.Bytes)
}
