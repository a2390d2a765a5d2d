package glue

import (
	"context"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/catalog"
)

var partitionIndexes = shapes.List(shapes.Structure("PartitionIndex",
	shapes.Required("Keys", shapes.List(name, 1, 100), "partition keys of the table"),
	shapes.Required("IndexName", name, "unique in the table"),
), 0, 3)

func (s service) getPartitionIndexes() awsapi.Operation {
	return awsapi.Operation{
		Name: "GetPartitionIndexes", Doc: "Lists the partition indexes that a table was created with.",
		Input: shapes.Structure("GetPartitionIndexesRequest", database, shapes.Required("TableName", name, "the table"),
			shapes.Optional("NextToken", token, "ignored: all indexes fit on one page")),
		Errors: []string{codeEntityNotFound}, Resource: tableARN("TableName"),
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			indexes, table, err := s.catalog.PartitionIndexes(ctx, r.Caller.Realm, r.Text("DatabaseName"), r.Text("TableName"))
			if err != nil {
				return nil, err
			}
			var all []any
			for _, index := range indexes {
				all = append(all, map[string]any{"IndexName": index.IndexName, "IndexStatus": "ACTIVE", "Keys": typedKeys(index.Keys, table.PartitionKeys)})
			}
			return answerPage("PartitionIndexDescriptorList", all, "")
		},
		Notes: []string{"Indexes are stored but not built: GetPartitions skips partitions by the order of the partition keys, with or without an index."},
	}
}

// typedKeys returns the keys of an index with the types of their columns.
func typedKeys(keys []string, columns []catalog.Column) []catalog.Column {
	typed := make([]catalog.Column, len(keys))
	for i, key := range keys {
		typed[i].Name = key
		if at := slices.IndexFunc(columns, func(c catalog.Column) bool { return strings.EqualFold(c.Name, key) }); at >= 0 {
			typed[i].Type = columns[at].Type
		}
	}
	return typed
}
