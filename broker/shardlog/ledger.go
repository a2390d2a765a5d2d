package shardlog

import (
	"sync"
	"sync/atomic"

	"github.com/runnel-io/runnel/internal/prefetch"
	"github.com/runnel-io/runnel/stream"
)

// Of thousands of shards hardly one is in the processor's cache when its next block comes. So a block
// of a shard that has a pass (see roster) is only noted in a ledger, and posted to its shard later with
// many others: when the ledger is full, or before anybody looks at a shard. A follower that nobody reads
// from touches each shard once for ten blocks or more. No row depends on when that is.
//
// A shard with blocks in a ledger belongs to whoever posts them: Apply changes none of its tally or
// its run, and does not read them, before it has called post.

// maxLedgerBlocks bounds the memory of a group's ledger, and how long a reader is kept by posting it.
const maxLedgerBlocks = 1 << 16

// ledger is blocks that shards have taken into their open runs and do not know of yet, oldest first.
type ledger struct {
	packs  []notedPack
	blocks []notedBlock
}

// notedPack is what consecutive blocks of a ledger have in common.
type notedPack struct {
	of        *streamRoster
	at, first stream.Position // of the pack, and of the first of them; the others follow without a gap
	arrivedMs int64
	blocks    int
}

type notedBlock struct {
	place        uint32 // of its shard in the roster of the stream
	count, bytes uint32
}

// moveTo adds all to another ledger.
func (l *ledger) moveTo(to *ledger) {
	to.packs, to.blocks = append(to.packs, l.packs...), append(to.blocks, l.blocks...)
	l.clear()
}

func (l *ledger) clear() {
	clear(l.packs)
	l.packs, l.blocks = l.packs[:0], l.blocks[:0]
}

// post empties the ledger into its shards, and adds those to counted that are not among them yet.
func (l *ledger) post(counted []*shard) []*shard {
	rest := l.blocks
	for _, p := range l.packs {
		blocks, shards, next := rest[:p.blocks], p.of.shards, p.first
		rest = rest[p.blocks:]
		for _, b := range blocks {
			prefetch.Line(shards[b.place])
		}
		for _, b := range blocks {
			if s := shards[b.place]; len(s.packs) < cap(s.packs) {
				prefetch.Slice(s.packs[len(s.packs) : len(s.packs)+1])
			}
		}
		for _, b := range blocks {
			s := shards[b.place]
			s.count(stream.BlockHeader{First: next, ArrivedMs: p.arrivedMs, Count: b.count, Bytes: uint64(b.bytes)})
			next += stream.Position(b.count)
			s.addPack(p.at, next, b.count)
			counted = s.among(counted)
		}
	}
	l.clear()
	return counted
}

// shownLedger is the ledger of what is published. Any goroutine may use it.
type shownLedger struct {
	waiters atomic.Int64 // for shards: while there are any, nothing stays in it
	filled  atomic.Bool

	mu      sync.Mutex
	ledger  ledger
	counted []*shard // used again
}

// add publishes the blocks of a batch.
func (l *shownLedger) add(batch *ledger) {
	if len(batch.blocks) == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	batch.moveTo(&l.ledger)
	l.filled.Store(true) // first: who begins to wait after the next line looks here
	if l.waiters.Load() > 0 || len(l.ledger.blocks) >= maxLedgerBlocks {
		l.postLocked()
	}
}

// post has the shards show all that is published.
func (l *shownLedger) post() {
	if !l.filled.Load() {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.postLocked()
}

func (l *shownLedger) postLocked() {
	l.counted = l.ledger.post(l.counted[:0])
	for _, s := range l.counted {
		s.publishTally()
	}
	clear(l.counted)
	l.filled.Store(false)
}

// post brings all shards up to date for Apply.
func (m *Machine) post() {
	m.noted.post()
	m.batch.counted = m.batch.noted.post(m.batch.counted)
}

// recall brings a shard up to date for Apply, and takes its pass.
func (m *Machine) recall(s *shard) {
	if m.roster.streams[s.ID.Stream].revoke(s.ID.Index) {
		m.post()
	}
}
