package streamrestore

import (
	"context"
	"crypto/rand"
	"fmt"
	"hash/crc32"
	"reflect"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// world is a cluster with a place for its backups. Its first node is never stopped.
type world struct {
	*testing.T
	nodes   []*testcluster.Node
	broker  *broker.Broker
	client  *client.Client
	backups backup.Dir
	written int
}

func simulate(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	testnet.Simulate(t, test)
}

func start(t *testing.T, nodes int, change ...func(*node.Config)) *world {
	w := &world{T: t, backups: backup.Dir(t.TempDir())}
	change = append(change, func(cfg *node.Config) { cfg.Broker.AwaitChanges = true })
	if nodes == 1 {
		w.nodes = append(w.nodes, testcluster.Start(t, broker.Config{DataGroups: 2}, change...))
	} else {
		w.nodes = testcluster.StartCluster(t, nodes, change...)
	}
	w.broker, w.client = w.nodes[0].Broker(), w.nodes[0].Client(t)
	return w
}

func withRing(t *testing.T) func(*node.Config) {
	ring := &keyring.Ring{}
	if _, err := ring.Create(keyring.DefaultAlias, time.Now()); err != nil {
		t.Fatal(err)
	}
	return func(cfg *node.Config) { cfg.Keys = ring }
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) wantError(err error, text string) {
	w.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		w.Fatalf("got %v, want an error with %q", err, text)
	}
}

func (w *world) stream(name string) (s *metadata.Stream) {
	w.Helper()
	testenv.Eventually(w.T, "the stream has no operation", func() (ok bool) {
		err := w.broker.Cluster().ReadBarrier(w.Context())
		s, ok = w.broker.Cluster().Metadata().Stream(name)
		return err == nil && ok && s.Op == nil
	})
	return s
}

func (w *world) put(name string, count, size int) {
	w.Helper()
	records := make([]stream.PutRecord, count)
	for i := range records {
		w.written++
		records[i] = stream.PutRecord{PartitionKey: fmt.Sprint(w.written % 23), Data: fmt.Append(make([]byte, size), w.written)}
	}
	results, err := w.broker.Put(w.Context(), name, records)
	w.must(err)
	for _, r := range results {
		w.must(r.Err)
	}
}

func (w *world) backup() *backup.Manifest {
	w.Helper()
	time.Sleep(time.Millisecond) // IDs are ordered by time
	m, err := backup.Take(w.Context(), backup.Cluster{Calls: w.client.Backups()}, w.backups, backup.Options{Random: rand.Reader, Now: time.Now, Patience: time.Minute})
	w.must(err)
	return m
}

func (w *world) find(name string) *Source {
	w.Helper()
	src, err := Find(w.Context(), w.backups, "", name)
	w.must(err)
	return src
}

func (w *world) restore(src *Source, name string) (Result, error) {
	return src.Restore(w.Context(), w.client.StreamRestores(), Options{Name: name})
}

func (w *world) read(name string, sh *metadata.Shard) (stamps []stream.Stamp, records []string) {
	w.Helper()
	token, err := w.broker.Iterator(w.Context(), name, sh.ID.Name(), stream.From{Kind: stream.TrimHorizon})
	w.must(err)
	for token != "" {
		res, err := w.broker.Read(w.Context(), token, stream.MaxReadRecords)
		w.must(err)
		for stamp, r := range res.Records() {
			stamps, records = append(stamps, stamp), append(records, fmt.Sprintf("%s:%x", r.PartitionKey, crc32.ChecksumIEEE(r.Data)))
		}
		if token = res.NextToken; len(res.Blocks) == 0 && res.MillisBehind == 0 {
			break
		}
	}
	return stamps, records
}

// contents describes a stream's shards, records and checkpoints without positions and times.
func (w *world) contents(name string) map[string]any {
	w.Helper()
	all, stamps := map[string]any{}, map[uint32][]stream.Stamp{}
	for _, sh := range w.stream(name).Shards() {
		stamps[sh.ID.Index], all[fmt.Sprint(sh.ID.Index, sh.Range, sh.Phase, sh.Parent, sh.Adjacent)] = w.read(name, sh)
	}
	for _, c := range w.stream(name).Consumers(0) {
		all["filter of consumer "+c.Name] = c.Filter
	}
	groups, _, err := w.broker.ConsumerGroups(w.Context(), name, "", 100)
	w.must(err)
	for _, info := range groups {
		g, err := w.broker.ConsumerGroup(w.Context(), name, info.Name)
		w.must(err)
		all["filter of group "+g.Name] = g.Filter
		for _, c := range g.Shards {
			processed := 0
			for _, s := range stamps[c.Shard] {
				if s.Sequence.Position < c.Next {
					processed++
				}
			}
			all[fmt.Sprint(g.Name, " in ", c.Shard)] = fmt.Sprint(processed, c.Finished, c.Note)
		}
	}
	return all
}

func (w *world) wantContents(name string, want map[string]any) {
	w.Helper()
	got := w.contents(name)
	for k, v := range want {
		if !reflect.DeepEqual(got[k], v) {
			w.Errorf("%s: got %v, want %v", k, got[k], v)
		}
	}
	if len(got) != len(want) {
		w.Errorf("got %d shards and checkpoints, want %d", len(got), len(want))
	}
}

type writeRequest = runnelv1.WriteStreamRestoreRequest

// intercepted passes writes to a function instead of the cluster.
type intercepted struct {
	runnelv1.StreamRestoreServiceClient
	write func(*writeRequest) error
}

func (c intercepted) WriteStreamRestore(_ context.Context, req *writeRequest, _ ...grpc.CallOption) (*runnelv1.WriteStreamRestoreResponse, error) {
	return &runnelv1.WriteStreamRestoreResponse{}, c.write(req)
}

func (w *world) restoreThrough(src *Source, name string, write func(*writeRequest) error) (Result, error) {
	return src.Restore(w.Context(), intercepted{w.client.StreamRestores(), write}, Options{Name: name})
}

func (w *world) write(req *writeRequest) error {
	_, err := persist(w.Context(), w.client.StreamRestores().WriteStreamRestore, req)
	return err
}
