package leases

import (
	"reflect"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// itemOf parses "name=value ...". Each value but 0 is a string.
func itemOf(text string) item {
	if text == "" {
		return nil
	}
	it := item{"leaseCounter": zero, "ownerSwitchesSinceCheckpoint": zero}
	for pair := range strings.FieldsSeq(strings.ReplaceAll(text, "Sub=", "SubSequenceNumber=")) {
		name, value, _ := strings.Cut(pair, "=")
		if it[name] = textValue(value); value == "0" {
			it[name] = zero
		}
	}
	return it
}

func tableOf(key, text string) table {
	if text == "" {
		return table{}
	}
	return table{key: itemOf(text)}
}

func TestTranslate(t *testing.T) {
	number := func(createdSec int64, p stream.Position) string {
		return "checkpoint=" + stream.Sequence{CreatedSec: createdSec, Position: p, ArrivedSec: 9, Shard: 3}.String()
	}
	const readMs = 100 * 3_600_000
	long := "1" + strings.Repeat("0", 128)
	orders := Stream{
		Name: "orders", Expired: func(shard uint32) bool { return shard == 9 },
		Shards: []mirror.Shard{
			{StartNumber: "5", EndNumber: "80"},
			{Index: 1, StartNumber: "5"},
			{Index: 2, StartNumber: "0"},
			{Index: 3, CreatedSec: 7},
			{Index: 5, StartNumber: "0"},
			{Index: 6, StartNumber: "0"},
			{Index: 7, StartNumber: "0"},
			{Index: 8, StartNumber: number(7, 1)[len("checkpoint="):]},
		},
		Progress: []mirror.Progress{
			{Closed: true},
			{Shard: 1, Copied: mirror.Place{Number: "50"}},
			{Shard: 2, CompleteMs: readMs},
			{Shard: 3, Copied: mirror.Place{Position: 5, ArrivedMs: 9500}},
			{Shard: 5, CompleteMs: readMs + 5000},
			{Shard: 6, CompleteMs: readMs + 5000, Copied: mirror.Place{Position: 1, Number: "50", ArrivedMs: readMs - 5000}},
			{Shard: 7, CompleteMs: readMs + 5000, Copied: mirror.Place{Position: 1, Number: "50", ArrivedMs: 9500}},
			{Shard: 8, Copied: mirror.Place{Number: long}},
		},
	}
	closed, open, empty, native, later := stream.ShardName(0), stream.ShardName(1), stream.ShardName(2), stream.ShardName(3), stream.ShardName(4)
	idle, busy, gap, old, expired := stream.ShardName(5), stream.ShardName(6), stream.ShardName(7), stream.ShardName(8), stream.ShardName(9)
	for name, c := range map[string]struct {
		key, original, stored, want, problem string
		heldBack                             int
	}{
		"owners":           {key: open, original: "checkpoint=50 checkpointSub=3 leaseOwner=a checkpointOwner=b leaseCounter=9", want: "checkpoint=50 checkpointSub=3"},
		"ahead":            {key: open, original: "checkpoint=100 checkpointSub=3", want: "checkpoint=50 checkpointSub=0", heldBack: 1},
		"ahead of nothing": {key: empty, original: "checkpoint=1", want: "checkpoint=TRIM_HORIZON checkpointSub=0", heldBack: 1},
		"ahead of Runnel":  {key: native, original: number(7, 6), want: number(7, 5) + " checkpointSub=0", heldBack: 1},
		"expired record":   {key: idle, original: "checkpoint=7", want: "checkpoint=7"},
		"expired earlier":  {key: empty, original: "checkpoint=7", stored: "checkpoint=7", want: "checkpoint=7"},
		"expired in a gap": {key: gap, original: "checkpoint=70", want: "checkpoint=70"},
		"expired shard":    {key: expired, original: "checkpoint=7"},
		"looks old":        {key: empty, original: number(7, 6), want: "checkpoint=TRIM_HORIZON checkpointSub=0", heldBack: 1},
		"lead has moved":   {key: old, original: number(8, 1), want: number(8, 1)},
		"129 digits":       {key: old, original: "checkpoint=" + long, want: "checkpoint=" + long},
		"before the start": {key: open, original: "checkpoint=4", problem: "another stream"},
		"after the end":    {key: closed, original: "checkpoint=81", problem: "another stream"},
		"never issued":     {key: busy, original: "checkpoint=70", problem: "another stream"},
		"pending ahead":    {key: open, original: "checkpoint=9 pendingCheckpoint=51 pendingCheckpointSub=1", want: "checkpoint=9"},
		"pending reached":  {key: open, original: "checkpoint=9 pendingCheckpoint=10", want: "checkpoint=9 pendingCheckpoint=10"},
		"finished":         {key: closed, original: "checkpoint=SHARD_END childShardIds=x", want: "checkpoint=SHARD_END childShardIds=x"},
		"finished early":   {key: open, original: "checkpoint=SHARD_END childShardIds=x", want: "checkpoint=50 checkpointSub=0", heldBack: 1},
		"later shard":      {key: later, original: "checkpoint=7", heldBack: 1},
		"deleted":          {key: closed, stored: "checkpoint=SHARD_END"},
		"deleted early":    {key: open, stored: "checkpoint=40", want: "checkpoint=40"},
		"leader lock":      {key: "Leader", original: "entityType=LEADER"},
		"multi-stream":     {key: "1:orders:5:" + open, original: "checkpoint=9", want: "checkpoint=9"},
		"stream missing":   {key: "1:clicks:5:" + open, original: "checkpoint=9", problem: "does not copy"},
		"other stream":     {key: native, original: number(6, 1), problem: "another stream"},
		"no checkpoint":    {key: open, original: "a=b", problem: "not a position"},
	} {
		got, result, err := indexCopies([]Stream{orders}, "", readMs).translate(tableOf(c.key, c.original), tableOf(c.key, c.stored))
		if c.problem != "" && err != nil && strings.Contains(err.Error(), c.problem) {
			continue
		}
		if c.problem != "" || err != nil || !reflect.DeepEqual(got, tableOf(c.key, c.want)) || result.HeldBack != c.heldBack {
			t.Errorf("%s: got %s, %+v, %v", name, got, result, err)
		}
	}
	orders.NumberPrefix = "10"
	prefixed := func(p stream.Position) string { return strings.Replace(number(7, p), "=", "=10", 1) }
	if got, _, err := indexCopies([]Stream{orders}, "", readMs).translate(tableOf(native, prefixed(6)), nil); !reflect.DeepEqual(got, tableOf(native, prefixed(5)+" checkpointSub=0")) {
		t.Errorf("with a number prefix: got %s, %v", got, err)
	}
	for single, ok := range map[string]bool{"": false, "orders": true, "other": false} {
		if _, _, err := indexCopies([]Stream{orders, {Name: "clicks"}}, single, readMs).locate(open); ok != (err == nil) {
			t.Errorf("two streams, and the table is of %q: %v", single, err)
		}
	}
}

func TestEndpointFor(t *testing.T) {
	for kinesis, want := range map[string]string{
		"https://kinesis.eu-west-1.amazonaws.com":             "https://dynamodb.eu-west-1.amazonaws.com",
		"https://kinesis-fips.us-gov-west-1.amazonaws.com":    "https://dynamodb-fips.us-gov-west-1.amazonaws.com",
		"https://vpce-1.kinesis.eu-west-1.vpce.amazonaws.com": "https://dynamodb.eu-west-1.amazonaws.com",
		"https://kinesis.eu-west-1.amazonaws.com.test":        "https://kinesis.eu-west-1.amazonaws.com.test",
	} {
		if got := EndpointFor(kinesis); got != want {
			t.Errorf("%s: got %s, want %s", kinesis, got, want)
		}
	}
}
