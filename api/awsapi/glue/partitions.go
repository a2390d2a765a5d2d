package glue

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/lib/lists"
)

var table = shapes.Required("TableName", name, "the table")

func (s service) createPartition() awsapi.Operation {
	return awsapi.Operation{
		Name: "CreatePartition", Doc: "Adds a partition to a table.",
		Input:  shapes.Structure("CreatePartitionRequest", database, table, shapes.Required("PartitionInput", partitionInput, "the partition")),
		Errors: []string{codeEntityNotFound, codeAlreadyExists, codeNumberLimitExceeded}, Resource: tableARN("TableName"),
		Handle: shapes.On(taken[catalog.Partition]("PartitionInput"), func(ctx context.Context, r *awsapi.Request, in catalog.Partition) (shape.Reply, error) {
			failed, err := s.catalog.CreatePartitions(ctx, r.Caller.Realm, r.Text("DatabaseName"), r.Text("TableName"), []catalog.Partition{in})
			if err == nil {
				err = failed[0]
			}
			return shapes.Empty(err)
		}),
	}
}

func (s service) batchCreatePartition() awsapi.Operation {
	return awsapi.Operation{
		Name: "BatchCreatePartition", Doc: "Adds partitions to a table. Each succeeds or fails individually.",
		Input: shapes.Structure("BatchCreatePartitionRequest", database, table,
			shapes.Required("PartitionInputList", shapes.List(partitionInput, 0, 100), "the partitions")),
		Errors: []string{codeEntityNotFound}, Resource: tableARN("TableName"),
		Handle: shapes.On(taken[[]catalog.Partition]("PartitionInputList"), func(ctx context.Context, r *awsapi.Request, in []catalog.Partition) (shape.Reply, error) {
			failed, err := s.catalog.CreatePartitions(ctx, r.Caller.Realm, r.Text("DatabaseName"), r.Text("TableName"), in)
			if err != nil {
				return nil, err
			}
			return faults(in, failed)
		}),
		Notes: []string{"A request can contain up to 32,768 values. Omit a partition's columns if they are the same as the table's."},
	}
}

// faults tells which partitions failed, and why.
func faults(of []catalog.Partition, failed []error) (shape.Reply, error) {
	all := []any{}
	for i, err := range failed {
		if err != nil {
			all = append(all, map[string]any{"PartitionValues": of[i].Values, "ErrorDetail": errorDetail(err)})
		}
	}
	return reply(map[string]any{"Errors": all})
}

func (s service) deletePartition() awsapi.Operation {
	return awsapi.Operation{
		Name: "DeletePartition", Doc: "Deletes a partition of a table. Data files are not deleted.",
		Input:  shapes.Structure("DeletePartitionRequest", database, table, shapes.Required("PartitionValues", values, "the partition's values")),
		Errors: []string{codeEntityNotFound}, Resource: tableARN("TableName"),
		Handle: shapes.On(taken[[]string]("PartitionValues"), func(ctx context.Context, r *awsapi.Request, of []string) (shape.Reply, error) {
			return shapes.Empty(s.catalog.DeletePartition(ctx, r.Caller.Realm, r.Text("DatabaseName"), r.Text("TableName"), of))
		}),
	}
}

func (s service) batchDeletePartition() awsapi.Operation {
	return awsapi.Operation{
		Name: "BatchDeletePartition", Doc: "Deletes partitions of a table. Each succeeds or fails individually.",
		Input: shapes.Structure("BatchDeletePartitionRequest", database, table,
			shapes.Required("PartitionsToDelete", shapes.List(partitionValues, 0, 25), "the partitions")),
		Errors: []string{codeEntityNotFound}, Resource: tableARN("TableName"),
		Handle: shapes.On(taken[[]catalog.Partition]("PartitionsToDelete"), func(ctx context.Context, r *awsapi.Request, in []catalog.Partition) (shape.Reply, error) {
			set, err := s.partitions(ctx, r)
			if err != nil {
				return nil, err
			}
			failed, err := set.Delete(ctx, lists.Map(in, func(p catalog.Partition) []string { return p.Values }))
			if err != nil {
				return nil, err
			}
			return faults(in, failed)
		}),
	}
}

var segment = shapes.Structure("Segment",
	shapes.Required("SegmentNumber", &shape.Shape{Kind: shape.Integer, Name: "NonNegativeInteger", Bounds: shape.AtLeast(0)}, "the segment to return, counted from 0"),
	shapes.Required("TotalSegments", shapes.Integer(1, 10), "the number of segments"),
)

func (s service) getPartitions() awsapi.Operation {
	return awsapi.Operation{
		Name: "GetPartitions", Doc: "Lists the partitions of a table, sorted by their values.",
		Input: shapes.Structure("GetPartitionsRequest", append([]shape.Member{
			database, table,
			shapes.Optional("Expression", filter, "conditions on partition keys, with comparisons, IN, BETWEEN, LIKE, IS NULL, AND, OR and NOT: `year = '2026' AND month >= '11'`"),
			shapes.Optional("Segment", segment, "one segment of the partitions, for reading in parallel"),
			shapes.Optional("ExcludeColumnSchema", boolean, "omit the columns from the response"),
		}, paging(maxPagePartitions)...)...),
		Errors: []string{codeEntityNotFound}, Resource: tableARN("TableName"),
		Handle: s.listPartitions,
		Notes: []string{
			"A partition without its own StorageDescriptor inherits the table's.",
			"A call reads at most 64 MiB of partitions, so a page of a large table can be short or empty and still have a NextToken.",
		},
	}
}

const (
	maxPagePartitions = 1000
	maxResponseBytes  = 4 << 20
	// maxReadBytes limits the time of a call whose expression matches few partitions and can skip none.
	maxReadBytes = 64 << 20
)

var errPageFull = errors.New("the page is full")

func (s service) partitions(ctx context.Context, r *awsapi.Request) (*catalog.PartitionSet, error) {
	return s.catalog.OpenPartitions(ctx, r.Caller.Realm, r.Text("DatabaseName"), r.Text("TableName"))
}

func (s service) listPartitions(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	set, err := s.partitions(ctx, r)
	if err != nil {
		return nil, err
	}
	q, err := partitionQuery(r, set.Table.PartitionKeys)
	if err != nil {
		return nil, err
	}
	var page []catalog.Partition
	limit, size := int(min(r.Int("MaxResults", maxPagePartitions), fitting(set.Table.StorageDescriptor))), 0
	resume, err := set.Scan(ctx, q, func(p catalog.Partition, bytes int) error {
		if len(page) == limit || size >= maxResponseBytes {
			return errPageFull
		}
		page, size = append(page, p), size+bytes
		return nil
	})
	if errors.Is(err, errPageFull) {
		resume = page[len(page)-1].Values
	} else if err != nil {
		return nil, err
	}
	return answerPage("Partitions", describePartitions(r, page, &set.Table, r.Bool("ExcludeColumnSchema")), tokenAfter(resume))
}

func partitionQuery(r *awsapi.Request, keys []catalog.Column) (catalog.PartitionQuery, error) {
	q, err := catalog.ParseQuery(r.Text("Expression"), keys)
	if err != nil {
		return q, err
	}
	matches, part := q.Filter, r.Inner("Segment")
	number, total := int(part.Int("SegmentNumber", 0)), int(part.Int("TotalSegments", 1))
	q.Filter = func(values []string) bool {
		p := catalog.Partition{Values: values}
		return p.Segment(total) == number && matches(values)
	}
	last, err := lastKey(r)
	q.After, q.BudgetBytes = valuesOf(last), maxReadBytes
	return q, err
}

// fitting is how many partitions an answer may have that repeat the descriptor of their table.
func fitting(d *catalog.StorageDescriptor) int64 {
	b, err := json.Marshal(d)
	if err != nil {
		return 1
	}
	return int64(max(1, maxResponseBytes/len(b)))
}

// tokenAfter returns the token for the partitions after the given one, or "" for nil.
func tokenAfter(values []string) string {
	if values == nil {
		return ""
	}
	b, _ := json.Marshal(values) // strings always encode
	return base64.RawURLEncoding.EncodeToString(b)
}

func valuesOf(key string) (values []string) {
	if json.Unmarshal([]byte(key), &values) != nil {
		return nil // a token that is none of ours: it is before all
	}
	return values
}

// toldPartition is a partition with the names of what it is a part of.
type toldPartition struct {
	catalog.Partition

	DatabaseName, TableName string
	CatalogID               string `json:"CatalogId"`
}

func describePartitions(r *awsapi.Request, page []catalog.Partition, t *catalog.Table, bare bool) []toldPartition {
	all := make([]toldPartition, len(page))
	for i, p := range page {
		if bare && p.StorageDescriptor != nil {
			d := *p.StorageDescriptor
			d.Columns = nil
			p.StorageDescriptor = &d
		}
		all[i] = toldPartition{p, t.DatabaseName, t.Name, r.Caller.Account}
	}
	return all
}

var partitionValues = shapes.Structure("PartitionValueList", shapes.Required("Values", values, "the partition's values"))

func (s service) getPartition() awsapi.Operation {
	return awsapi.Operation{
		Name: "GetPartition", Doc: "Returns a partition.",
		Input:  shapes.Structure("GetPartitionRequest", database, table, shapes.Required("PartitionValues", values, "the partition's values")),
		Errors: []string{codeEntityNotFound}, Resource: tableARN("TableName"),
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			found, t, err := s.catalog.FindPartitions(ctx, r.Caller.Realm, r.Text("DatabaseName"), r.Text("TableName"), [][]string{texts(r.Struct, "PartitionValues")})
			if err != nil {
				return nil, err
			}
			if len(found) == 0 {
				return nil, &awsapi.Error{Code: codeEntityNotFound, Message: "Partition not found."}
			}
			return reply(map[string]any{"Partition": describePartitions(r, found, &t, false)[0]})
		},
	}
}

func (s service) batchGetPartition() awsapi.Operation {
	return awsapi.Operation{
		Name: "BatchGetPartition", Doc: "Returns partitions by their values, and omits those that do not exist.",
		Input: shapes.Structure("BatchGetPartitionRequest", database, table,
			shapes.Required("PartitionsToGet", shapes.List(partitionValues, 0, 1000), "the partitions")),
		Errors: []string{codeEntityNotFound}, Resource: tableARN("TableName"),
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			var wanted [][]string
			for _, p := range r.List("PartitionsToGet") {
				wanted = append(wanted, texts(p, "Values"))
			}
			set, err := s.partitions(ctx, r)
			if err != nil {
				return nil, err
			}
			var found []catalog.Partition
			size, rest := 0, []any{}
			err = set.Find(ctx, wanted, func(i int, p catalog.Partition) error {
				if size >= maxResponseBytes {
					rest = lists.Map(wanted[i:], func(values []string) any { return map[string]any{"Values": values} })
					return errPageFull
				}
				encoded, _ := json.Marshal(p) // it was decoded from JSON
				found, size = append(found, p), size+len(encoded)
				return nil
			})
			if err != nil && !errors.Is(err, errPageFull) {
				return nil, err
			}
			return reply(map[string]any{"Partitions": describePartitions(r, found, &set.Table, false), "UnprocessedKeys": rest})
		},
		Notes: []string{"Partitions beyond 4 MiB are returned in UnprocessedKeys."},
	}
}

var partitionUpdate = []shape.Member{
	shapes.Required("PartitionValueList", values, "the partition's values"),
	shapes.Required("PartitionInput", shapes.Structure("PartitionInput", append([]shape.Member{shapes.Optional("Values", values, "the same values: they cannot change")},
		partitionInput.Members[1:]...)...), "the complete new definition"),
}

type partitionChange struct {
	PartitionValueList []string
	PartitionInput     catalog.Partition
}

func (s service) changePartition(ctx context.Context, r *awsapi.Request, c partitionChange) error {
	if v := c.PartitionInput.Values; len(v) > 0 && !slices.Equal(v, c.PartitionValueList) {
		return invalidInput("The values of a partition cannot change. Delete the partition and create another.")
	}
	c.PartitionInput.Values = c.PartitionValueList
	return s.catalog.UpdatePartition(ctx, r.Caller.Realm, r.Text("DatabaseName"), r.Text("TableName"), c.PartitionInput)
}

func (s service) updatePartition() awsapi.Operation {
	return awsapi.Operation{
		Name: "UpdatePartition", Doc: "Replaces the definition of a partition.",
		Input:  shapes.Structure("UpdatePartitionRequest", append([]shape.Member{database, table}, partitionUpdate...)...),
		Errors: []string{codeEntityNotFound}, Resource: tableARN("TableName"),
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			var change partitionChange
			if err := takeAll(r.Struct, &change); err != nil {
				return nil, err
			}
			return shapes.Empty(s.changePartition(ctx, r, change))
		},
	}
}

func (s service) batchUpdatePartition() awsapi.Operation {
	return awsapi.Operation{
		Name: "BatchUpdatePartition", Doc: "Replaces the definitions of partitions. Each succeeds or fails individually.",
		Input: shapes.Structure("BatchUpdatePartitionRequest", database, table,
			shapes.Required("Entries", shapes.List(shapes.Structure("BatchUpdatePartitionRequestEntry", partitionUpdate...), 0, 100), "the updates")),
		Errors: []string{codeEntityNotFound}, Resource: tableARN("TableName"),
		Handle: shapes.On(taken[[]partitionChange]("Entries"), func(ctx context.Context, r *awsapi.Request, changes []partitionChange) (shape.Reply, error) {
			if _, err := s.catalog.Table(ctx, r.Caller.Realm, r.Text("DatabaseName"), r.Text("TableName"), ""); err != nil {
				return nil, err
			}
			failed := []any{}
			for _, change := range changes {
				if err := s.changePartition(ctx, r, change); err != nil {
					failed = append(failed, map[string]any{"PartitionValueList": change.PartitionValueList, "ErrorDetail": errorDetail(err)})
				}
			}
			return reply(map[string]any{"Errors": failed})
		}),
	}
}
