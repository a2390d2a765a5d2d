package glue

import (
	"context"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/catalog"
)

var partitionIndexes = list("PartitionIndexList", input("PartitionIndex",
	required("Keys", &shape.Shape{Kind: shape.List, Name: "KeyList", Bounds: shape.Between(1, 100), Element: name}, "partition keys of the table"),
	required("IndexName", name, "unique in the table"),
), 3)

func (s service) getPartitionIndexes() awsapi.Operation {
	return awsapi.Operation{
		Name: "GetPartitionIndexes", Doc: "Lists the partition indexes that a table was created with.",
		Input: input("GetPartitionIndexesRequest", database, required("TableName", name, "the table"),
			optional("NextToken", token, "ignored: all indexes fit on one page")),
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
		Notes: []string{"Indexes are stored but not built: GetPartitions reads all partitions of a table, which are in memory."},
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
