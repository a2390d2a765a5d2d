package broker

import (
	"context"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/internal/lib/frames"
	"github.com/runnel-io/runnel/internal/testkit/blockmix"
)

// changeForms takes a stream through all combinations of compression and encryption until the world is
// calm. Before the cluster is finalized, only its encryption changes.
func (w *simWorld) changeForms(name string) {
	rng := w.rand()
	for i := rng.IntN(len(blockmix.Forms)); w.calm.Err() == nil; i++ {
		w.pause(time.Duration(rng.Int64N(int64(3 * time.Second))))
		if _, b := w.someone(rng); b != nil {
			ctx, cancel := context.WithTimeout(w.calm, 5*time.Second)
			_ = blockmix.Forms[i%len(blockmix.Forms)].Set(ctx, b, name) // simForms.check wants enough successes
			cancel()
		}
	}
}

// expand counts and expands the blocks of a reader that accepts compressed ones.
func (r *simRegister) expand(shard simShard, blocks []ReadBlock) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.forms[shard] == nil {
		r.forms[shard] = blockmix.Counts{}
	}
	for i := range blocks {
		r.forms[shard].Add(blocks[i])
		var err error
		if blocks[i].Block, err = blocks[i].Block.Expand(frames.Expand); err != nil {
			r.failLocked("%v: %v", shard, err)
		}
	}
}

// simForms counts the shards in which readers have seen such blocks.
type simForms struct {
	Fast, Small int
	Encrypted   int // and compressed
	Mixed       int // three forms or more
}

func (r *simRegister) seenForms() (seen simForms) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, counts := range r.forms {
		var shard simForms
		for form := range counts {
			switch {
			case form.Compression == compression.None:
			case form.Encrypted:
				shard.Encrypted = 1
			case form.Compression == compression.Fast:
				shard.Fast = 1
			default:
				shard.Small = 1
			}
		}
		if len(counts) >= 3 {
			shard.Mixed = 1
		}
		seen.add(shard)
	}
	return seen
}

func (f *simForms) add(o simForms) {
	f.Fast += o.Fast
	f.Small += o.Small
	f.Encrypted += o.Encrypted
	f.Mixed += o.Mixed
}

func (f *simForms) check(t *testing.T, worlds int) {
	if min(f.Fast, f.Small, f.Encrypted, f.Mixed) < worlds {
		t.Errorf("too few shards had compressed blocks in %d worlds: %+v", worlds, *f)
	}
}

func usesVector(b ReadBlock) bool { return compression.UsesVector(b.Block) }

// countRow notes the dependent and vector blocks of a row that a replica has.
func (s *simStates) countRow(k, v []byte) {
	var row blockmix.Stored
	if row.AddRow(k, v); row != (blockmix.Stored{}) {
		s.rows[string(k)] = row
	}
}

func (s *simStates) stored() (total blockmix.Stored) {
	for _, row := range s.rows {
		total.Add(row)
	}
	return total
}

func checkStored(t *testing.T, stored blockmix.Stored, worlds int) {
	if stored.Dependent < 20*worlds || stored.Vector < worlds {
		t.Errorf("too few dependent or vector blocks were stored in %d worlds: %+v", worlds, stored)
	}
}
