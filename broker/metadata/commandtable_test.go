package metadata

import (
	"encoding/hex"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/stream"
)

// releasedNumbers is in the logs of running clusters. Add to it; never change it.
var releasedNumbers = map[byte]string{
	1: "Init", 2: "GroupReady", 3: "RotateKey", 4: "CreateStream", 5: "DeleteStream",
	6: "SplitShard", 7: "MergeShards", 8: "UpdateShardCount", 9: "SetRetention", 10: "PlanRound",
	11: "Flip", 12: "Opened", 13: "RetentionDone", 14: "Finish", 15: "Removed",
	16: "Forget", 17: "SetUp", 18: "Join", 19: "SetNode", 20: "Place",
	21: "Grow", 22: "Formed", 23: "Finalize", 24: "Freeze", 25: "Unfreeze",
	26: "Recover", 27: "Complete", 28: "SetMode", 29: "SetMaxRecordSize", 30: "SetWarmThroughput",
	31: "SetDistribution", 32: "SetMonitoring", 33: "SetEncryption", 34: "SetPolicy", 35: "SetTags",
	36: "RegisterConsumer", 37: "DeregisterConsumer", 38: "SetCommitment", 39: "AddKey", 40: "ChangeKey",
	41: "RenewDataKey", 42: "Rescale", 43: "Sealed", 44: "CreateDelivery", 45: "UpdateDelivery",
	46: "MoveDelivery", 47: "TagDelivery", 48: "SetDocument", 49: "UpdateDelivery",
	50: "AddGroups", 51: "SetCompression", 52: "BeginMove", 53: "FinishMove", 54: "DropSpans", 55: "SetConsumerFilter",
	100: "GrowKind", 101: "Reroute", 160: "SetQueue",
	66: "BeginRestore", 67: "FinishRestore", 68: "CreateCopy", 69: "ReshardCopy", 70: "SetRole",
	72: "RejoinCopy",
	58: "SetUndoPeriod", 59: "SetProtection", 60: "DeleteAtOnce", 61: "Undelete", 62: "RestoreRetention", 63: "KeepDone", 64: "PurgeKept", 65: "Purged",
	200: "ConfirmStrictAuth", 201: "RequireStrictAuth", 202: "RaiseNumberPrefix",
}

// lastOfVersion3 is the highest number that a binary of format version 3 can decode.
const lastOfVersion3 = 49

func nameOf(c Command) string { return reflect.TypeOf(c).Elem().Name() }

func TestCommandNumbersArePinned(t *testing.T) {
	t.Parallel()
	doc, err := os.ReadFile("../../docs/internals/formats/metadata.md")
	if err != nil {
		t.Fatal(err)
	}
	for number, spec := range commandTable.byNumber {
		var name string
		if spec != nil {
			name = nameOf(spec.new())
		}
		if want := releasedNumbers[byte(number)]; name != want {
			t.Errorf("command %d is %q, want %q", number, name, want)
		}
		if spec == nil {
			if _, _, err := Decode([]byte{version, byte(number), 0}); err == nil || !strings.Contains(err.Error(), "unknown kind") {
				t.Errorf("decoding unassigned number %d: %v", number, err)
			}
			continue
		}
		if !strings.Contains(string(doc), fmt.Sprintf("\n| %d | %s ", number, name)) {
			t.Errorf("docs/internals/formats/metadata.md does not list %s as command %d", name, number)
		}
		if isNew := number > lastOfVersion3; isNew != (spec.minVersion > VersionDense) || spec.minVersion > ProgramVersion {
			t.Errorf("%s has minVersion %d; a new command needs a format version that older binaries reject", name, spec.minVersion)
		}
	}
}

func TestTableRejectsDuplicates(t *testing.T) {
	t.Parallel()
	for what, second := range map[string]commandSpec{
		"number": define(1, (*Machine).grow, traits{}),
		"type":   define(2, (*Machine).init, traits{}),
	} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("a repeated %s is accepted", what)
				}
			}()
			newTable(define(1, (*Machine).init, traits{}), second)
		}()
	}
}

// Replicas of different releases must agree on this set, or their states diverge.
func TestCommandsBlockedByBackup(t *testing.T) {
	t.Parallel()
	want := []string{
		"CreateStream", "DeleteStream", "SplitShard", "MergeShards", "UpdateShardCount", "SetRetention",
		"Forget", "Grow", "SetEncryption", "RenewDataKey", "Rescale", "AddGroups", "SetQueue",
	}
	w := singleNode(t)
	w.must(&Finalize{Version: VersionJournal})
	w.must(&Freeze{Token: [16]byte{1}, UntilMs: w.ms + 1000})
	var got []string
	for _, c := range samples() {
		if err, ok := w.do(c)[0].(*stream.Error); ok && strings.Contains(err.Message, "while a backup starts") {
			got = append(got, nameOf(c))
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("blocked: %v\nwant:    %v", got, want)
	}
}

func TestEveryRequestHasARate(t *testing.T) {
	t.Parallel()
	for _, c := range samples() {
		setting, _ := c.(Setting)
		a, err := AdmissionOf(setting)
		if hasRate := specOf(c).rate.PerSecond > 0; hasRate != (err == nil) {
			t.Errorf("%T: has a rate: %v, but AdmissionOf returns %v", c, hasRate, err)
		}
		if (a.Rate.PerStream || a.UpdatesStream) && a.Subject != "n" {
			t.Errorf("%T has subject %q, want the stream's name", c, a.Subject)
		}
	}
}

func TestAdmissionDependsOnTheChange(t *testing.T) {
	t.Parallel()
	of := func(c Setting) Admission {
		a, err := AdmissionOf(c)
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	add, enable, disable := of(&AddKey{}), of(&ChangeKey{Change: EnableKey}), of(&ChangeKey{Change: DisableKey})
	if enable != add || add.WhenDiskFull || disable.Class == add.Class || !disable.WhenDiskFull {
		t.Errorf("add: %+v, enable: %+v, disable: %+v", add, enable, disable)
	}
	if tag, untag := of(&SetTags{Set: []Tag{{"a", "b"}}}), of(&SetTags{Remove: []string{"a"}}); tag.Class == untag.Class {
		t.Errorf("tagging and untagging share the budget %q", tag.Class)
	}
}

func TestAddedFieldsKeepOlderBytes(t *testing.T) {
	t.Parallel()
	type value struct{ old, first, second uint32 }
	fields := func(v *value) func(*codec) {
		return func(f *codec) {
			f.Uint32(&v.old)
			f.Added(1, &v.first)
			f.Added(2, &v.second)
		}
	}
	for want, v := range map[string]value{"0107": {7, 0, 0}, "01070209": {7, 0, 9}, "010701080209": {7, 8, 9}} {
		b := encode(fields(&v))
		var got value
		if err := decode(b, "value", fields(&got)); err != nil || got != v || hex.EncodeToString(b) != want {
			t.Errorf("%+v is stored as %x, want %s, and decodes as %+v, %v", v, b, want, got, err)
		}
	}
	for what, b := range map[string][]byte{"an unknown tag": {1, 7, 3, 9}, "a missing value": {1, 7, 1}, "tags out of order": {1, 7, 2, 9, 1, 8}} {
		if decode(b, "value", fields(&value{})) == nil {
			t.Errorf("%s is accepted", what)
		}
	}
}
