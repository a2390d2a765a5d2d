package replay

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/internal/core/borrow"
	"github.com/runnel-io/runnel/internal/core/localread"
	"github.com/runnel-io/runnel/internal/core/packdict"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

const (
	// windowBlock is the stored size from which a system call for each block costs too little to matter.
	windowBlock = 8 << 10
	// A pack is loaded whole if the readers of a sweep want at least this fraction of it, as a divisor.
	wantedPart = 8
	// dictionaryReads is what reading a dictionary costs, in reads of a small block.
	dictionaryReads = 3
	// leastPack is what a small pack counts for in a window, which bounds the search for its end.
	leastPack = 4 << 10
)

// Memory says where a call puts the blocks that it reads. With the zero value they may be kept.
type Memory struct {
	Arena  *borrow.Arena
	Window *localread.Window // of a sweep, or nil
}

type memoryKey struct{}

// WithMemory returns a context for Scheduler.Begin.
func WithMemory(ctx context.Context, m Memory) context.Context {
	if m == (Memory{}) {
		return ctx
	}
	return context.WithValue(ctx, memoryKey{}, m)
}

// MemoryOf returns what WithMemory has added to a context.
func MemoryOf(ctx context.Context) Memory {
	m, _ := ctx.Value(memoryKey{}).(Memory)
	return m
}

// appendFromWindow appends the first blocks, as long as their packs are in the window or worth loading.
// It returns ErrWindowFull if the next one would be. Blocks that it cannot verify are left to the exact
// read, which repairs or reports them.
func (r *Reader) appendFromWindow(ctx context.Context, blocks []stream.Block, all []Location) ([]stream.Block, error) {
	memory := r.call.memory
	for _, at := range all {
		pack, end := memory.Window.Pack(at.Pack), int(at.Offset)+int(at.Size)
		if pack == nil {
			var err error
			if pack, err = r.loadPack(ctx, at); err != nil {
				return blocks, err
			}
		}
		if end > len(pack) {
			break
		}
		encoded := pack[at.Offset:end:end]
		if at.Size >= windowBlock { // a message may refer to a large block after the window has moved on
			encoded = append(memory.Arena.Bytes(len(encoded))[:0], encoded...)
		}
		block, err := at.parse(encoded)
		if err == nil && packdict.Dependent(block) {
			from := packdict.RangeOf(block)
			memory.Window.Saved += dictionaryReads
			block, err = packdict.ExpandVerified(memory.Arena, block, pack[min(from.Offset, len(pack)):min(from.End(), len(pack))])
		}
		if err != nil {
			break
		}
		blocks = append(blocks, block)
		if at.Size < windowBlock {
			memory.Window.Saved++
		}
	}
	return blocks, nil
}

// loadPack loads a block's pack into the window. It returns nil if the block should be read alone.
func (r *Reader) loadPack(ctx context.Context, at Location) ([]byte, error) {
	w, scheduler := r.call.memory.Window, r.call.scheduler
	if at.Size >= windowBlock {
		return nil, nil
	}
	if w.Excludes(at.Pack) {
		return nil, w.Refuse(at.Pack)
	}
	if err := r.open(); err != nil {
		return nil, err
	}
	if w.Limit == 0 {
		w.Limit = r.windowLimit(w)
	}
	if w.Excludes(at.Pack) {
		return nil, w.Refuse(at.Pack)
	}
	if err := r.seek(at.Pack); err != nil {
		return nil, err
	}
	extent, separate := r.it.Extent()
	if !separate || extent.Len() > min(wantedPart*w.Readers()*int(at.Size), w.Room()) {
		return nil, nil
	}
	if err := w.Admit(at.Pack, extent.Len()); err != nil {
		return nil, err
	}
	if w.Ahead -= extent.Len(); w.Ahead < idleStep && !scheduler.writing() {
		r.prefetch(2 * idleStep)
		w.Ahead = 2 * idleStep
	}
	var rest time.Duration
	pack := w.Load(at.Pack, extent.Len(), func(into []byte) bool {
		if extent.ReadCached(into, 0) {
			return true
		}
		begun := time.Now()
		defer r.call.waitedSince(begun)
		extent.Prefetch(0, len(into))
		err := extent.ReadAt(into, 0)
		rest = scheduler.restAfter(time.Since(begun), len(into))
		return err == nil
	})
	if rest == 0 {
		return pack, nil
	}
	defer r.call.waitedSince(time.Now())
	return pack, retry.Wait(ctx, rest)
}

// windowLimit returns the position after as many of the region's packs as fit into the window, and at
// least one. A quarter of the room is left for the rounding of buffers, and for the packs that some
// readers are in the middle of.
func (r *Reader) windowLimit(w *localread.Window) stream.Position {
	limit, room := w.Start()+1, w.Room()*3/4
	for ok := r.it.SeekGE(r.region.packKey(nil, w.Start())); ok && room > 0; ok = r.it.Next() {
		k, err := key.ParseBlock(r.it.Key())
		if err != nil {
			break
		}
		extent, _ := r.it.Extent()
		limit, room = k.First+1, room-max(extent.Len(), leastPack)
	}
	return limit
}
