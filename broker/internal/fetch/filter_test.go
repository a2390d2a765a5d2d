package fetch

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/core/filter"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

func TestPatternTableSharesAndLimitsPatterns(t *testing.T) {
	var table patternTable
	text := func(i int) string {
		return fmt.Sprintf(`{"partitionKey":["%04d%s"]}`, i, strings.Repeat("k", filter.MaxPatternBytes-25))
	}
	var held []*filter.Pattern
	const room = maxPatternsBytes / filter.MaxPatternBytes
	for i := range 2 * room {
		p, err := table.acquire(text(i % room))
		if err != nil || i >= room && p != held[i-room] {
			t.Fatalf("pattern %d is not shared: %v", i, err)
		}
		held = append(held, p)
	}
	for _, p := range held[:room] {
		table.release(p)
	}
	if _, err := table.acquire(text(room)); err == nil || stream.CodeOf(err) != stream.CodeOverloaded {
		t.Errorf("a full table: got %v", err)
	}
	table.release(held[room])
	if _, err := table.acquire(text(room)); err != nil {
		t.Errorf("after the last user of a pattern has left: %v", err)
	}
}

func TestScanKeepsOriginsAndBoundsItsBlocks(t *testing.T) {
	const first = 100
	records, origins := make([]stream.Record, 3*maxScanBlocks), make([]stream.Origin, 3*maxScanBlocks)
	for i := range records {
		records[i], origins[i].Number = stream.Record{PartitionKey: fmt.Sprint(i % 2), Data: fmt.Append(nil, i)}, fmt.Sprint(i)
	}
	block, err := stream.ParseBlock(stream.AppendBlock(nil, stream.BlockHeader{First: first, ArrivedMs: 5}, records))
	if err != nil {
		t.Fatal(err)
	}
	odd, err := filter.Parse(`{"partitionKey": ["1"]}`)
	if err != nil {
		t.Fatal(err)
	}
	s := scan{patterns: []*filter.Pattern{odd}}
	if err := s.block(&stream.ReadBlock{Block: block, First: first + 2, Last: block.Last(), Origins: origins}); err != nil {
		t.Fatal(err)
	}
	i := 3
	for stamp, r := range (stream.ReadResult{Blocks: s.selected}).Records() {
		if want := fmt.Sprint(i); string(r.Data) != want || stamp.Origin.Number != want || stamp.Sequence.Position != stream.Position(first+i) || stamp.ArrivedMs != 5 {
			t.Fatalf("record %d is %s with %+v", i, r.Data, stamp)
		}
		i += 2
	}
	if len(s.selected) != maxScanBlocks || s.rest != stream.Position(first+i) {
		t.Errorf("%d blocks up to record %d, and the rest begins at %d", len(s.selected), i, s.rest)
	}
}

func TestScanLimitGivesEqualTurnsAtItsRate(t *testing.T) {
	const rate, rounds = 128 << 20, 20
	rng, limit := rand.New(rand.NewPCG(testenv.Seed(t), 1)), scanLimit{bytesPerSecond: rate}
	turns, scans, wakes := make([]scanTurn, 50), make([]int, 50), make([]time.Duration, 50)
	var now time.Duration
	for total, n := 0, 0; n < rounds*len(turns); {
		i := slices.Index(wakes, slices.Min(wakes))
		now = wakes[i]
		wait := limit.ask(&turns[i], now)
		if wait == 0 {
			cost := 1 + rng.IntN(maxScanCost<<(i%4))
			limit.settle(&turns[i], now, cost, true)
			total, scans[i], n = total+cost, scans[i]+1, n+1
			if ahead := limit.timeFor(total) - now; ahead < -time.Second || ahead > time.Second {
				t.Fatalf("after %v, the scans are %v ahead of the rate", now, ahead)
			}
		}
		wakes[i] = now + wait + time.Duration(rng.IntN(100))*time.Microsecond
	}
	if slices.Min(scans) < rounds-3 {
		t.Errorf("turns: %v", scans)
	}
}
