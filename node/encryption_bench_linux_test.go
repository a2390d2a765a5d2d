package node

import (
	"math/rand/v2"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/stream"
)

// BenchmarkEncryption puts and reads the same load with and without encryption, in turns, on one node with
// a real disk. "puts" and "reads" are the throughput with encryption as a part of that without; of the processor time,
// which does not depend on who else uses the machine, "put-cpu" and "read-cpu" are what encryption takes in all as a part of
// what is taken without.
func BenchmarkEncryption(b *testing.B) {
	keys := &keyring.Ring{}
	if _, err := keys.Create(keyring.DefaultAlias, time.Now()); err != nil {
		b.Fatal(err)
	}
	n, err := Start(b.Context(), Config{DataDir: b.TempDir(), Keys: keys, Broker: broker.Config{DataGroups: 1}})
	if err != nil {
		b.Fatal(err)
	}
	defer func() {
		if err := n.Close(b.Context()); err != nil {
			b.Error(err)
		}
	}()
	if err := n.Ready(b.Context()); err != nil {
		b.Fatal(err)
	}
	names := [2]string{"plain", "sealed"}
	for _, name := range names {
		if err := n.Broker().CreateStream(b.Context(), broker.StreamSpec{Name: name, Shards: 8}); err != nil {
			b.Fatal(err)
		}
		awaitActive(b, n, name)
	}
	if err := n.Broker().StartEncryption(b.Context(), "sealed", keyring.DefaultAlias); err != nil {
		b.Fatal(err)
	}
	awaitActive(b, n, "sealed")
	var puts, reads [2]cost
	records := batch()
	for turn := 0; b.Loop(); turn++ {
		for i := range names {
			i = (i + turn) % 2 // who comes second bears what the first has left to the store
			puts[i].add(func() { putMany(b, n, names[i], records) })
		}
	}
	for i, name := range names {
		reads[i].add(func() { readBack(b, n, name) })
	}
	bytes := float64(b.N * benchPutters * benchBatches * stream.MaxPutRecords << 10)
	for _, m := range []struct {
		name          string
		plain, sealed cost
	}{{"put", puts[0], puts[1]}, {"read", reads[0], reads[1]}} {
		b.ReportMetric(bytes/m.plain.wall.Seconds()/1e6, "plain-"+m.name+"-MB/s")
		b.ReportMetric(m.plain.wall.Seconds()/m.sealed.wall.Seconds(), m.name+"s")
		b.ReportMetric(m.sealed.cpu.Seconds()/m.plain.cpu.Seconds(), m.name+"-cpu")
	}
}

// cost is what some work has taken.
type cost struct{ wall, cpu time.Duration }

func (c *cost) add(work func()) {
	begun, used := time.Now(), processorTime()
	work()
	c.wall += time.Since(begun)
	c.cpu += processorTime() - used
}

func processorTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // never fails
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

const (
	benchPutters = 16
	benchBatches = 16 // of each putter in a turn
)

func awaitActive(b *testing.B, n *Node, name string) {
	b.Helper()
	for {
		info, err := n.Broker().Lookup(name)
		if err != nil {
			b.Fatal(err)
		}
		if info.Status == broker.StatusActive {
			return
		}
		time.Sleep(time.Millisecond)
	}
}

// batch is 500 records of 1 KiB that cannot be compressed.
func batch() []broker.PutRecord {
	random := rand.NewChaCha8([32]byte{1})
	records := make([]broker.PutRecord, stream.MaxPutRecords)
	for i := range records {
		records[i] = broker.PutRecord{PartitionKey: strconv.Itoa(i), Data: make([]byte, 1<<10)}
		_, _ = random.Read(records[i].Data) // never fails
	}
	return records
}

func putMany(b *testing.B, n *Node, name string, records []broker.PutRecord) {
	b.Helper()
	var all sync.WaitGroup
	for range benchPutters {
		all.Go(func() {
			for range benchBatches {
				results, err := n.Broker().Put(b.Context(), name, records)
				if err != nil || results[0].Err != nil {
					b.Errorf("put: %v, %v", err, results)
					return
				}
			}
		})
	}
	all.Wait()
}

func readBack(b *testing.B, n *Node, name string) {
	b.Helper()
	var all sync.WaitGroup
	for shard := range uint32(8) {
		all.Go(func() {
			s, err := n.Broker().Subscribe(b.Context(), name, stream.ShardName(shard), broker.From{Kind: broker.TrimHorizon})
			if err != nil {
				b.Error(err)
				return
			}
			defer s.Close()
			for {
				e, err := s.Next(b.Context(), 1<<20)
				if err != nil || e.MillisBehind == 0 {
					return
				}
			}
		})
	}
	all.Wait()
}
