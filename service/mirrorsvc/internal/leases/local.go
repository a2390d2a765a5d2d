package leases

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/service/internal/awscall"
	"github.com/runnel-io/runnel/stream"
)

const (
	// ownerTag is the tag of a local table that has the ID of the mirror that created it or took it over.
	ownerTag = "runnel:mirror"
	// digestAttribute marks a lease as copied, and identifies what was written. KCL ignores it.
	digestAttribute = "runnelMirrorDigest"
)

var errChanging = errors.New("the local table is being changed; try again")

// localTable is the copy of a lease table.
type localTable struct {
	caller       Caller
	name, mirror string
}

type tag struct{ Key, Value string }

func (t localTable) call(ctx context.Context, operation string, in, out any) error {
	err := t.caller.Do(ctx, awscall.Call{API: "DynamoDB_20120810", Operation: operation, Input: in}, out)
	if err == nil {
		return nil
	}
	e := awsapi.ErrorOf(err)
	err = awsjson.NewError(operation+" in this cluster", e.Code, e.Message)
	if awsjson.Is(err, "ConditionalCheckFailed", "ResourceInUse") || awsjson.Is(err, "ResourceNotFound") && operation != "DescribeTable" {
		return stream.Errorf(stream.CodeUnavailable, "%w", errChanging)
	}
	return err
}

// arn returns "" if the table does not exist.
func (t localTable) arn(ctx context.Context) (string, error) {
	var described struct{ Table struct{ TableArn string } }
	err := t.call(ctx, "DescribeTable", input{"TableName": t.name}, &described)
	if awsjson.Is(err, "ResourceNotFound") {
		return "", nil
	}
	return described.Table.TableArn, err
}

// read returns the leases if the mirror may write to the table, and nil if the table does not exist.
func (t localTable) read(ctx context.Context) (table, error) {
	arn, err := t.arn(ctx)
	if arn == "" || err != nil {
		return nil, err
	}
	var listed struct{ Tags []tag }
	if err := t.call(ctx, "ListTagsOfResource", input{"ResourceArn": arn}, &listed); err != nil {
		return nil, err
	}
	if !slices.Contains(listed.Tags, tag{ownerTag, t.mirror}) {
		return nil, stream.Errorf(stream.CodeInUse, "this cluster has a table of that name that the mirror did not create; delete it to have it copied")
	}
	stored, err := scan(ctx, t.call, t.name)
	if stored.used() {
		return nil, stream.Errorf(stream.CodeInUse, "%w", ErrMoved)
	}
	return stored, err
}

// used reports whether a worker has written to the table since a mirror last did.
func (t table) used() bool {
	for _, lease := range t {
		// Taking a lease raises its counter, which stays raised after the worker has left.
		if lease[digestAttribute] == nil || lease["leaseOwner"] != nil || lease.text("leaseCounter") != "0" {
			return true
		}
	}
	return false
}

// create leaves the index on leaseOwner to KCL 3, which adds it to any table that lacks it.
func (t localTable) create(ctx context.Context) error {
	return t.call(ctx, "CreateTable", input{
		"TableName": t.name, "BillingMode": "PAY_PER_REQUEST", "Tags": []tag{{ownerTag, t.mirror}},
		"KeySchema":            []input{{"AttributeName": "leaseKey", "KeyType": "HASH"}},
		"AttributeDefinitions": []input{{"AttributeName": "leaseKey", "AttributeType": "S"}},
	}, nil)
}

// write changes the table from stored to wanted. A crash must leave a table that skips no shard, so new
// leases come first, parents before children. Only then are their parents marked as finished or deleted.
func (t localTable) write(ctx context.Context, stored, wanted table) error {
	added := slices.DeleteFunc(slices.Sorted(maps.Keys(wanted)), func(key string) bool { return stored[key] != nil })
	for _, key := range slices.Concat(added, slices.Sorted(maps.Keys(stored))) {
		var err error
		switch old, lease := stored[key], withDigest(wanted[key]); {
		case lease == nil:
			err = t.call(ctx, "DeleteItem", input{"TableName": t.name, "Key": item{"leaseKey": old["leaseKey"]}, "Expected": unchanged(old)}, nil)
		case lease.text(digestAttribute) != old.text(digestAttribute):
			err = t.call(ctx, "PutItem", input{"TableName": t.name, "Item": lease, "Expected": unchanged(old)}, nil)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func withDigest(lease item) item {
	if lease != nil && lease[digestAttribute] == nil {
		encoded, _ := json.Marshal(lease) // its values have been parsed as JSON
		lease[digestAttribute] = textValue(fmt.Sprintf("%.16x", sha256.Sum256(encoded)))
	}
	return lease
}

// unchanged returns the condition that neither a worker nor another run has written a lease since it was read.
func unchanged(old item) input {
	absent := input{"Exists": false}
	if old == nil {
		return input{"leaseKey": absent}
	}
	return input{"leaseOwner": absent, "leaseCounter": input{"Value": zero}, digestAttribute: input{"Value": old[digestAttribute]}}
}
