package dynamodb

import (
	"context"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
	"github.com/runnel-io/runnel/service/tablesvc/internal/expr"
	"github.com/runnel-io/runnel/service/tablesvc/internal/store"
)

const (
	selectAll       = "ALL_ATTRIBUTES"
	selectProjected = "ALL_PROJECTED_ATTRIBUTES"
	selectSpecific  = "SPECIFIC_ATTRIBUTES"
	selectCount     = "COUNT"

	maxSegments = 1_000_000
)

func pageInput(name string, limit *shape.Bounds, own ...shape.Member) *shape.Shape {
	return shapes.Structure(name, append([]shape.Member{
		tableMember, shapes.Optional("IndexName", plainName, "read this index instead of the table"),
		shapes.Optional("Select", shapes.Enum(selectSpecific, selectCount, selectAll, selectProjected), ""),
		shapes.Optional("Limit", &shape.Shape{Kind: shape.Integer, Bounds: limit}, "items to examine, at least 1; a page also ends after 1 MB"),
		shapes.Optional("ExclusiveStartKey", document, "the previous page's LastEvaluatedKey"),
		filterMember, projectionMember, namesMember, valuesMember, attributesMember, operatorMember, consistentMember, capacityMember,
	}, own...)...)
}

func (s service) query() awsapi.Operation {
	return awsapi.Operation{
		Name: "Query", Doc: "Returns a page of the items with one hash key, ordered by sort key.",
		Input: pageInput("QueryInput", nil,
			shapes.Optional("KeyConditionExpression", anyText, ""), shapes.Optional("ScanIndexForward", boolean, "false for descending order"),
			shapes.Optional("KeyConditions", legacyConditions, "legacy form of KeyConditionExpression"),
			shapes.Optional("QueryFilter", legacyConditions, "legacy form of FilterExpression")),
		Errors: []string{awsapi.CodeResourceNotFound}, Resource: tableResource, Unaudited: true,
		Handle: s.handle(func(ctx context.Context, c call) (shape.Reply, error) {
			if c.Int("Limit", 1) < 1 {
				return nil, memberViolation("Limit", "Member must have value greater than or equal to 1")
			}
			compiled, err := compile(c.Struct)
			if err != nil {
				return nil, err
			}
			if compiled.Key == nil {
				return nil, awsapi.Validation("Either the KeyConditions or KeyConditionExpression parameter must be specified in the request.")
			}
			return c.page(ctx, compiled, store.Query{Reverse: c.Has("ScanIndexForward") && !c.Bool("ScanIndexForward")})
		}),
	}
}

func (s service) scan() awsapi.Operation {
	return awsapi.Operation{
		Name: "Scan", Doc: "Returns a page of a table or index. Items with the same hash key are adjacent.",
		Input: pageInput("ScanInput", shape.AtLeast(1),
			shapes.Optional("TotalSegments", shapes.Integer(1, maxSegments), "parts of a parallel scan"),
			shapes.Optional("Segment", shapes.Integer(0, maxSegments-1), "the part to read"),
			shapes.Optional("ScanFilter", legacyConditions, "legacy form of FilterExpression")),
		Errors: []string{awsapi.CodeResourceNotFound}, Resource: tableResource, Unaudited: true,
		Handle: s.handle(func(ctx context.Context, c call) (shape.Reply, error) {
			q := store.Query{Segment: c.Int("Segment", 0), Segments: c.Int("TotalSegments", 0)}
			switch {
			case c.Has("Segment") && q.Segments == 0:
				return nil, awsapi.Validation("The TotalSegments parameter is required but was not present in the request when Segment parameter is present")
			case !c.Has("Segment") && q.Segments > 0:
				return nil, awsapi.Validation("The Segment parameter is required but was not present in the request when parameter TotalSegments is present")
			case q.Segments > 0 && q.Segment >= q.Segments:
				return nil, attr.Invalidf("The Segment parameter is zero-based and must be less than parameter TotalSegments: "+
					"Segment: %d is not less than TotalSegments: %d", q.Segment, q.Segments)
			}
			compiled, err := compile(c.Struct)
			if err != nil {
				return nil, err
			}
			return c.page(ctx, compiled, q)
		}),
	}
}

// page completes q with what Query and Scan have in common, and runs it.
func (c call) page(ctx context.Context, compiled expr.Compiled, q store.Query) (shape.Reply, error) {
	selected, err := c.selection(compiled.Projection != nil)
	if err != nil {
		return nil, err
	}
	q.Key, q.Filter, q.Limit, q.CountOnly = compiled.Key, compiled.Filter, int(c.Int("Limit", 0)), selected == selectCount
	if start := c.Get("ExclusiveStartKey"); start.Set {
		if q.After, err = attr.ParseItem(start.Bytes); err != nil {
			return nil, err
		}
	}
	if q.Table, err = c.table(ctx); err != nil {
		return nil, err
	}
	if c.Has("IndexName") {
		if q.Index, err = c.readableIndex(q.Table, selected, compiled.Projection); err != nil {
			return nil, err
		}
	}
	for _, name := range q.Filter.Attributes() {
		if q.Key != nil && q.Table.Schema(q.Index).Has(name) {
			return nil, attr.Invalidf("Filter Expression can only contain non-primary key attributes: Primary key attribute: %s", name)
		}
	}
	page, err := c.session.Read(ctx, q)
	if err != nil {
		return nil, err
	}
	for i, item := range page.Items {
		if selected == selectProjected && q.Index.Local {
			item = q.Table.Project(q.Index, item)
		}
		page.Items[i] = compiled.Projection.Apply(item)
	}
	used := c.meter()
	used.read(q.Table, q.Index, page.ExaminedBytes, c.Bool("ConsistentRead"))
	return func(o shape.Out) {
		if !q.CountOnly {
			o.List("Items", itemList(page.Items))
		}
		o.Int("Count", int64(page.Count))
		o.Int("ScannedCount", int64(page.Examined))
		writeItem(o, "LastEvaluatedKey", page.Last)
		used.writeOne(o)
	}, nil
}

// selection returns the request's Select, or its default.
func (c call) selection(hasProjection bool) (string, error) {
	switch selected := c.Text("Select"); {
	case hasProjection && (selected == "" || selected == selectSpecific):
		return selectSpecific, nil
	case hasProjection:
		given := projectionMember.Name
		if !c.Has(given) {
			given = attributesMember.Name
		}
		return "", attr.Invalidf("Cannot specify the %s when choosing to get %s", given, strings.Replace(selected, selectCount, "only the Count", 1))
	case selected == selectSpecific:
		return "", awsapi.Validation("Must specify the AttributesToGet or ProjectionExpression when choosing to get SPECIFIC_ATTRIBUTES")
	case selected == selectProjected && !c.Has("IndexName"):
		return "", awsapi.Validation("ALL_PROJECTED_ATTRIBUTES can be used only when Querying using an IndexName")
	case selected != "":
		return selected, nil
	case c.Has("IndexName"):
		return selectProjected, nil
	}
	return selectAll, nil
}

// readableIndex returns the request's index, if that can serve the request.
func (c call) readableIndex(t *store.Table, selected string, projection *expr.Projection) (*store.Index, error) {
	name := c.Text("IndexName")
	x := t.Index(name)
	switch {
	case x == nil:
		return nil, attr.Invalidf("The table does not have the specified index: %s", name)
	case x.Local:
		return x, nil
	case c.Bool("ConsistentRead"):
		return nil, attr.Invalidf("Consistent reads are not supported on global secondary indexes")
	case x.Backfilling:
		return nil, attr.Invalidf("Cannot read from backfilling global secondary index: %s", name)
	case selected == selectAll && x.Projection != store.ProjectAll:
		return nil, invalidParameter("Select type ALL_ATTRIBUTES is not supported for global secondary index %s because its projection type is not ALL", name)
	}
	for _, attribute := range projection.Attributes() {
		if !t.Projects(x, attribute) {
			return nil, invalidParameter("Global secondary index %s does not project [%s]", name, attribute)
		}
	}
	return x, nil
}
