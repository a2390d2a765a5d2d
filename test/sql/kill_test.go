//go:build faults

package sql

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testenv"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/test/internal/processes"
)

// Every input row is copied, so the output can be checked against the source. LAG and the sliding
// sum depend on the order across shards. The row with key -1 is the last, and its window outlasts
// all others, so "end" is the last output.
const windowsAndJoins = `
CREATE STREAM o (kind VARCHAR(8), t TIMESTAMP, a BIGINT, b BIGINT);
CREATE STREAM l (id BIGINT, k BIGINT);
CREATE STREAM r (id BIGINT, k BIGINT);
CREATE PUMP lefts AS INSERT INTO l SELECT STREAM id, k FROM s_001 WHERE v < 10;
CREATE PUMP rights AS INSERT INTO r SELECT STREAM id, k FROM s_001 WHERE v >= 90;
CREATE PUMP copy AS INSERT INTO o SELECT STREAM 'copy', ROWTIME, id, LAG(id, 1, 0) OVER (ROWS 1 PRECEDING) FROM s_001;
CREATE PUMP sliding AS INSERT INTO o
  SELECT STREAM 'sliding', ROWTIME, id, SUM(v) OVER (PARTITION BY MOD(k, 7) RANGE INTERVAL '30' SECOND PRECEDING) FROM s_001;
CREATE PUMP tumbling AS INSERT INTO o
  SELECT STREAM 'tumbling', ROWTIME, k, SUM(v) FROM s_001 s GROUP BY k, STEP(s.ROWTIME BY INTERVAL '2' SECOND);
CREATE PUMP staggered AS INSERT INTO o
  SELECT STREAM 'stagger', ROWTIME, k, COUNT(*) FROM s_001 WINDOWED BY STAGGER (PARTITION BY k RANGE INTERVAL '2' SECOND);
CREATE PUMP joined AS INSERT INTO o SELECT STREAM 'join', ROWTIME, x.id, y.id
  FROM l OVER (RANGE INTERVAL '2' SECOND PRECEDING) AS x FULL JOIN r OVER (RANGE INTERVAL '1' SECOND PRECEDING) AS y ON x.k = y.k;
CREATE PUMP finish AS INSERT INTO o
  SELECT STREAM 'end', ROWTIME, k, COUNT(*) FROM s_001 WHERE k = -1 WINDOWED BY STAGGER (PARTITION BY k RANGE INTERVAL '3' SECOND);`

// TestKills kills nodes under a running application and reshards its source and an output. The
// output must equal, row by row, that of an undisturbed run over the same records.
func TestKills(t *testing.T) {
	const arrival = runnelv1.SqlRowtime_SQL_ROWTIME_ARRIVAL
	w, kills := start(t, 3), testenv.Size(10, 100)
	for name, shards := range map[string]int{"in": 3, "live": 1, "sharded": 2, "replay": 1} {
		w.createStream(name, shards)
	}
	w.retry("create the delivery stream", func() error {
		return done(w.CreateDelivery(w.ctx, "files", "", client.Bucket{Name: "results", BufferMiB: 1}))
	})
	files := &runnelv1.SqlResource{Kind: &runnelv1.SqlResource_DeliveryStream{DeliveryStream: "files"}}
	w.run("live", define("in", windowsAndJoins, arrival, streamNamed("live"), streamNamed("sharded"), files))

	stopProducing := w.produce()
	for i := range kills {
		victim := w.owner("live")
		if shards, ok := map[int]int{kills * 3 / 10: 4, kills * 7 / 10: 2}[i]; ok {
			w.reshard("in", shards)
			w.reshard("sharded", shards)
		} else {
			time.Sleep(rand.N(500 * time.Millisecond))
		}
		switch i % 10 {
		case 1, 4, 9:
			w.burst()
			time.Sleep(rand.N(100 * time.Millisecond))
		case 2, 8:
			victim = w.nodes[rand.IntN(len(w.nodes))]
		case 5: // the owner wakes up after it has been replaced, and must be fenced
			victim.Signal(syscall.SIGSTOP)
			successor := w.owner("live", victim)
			victim.Signal(syscall.SIGCONT)
			time.Sleep(500 * time.Millisecond)
			victim = successor
		}
		victim.Kill()
		time.Sleep(rand.N(300 * time.Millisecond))
		victim.Start()
		victim.WaitReady()
	}
	stopProducing()
	w.retry("put the last record", func() error { _, err := w.Put(w.ctx, "in", record(-1, -1, 50)); return err })
	w.run("replay", define("in", windowsAndJoins, arrival, streamNamed("replay")))

	kinds := map[string]int{}
	w.retry("compare the outputs", func() error {
		input, want := strings.Count(strings.Join(w.lines("in"), ""), "{"), w.lines("replay")
		clear(kinds)
		for _, line := range want {
			kinds[line[:strings.IndexByte(line, ',')]]++
		}
		if kinds["copy"] != input || len(kinds) != 6 {
			return fmt.Errorf("the replay of %d rows has %v", input, kinds)
		}
		return errors.Join(
			equal("live", w.lines("live"), want),
			equal("sharded", sorted(w.lines("sharded")), sorted(want)),
			equal("files", sorted(w.deliveredLines()), sorted(want)))
	})
	t.Logf("%d kills; equal rows in each output: %v", kills, kinds)
}

// produce puts records in the background. A put may fail, because both runs read what was stored.
func (w *world) produce() (stop func()) {
	ctx, cancel := context.WithCancel(w.ctx)
	var producers sync.WaitGroup
	for p := range int64(4) {
		producers.Go(func() {
			for id := p << 32; ctx.Err() == nil; time.Sleep(rand.N(40 * time.Millisecond)) {
				var records []client.Record
				for range 1 + rand.IntN(4) {
					id++
					records = append(records, record(id, rand.Int64N(100), rand.Int64N(100)))
				}
				_, _ = w.PutBatch(w.ctx, "in", records)
			}
		})
	}
	return func() { cancel(); producers.Wait() }
}

// burst puts one record whose rows have more output than a transaction holds.
func (w *world) burst() {
	r := client.Record{PartitionKey: "burst"}
	for k := range int64(4000) {
		r.Data = append(r.Data, record(rand.Int64(), k, rand.Int64N(100)).Data...)
	}
	_, _ = w.Put(w.ctx, "in", r)
}

// owner waits until a node has produced output for the application.
func (w *world) owner(name string, except ...*processes.Node) (owner *processes.Node) {
	w.retry("find the owner", func() error {
		for _, owner = range w.nodes {
			if !slices.Contains(except, owner) && metric(owner, fmt.Sprintf("runnel_sql_output_rows_total{application=%q}", name)) > 0 {
				return nil
			}
		}
		return errors.New("no node runs the application")
	})
	return owner
}

func (w *world) reshard(name string, shards int) {
	w.retry("reshard "+name, func() error {
		info, err := w.WaitActive(w.ctx, name)
		if err == nil && info.OpenShards != shards {
			_, err = w.UpdateShardCount(w.ctx, name, shards)
		}
		return err
	})
}

// lines returns the records of a stream, shard by shard.
func (w *world) lines(name string) (lines []string) {
	w.retry("read "+name, func() error {
		lines = nil
		shards, err := w.ListShards(w.ctx, name, client.ShardFilter{})
		for _, shard := range shards {
			for r, err := range w.ReadShard(w.ctx, name, shard.ID, client.Horizon()) {
				if err != nil {
					return err
				}
				lines = append(lines, string(r.Data))
			}
		}
		return err
	})
	return lines
}

func (w *world) deliveredLines() (lines []string) {
	// An object that is missing or unreadable makes the comparison fail.
	_ = filepath.WalkDir(filepath.Join(w.buckets, "results"), func(path string, entry fs.DirEntry, err error) error {
		if err == nil && strings.HasPrefix(entry.Name(), "files-") {
			data, _ := os.ReadFile(path)
			lines = slices.AppendSeq(lines, strings.Lines(string(data)))
		}
		return nil
	})
	return lines
}

func sorted(lines []string) []string { return slices.Sorted(slices.Values(lines)) }

func equal(name string, got, want []string) error {
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			return fmt.Errorf("%s: row %d of %d is %q, want %q of %d", name, i, len(got), got[i], want[i], len(want))
		}
	}
	if len(got) != len(want) {
		return fmt.Errorf("%s has %d rows, want %d", name, len(got), len(want))
	}
	return nil
}
