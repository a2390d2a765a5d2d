package broker

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// copying is a node with a copy "s" of one shard, and the records that the shard must have.
type copying struct {
	*moving
	rng     *rand.Rand
	foreign bool
	source  mirror.Shard
	last    mirror.Place
	records []mirror.Record
}

// withCopy runs a test for sources whose positions are below and above the group's, and for foreign numbers.
func withCopy(t *testing.T, test func(*testing.T, *copying)) {
	for name, first := range map[string]stream.Position{"low": 0, "high": 1 << 54, "foreign": 0} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &copying{moving: &moving{files: storage.NewCrashableMem()}, rng: rand.New(rand.NewPCG(1, 2)), foreign: name == "foreign"}
				c.node = startNode(t, c.files, c.cfg)
				c.create("neighbor", 3)
				c.source = mirror.Shard{Range: stream.EvenRanges(1)[0], Parent: -1, Adjacent: -1, CreatedSec: 1000}
				if c.foreign {
					c.source.CreatedSec, c.source.StartNumber = 0, "0"
				}
				var err error
				c.id.Stream, err = c.Mirrors().Create(t.Context(), c.definition("s"))
				c.must(err)
				c.store(c.generate(mirror.Record{Position: first, ArrivedMs: time.Now().Add(-23 * time.Hour).UnixMilli()}, 1))
				test(t, c)
			})
		})
	}
}

func (c *copying) definition(name string) mirror.Create {
	return mirror.Create{Mirror: "m", Stream: mirror.Stream{Name: name, Identity: "i", CreatedMs: 1e6, RetentionHours: 24, Shards: []mirror.Shard{c.source}}}
}

// generate returns n records that follow r, in runs with gaps.
func (c *copying) generate(r mirror.Record, n int) (records []mirror.Record) {
	for range n {
		if r.Position++; c.rng.IntN(4) == 0 {
			if r.ArrivedMs += c.rng.Int64N(60_000); !c.foreign {
				r.Position += stream.Position(c.rng.IntN(3))
			}
		}
		if c.foreign {
			r.Number = fmt.Sprint(10 * r.Position)
		}
		r.PartitionKey, r.Data = fmt.Sprint("ключ", r.Position), bytes.Repeat([]byte{byte(r.Position)}, 1+c.rng.IntN(2000))
		records = append(records, r)
	}
	return records
}

func (c *copying) next(n int) []mirror.Record { return c.generate(c.records[len(c.records)-1], n) }

func (c *copying) try(records []mirror.Record) (mirror.Place, error) {
	return c.Mirrors().Append(c.t.Context(), mirror.Append{Shard: c.id, After: c.last, Records: records})
}

func (c *copying) store(records []mirror.Record) {
	c.t.Helper()
	last, err := c.try(records)
	c.must(err)
	c.last, c.records = last, append(c.records, records...)
}

// fill copies blocks of many sizes, between which a neighbor uses up positions of the group.
func (c *copying) fill() {
	for _, n := range []int{1, 400, 3, 1, 90, 7, 200, 2} {
		c.store(c.next(n))
		var others []string
		for i := range 500 {
			others = append(others, strconv.Itoa(i), "x")
		}
		c.put("neighbor", others...)
	}
}

func (c *copying) read(from From, limit, most int) (records []mirror.Record) {
	c.t.Helper()
	for token := c.iterator("s", 0, from); token != "" && len(records) < most; {
		res, err := c.Read(c.t.Context(), token, limit)
		c.must(err)
		if records, token = slices.AppendSeq(records, mirror.Records(res.Blocks)), res.NextToken; res.MillisBehind == 0 {
			break
		}
	}
	return records[:min(len(records), most)]
}

func (c *copying) expect(from From, index int) {
	c.t.Helper()
	want := c.records[index:min(index+5, len(c.records))]
	if got := c.read(from, 1+c.rng.IntN(7), 5); len(got)+len(want) > 0 && !reflect.DeepEqual(got, want) {
		c.t.Fatalf("a read from %+v does not begin with record %d of %d", from, index, len(c.records))
	}
}

// check compares every kind of read with the records.
func (c *copying) check() {
	c.t.Helper()
	for _, limit := range []int{33, stream.MaxReadRecords} {
		if got := c.read(From{Kind: TrimHorizon}, limit, 1e6); !reflect.DeepEqual(got, c.records) {
			c.t.Fatalf("read %d records that differ from the %d that were stored", len(got), len(c.records))
		}
	}
	for _, i := range append(c.rng.Perm(len(c.records))[:15], 0, len(c.records)-2, len(c.records)-1) {
		r := c.records[i]
		own := stream.Sequence{CreatedSec: c.shard().CreatedSec, Position: r.Position, ArrivedSec: r.ArrivedMs / 1000}.String()
		for _, number := range slices.DeleteFunc([]string{own, r.Number}, func(s string) bool { return s == "" }) {
			c.expect(From{Kind: AtSequence, Sequence: number}, i)
			c.expect(From{Kind: AfterSequence, Sequence: number}, i+1)
		}
		c.expect(From{Kind: AtTimestamp, TimestampMs: r.ArrivedMs}, slices.IndexFunc(c.records, func(x mirror.Record) bool { return x.ArrivedMs >= r.ArrivedMs }))
		if lag, _, err := c.ShardLag(c.shard().Group, c.id, r.Position); err != nil || int(lag) != len(c.records)-i {
			c.t.Fatalf("the lag from record %d of %d is %d, %v", i, len(c.records), lag, err)
		}
	}
	c.expect(From{Kind: Latest}, len(c.records))
}

func (c *copying) putOwn() {
	c.t.Helper()
	time.Sleep(time.Second)
	from := From{Kind: stream.AtPosition, Position: c.put("s", "k", "own")[0].Sequence.Position}
	if from.Position < c.last.Position+1<<39 {
		c.t.Fatalf("position %d may have been issued by the source, which was at %d", from.Position, c.last.Position)
	}
	c.records = append(c.records, c.read(from, 1, 1)[0])
}

func (c *copying) wantCode(what string, err error, code stream.Code) {
	c.t.Helper()
	if err == nil || stream.CodeOf(err) != code {
		c.t.Errorf("%s: %v, want %s", what, err, code)
	}
}

func (c *copying) checkReadOnly() {
	c.t.Helper()
	ctx, records := c.t.Context(), []PutRecord{{PartitionKey: "k", Data: []byte("x")}}
	_, err := c.Put(ctx, "s", records)
	c.wantCode("put", err, stream.CodeInUse)
	results, err := c.PutOnce(ctx, "s", stream.Once{Producer: stream.ProducerID{2}, Sequence: 1}, records)
	c.must(err)
	c.wantCode("idempotent put", results[0].Err, stream.CodeInUse)
	_, err = c.UpdateShardCount(ctx, "s", 2)
	c.wantCode("reshard", err, stream.CodeInUse)
	c.wantCode("move", c.MoveShards(ctx, c.id.Stream, []spans.Move{{To: c.shard().Group%3 + 1}}), stream.CodeInUse)
}

func TestCopyIsReadAsItsSource(t *testing.T) {
	testenv.SlowUnderRace(t)
	withCopy(t, func(t *testing.T, c *copying) {
		c.fill()
		c.check()
		c.node = c.restart(c.files, c.cfg)
		c.store(c.next(20))
		c.check()
		c.checkReadOnly()

		c.must(c.Mirrors().Promote(t.Context(), c.id.Stream))
		_, err := c.try(c.next(1))
		c.wantCode("append after the promotion", err, stream.CodeFenced)
		home := c.shard().Group
		c.must(c.move(home%3 + 1))
		c.check()
		c.putOwn()
		if p, err := c.Mirrors().Progress(t.Context(), c.id.Stream); err != nil || p[0].Copied != c.last || int(p[0].CopiedRecords) != len(c.records)-1 {
			t.Errorf("progress after a put: %+v, %v", p, err)
		}
		c.must(c.move(home))
		c.check()
		c.putOwn()
		c.node = c.restart(c.files, c.cfg)
		c.check()
	})
}

func TestCompetingCopiersStoreEachRecordOnce(t *testing.T) {
	withCopy(t, func(t *testing.T, c *copying) {
		c.records = append(c.records, c.next(300)...)
		var copiers sync.WaitGroup
		for _, size := range []int{1, 7, 20} {
			copiers.Go(func() {
				for {
					p, err := c.Mirrors().Progress(t.Context(), c.id.Stream)
					if err != nil || int(p[0].Records) >= len(c.records) {
						return
					}
					rest := c.records[p[0].Records:]
					_, err = c.Mirrors().Append(t.Context(), mirror.Append{Shard: c.id, After: p[0].Last, Records: rest[:min(size, len(rest))]})
					if err != nil && stream.CodeOf(err) != stream.CodeFenced {
						t.Error(err)
						return
					}
				}
			})
		}
		copiers.Wait()
		c.check()
	})
}

func TestCopiedRecordsExpireByTheSourcesTimes(t *testing.T) {
	testenv.SlowUnderRace(t)
	withCopy(t, func(t *testing.T, c *copying) {
		c.fill()
		c.must(c.Mirrors().Promote(t.Context(), c.id.Stream))
		var later clock
		later.advance(100 * time.Minute)
		c.node = c.restart(c.files, Config{Now: later.Now})
		horizonMs := later.Now().Add(-24 * time.Hour).UnixMilli()
		c.must(c.SetRetention(t.Context(), "s", 48, stream.RetentionSet)) // brings nothing back
		kept := slices.IndexFunc(c.records, func(r mirror.Record) bool { return r.ArrivedMs >= horizonMs })
		lastExpired := c.records[kept-1].Position
		for _, from := range []stream.Position{lastExpired, lastExpired + 1} {
			p, err := c.ReadUnread(t.Context(), Place{Shard: c.id, Next: from}, 0, 0, 1000)
			if err != nil || p.Expired.Certain != (from == lastExpired) || p.Blocks[0].First != c.records[kept].Position {
				t.Errorf("read from %d: expired %+v, %v", from, p.Expired, err)
			}
		}
		c.records = c.records[kept:]
		c.check()
	})
}

func TestCopyThatIsBehindSaysSo(t *testing.T) {
	withCopy(t, func(t *testing.T, c *copying) {
		ctx, laterMs := t.Context(), c.last.ArrivedMs+5000
		watermarkMs := func() int64 {
			p, err := c.Progress(ctx, ProgressRequest{Group: c.shard().Group, Places: []Place{{Shard: c.id, Next: c.last.Position + 1}}})
			c.must(err)
			return p.WatermarkMs
		}
		_, err := c.Iterator(ctx, "s", "0", From{Kind: AtTimestamp, TimestampMs: laterMs})
		c.wantCode("a later time", err, stream.CodeOverloaded)
		if c.foreign {
			_, err = c.Iterator(ctx, "s", "0", From{Kind: AfterSequence, Sequence: "500"})
			c.wantCode("a later number", err, stream.CodeOverloaded)
		}
		before := watermarkMs()
		_, err = c.Mirrors().Append(ctx, mirror.Append{Shard: c.id, After: c.last, CompleteMs: laterMs})
		if err != nil || before != c.last.ArrivedMs || watermarkMs() != laterMs {
			t.Errorf("the watermark went from %d to %d, %v", before, watermarkMs(), err)
		}
		c.expect(From{Kind: AtTimestamp, TimestampMs: laterMs}, 1)
		if c.foreign { // a late record keeps its time, but does not fall behind the watermark
			late := c.next(1)
			late[0].ArrivedMs = laterMs - 1000
			_, err = c.Mirrors().Append(ctx, mirror.Append{Shard: c.id, After: c.last, Records: late, FloorMs: laterMs})
			c.must(err)
			c.records = append(c.records, late...)
			c.expect(From{Kind: AtTimestamp, TimestampMs: laterMs}, 1)
		}
	})
}

func TestCopyRepeatsReshardsInAnyOrder(t *testing.T) {
	withCopy(t, func(t *testing.T, c *copying) {
		ctx, source := t.Context(), []mirror.Shard{c.source}
		for i, r := range slices.Concat(stream.EvenRanges(2), stream.EvenRanges(4)) {
			sh := source[i/2]
			sh.Index, sh.Range, sh.Parent, sh.OpenedMs = uint32(i+1), r, int64(i/2), c.last.ArrivedMs+int64(1+i/2)*1000
			if !c.foreign {
				sh.CreatedSec += 5
			}
			source = append(source, sh)
		}
		c.wantCode("half a split", c.Mirrors().Reshard(ctx, c.id.Stream, source[:1], source[1:2]), stream.CodeInvalidArgument)
		for _, parent := range []int{0, 2, 0, 1} {
			c.must(c.Mirrors().Reshard(ctx, c.id.Stream, source[parent:parent+1], source[2*parent+1:2*parent+3]))
		}
		c.node = c.restart(c.files, c.cfg)
		shards := c.shards("s", ShardFilter{})
		for i, want := range source[1:] {
			got, parent := shards[i+1], shards[want.Parent]
			if got.Range != want.Range || got.Parent != want.Parent || got.OpenedMs != want.OpenedMs || parent.ClosedMs != want.OpenedMs ||
				got.OriginStart != want.StartNumber || got.Start.Compare(parent.End) <= 0 || !c.foreign && got.Start.CreatedSec != want.CreatedSec {
				t.Errorf("the copy has %+v, and the source %+v", got, want)
			}
		}
		_, err := c.try(c.next(1))
		c.wantCode("append to a closed shard", err, stream.CodeFenced)
		c.must(c.Mirrors().Promote(ctx, c.id.Stream))
		c.must(c.MergeShards(ctx, "s", "4", "5"))
		c.active("s")
		if c.put("s", "a", "1", "b", "2", "c", "3"); len(c.readStream("s")) != 4 {
			t.Error("the promoted stream does not have its four records")
		}
	})
}

func TestCopyRejectsBadInput(t *testing.T) {
	testenv.SlowUnderRace(t)
	withCopy(t, func(t *testing.T, c *copying) {
		_, err := c.Mirrors().Create(t.Context(), c.definition("neighbor"))
		c.wantCode("a local stream's name", err, stream.CodeInUse)
		half := c.definition("half")
		half.Stream.Shards[0].Range = stream.EvenRanges(2)[0]
		_, err = c.Mirrors().Create(t.Context(), half)
		c.wantCode("half of the hash keys", err, stream.CodeInvalidArgument)
		for what, spoil := range map[string]func(*mirror.Record){
			"a repeated record": func(r *mirror.Record) { *r = c.records[0] },
			"a huge position":   func(r *mirror.Record) { r.Position = stream.MaxPosition - 2 },
			"a huge number":     func(r *mirror.Record) { r.Number = strings.Repeat("9", 130) },
			"no time":           func(r *mirror.Record) { r.ArrivedMs = 0 },
		} {
			records := c.next(1)
			spoil(&records[0])
			_, err := c.try(records)
			c.wantCode(what, err, stream.CodeInvalidArgument)
		}
		records := c.next(1)
		records[0].ArrivedMs = time.Now().Add(time.Hour).UnixMilli()
		_, err = c.try(records)
		c.wantCode("a time in the future", err, stream.CodeOverloaded)

		if records = c.next(1); c.foreign { // these are allowed
			records[0].ArrivedMs, records[0].Data = c.last.ArrivedMs-7, make([]byte, stream.MaxRecordBytes-len(records[0].PartitionKey))
		}
		c.store(records)
		c.expect(From{Kind: TrimHorizon}, 0)
	})
}

func TestStoppedStreamStoresNothing(t *testing.T) {
	withMovingShard(t, Config{}, func(t *testing.T, m *moving) {
		ctx, c := t.Context(), &copying{moving: m}
		once, records := stream.Once{Producer: stream.ProducerID{1}, Sequence: 1}, []PutRecord{{PartitionKey: "k", Data: []byte("x")}}
		first, err := m.PutOnce(ctx, "s", once, records)
		m.must(errors.Join(err, m.Mirrors().StopWrites(ctx, m.id.Stream, "b")))
		c.wantCode("a second stop", m.Mirrors().StopWrites(ctx, m.id.Stream, "c"), stream.CodeFenced)
		c.wantCode("the abort of another mirror", m.Mirrors().AllowWrites(ctx, m.id.Stream, "c"), stream.CodeFenced)
		c.checkReadOnly()
		m.node = m.restart(m.files, m.cfg)
		m.must(m.Mirrors().Promote(ctx, m.id.Stream)) // a late call
		c.checkReadOnly()
		if again, err := m.PutOnce(ctx, "s", once, records); err != nil || again[0] != first[0] {
			t.Errorf("the retry of a stored batch returns %+v, %v", again, err)
		}
		m.must(m.Mirrors().AllowWrites(ctx, m.id.Stream, "b"))
		if m.put("s", "k", "y"); len(m.readStream("s")) != 2 {
			t.Error("the stream does not have its two records")
		}
	})
}

func TestCopyAcceptsTheNumberOfAnExpiredRecord(t *testing.T) {
	withMovingShard(t, Config{}, func(t *testing.T, m *moving) {
		start := stream.StartingSequence(1000, 0).String()
		c := &copying{moving: m, source: mirror.Shard{Range: stream.EvenRanges(1)[0], Parent: -1, Adjacent: -1, StartNumber: start}}
		id, err := c.Mirrors().Create(t.Context(), c.definition("idle"))
		c.must(err)
		checkpoint := From{Kind: AtSequence, Sequence: stream.Sequence{CreatedSec: 1000, Position: 9, ArrivedSec: 2000}.String()}
		_, err = c.Iterator(t.Context(), "idle", "0", checkpoint)
		c.wantCode("before the mirror has read the shard", err, stream.CodeOverloaded)
		_, err = c.Mirrors().Append(t.Context(), mirror.Append{Shard: stream.ShardID{Stream: id}, CompleteMs: time.Now().UnixMilli()})
		c.must(err)
		c.iterator("idle", 0, checkpoint)
	})
}
