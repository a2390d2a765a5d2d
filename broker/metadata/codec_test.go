package metadata

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/stream"
)

func samples() []Command {
	key := stream.HashKey{Hi: 1 << 63, Lo: 9}
	l := Limits{
		Shards: 1, Creating: 2, ScalesPerDay: 3, OnDemand: 4, SwitchesPerDay: 5, RekeysPerDay: 6, Consumers: 7,
		ConsumersCommitted: 8, ConsumersCreating: 9,
	}
	tags := []Tag{{"a", "b"}}
	r := Resource{Stream: "n", Consumer: "c", CreatedSec: 3}
	set := Settings{
		Mode: OnDemand, MaxRecordKiB: 2048, WarmMiBps: 3, ScatterKeys: true, Metrics: AllShardMetrics, KeyID: "k", Tags: tags,
		Policy: "{}", SwitchedMs: []int64{4}, RekeyedMs: []int64{5, 6}, LastConsumerSec: 7,
		DataKeys: []DataKey{{Number: 2, SinceMs: 8, Wrapped: []byte{9}}},
	}
	return []Command{
		&Init{Cluster: [16]byte{1, 2}, Groups: 3, Key: [32]byte{4}},
		&GroupReady{Group: 2, Home: "n"},
		&RotateKey{Key: stream.TokenKey{ID: 7, Secret: [32]byte{31: 1}}},
		&CreateStream{Name: "n", RetentionHours: 24, Groups: []uint32{1, 2, 300}, DueMs: 5, Limits: l, Settings: set},
		&DeleteStream{Name: "n", EnforceConsumers: true, DueMs: 6},
		&SplitShard{Name: "n", Shard: 3, At: key, Groups: [2]uint32{1, 2}, DueMs: 8, Limits: l},
		&MergeShards{Name: "n", Shard: 3, Adjacent: 4, Group: 2, DueMs: 9},
		&UpdateShardCount{Name: "n", Target: 12, DueMs: 10, Limits: l},
		&SetRetention{Name: "n", Hours: 48, MayIncrease: true, DueMs: 11},
		&PlanRound{Stream: 5, First: 6, Children: []Child{{Range: stream.HashRange{Start: key, End: stream.MaxHashKey}, Parent: 1, Adjacent: -1, Group: 2}, {Parent: 1, Adjacent: 2, Group: 1}}},
		&Flip{Stream: 5, First: 6, Endings: []Ending{{Shard: 1, End: 1 << 62, ClosedMs: 12}}},
		&Opened{Stream: 5, First: 6},
		&RetentionDone{Stream: 5, Hours: 48},
		&Finish{Stream: 5},
		&Removed{Stream: 5},
		&Forget{Stream: 5, Shards: []uint32{1, 2}},
		&SetUp{Replication: 3, Expect: 4, PerNode: 2, ReplaceAfterMs: 5},
		&Join{Node: Node{ID: "n", State: NodeDraining, Zone: "z", Peer: "p", HTTP: "h", GRPC: "g", Admin: "a", CertName: "c", JoinedMs: 6, Supports: 7, Start: 8}},
		&SetNode{ID: "n", State: NodeRemoved},
		&Place{Group: 2, Was: []string{"a"}, Nodes: []string{"b", "c"}},
		&Grow{Group: 3, Home: "n"},
		&Formed{},
		&Finalize{Version: 2},
		&Freeze{Token: [16]byte{15: 1}, UntilMs: 5},
		&Unfreeze{Token: [16]byte{15: 1}},
		&Recover{Cluster: [16]byte{15: 1}, Node: "a"},
		&Complete{Group: 2, Voters: []string{"b", "c"}},
		&SetMode{Name: "n", Mode: OnDemand, WarmMiBps: 3, DueMs: 4, Limits: l},
		&SetMaxRecordSize{Name: "n", KiB: 2048, DueMs: 4},
		&SetWarmThroughput{Name: "n", MiBps: 3, DueMs: 4},
		&SetDistribution{Name: "n", Scatter: true},
		&SetMonitoring{Name: "n", Enable: true, Metrics: IncomingBytes | IteratorAge, DueMs: 4},
		&SetEncryption{Name: "n", On: true, KeyID: "k", DueMs: 4, Limits: l, Stream: 5, Wrapped: []byte{6, 7}},
		&SetPolicy{Resource: r, Policy: "{}"},
		&SetTags{Resource: r, Set: tags, Remove: []string{"x"}},
		&RegisterConsumer{Stream: "n", Name: "c", Tags: tags, DueMs: 4, Limits: l},
		&DeregisterConsumer{Resource: r, DueMs: 4},
		&SetCommitment{On: true},
		&AddKey{Key: AccessKey{ID: "K", Secret: "s", SessionToken: "t", Account: "1", Disabled: true, Policies: []string{"{}"}, CreatedMs: 1, ExpiresMs: 2, Note: "n"}},
		&ChangeKey{ID: "K", Change: ExpireKey, AtMs: 5},
		&RenewDataKey{Stream: 5, Number: 2, Wrapped: []byte{6, 7}},
		&Rescale{Stream: 5, First: 6, Children: []Child{{Range: stream.HashRange{Start: key, End: stream.MaxHashKey}, Parent: 1, Adjacent: -1, Group: 2}}, Limits: l},
		&Sealed{Stream: 5, Number: 6},
		&CreateDelivery{Delivery: Delivery{
			ID: 2, Name: "n", Status: DeliveryActive, Source: "s", OwnSource: true, Version: 3, Definition: []byte{4}, Previous: []byte{5, 6},
			CreatedMs: 7, ActiveMs: 8, UpdatedMs: 9, Tags: tags,
		}, Limit: 10},
		&UpdateDelivery{Name: "n", Version: 3, Definition: []byte{4}, Forgetful: true},
		&MoveDelivery{Name: "n", ID: 2, To: DeliveryDeleting},
		&TagDelivery{Name: "n", Set: tags, Remove: []string{"x"}},
		&SetDocument{Name: "n", Version: 3, Value: []byte{4}},
		&UpdateDelivery{Name: "n", Version: 3, Definition: []byte{4}},
		&AddGroups{Kind: 1, Count: 300, Homes: []string{"a", "b"}},
		&SetCompression{Name: "n", Compression: 3},
		&SetConsumerFilter{Resource: r, Pattern: "p"},
		&BeginMove{Stream: 7, Moves: []spans.Move{{Shard: 1, To: 2}}},
		&FinishMove{Stream: 7, Shards: []ShardHistory{{1, &spans.History{Moves: 3, Head: 2, Spans: []spans.Span{{Group: 4, Last: 9, LastMs: 8}}, DroppedLast: 5, Former: []uint32{4}}}}},
		&DropSpans{Stream: 7, Shards: []ShardHistory{{1, &spans.History{Moves: 3, Head: 2, DroppedLast: 9, Former: []uint32{4}}}}},
		&GrowKind{Grow: Grow{Group: 3, Home: "n"}, Kind: 1},
		&Reroute{Document: SetDocument{Name: "n", Version: 3, Value: []byte{4}}},
		&SetQueue{Document: "queue/q", Stream: "s", StreamID: 300, Old: []byte("a"), New: []byte("b"), Limits: l},
		&BeginRestore{
			Name: "n", Stream: 7, RetentionHours: 24, Shards: []Shard{{ID: stream.ShardID{Index: 3}, Group: 2, CreatedSec: 1, Parent: 1, Adjacent: -1}},
			MinCreatedSec: 9, Consumers: []Consumer{{Name: "c", CreatedSec: 5}}, Limits: l,
		},
		&FinishRestore{Stream: 7, Endings: []Ending{{End: 4, ClosedMs: 5}, {}}, Limits: l},
		&CreateCopy{
			Name: "n", Stream: 7, CreatedMs: 5, RetentionHours: 24, Shards: []Shard{{Group: 2, CreatedSec: 1, Parent: -1, Adjacent: -1, OpenedMs: 5, OriginStart: "0"}},
			Limits: l,
		},
		&ReshardCopy{Stream: 7, Parents: []Shard{{OriginEnd: "9"}}, Children: []Shard{{ID: stream.ShardID{Index: 3}, Group: 2, Adjacent: -1}}, Limits: l},
		&SetRole{Stream: 7, From: mirror.Stopped, To: mirror.Writable, By: "n"},
		&RejoinCopy{Stream: 7, Epoch: 2, Mirror: "m", Source: "s"},
		&ConfirmStrictAuth{Node: "n", Start: 5},
		&RequireStrictAuth{On: true},
		&SetUndoPeriod{Ms: 5},
		&SetProtection{Name: "n", On: true},
		&DeleteAtOnce{DeleteStream{Name: "n", EnforceConsumers: true, DueMs: 5}},
		&Undelete{Stream: 7, Name: "n", Limits: l},
		&RestoreRetention{Name: "n"},
		&KeepDone{Stream: 7, Epoch: 5},
		&PurgeKept{Stream: 7, Epoch: 5},
		&Purged{Stream: 7},
		&RaiseNumberPrefix{Stream: 7, Prefix: "10"},
	}
}

func TestCommandsSurviveTheLog(t *testing.T) {
	seen := map[byte]bool{}
	for _, c := range samples() {
		seen[specOf(c).number] = true
		b := Encode(c, 1234)
		got, ms, err := Decode(b)
		if err != nil || ms != 1234 || !reflect.DeepEqual(got, c) {
			t.Fatalf("%T: got %+v at %d, %v", c, got, ms, err)
		}
		for n := range b {
			if _, _, err := Decode(b[:n]); err == nil {
				t.Fatalf("%T cut to %d bytes is taken", c, n)
			}
		}
		if _, _, err := Decode(append(bytes.Clone(b), 0)); err == nil {
			t.Fatalf("%T with a byte too many is taken", c)
		}
	}
	for k, spec := range commandTable.byNumber {
		if spec != nil && !seen[byte(k)] {
			t.Fatalf("kind %d is not tested", k)
		}
	}
	if _, _, err := Decode([]byte{2, 1, 0}); err == nil {
		t.Fatal("a version of the future is taken")
	}
}

func FuzzDecode(f *testing.F) {
	for _, c := range samples() {
		f.Add(Encode(c, 1))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		c, ms, err := Decode(b)
		if err != nil {
			return
		}
		again, ms2, err := Decode(Encode(c, ms))
		if err != nil || ms2 != ms || !reflect.DeepEqual(again, c) {
			t.Fatalf("%+v becomes %+v: %v", c, again, err)
		}
	})
}

func FuzzRows(f *testing.F) {
	s := &Stream{Name: "n", Status: Updating, Op: &Operation{Kind: OpReshard, Step: StepClose, First: 3, Count: 2}, ScaledMs: []int64{1}}
	sh := &Shard{Parent: -1, Adjacent: -1, Phase: Open}
	sys := system{groups: 2, ready: []bool{true, false}}
	for _, b := range [][]byte{s.encode(), encodeShard(sh), sys.encode(), encodeTombstone(7), encodeGroupSets(groupSets{{Kind: 1, First: 1, Count: 2}})} {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if s, err := decodeStream(1, b); err == nil {
			if again, err := decodeStream(1, s.encode()); err != nil || !same(s, again) {
				t.Fatalf("stream: %v", err)
			}
		}
		if sh, err := decodeShard(stream.ShardID{}, b); err == nil {
			if again, err := decodeShard(stream.ShardID{}, encodeShard(sh)); err != nil || !reflect.DeepEqual(sh, again) {
				t.Fatalf("shard: %v", err)
			}
		}
		if sys, err := decodeSystem(b); err == nil {
			if again, err := decodeSystem(sys.encode()); err != nil || !reflect.DeepEqual(sys, again) {
				t.Fatalf("system: %v", err)
			}
		}
		if sets, err := decodeGroupSets(b, sys); err == nil {
			if again, err := decodeGroupSets(encodeGroupSets(sets), sys); err != nil || !reflect.DeepEqual(sets, again) {
				t.Fatalf("kinds: %v", err)
			}
		}
		if sec, err := decodeTombstone("n", b); err == nil {
			if again, err := decodeTombstone("n", encodeTombstone(sec)); err != nil || again != sec {
				t.Fatalf("tombstone: %v", err)
			}
		}
	})
}
