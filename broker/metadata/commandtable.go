package metadata

import (
	"fmt"
	"reflect"

	"github.com/runnel-io/runnel/stream"
)

// commandTable defines every command of the metadata log. The numbers are stored on disk
// and are never changed or reused; docs/internals/formats/numbers.md reserves a range for each
// service. A command that an earlier release does not know must set minVersion.
var commandTable = newTable(
	define(1, (*Machine).init, traits{}),
	define(2, (*Machine).groupReady, traits{}),
	define(3, (*Machine).rotateKey, traits{}),
	define(4, (*Machine).createStream, traits{blockedByBackup: true}),
	define(5, (*Machine).deleteStream, traits{blockedByBackup: true}),
	define(6, (*Machine).splitShard, traits{blockedByBackup: true}),
	define(7, (*Machine).mergeShards, traits{blockedByBackup: true}),
	defineWithResult(8, (*Machine).updateShardCount, traits{blockedByBackup: true}),
	defineWithResult(9, (*Machine).setRetention, traits{blockedByBackup: true}),
	define(10, (*Machine).planRound, traits{}),
	define(11, (*Machine).flip, traits{}),
	define(12, (*Machine).opened, traits{}),
	define(13, (*Machine).retentionDone, traits{}),
	define(14, (*Machine).finish, traits{}),
	define(15, (*Machine).removed, traits{}),
	define(16, (*Machine).forget, traits{blockedByBackup: true}),
	define(17, (*Machine).setUp, traits{}),
	define(18, (*Machine).join, traits{}),
	define(19, (*Machine).changeNode, traits{}),
	define(20, (*Machine).place, traits{}),
	define(21, (*Machine).grow, traits{blockedByBackup: true}),
	define(22, (*Machine).formed, traits{}),
	define(23, (*Machine).finalize, traits{}),
	define(24, (*Machine).beginFreeze, traits{}),
	define(25, (*Machine).endFreeze, traits{}),
	define(26, (*Machine).recover, traits{}),
	define(27, (*Machine).complete, traits{}),
	define(28, (*Machine).setMode, traits{rate: perAccount(5), updatesStream: true}),
	define(29, (*Machine).setMaxRecordSize, traits{rate: perAccount(5), updatesStream: true}),
	define(30, (*Machine).setWarmThroughput, traits{rate: perAccount(5), updatesStream: true}),
	define(31, (*Machine).setDistribution, traits{rate: perAccount(5)}),
	defineWithResult(32, (*Machine).setMonitoring, traits{rate: perStream(5), updatesStream: true}),
	define(33, (*Machine).setEncryption, traits{rate: perStream(5), updatesStream: true, blockedByBackup: true}),
	define(34, (*Machine).setPolicy, traits{rate: perAccount(5)}),
	define(35, (*Machine).tag, traits{rate: perStream(5)}),
	defineWithResult(36, (*Machine).registerConsumer, traits{rate: perStream(5)}),
	define(37, (*Machine).deregisterConsumer, traits{rate: perStream(5), freesSpace: true}),
	defineWithResult(38, (*Machine).setCommitment, traits{rate: perAccount(5)}),
	define(39, (*Machine).addKey, traits{rate: perAccount(100)}),
	define(40, (*Machine).changeKey, traits{rate: perAccount(100)}),
	define(41, (*Machine).renewDataKey, traits{blockedByBackup: true}),
	define(42, (*Machine).rescale, traits{blockedByBackup: true}),
	define(43, (*Machine).sealed, traits{}),
	define(44, (*Machine).createDelivery, traits{rate: perAccount(5)}),
	forgetfulUpdate(45),
	define(46, (*Machine).moveDelivery, traits{rate: perAccount(5), freesSpace: true}),
	define(47, (*Machine).tagDelivery, traits{rate: perAccount(5)}),
	define(48, (*Machine).setDocument, traits{rate: perAccount(100)}),
	define(49, (*Machine).updateDelivery, traits{rate: perAccount(5)}),
	define(50, (*Machine).addGroups, traits{blockedByBackup: true, minVersion: VersionKinds}),
	define(51, (*Machine).setCompression, traits{rate: perStream(5), minVersion: VersionRepair}),
	define(52, (*Machine).beginMove, traits{blockedByBackup: true, minVersion: VersionRepair}),
	define(53, (*Machine).finishMove, traits{minVersion: VersionRepair}),
	define(54, (*Machine).dropSpans, traits{blockedByBackup: true, minVersion: VersionRepair}),
	define(55, (*Machine).setConsumerFilter, traits{rate: perAccount(100), minVersion: VersionStrictAuth}),
	define(58, (*Machine).setUndoPeriod, traits{rate: perAccount(5), freesSpace: true, minVersion: VersionStrictAuth}),
	define(59, (*Machine).setProtection, traits{rate: perStream(5), freesSpace: true, minVersion: VersionStrictAuth}),
	define(60, (*Machine).deleteAtOnce, traits{rate: perAccount(5), freesSpace: true, updatesStream: true, blockedByBackup: true, minVersion: VersionStrictAuth}),
	define(61, (*Machine).undelete, traits{rate: perAccount(5), blockedByBackup: true, minVersion: VersionStrictAuth}),
	define(62, (*Machine).restoreRetention, traits{rate: perStream(5), blockedByBackup: true, minVersion: VersionStrictAuth}),
	define(63, (*Machine).keepDone, traits{minVersion: VersionStrictAuth}),
	define(64, (*Machine).purgeKept, traits{rate: perAccount(1000), freesSpace: true, blockedByBackup: true, minVersion: VersionStrictAuth}),
	define(65, (*Machine).purged, traits{blockedByBackup: true, minVersion: VersionStrictAuth}),
	define(66, (*Machine).beginRestore, traits{blockedByBackup: true, minVersion: VersionRepair}),
	define(67, (*Machine).finishRestore, traits{blockedByBackup: true, minVersion: VersionRepair}),
	define(68, (*Machine).createCopy, traits{blockedByBackup: true, minVersion: VersionRepair}),
	define(69, (*Machine).reshardCopy, traits{blockedByBackup: true, minVersion: VersionRepair}),
	define(70, (*Machine).setRole, traits{blockedByBackup: true, minVersion: VersionRepair}),
	define(72, (*Machine).rejoinCopy, traits{blockedByBackup: true, minVersion: VersionStrictAuth}),
	define(100, (*Machine).growKind, traits{blockedByBackup: true, minVersion: VersionRepair}),
	define(101, (*Machine).reroute, traits{blockedByBackup: true, minVersion: VersionRepair}),
	define(160, (*Machine).setQueue, traits{rate: perAccount(100), freesSpace: true, blockedByBackup: true, minVersion: VersionJournal}),
	define(200, (*Machine).confirmStrictAuth, traits{minVersion: VersionStrictAuth}),
	define(201, (*Machine).requireStrictAuth, traits{minVersion: VersionStrictAuth}),
	define(202, (*Machine).raiseNumberPrefix, traits{blockedByBackup: true, minVersion: VersionStrictAuth}),
)

// traits are the properties of a command besides its encoding and its effect.
type traits struct {
	// minVersion is the format version that introduced the command, or 0 if every
	// release knows it.
	minVersion uint32
	// blockedByBackup rejects the command during a freeze, because a backup that is
	// pinning its groups one by one would capture only part of its effect.
	blockedByBackup bool

	// The remaining traits describe a Setting that clients request; see Admission.
	rate          Rate
	updatesStream bool
	freesSpace    bool
}

// commandSpec is one row of commandTable.
type commandSpec struct {
	traits
	number byte
	new    func() Command
	apply  func(m *Machine, c Command, result *any) *stream.Error
}

// commandPointer is *T, where *T is a Command.
type commandPointer[T any] interface {
	*T
	Command
}

// define returns the row of the command type that apply takes.
func define[T any, C commandPointer[T]](number byte, apply func(*Machine, C) *stream.Error, t traits) commandSpec {
	return defineWithResult(number, func(m *Machine, c C, _ *any) *stream.Error { return apply(m, c) }, t)
}

// defineWithResult is define for a command that returns a result to its proposer.
func defineWithResult[T any, C commandPointer[T]](number byte, apply func(*Machine, C, *any) *stream.Error, t traits) commandSpec {
	return commandSpec{
		traits: t,
		number: number,
		new:    func() Command { return C(new(T)) },
		apply:  func(m *Machine, c Command, result *any) *stream.Error { return apply(m, c.(C), result) },
	}
}

// forgetfulUpdate returns the row of UpdateDelivery with Forgetful set. It is the only
// type with two numbers: the flag is stored in the number, not in a field.
func forgetfulUpdate(number byte) commandSpec {
	spec := define(number, (*Machine).updateDelivery, traits{rate: perAccount(5)})
	spec.new = func() Command { return &UpdateDelivery{Forgetful: true} }
	return spec
}

type table struct {
	byNumber [256]*commandSpec
	byType   map[commandType]*commandSpec
}

type commandType struct {
	goType    reflect.Type
	forgetful bool
}

func typeOf(c Command) commandType {
	update, ok := c.(*UpdateDelivery)
	return commandType{reflect.TypeOf(c), ok && update.Forgetful}
}

// newTable panics if two rows share a number or a type, as they may after a merge.
func newTable(specs ...commandSpec) *table {
	t := &table{byType: make(map[commandType]*commandSpec)}
	for _, spec := range specs {
		typ := typeOf(spec.new())
		if t.byNumber[spec.number] != nil || t.byType[typ] != nil {
			panic(fmt.Sprintf("metadata command %d (%v) repeats a number or a type", spec.number, typ.goType))
		}
		t.byNumber[spec.number], t.byType[typ] = &spec, &spec
	}
	return t
}

// specOf returns the row of c. It panics if the type of c is missing from commandTable.
func specOf(c Command) *commandSpec {
	spec := commandTable.byType[typeOf(c)]
	if spec == nil {
		panic(fmt.Sprintf("%T is missing from the table of metadata commands", c))
	}
	return spec
}

// Encode returns the log entry of a command. nowMs is the leader's time.
func Encode(c Command, nowMs int64) []byte {
	return encode(func(f *codec) {
		f.Byte(&specOf(c).number)
		f.Time(&nowMs)
		c.fields(f)
	})
}

// Decode is the inverse of Encode. An error means that the entry is corrupt or was written
// by a newer release, and the group must halt.
func Decode(b []byte) (c Command, ms int64, err error) {
	var number byte
	var spec *commandSpec
	err = decode(b, "metadata command", func(f *codec) {
		f.Byte(&number)
		f.Time(&ms)
		if spec = commandTable.byNumber[number]; spec != nil {
			c = spec.new()
			c.fields(f)
		}
	})
	switch {
	case spec == nil && len(b) > 1 && b[0] == version:
		return nil, 0, fmt.Errorf("metadata command of unknown kind %d", number)
	case err != nil && spec != nil:
		return nil, 0, fmt.Errorf("%T: %w", c, err)
	case err != nil:
		return nil, 0, err
	}
	return c, ms, nil
}
