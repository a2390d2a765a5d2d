package awsmodel

import (
	"maps"
	"slices"
)

// Lease returns an item of a KCL lease table, as DynamoDB encodes it. For a single stream, the key is a ShardID.
func Lease(key, checkpoint string) Object {
	return Object{
		"leaseKey": Object{"S": key}, "leaseOwner": Object{"S": "worker-1"}, "leaseCounter": Object{"N": "81"},
		"checkpoint": Object{"S": checkpoint}, "checkpointSubSequenceNumber": Object{"N": "0"}, "ownerSwitchesSinceCheckpoint": Object{"N": "0"},
	}
}

// PutItems creates a table if necessary, and adds or replaces items like those of Lease.
func (s *Service) PutItems(table string, items ...Object) {
	defer s.lock()()
	if s.tables[table] == nil {
		s.tables[table] = map[string]Object{}
	}
	for _, item := range items {
		s.tables[table][item["leaseKey"].(Object)["S"].(string)] = item
	}
}

// scan returns the items in descending order, since DynamoDB promises none. A full page has a LastEvaluatedKey
// even if it is the last.
func (s *Service) scan(in *request) any {
	table, ok := s.tables[in.TableName]
	if !ok {
		return notFound
	}
	items, size, after := []Object{}, s.pageSize(in.Limit, 1000), in.ExclusiveStartKey.LeaseKey.S
	for _, key := range slices.Backward(slices.Sorted(maps.Keys(table))) {
		if after != "" && key >= after {
			continue
		}
		if items = append(items, table[key]); len(items) == size {
			return Object{"Items": items, "Count": size, "LastEvaluatedKey": Object{"leaseKey": Object{"S": key}}}
		}
	}
	return Object{"Items": items, "Count": len(items)}
}
