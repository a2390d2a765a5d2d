package broker

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// rejoin makes the writable stream a copy again.
func (c *copying) rejoin() {
	c.t.Helper()
	ctx, streams := c.t.Context(), c.Mirrors()
	c.must(streams.StopWrites(ctx, c.id.Stream, ""))
	local, err := streams.Describe(ctx, "s")
	c.must(err)
	r := mirror.Rejoin{Stream: c.id.Stream, Epoch: local.Role.Epoch - 1, Mirror: fmt.Sprint("m", local.Role.Epoch), Source: "other"}
	c.wantCode("a rejoin after another change of the role", streams.(mirror.Rejoiner).Rejoin(ctx, r), stream.CodeFenced)
	r.Epoch++
	c.must(streams.(mirror.Rejoiner).Rejoin(ctx, r))
	c.must(streams.(mirror.Rejoiner).Rejoin(ctx, r))
	progress, err := streams.Progress(ctx, c.id.Stream)
	c.must(err)
	if c.last = progress[0].Copied; c.last.Position != c.records[len(c.records)-1].Position {
		c.t.Fatalf("copying continues after %+v, not after the last record", c.last)
	}
}

// copyLater copies records that a source has got since its promotion.
func (c *copying) copyLater(n int) {
	c.t.Helper()
	c.foreign = false
	records := c.generate(mirror.Record{Position: c.last.Position + 1<<30, ArrivedMs: c.nowMs()}, n)
	time.Sleep(time.Duration(records[n-1].ArrivedMs-c.nowMs()) * time.Millisecond)
	c.store(records)
}

func (c *copying) nowMs() int64 { return c.Cluster().NowMs() }

func (c *copying) putLater() {
	c.t.Helper()
	time.Sleep(time.Second)
	at := c.put("s", "k", "own")[0].Sequence.Position
	if last := c.records[len(c.records)-1].Position; at <= last {
		c.t.Fatalf("position %d follows %d", at, last)
	}
	c.records = append(c.records, c.read(From{Kind: stream.AtPosition, Position: at}, 1, 1)[0])
}

func (c *copying) promote() { c.must(c.Mirrors().Promote(c.t.Context(), c.id.Stream)) }

func TestRejoinedShardAlternatesBetweenPutsAndCopies(t *testing.T) {
	testenv.SlowUnderRace(t)
	withCopy(t, func(t *testing.T, c *copying) {
		c.must(c.SetRetention(t.Context(), "s", 168, stream.RetentionSet))
		c.store(c.next(20))
		home := c.shard().Group
		// Each letter is a step between a promotion and the next rejoin: a put, or a move out or back.
		for round, steps := range []string{"pp", "", "po", "pb", "ob", "p", "", "opbp", "p"} {
			c.promote()
			for _, step := range steps {
				switch step {
				case 'p':
					c.putLater()
				case 'o':
					c.must(c.move(home%3 + 1))
				case 'b':
					c.must(c.move(home))
				}
			}
			c.rejoin()
			c.checkReadOnly()
			if round%3 != 2 {
				c.copyLater(1 + round)
				c.put("neighbor", "k", "x")
				c.copyLater(10)
			}
			if round%2 == 1 {
				c.node = c.restart(c.files, c.cfg)
			}
			c.check()
		}
	})
}

func TestRejoinedShardReportsExpiredRecordsOfBothKinds(t *testing.T) {
	testenv.SlowUnderRace(t)
	withCopy(t, func(t *testing.T, c *copying) {
		var later clock
		for range 14 {
			later.advance(5 * time.Hour)
			c.node = c.restart(c.files, Config{Now: later.Now})
			c.promote()
			c.putLater()
			later.advance(time.Hour)
			c.node = c.restart(c.files, Config{Now: later.Now})
			c.putLater()
			c.rejoin()
			c.copyLater(3)
			kept := slices.IndexFunc(c.records, func(r mirror.Record) bool { return r.ArrivedMs >= c.nowMs()-(24*time.Hour).Milliseconds() })
			for i, r := range c.records {
				p, err := c.ReadUnread(t.Context(), Place{Shard: c.id, Next: r.Position}, 0, 0, 1000)
				if err != nil || (p.Expired.Next != 0) != (i < kept) || p.Blocks[0].First != c.records[max(i, kept)].Position {
					t.Fatalf("read from record %d, with %d expired: %+v, %v", i, kept, p, err)
				}
			}
		}
		if st, _ := c.groups.Get(c.shard().Group).Machine.Shard(c.id); len(st.Mirror.Earlier.All) > 9 || !st.Mirror.Oldest().Expired {
			t.Errorf("the shard keeps the runs %+v", st.Mirror.Earlier)
		}
	})
}
