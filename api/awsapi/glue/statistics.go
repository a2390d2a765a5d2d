package glue

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/catalog"
)

var columnStatistics = func() *shape.Shape {
	long, double := &shape.Shape{Kind: shape.Long, Name: "Long"}, &shape.Shape{Kind: shape.Double, Name: "Double"}
	decimal := shapes.Structure("DecimalNumber",
		shapes.Required("UnscaledValue", &shape.Shape{Kind: shape.Blob, Name: "Blob"}, "in two's complement, big-endian"), shapes.Required("Scale", integer, "digits after the point"))
	count := func(of string) shape.Member { return shapes.Optional("NumberOf"+of, long, "a count") }
	data := func(kind string, members ...shape.Member) shape.Member {
		return shapes.Optional(kind+"ColumnStatisticsData", shapes.Structure(kind+"ColumnStatisticsData", append(members, count("Nulls"))...), "for the type "+strings.ToUpper(kind))
	}
	ordered := func(kind string, value *shape.Shape) shape.Member {
		return data(kind, shapes.Optional("MinimumValue", value, "the lowest value"), shapes.Optional("MaximumValue", value, "the highest value"), count("DistinctValues"))
	}
	longest, average := shapes.Optional("MaximumLength", long, "of the values"), shapes.Optional("AverageLength", double, "of the values")
	return shapes.Structure("ColumnStatistics",
		shapes.Required("ColumnName", name, "the column"), shapes.Required("ColumnType", hiveType, "its type"), shapes.Required("AnalyzedTime", timestamp, "when the statistics were computed"),
		shapes.Required("StatisticsData", shapes.Structure("ColumnStatisticsData",
			shapes.Required("Type", shapes.Enum("BOOLEAN", "DATE", "DECIMAL", "DOUBLE", "LONG", "STRING", "BINARY"), "selects one of the other members"),
			data("Boolean", count("Trues"), count("Falses")), data("String", longest, average, count("DistinctValues")), data("Binary", longest, average),
			ordered("Date", timestamp), ordered("Decimal", decimal), ordered("Double", double), ordered("Long", long),
		), "the statistics"))
}()

// statistics implements the column statistics operations for tables or for partitions.
type statistics struct {
	service
	subject string // Table or Partition
}

func (s statistics) operations() []awsapi.Operation {
	operation := func(verb, doc string, member shape.Member, handle func(context.Context, *awsapi.Request) (shape.Reply, error)) awsapi.Operation {
		op := awsapi.Operation{
			Name: verb + "ColumnStatisticsFor" + s.subject, Doc: doc + " column statistics of a " + strings.ToLower(s.subject) + ".",
			Action: "glue:" + verb + s.subject, Errors: []string{codeEntityNotFound}, Resource: tableARN("TableName"), Handle: handle,
		}
		op.Input, op.Notes = shapes.Structure(op.Name+"Request", database, table, member), []string{"Policies name this operation `" + op.Action + "`."}
		if s.subject == "Partition" {
			op.Input.Members = append(op.Input.Members, shapes.Required("PartitionValues", values, "the partition's values"))
		}
		return op
	}
	update := operation("Update", "Stores", shapes.Required("ColumnStatisticsList", shapes.List(columnStatistics, 0, 25), "the statistics"), s.update)
	update.Errors = append(update.Errors, codeNumberLimitExceeded)
	update.Notes = append(update.Notes, "Runnel stores statistics for engines such as Trino, and does not use them. A table has room for 96 KiB, and its partitions together for about 5 MiB.")
	return []awsapi.Operation{
		operation("Get", "Returns", shapes.Required("ColumnNames", shapes.List(name, 0, 100), "the columns"), s.get), update,
		operation("Delete", "Deletes", shapes.Required("ColumnName", name, "the column"), func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			return shapes.Empty(s.set(ctx, r, catalog.Statistics{strings.ToLower(r.Text("ColumnName")): nil}))
		}),
	}
}

func (s statistics) values(r *awsapi.Request) []string {
	if s.subject == "Table" {
		return nil
	}
	return texts(r.Struct, "PartitionValues")
}

func (s statistics) set(ctx context.Context, r *awsapi.Request, set catalog.Statistics) error {
	return s.catalog.SetStatistics(ctx, r.Caller.Realm, r.Text("DatabaseName"), r.Text("TableName"), s.values(r), set)
}

func (s statistics) update(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	set := catalog.Statistics{}
	for _, one := range r.List("ColumnStatisticsList") {
		data := one.Inner("StatisticsData")
		if !slices.ContainsFunc(data.Shape.Members, func(m shape.Member) bool {
			return data.Has(m.Name) && strings.EqualFold(m.Name, data.Text("Type")+"ColumnStatisticsData")
		}) {
			return nil, invalidInput("The StatisticsData of column " + one.Text("ColumnName") + " lacks the member that its Type selects.")
		}
		var stored json.RawMessage
		if err := takeAll(one, &stored); err != nil {
			return nil, err
		}
		set[strings.ToLower(one.Text("ColumnName"))] = stored
	}
	if err := s.set(ctx, r, set); err != nil {
		return nil, err
	}
	return reply(map[string]any{"Errors": []any{}})
}

func (s statistics) get(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	all, err := s.catalog.Statistics(ctx, r.Caller.Realm, r.Text("DatabaseName"), r.Text("TableName"), s.values(r))
	if err != nil {
		return nil, err
	}
	var found []json.RawMessage
	var absent []any
	for _, column := range texts(r.Struct, "ColumnNames") {
		if stored := all[strings.ToLower(column)]; stored != nil {
			found = append(found, stored)
		} else {
			absent = append(absent, map[string]any{"ColumnName": column, "Error": errorDetail(&awsapi.Error{Code: codeEntityNotFound, Message: "The column has no statistics."})})
		}
	}
	return func(o shape.Out) {
		o.List("ColumnStatisticsList", func(o shape.Out) {
			for _, stored := range found {
				writeStored(o, columnStatistics, stored)
			}
		})
		writeMembers(o, map[string]any{"Errors": absent})
	}, nil
}

// writeStored writes what takeAll has encoded. It needs the shape, because members of the same name have
// different types.
func writeStored(o shape.Out, s *shape.Shape, stored json.RawMessage) {
	switch s.Kind {
	case shape.Structure:
		all := decoded[map[string]json.RawMessage](stored)
		o.Item(func(o shape.Out) {
			for _, m := range s.Members {
				if all[m.Name] != nil {
					o.Member(m.Name)
					writeStored(o, m.Shape, all[m.Name])
				}
			}
		})
	case shape.String:
		o.Encoder.Text(decoded[string](stored))
	case shape.Blob:
		o.Encoder.Blob(decoded[[]byte](stored))
	case shape.Timestamp:
		o.Encoder.Time(decoded[int64](stored))
	case shape.Double:
		f, _ := strconv.ParseFloat(decoded[string](stored), 64)
		o.Encoder.Float(f)
	default:
		o.Encoder.Int(decoded[int64](stored))
	}
}

func decoded[T any](stored json.RawMessage) (value T) {
	_ = json.Unmarshal(stored, &value) // it was encoded from the same shape
	return value
}
