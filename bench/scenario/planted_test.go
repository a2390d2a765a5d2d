package scenario

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

// liar is a service with one shard in memory, which does to one record what no service may.
type liar struct {
	sin    string // lost, duplicated, reordered, changed, none
	refuse error  // every put

	mu      sync.Mutex
	records []client.StoredRecord
	next    stream.Position
	deleted bool
}

func (l *liar) Create(context.Context, string, int) error { return nil }

func (l *liar) Delete(context.Context, string) error {
	l.deleted = true
	return nil
}

func (l *liar) Shards(context.Context, string) ([]string, error) {
	return []string{stream.ShardName(0)}, nil
}

func (l *liar) Putter(string) load.Putter { return l }

func (l *liar) Put(_ context.Context, b *load.Batch) ([]client.PutResult, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	results, bytes := make([]client.PutResult, len(b.Records)), 0
	for _, r := range b.Records {
		bytes += r.Size()
	}
	if bytes > stream.MaxPutBytes {
		return nil, stream.Errorf(stream.CodeValidation, "a batch of %d bytes", bytes)
	}
	if l.refuse != nil {
		return nil, l.refuse
	}
	for i, r := range b.Records {
		l.next++
		seq := stream.Sequence{CreatedSec: 1, Position: l.next}
		results[i].Sequence = seq
		stored := client.StoredRecord{Sequence: seq, PartitionKey: r.PartitionKey, Data: slices.Clone(r.Data), ArrivedMs: 1}
		if l.next != 20 {
			l.records = append(l.records, stored)
			continue
		}
		l.commit(stored)
	}
	return results, nil
}

// commit commits the sin.
func (l *liar) commit(r client.StoredRecord) {
	switch l.sin {
	case "lost":
		return
	case "changed":
		r.Data[len(r.Data)-1]++
	case "duplicated":
		l.records = append(l.records, r)
		l.next++
		r.Sequence.Position++
	case "reordered": // it stands before one that was acknowledged before it began
		before := &l.records[10]
		before.Data, r.Data = r.Data, before.Data
		before.PartitionKey, r.PartitionKey = r.PartitionKey, before.PartitionKey
	}
	l.records = append(l.records, r)
}

func (l *liar) Poller(string, time.Duration) load.Reader { return l }

func (l *liar) Subscriber(context.Context, string, int) (load.Reader, func(context.Context) error, error) {
	return nil, nil, errors.New("it pushes nothing")
}

func (l *liar) Read(ctx context.Context, _ string, _ load.From, take func(*load.Chunk) error) error {
	for at := 0; ctx.Err() == nil; {
		time.Sleep(time.Millisecond) // a read that took no time would stop the clock of synctest
		l.mu.Lock()
		all := slices.Clone(l.records[at:])
		l.mu.Unlock()
		at += len(all)
		if err := take(&load.Chunk{Records: slices.Values(all), CaughtUp: true}); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func config(t *testing.T, s Service) Config {
	t.Helper()
	keys, err := load.ParseKeys("uniform:10")
	if err != nil {
		t.Fatal(err)
	}
	return Config{
		Service: s, Shards: 2, Callers: 4, Batch: 1, Pace: load.Pace{Rate: 500}, Duration: 200 * time.Millisecond,
		Keys: keys, Sizes: load.Fixed(100), Readers: 1, Idle: 10 * time.Millisecond, Fill: 10_000,
	}
}

// Whatever is done to one record of many is found, named, and left for people to look at.
func TestVerifyCatches(t *testing.T) {
	for _, sin := range []string{"none", "lost", "duplicated", "reordered", "changed"} {
		t.Run(sin, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				service := &liar{sin: sin}
				run, err := New("verify", config(t, service))
				if err != nil {
					t.Fatal(err)
				}
				r, err := run.Do(t.Context())
				if r == nil || r.Checked == nil || r.Checked.Acknowledged < 50 {
					t.Fatalf("%v, %+v", err, r)
				}
				if sin == "none" {
					if err != nil || len(r.Checked.Broken) > 0 || !service.deleted {
						t.Errorf("an honest service: %v, %v, deleted: %v", err, r.Checked.Broken, service.deleted)
					}
					return
				}
				if !errors.Is(err, ErrBroken) || r.Checked.Broken[sin] == 0 || service.deleted {
					t.Errorf("%v, %v, deleted: %v", err, r.Checked.Broken, service.deleted)
				}
				if !strings.Contains(err.Error(), "was kept for inspection") {
					t.Errorf("nobody is told where to look: %v", err)
				}
			})
		})
	}
}

// What is to be read is put whatever its size, and it is told at once if nothing will ever be.
func TestFilling(t *testing.T) {
	for name, c := range map[string]struct {
		size   int
		refuse error
	}{
		"large records": {size: 110_000}, "the largest records": {size: stream.MaxRecordBytes - 100},
		"no leave": {size: 100, refuse: stream.Errorf(stream.CodeAccessDenied, "no")},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				service := &liar{refuse: c.refuse}
				cfg := config(t, service)
				cfg.Sizes = load.Fixed(c.size)
				run, err := New("consume", cfg)
				if err != nil {
					t.Fatal(err)
				}
				ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
				defer cancel()
				r, err := run.Do(ctx)
				if c.refuse == nil && (err != nil || r.Read.Records == 0) || c.refuse != nil && !errors.Is(err, c.refuse) || ctx.Err() != nil {
					t.Errorf("%v, %v", err, ctx.Err())
				}
			})
		})
	}
}

// Each round of a soak needs a stream without other records.
func TestSoakHasStreamsOfItsOwn(t *testing.T) {
	cfg := config(t, &liar{})
	cfg.Stream = "s"
	if _, err := New("soak", cfg); err == nil {
		t.Error("a soak takes a stream that is there")
	}
}

// Callers whose batches do not fit into memory are refused before they are made.
func TestCallersNeedMemory(t *testing.T) {
	for callers, allowed := range map[int]bool{100: true, 10_000: false} {
		cfg := config(t, &liar{})
		cfg.Callers, cfg.Batch, cfg.Sizes = callers, 500, load.Fixed(2048)
		if _, err := New("produce", cfg); (err == nil) != allowed {
			t.Errorf("%d callers: %v", callers, err)
		}
	}
}
