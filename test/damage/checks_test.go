package damage

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/restore"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/blockmix"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/inspect"
	"github.com/runnel-io/runnel/stream"
)

const recordBytes, batchRecords = 600, 10

func marker(n int) string { return fmt.Sprintf("<record %06d>", n) }

// Records before firstCompressible do not compress, so their markers can be found in files.
// Those from firstEvent on shrink only with a dictionary. Of those from firstLarge on, each tenth makes a vector block.
const firstCompressible, firstEvent, firstLarge = 1_000_000, 2_000_000, 3_000_000

func payload(n int) []byte {
	switch {
	case n >= firstLarge && n%batchRecords == 0:
		return blockmix.Data(marker(n), blockmix.VectorBytes)
	case n >= firstEvent:
		return blockmix.Event(marker(n), recordBytes/2)
	case n >= firstCompressible:
		return blockmix.Data(marker(n), blockmix.RecordBytes)
	}
	return append([]byte(marker(n)), testenv.Noise(marker(n), recordBytes-len(marker(n)))...)
}

// records holds the sequence number of each acknowledged record.
type records struct {
	mu    sync.Mutex
	next  int
	acked map[int]stream.Sequence
}

func (r *records) acknowledged() map[int]stream.Sequence {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.acked)
}

// putBatch puts the next records. One goroutine at a time may call it.
func (r *records) putBatch(ctx context.Context, via *broker.Broker) error {
	first, batch := r.next, []broker.PutRecord(nil)
	for ; len(batch) < batchRecords; r.next++ {
		batch = append(batch, broker.PutRecord{PartitionKey: fmt.Sprint(r.next), Data: payload(r.next)})
	}
	results, err := via.Put(ctx, "s", batch)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.acked == nil {
		r.acked = map[int]stream.Sequence{}
	}
	for i, result := range results {
		if result.Err != nil {
			err = result.Err
		} else {
			r.acked[first+i] = result.Sequence
		}
	}
	return err
}

func (c *cluster) put(count int) {
	c.t.Helper()
	via := c.leader().broker()
	for range count / batchRecords {
		c.check(c.putBatch(c.t.Context(), via))
		time.Sleep(3 * time.Millisecond)
	}
}

// read reads every shard once, without retries, and returns the acknowledged records that it did not get.
func (c *cluster) read(via *broker.Broker) (missing []int, err error) {
	wanted := c.acknowledged()
	shards, _, err := via.ListShards(c.t.Context(), "s", broker.ShardFilter{}, -1, 1000)
	for _, shard := range shards {
		err = errors.Join(err, c.readShard(via, shard.ID.Name(), wanted))
	}
	return slices.Sorted(maps.Keys(wanted)), err
}

func (c *cluster) readShard(via *broker.Broker, shard string, wanted map[int]stream.Sequence) error {
	token, err := via.Iterator(c.t.Context(), "s", shard, broker.From{Kind: broker.TrimHorizon})
	for last, more := -1, true; more && err == nil; {
		var res broker.ReadResult
		res, err = via.Read(c.t.Context(), token, 1000)
		for stamp, record := range res.Records() {
			n, _ := strconv.Atoi(record.PartitionKey)
			if sequence, acked := wanted[n]; n <= last || !bytes.Equal(record.Data, payload(n)) || acked && sequence != stamp.Sequence {
				c.t.Errorf("%s has a wrong record after record %d: %.20q at %v", shard, last, record.Data, stamp.Sequence)
			}
			last = n
			delete(wanted, n)
		}
		if token, more = res.NextToken, res.NextToken != "" && (len(res.Blocks) > 0 || res.Stale); res.Stale {
			time.Sleep(100 * time.Millisecond) // there may be more once the group has a leader
		}
	}
	return err
}

func (c *cluster) readAll() {
	c.t.Helper()
	if missing, err := c.read(c.leader().broker()); err != nil || len(missing) > 0 {
		c.t.Fatalf("%d records are missing: %v", len(missing), err)
	}
}

// verify runs one verification, and starts the nodes that exit meanwhile, as a supervisor would.
func (c *cluster) verify() (reports []damage.NodeReport) {
	c.t.Helper()
	id := rand.Text()
	c.eventually("the verification ends", func() (err error) {
		reports, err = c.nodes[0].broker().Repair().Verify(c.t.Context(), id)
		if c.supervise() || slices.ContainsFunc(reports, func(r damage.NodeReport) bool { return !r.Done }) {
			return fmt.Errorf("%+v", reports)
		}
		return err
	})
	return reports
}

func (c *cluster) supervise() (restarted bool) {
	for _, m := range c.nodes {
		if p := m.process.Load(); p != nil && p.Err() != nil {
			m.stop()
			c.start(m)
			restarted = true
		}
	}
	return restarted
}

func (c *cluster) verifyWhole() (repaired int64) {
	c.t.Helper()
	for _, r := range c.verify() {
		if repaired += r.Repaired; !r.Whole() {
			c.t.Fatalf("not whole: %+v", r)
		}
	}
	for _, m := range c.nodes {
		if m.process.Load() != nil {
			m.checkRollbackAlarms()
		}
	}
	return repaired
}

func (c *cluster) lost() (gaps []damage.Gap) {
	c.t.Helper()
	for _, r := range c.verify() {
		if r.Whole() {
			c.t.Fatalf("node %s reports no loss", r.Node)
		}
		for _, f := range r.Findings {
			gaps = append(gaps, f.Lost...)
		}
	}
	return gaps
}

// within returns the acknowledged records that some gap names.
func (c *cluster) within(gaps []damage.Gap) (named []int) {
	for n, sequence := range c.acknowledged() {
		if slices.ContainsFunc(gaps, func(g damage.Gap) bool {
			return g.Stream == "s" && g.Shard == stream.ShardName(sequence.Shard) && g.First <= sequence.String() && sequence.String() <= g.Last
		}) {
			named = append(named, n)
		}
	}
	slices.Sort(named)
	return named
}

// inspect stops the nodes and checks their disks.
func (c *cluster) inspect() {
	c.t.Helper()
	each(c.nodes, (*member).stop)
	for _, m := range c.nodes {
		report, err := inspect.Run(c.t.Context(), inspect.Config{Dir: m.dir, FS: m.bad.Wrap(m.disk)})
		if c.check(err); len(report.Findings) > 0 {
			c.t.Fatalf("node %s: %+v", m.name, report.Findings)
		}
	}
}

// backUp takes a backup, checks that it can be restored, and returns the number of its records.
func (c *cluster) backUp() (int, error) {
	conn, err := client.New(c.nodes[0].grpc, client.WithDialOptions(testnet.DialOption(c.t)))
	c.check(err)
	defer func() { c.check(conn.Close()) }()
	to := backup.Dir(c.t.TempDir())
	m, err := backup.Take(c.t.Context(), backup.Cluster{Calls: conn.Backups()}, to, backup.Options{Random: rand.Reader, Now: time.Now})
	if err != nil {
		return 0, err
	}
	res, err := restore.Verify(c.t.Context(), restore.Config{From: to, Manifest: m, Random: rand.Reader, Now: time.Now})
	return int(res.Records), err
}

func (m *member) reports(kind health.Kind) bool {
	return slices.ContainsFunc(m.broker().Cluster().Health().Conditions(), func(c health.Condition) bool { return c.Kind == kind })
}
