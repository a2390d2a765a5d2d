package leases

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// idleTime is how long a table must stay unchanged before it counts as abandoned. A worker renews its leases
// three times in each failover time, which is 10 seconds by default. One that is slower loses its leases to
// the takeover and takes them again, after which Copy returns ErrMoved.
const idleTime = 12 * time.Second

var errWorkers = stream.Errorf(stream.CodeInUse, "a worker is still using it in this cluster; stop the application here, and repeat the command")

// TakeOver lets the mirror write to a table that an application has left behind in a former primary. It
// fails unless the workers have stopped here, and the source's table has reached every local checkpoint.
// It changes no checkpoint, so it can be repeated after any failure. cfg.Streams describe the source's
// streams, and need no Progress.
func TakeOver(ctx context.Context, cfg Config) error {
	name, streamName, _ := strings.Cut(cfg.Table, "=")
	if err := takeOver(ctx, cfg, localTable{cfg.Local, name, cfg.Mirror}, streamName); err != nil {
		return stream.Errorf(stream.CodeOf(err), "lease table %s: %w", name, err)
	}
	return nil
}

func takeOver(ctx context.Context, cfg Config, local localTable, streamName string) error {
	arn, err := local.arn(ctx)
	if err != nil {
		return err
	}
	var stored table
	if arn != "" {
		if stored, err = local.awaitIdle(ctx); err != nil {
			return err
		}
	}
	source := awsjson.Client{API: awsjson.DynamoDB, Endpoint: cfg.Endpoint, Region: cfg.Region, HTTP: cfg.HTTP, Credentials: cfg.Credentials}
	original, err := scan(ctx, source.Do, local.name)
	if awsjson.Is(err, "ResourceNotFound") {
		return invalid("the new primary has no such table; check the name, or leave the table out")
	} else if err != nil {
		return err
	}
	if err := checkReached(stored, original, cfg.Streams, streamName); err != nil || arn == "" {
		return err
	}
	if err := local.release(ctx, stored); errors.Is(err, errChanging) {
		return errWorkers
	} else if err != nil {
		return err
	}
	return local.call(ctx, "TagResource", input{"ResourceArn": arn, "Tags": []tag{{ownerTag, local.mirror}}}, nil)
}

// awaitIdle returns the items of a table that no worker writes to. Owners prove nothing, because a worker
// that was killed stays the owner of its leases.
func (t localTable) awaitIdle(ctx context.Context) (table, error) {
	before, err := scan(ctx, t.call, t.name)
	if err != nil || !before.used() {
		return before, err
	}
	if err := retry.Wait(ctx, idleTime); err != nil {
		return nil, err
	}
	after, err := scan(ctx, t.call, t.name)
	if err == nil && !reflect.DeepEqual(before, after) {
		err = errWorkers
	}
	return after, err
}

// release makes the table look like a copy: its leases are free, and it lacks KCL 3's leader lock and workers.
func (t localTable) release(ctx context.Context, stored table) error {
	for _, key := range slices.Sorted(maps.Keys(stored)) {
		old := stored[key]
		operation, in := "DeleteItem", input{"TableName": t.name, "Key": item{"leaseKey": old["leaseKey"]}}
		if old.isLease() {
			lease, expected := maps.Clone(old), input{}
			for _, name := range []string{"leaseOwner", "checkpointOwner", digestAttribute} {
				delete(lease, name)
			}
			lease["leaseCounter"] = zero
			for _, name := range []string{"leaseCounter", "checkpoint"} {
				if old[name] != nil {
					expected[name] = input{"Value": old[name]}
				}
			}
			operation, in = "PutItem", input{"TableName": t.name, "Item": withDigest(lease), "Expected": expected}
		}
		if err := t.call(ctx, operation, in, nil); err != nil {
			return err
		}
	}
	return nil
}

func (i item) isLease() bool { return cmp.Or(i.text("entityType"), "LEASE") == "LEASE" }

// checkReached returns an error if a copy of original would lose a checkpoint of stored.
func checkReached(stored, original table, streams []Stream, single string) error {
	copies := indexCopies(streams, single, 0)
	for _, t := range []table{stored, original} {
		for key, lease := range t {
			if _, _, err := copies.locate(key); err != nil && lease.isLease() {
				return err
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(stored)) {
		ours, theirs := stored[key], original[key]
		if !ours.isLease() || compareCheckpoints(ours, theirs) <= 0 || theirs == nil && finished(key, original, streams, single) {
			continue
		}
		return stream.Errorf(stream.CodeInUse, "the new primary's table is behind this cluster's: lease %.200q is at %.130s here, and %.130s there; "+
			"let the application catch up in the new primary, or delete the table here to discard its checkpoints",
			key, ours.text("checkpoint"), cmp.Or(theirs.text("checkpoint"), "missing"))
	}
	return nil
}

// compareCheckpoints orders leases by how much of their shard has been processed. A nil lease has no position.
func compareCheckpoints(a, b item) int {
	position := func(lease item) (stage int, number, sub string) {
		switch checkpoint := lease.text("checkpoint"); {
		case checkpoint == shardEnd:
			return 2, "0", "0"
		case mirror.ValidNumber(checkpoint):
			return 1, checkpoint, cmp.Or(lease.text("checkpointSubSequenceNumber"), "0")
		}
		return 0, "0", "0"
	}
	stageA, numberA, subA := position(a)
	stageB, numberB, subB := position(b)
	return cmp.Or(cmp.Compare(stageA, stageB), mirror.CompareNumbers(numberA, numberB), mirror.CompareNumbers(subA, subB))
}

// finished reports whether a table lacks a lease because KCL has cleaned it up: its shard has expired, or
// the table has a lease of a descendant.
func finished(key string, t table, streams []Stream, single string) bool {
	prefix, id := "", key
	if parts := strings.Split(key, ":"); len(parts) == 4 {
		single, id = parts[1], parts[3]
		prefix = strings.TrimSuffix(key, id)
	}
	of := streams[slices.IndexFunc(streams, func(s Stream) bool { return single == "" || s.Name == single })] // the caller has checked the key
	family := map[int64]bool{}
	for _, s := range slices.SortedFunc(slices.Values(of.Shards), func(a, b mirror.Shard) int { return cmp.Compare(a.Index, b.Index) }) {
		if name := stream.ShardName(s.Index); name == id || family[s.Parent] || family[s.Adjacent] {
			if t[prefix+name] != nil {
				return true
			}
			family[int64(s.Index)] = true
		}
	}
	return len(family) == 0
}
