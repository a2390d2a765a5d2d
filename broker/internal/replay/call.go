package replay

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/core/packdict"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

const (
	// parallelReads is how many disk reads one call has in flight. It has pacedReads while the node
	// takes writes, whose syncs share the disk's queue.
	parallelReads, pacedReads = 64, 16
	// maxDiskReads ends a call in under a second on a disk with 3,000 reads per second.
	maxDiskReads = 2048
	// crowdedBlocks keeps the calls of a large replay short beside writes. Other calls must not be cut
	// short, because a shard's quota allows only five per second.
	crowdedBlocks = 128
	// sharedPack is how many blocks a pack must have for its extent to be worth caching.
	sharedPack = 4
)

// ErrNoPack means that the store has no row for a listed pack. Its segment may have been removed.
var ErrNoPack = errors.New("its pack is missing")

// Location says where a block is stored and which positions it must hold.
type Location struct {
	Pack         stream.Position // in the key of the block's pack
	First, Last  stream.Position
	Offset, Size uint32 // within the pack
}

// Region identifies the packs of one stream in one segment.
type Region struct {
	Group   uint32
	Class   uint8
	Segment uint64
	Stream  stream.StreamID
}

func (r Region) packKey(dst []byte, pack stream.Position) []byte {
	return key.BlockKey{Group: r.Group, Class: r.Class, Segment: r.Segment, Shard: key.Packs(r.Stream), First: pack}.Append(dst)
}

// Call is one read of one shard, which may span several regions. It is not safe for concurrent use.
type Call struct {
	scheduler *Scheduler
	priority  Priority
	memory    Memory
	begun     time.Time
	waited    time.Duration // for read-ahead, which limits itself
	diskReads int
	regions   int    // from which it has read
	last      Region // the last of them
}

// Until returns the position of the first pack that the call will probably not read.
func (c *Call) Until() stream.Position {
	if w := c.memory.Window; w != nil && w.Excludes(w.Limit) {
		return w.Limit
	}
	return stream.MaxPosition
}

// End releases the call's slot. blocks are those that the caller has read, by whatever means.
func (c *Call) End(blocks []stream.Block) {
	if c.priority == Bulk {
		size := 0
		for i := range blocks {
			size += len(blocks[i].Encoded())
		}
		c.scheduler.charge(time.Since(c.begun)-c.waited, size)
	}
	<-c.scheduler.slots[c.priority]
}

func (c *Call) waitedSince(t time.Time) { c.waited += time.Since(t) }

// Reader reads blocks of one region. It sees the store as it was when it was opened or, in a sweep, first needed.
type Reader struct {
	call         *Call
	region       Region
	segmentBytes uint64
	store        storage.Reader
	it           *storage.Iter // nil until open is called
	hints        *extentCache
	key          []byte
	dictionary   []byte
}

// Open returns a reader of a region in a segment of the given size. The caller must close it.
func (c *Call) Open(store storage.Reader, region Region, segmentBytes uint64) (*Reader, error) {
	r := &Reader{call: c, region: region, segmentBytes: segmentBytes, store: store, hints: c.scheduler.extents()}
	if c.memory.Window != nil { // most reads of a sweep need nothing but the window
		return r, nil
	}
	return r, r.open()
}

func (r *Reader) open() (err error) {
	if r.it == nil {
		r.it, err = r.store.NewIter(key.BlockBounds(r.region.Group, r.region.Class, r.region.Segment, key.Packs(r.region.Stream)))
	}
	return err
}

// Close releases the reader. Its blocks remain valid.
func (r *Reader) Close() error {
	if r.it == nil {
		return nil
	}
	return r.it.Close()
}

// Block reads one block, without read-ahead. It returns the same errors as Append.
func (r *Reader) Block(at Location) (stream.Block, error) {
	var block [1]stream.Block
	_, err := r.read(block[:], []Location{at}, int(at.Size))
	return block[0], err
}

// Append appends the verified blocks at the locations, which must be in order. If it appends fewer,
// the call should end there. It appends at least one unless the call has blocks already.
//
// Errors wrap ErrNoPack, storage.ErrCorrupt, localread.ErrWindowFull, a failure of the disk or the context's error.
func (r *Reader) Append(ctx context.Context, blocks []stream.Block, all []Location) ([]stream.Block, error) {
	c, shared := r.call, &r.call.scheduler.regions
	if c.regions == 0 || c.last != r.region {
		if len(blocks) > 0 && c.regions > 0 && shared.endsWindow(r.region, c.regions) {
			return blocks, nil
		}
		c.regions, c.last = c.regions+1, r.region
	}
	blocks = slices.Grow(blocks, len(all))
	for rest := all; len(rest) > 0 && c.diskReads < maxDiskReads; {
		if c.memory.Window != nil {
			had := len(blocks)
			var err error
			if blocks, err = r.appendFromWindow(ctx, blocks, rest); err != nil || len(blocks)-had == len(rest) {
				return blocks, err
			}
			rest = rest[len(blocks)-had:]
		}
		if c.priority == Bulk && len(blocks) > 0 && c.scheduler.crowded() {
			if len(blocks) >= crowdedBlocks {
				break
			}
			runtime.Gosched()
		}
		batch, size := c.nextBatch(rest)
		rest = rest[len(batch):]
		more := blocks[:len(blocks)+len(batch)]
		missed, err := r.read(more[len(blocks):], batch, size)
		if err != nil {
			return blocks, err
		}
		blocks = more
		c.diskReads += missed
		if size < smallBlock*len(batch) {
			if err := r.share(ctx, all[0].Pack, len(batch), missed); err != nil {
				return blocks, err
			}
		}
	}
	return blocks, nil
}

// nextBatch returns the first blocks, which are read together, and their size.
func (c *Call) nextBatch(all []Location) (batch []Location, size int) {
	reads, bytes := parallelReads, idleStep
	if c.priority == Bulk && c.scheduler.writing() {
		reads, bytes = pacedReads, writingStep
	}
	n := 0
	for ; n < min(len(all), reads) && size < bytes; n++ {
		if w := c.memory.Window; n > 0 && w != nil && (w.Pack(all[n].Pack) != nil || w.Excludes(all[n].Pack)) {
			break
		}
		size += int(all[n].Size)
	}
	return all[:n], size
}

// diskRead is a block that was not in the page cache.
type diskRead struct {
	index int // in the batch
	from  storage.Extent
	into  []byte
}

// read sets blocks[i] to the block at batch[i], and returns how many reads went to the disk.
func (r *Reader) read(blocks []stream.Block, batch []Location, size int) (missed int, err error) {
	if err = r.open(); err != nil {
		return 0, err
	}
	if missed, err = r.fill(blocks, batch, size); err != nil {
		return 0, err
	}
	dictionaries, err := r.resolve(blocks, batch)
	return missed + dictionaries, err
}

// fill is read, but leaves the blocks as they are stored. It starts all disk reads before it waits for the first.
func (r *Reader) fill(blocks []stream.Block, batch []Location, size int) (missed int, err error) {
	var started []diskRead
	buf := r.call.memory.Arena.Bytes(size)
	for i, at := range batch {
		into := buf[:at.Size:at.Size]
		buf = buf[at.Size:]
		if hint := r.hints.get(r.region.Group, at.Pack); hint != nil && hint.ReadCached(into, int(at.Offset)) {
			if blocks[i], err = at.parse(into); err == nil {
				continue
			}
		}
		extent, done, err := r.start(into, at.Pack, int(at.Offset))
		if err == nil && done {
			blocks[i], err = r.parse(into, at)
		}
		if err != nil {
			return 0, err
		}
		if !done {
			started = append(started, diskRead{i, extent, into})
		}
	}
	if len(started) == 0 {
		return 0, nil
	}
	for _, read := range started {
		at := batch[read.index]
		if err = read.from.ReadAt(read.into, int(at.Offset)); err == nil {
			blocks[read.index], err = r.parse(read.into, at)
		} else if damage.Physical(err) {
			blocks[read.index], err = r.repair(read.into, at)
		}
		if err != nil {
			return 0, err
		}
	}
	return len(started), nil
}

// start reads a part of a pack if it is in memory, and otherwise asks the disk for it.
func (r *Reader) start(into []byte, pack stream.Position, offset int) (_ storage.Extent, done bool, err error) {
	if err := r.seek(pack); err != nil {
		return storage.Extent{}, false, err
	}
	extent, separate := r.it.Extent()
	if !separate {
		return extent, true, r.it.ReadValueAt(into, offset)
	}
	if extent.Len() > sharedPack*len(into) {
		r.hints.put(r.region.Group, pack, extent)
	}
	if done = extent.ReadCached(into, offset); !done {
		extent.Prefetch(offset, len(into))
	}
	return extent, done, nil
}

func (r *Reader) seek(pack stream.Position) error {
	if r.key = r.region.packKey(r.key[:0], pack); r.it.SeekGE(r.key) && bytes.Equal(r.it.Key(), r.key) {
		return nil
	}
	if err := r.it.Error(); err != nil {
		return err
	}
	return fmt.Errorf("block in the pack at position %d: %w", pack, ErrNoPack)
}

// parse verifies a block. Positions are unique in a group, so they also prove that it is the right one.
func (at Location) parse(encoded []byte) (stream.Block, error) {
	block, err := stream.ParseStoredBlock(encoded)
	if err == nil && (block.Header().First != at.First || block.Last() != at.Last) {
		err = fmt.Errorf("it holds positions %d to %d", block.Header().First, block.Last())
	}
	return block, err
}

// parse is Location.parse for bytes that the pack's row led to, in which an error is corruption.
func (r *Reader) parse(encoded []byte, at Location) (stream.Block, error) {
	if block, err := at.parse(encoded); err == nil {
		return block, nil
	}
	return r.repair(encoded, at)
}

// repair reads a block with its whole pack, which the store verifies and, if it can, repairs. The block
// may have an intact copy even if the pack has none.
func (r *Reader) repair(into []byte, at Location) (stream.Block, error) {
	if err := r.seek(at.Pack); err != nil {
		return stream.Block{}, err
	}
	pack, packErr := r.it.ValueAndErr()
	if packErr != nil {
		pack = damage.Salvaged(packErr)
	}
	copy(into, pack[min(len(pack), int(at.Offset)):])
	block, err := at.parse(into)
	if err == nil {
		block, err = packdict.Resolve(block, pack)
	}
	if err != nil {
		err = fmt.Errorf("%w: block at position %d in the pack at position %d: %w", storage.ErrCorrupt, at.First, at.Pack, err)
		return stream.Block{}, errors.Join(err, packErr)
	}
	return block, nil
}
