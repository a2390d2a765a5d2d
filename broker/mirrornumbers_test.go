package broker

import (
	"fmt"
	"math/big"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// withNumbers runs a test on an empty copy "s" of a shard with a foreign starting number.
func withNumbers(t *testing.T, start string, test func(*copying)) {
	synctest.Test(t, func(t *testing.T) {
		c := &copying{moving: &moving{files: storage.NewCrashableMem()}, foreign: true}
		c.node = startNode(t, c.files, c.cfg)
		c.source = mirror.Shard{Range: stream.EvenRanges(1)[0], Parent: -1, Adjacent: -1, StartNumber: start}
		var err error
		c.id.Stream, err = c.Mirrors().Create(t.Context(), c.definition("s"))
		c.must(err)
		test(c)
	})
}

func (c *copying) storeNumbers(numbers ...string) {
	c.t.Helper()
	var records []mirror.Record
	for _, number := range numbers {
		records = append(records, mirror.Record{Record: stream.Record{PartitionKey: "k", Data: []byte(number)}, Number: number, ArrivedMs: time.Now().UnixMilli() - 60_000})
	}
	c.store(records)
}

// wantNext checks the data of the first record from a number on. It is empty at the end of the shard.
func (c *copying) wantNext(kind stream.FromKind, number, want string) {
	c.t.Helper()
	got := ""
	for _, r := range c.read(From{Kind: kind, Sequence: number}, 1, 1) {
		got = string(r.Data)
	}
	if got != want {
		c.t.Errorf("%s %s begins with %q, want %q", kind, number, got, want)
	}
}

func plus(number string, n int64) string {
	sum, _ := new(big.Int).SetString(number, 10)
	return sum.Add(sum, big.NewInt(n)).String()
}

func TestForeignNumbersAreOpaque(t *testing.T) {
	laidOut := func(createdSec int64, shard uint32, position stream.Position) string {
		return stream.Sequence{CreatedSec: createdSec, Shard: shard, Position: position, ArrivedSec: 7}.String()
	}
	for name, source := range map[string]func(ownSec int64) []string{
		"short": func(int64) []string { return []string{"3", "20", "1000"} },
		"other shards and times": func(int64) []string {
			return []string{laidOut(5, 0, 9), laidOut(6, 3, 1), laidOut(7, 0, 1)}
		},
		"through the own numbers": func(ownSec int64) []string {
			return []string{laidOut(ownSec-1, 0, 9), laidOut(ownSec, 0, 1), laidOut(ownSec, 0, 3), laidOut(ownSec+1, 0, 2)}
		},
		"longest": func(int64) []string { return []string{"7", strings.Repeat("8", 90), "98" + strings.Repeat("0", 127)} },
	} {
		t.Run(name, func(t *testing.T) {
			withNumbers(t, "2", func(c *copying) {
				ctx, ownSec := c.t.Context(), c.shard().CreatedSec
				numbers := source(ownSec)
				c.storeNumbers(numbers...)
				last := numbers[len(numbers)-1]
				check := func(following string) {
					c.t.Helper()
					c.wantNext(AfterSequence, "2", numbers[0])
					for i, next := range append(numbers[1:len(numbers):len(numbers)], following) {
						own := stream.Sequence{CreatedSec: ownSec, Position: stream.Position(i + 1), ArrivedSec: c.last.ArrivedMs / 1000}
						for _, number := range []string{numbers[i], own.String()} {
							c.wantNext(AtSequence, number, numbers[i])
							c.wantNext(AfterSequence, number, next)
						}
						c.wantNext(AtSequence, own.Gap().String(), next)
						c.wantNext(AtSequence, stream.Sequence{Position: own.Position}.String(), numbers[i])
						if next != "" {
							c.wantNext(AtSequence, plus(numbers[i], 1), next)
						}
					}
				}
				check("")

				c.must(c.Mirrors().Promote(ctx, c.id.Stream))
				c.node = c.restart(c.files, c.cfg)
				prefix, foreign := c.Numbering("s")
				put := c.put("s", "k", "own")[0].Sequence.String()
				if !foreign || (prefix == "") != (name == "short") || !mirror.ValidNumber(prefix+put) || mirror.CompareNumbers(prefix+put, last) <= 0 {
					c.t.Fatalf("%s %s follows %s", prefix, put, last)
				}
				check("own")
				for _, number := range []string{put, prefix + put} {
					c.wantNext(AtSequence, number, "own")
					c.wantNext(AfterSequence, number, "")
				}

				c.must(c.SplitShard(ctx, "s", "0", stream.HashKey{Hi: 1}))
				c.active("s")
				child := c.put("s", "k", "child")[0]
				res, err := c.Read(ctx, c.iterator("s", child.Shard, From{Kind: AtSequence, Sequence: prefix + child.Sequence.String()}), 1)
				if err != nil || len(res.Blocks) != 1 || res.Shard.NumberPrefix != prefix || c.shards("s", ShardFilter{})[child.Shard].NumberPrefix != prefix {
					c.t.Errorf("the child has %+v, %v", res, err)
				}
				_, err = c.Iterator(ctx, "s", "0", From{Kind: AtSequence, Sequence: child.Sequence.String()})
				c.wantCode("the number of another shard", err, stream.CodeInvalidArgument)
			})
		})
	}
}

func TestNumberBeyondTheCopyWaitsForTheMirror(t *testing.T) {
	withNumbers(t, "0", func(c *copying) {
		c.storeNumbers("10")
		complete := func(ms int64) {
			_, err := c.Mirrors().Append(c.t.Context(), mirror.Append{Shard: c.id, After: c.last, CompleteMs: ms})
			c.must(err)
		}
		complete(time.Now().UnixMilli() - 5000)
		// The time in this number is long past, which says nothing about its record.
		coming := stream.Sequence{CreatedSec: 5, Position: 9, ArrivedSec: 7}.String()
		_, err := c.Iterator(c.t.Context(), "s", "0", From{Kind: AfterSequence, Sequence: coming})
		c.wantCode("a record that is still to be copied", err, stream.CodeOverloaded)
		c.storeNumbers("20", coming)
		c.wantNext(AtSequence, coming, coming)

		time.AfterFunc(6*time.Second, func() { complete(time.Now().UnixMilli() - 5000) })
		complete(time.Now().UnixMilli() - 5000)
		c.wantNext(AtSequence, plus(coming, 1), "") // a continuation number
	})
}

func TestPromotionNeedsRoomAboveTheSourcesNumbers(t *testing.T) {
	withNumbers(t, strings.Repeat("9", 128)+"0", func(c *copying) {
		if err := c.Mirrors().Promote(c.t.Context(), c.id.Stream); !strings.Contains(fmt.Sprint(err), "129 digits") {
			c.t.Errorf("the promotion returns %v", err)
		}
		c.storeNumbers(strings.Repeat("9", 129))
	})
}

func TestCopyOfAPromotedStreamKeepsItsPrefix(t *testing.T) {
	withNumbers(t, "0", func(c *copying) {
		ctx, long := c.t.Context(), strings.Repeat("5", 60)
		c.storeNumbers(long)
		put := []mirror.Record{{Record: stream.Record{PartitionKey: "k", Data: []byte("put")}, Position: 1 << 45, ArrivedMs: c.last.ArrivedMs}}
		_, err := c.try(put)
		c.wantCode("a record whose number would be smaller", err, stream.CodeOverloaded)
		for _, prefix := range []string{"60000", "7"} {
			c.must(c.Mirrors().(mirror.Numbering).RaiseNumberPrefix(ctx, c.id.Stream, prefix))
		}
		c.store(put)
		c.wantNext(AtSequence, "60000"+stream.Sequence{CreatedSec: c.shard().CreatedSec, Position: 1 << 45, ArrivedSec: c.last.ArrivedMs / 1000}.String(), "put")
		c.must(c.Mirrors().Promote(ctx, c.id.Stream))

		described, err := c.Mirrors().Describe(ctx, "s")
		c.must(err)
		described.Name = "next"
		_, err = c.Mirrors().Create(ctx, mirror.Create{Mirror: "m", Stream: described.Stream})
		if prefix, _ := c.Numbering("next"); err != nil || prefix != "60000" {
			c.t.Errorf("the next copy has the prefix %q, %v", prefix, err)
		}
	})
}

func TestOwnNumberBeyondTheCopyOfAPromotedStreamRepeatsNothing(t *testing.T) {
	for _, rejoined := range []bool{false, true} {
		withNumbers(t, "0", func(c *copying) {
			c.storeNumbers("10")
			if rejoined {
				c.promote()
				c.putLater()
				c.rejoin()
			}
			own := func(data string) (mirror.Record, string) {
				r := mirror.Record{Record: stream.Record{PartitionKey: "k", Data: []byte(data)}, Position: c.last.Position + 1<<45, ArrivedMs: c.nowMs()}
				return r, stream.Sequence{CreatedSec: c.shard().CreatedSec, Position: r.Position, ArrivedSec: r.ArrivedMs / 1000}.String()
			}
			copied, _ := own("copied")
			c.store([]mirror.Record{copied})
			coming, number := own("coming")
			c.wantNext(AfterSequence, number, "")
			c.store([]mirror.Record{coming})
			c.wantNext(AtSequence, number, "coming")
		})
	}
}

func TestPromotedShardRejectsTheNumbersOfAnotherStream(t *testing.T) {
	for start, prefix := range map[string]string{"1": "", strings.Repeat("4", 56): "10"} {
		withNumbers(t, start, func(c *copying) {
			c.storeNumbers(plus(start, 1))
			c.promote()
			c.putLater()
			check := func() {
				other := prefix + stream.Sequence{CreatedSec: c.shard().CreatedSec + 5, Position: 9, ArrivedSec: 7}.String()
				_, err := c.Iterator(c.t.Context(), "s", "0", From{Kind: AfterSequence, Sequence: other})
				c.wantCode(other, err, stream.CodeInvalidArgument)
				c.wantNext(AfterSequence, "9"+start[1:], "own") // of a record that was never copied
			}
			check()
			c.rejoin()
			check()
		})
	}
}
