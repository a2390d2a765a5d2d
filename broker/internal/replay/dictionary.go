package replay

import (
	"slices"

	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/core/packdict"
	"github.com/runnel-io/runnel/stream"
)

// resolve replaces the blocks that depend on a dictionary with their plain forms, and returns how many
// dictionaries came from the disk. Like fill, it starts all disk reads before it waits for the first.
func (r *Reader) resolve(blocks []stream.Block, batch []Location) (missed int, err error) {
	var started []diskRead
	for i, at := range batch {
		if !packdict.Dependent(blocks[i]) {
			continue
		}
		from := packdict.RangeOf(blocks[i])
		into := r.dictionaryBuffer(from.Size)
		if hint := r.hints.get(r.region.Group, at.Pack); hint != nil && hint.ReadCached(into, from.Offset) {
			if plain, err := packdict.ExpandVerified(r.call.memory.Arena, blocks[i], into); err == nil {
				blocks[i] = plain
				continue
			}
		}
		extent, done, err := r.start(into, at.Pack, from.Offset)
		if done {
			blocks[i], err = r.expand(blocks[i], into, at, err)
		} else {
			started = append(started, diskRead{index: i, from: extent})
		}
		if err != nil {
			return 0, err
		}
	}
	for _, read := range started {
		from := packdict.RangeOf(blocks[read.index])
		into := r.dictionaryBuffer(from.Size)
		err := read.from.ReadAt(into, from.Offset)
		if blocks[read.index], err = r.expand(blocks[read.index], into, batch[read.index], err); err != nil {
			return 0, err
		}
	}
	return len(started), nil
}

func (r *Reader) dictionaryBuffer(size int) []byte {
	r.dictionary = slices.Grow(r.dictionary[:0], size)[:size]
	return r.dictionary
}

// expand expands a block with a dictionary whose read ended with readErr. Damage leads to a repair.
func (r *Reader) expand(b stream.Block, dictionary []byte, at Location, readErr error) (stream.Block, error) {
	if readErr != nil && !damage.Physical(readErr) {
		return stream.Block{}, readErr
	}
	if plain, err := packdict.ExpandVerified(r.call.memory.Arena, b, dictionary); err == nil {
		return plain, nil
	}
	return r.repair(b.Encoded(), at)
}
