package salvage

import (
	"cmp"
	"slices"

	"github.com/runnel-io/runnel/broker/internal/replay"
	"github.com/runnel-io/runnel/internal/core/packdict"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/stream"
)

// dictionaryRange returns the place of the pack's dictionary, if a block that depends on it was found.
func (r *Row) dictionaryRange() (at packdict.Range, ok bool) {
	for _, b := range r.Blocks {
		if block, err := stream.ParseStoredBlock(b.Found); err == nil && packdict.Dependent(block) {
			return packdict.RangeOf(block), true
		}
	}
	return at, false
}

// takeUnlisted finds the intact blocks of the dictionary that no index lists. Nobody reads their records,
// but the dependent blocks need their bytes.
func (r *Row) takeUnlisted(copies [][]byte) {
	r.unlisted = nil
	at, _ := r.dictionaryRange()
	for offset := at.Offset; offset < at.End(); {
		next := slices.IndexFunc(r.Blocks, func(b Block) bool { return int(b.Offset) >= offset })
		if next < 0 || r.Blocks[next].Size == 0 {
			return
		}
		if listed := r.Blocks[next]; int(listed.Offset) == offset {
			offset += int(listed.Size)
			continue
		}
		found := blockAt(copies, offset, min(at.End(), int(r.Blocks[next].Offset)))
		if found == nil {
			return
		}
		r.unlisted = append(r.unlisted, Block{Location: replay.Location{Offset: uint32(offset), Size: uint32(len(found))}, Found: found})
		offset += len(found)
	}
}

// blockAt returns the block of a dictionary that begins at an offset of some copy, or nil. It tries each
// end up to a limit, because the pack's table may be damaged.
func blockAt(copies [][]byte, offset, limit int) []byte {
	for _, c := range copies {
		for end := offset + stream.BlockOverhead; end <= min(limit, len(c), offset+packdict.MaxBlockBytes); end++ {
			if mayBeInDictionary(Block{Found: c[offset:end]}) {
				return c[offset:end]
			}
		}
	}
	return nil
}

// withUnlisted returns the listed blocks and the unlisted ones that were found, in the order of the pack.
// The unlisted ones get shards that are free between their neighbors.
func (r *Row) withUnlisted() []Block {
	all := slices.Concat(r.Blocks, r.unlisted)
	slices.SortStableFunc(all, func(a, b Block) int { return cmp.Compare(a.Offset, b.Offset) })
	for i := len(all) - 2; i >= 0; i-- {
		if b, next := &all[i], all[i+1]; b.Pack == 0 {
			b.Shard.Index = next.Shard.Index - 1
			if b.Offset+b.Size < next.Offset { // a placeholder fills the gap
				b.Shard.Index--
			}
		}
	}
	return all
}

// dictionary returns the bytes of a range of the pack, or nil unless all of its blocks were found.
func (r *Row) dictionary(at packdict.Range) (found []byte) {
	for _, b := range r.withUnlisted() {
		if int(b.Offset) == at.Offset+len(found) && len(found) < at.Size {
			found = append(found, b.Found...)
		}
	}
	if len(found) != at.Size {
		return nil
	}
	return found
}

// unreadable returns a function that reports whether a block is missing, or depends on one that is.
func (r *Row) unreadable() func(Block) bool {
	at, _ := r.dictionaryRange()
	dictionary := r.dictionary(at)
	return func(b Block) bool {
		block, err := stream.ParseStoredBlock(b.Found)
		if err == nil && packdict.Dependent(block) && !planted.On(planted.DictionaryLost) {
			_, err = packdict.Expand(block, dictionary)
		}
		return err != nil
	}
}

// recompress returns the form that the block at an index had in its pack, or nil. plain is its copy in
// tiered storage, which has no dictionaries.
func (r *Row) recompress(index int, plain stream.Block) []byte {
	if plain.Compressed() || plain.Sealed() || plain.ExpandedSize() > packdict.MaxBlockBytes {
		return nil
	}
	var records []stream.Record
	for _, record := range plain.All() {
		records = append(records, record)
	}
	body := stream.AppendBlockBody(nil, records)
	var encoder packdict.Encoder
	for _, at := range r.possibleDictionaries(index) {
		dictionary := r.dictionary(at)
		if dictionary == nil {
			break
		}
		encoder.Reset(dictionary, at.Offset)
		encoded := stream.AppendCompressedBlock(nil, plain.Header(), encoder.AppendBody(nil, body), stream.ShardID{}, nil)
		if r.Blocks[index].matches(encoded) {
			return encoded
		}
	}
	return nil
}

// possibleDictionaries returns where the dictionary of the block at an index may be. Another dependent block
// tells it exactly. Otherwise it begins with the pack's first small block, and may end with any that follows.
// Each result of the right size is then readable, because it names the dictionary that it was made with.
func (r *Row) possibleDictionaries(index int) (all []packdict.Range) {
	if at, ok := r.dictionaryRange(); ok {
		return []packdict.Range{at}
	}
	first := slices.IndexFunc(r.Blocks[:index], mayBeInDictionary)
	if first < 0 {
		return nil
	}
	at := packdict.Range{Offset: int(r.Blocks[first].Offset)}
	for _, b := range r.Blocks[first:index] {
		if !mayBeInDictionary(b) || int(b.Offset) != at.End() || at.Size+len(b.Found) > packdict.MaxDictionaryBytes {
			break
		}
		at.Size += len(b.Found)
		all = append(all, at)
	}
	return all
}

func mayBeInDictionary(b Block) bool {
	block, err := stream.ParseStoredBlock(b.Found)
	return err == nil && !block.Compressed() && !block.Sealed() && len(b.Found) <= packdict.MaxBlockBytes
}
