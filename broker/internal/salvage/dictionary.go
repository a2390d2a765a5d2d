package salvage

import (
	"slices"

	"github.com/runnel-io/runnel/internal/core/packdict"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/stream"
)

// readable reports whether a block was found and, if it depends on a dictionary, so was all of that.
func (r Row) readable(b Block) bool {
	block, err := stream.ParseStoredBlock(b.Found)
	if err != nil || !packdict.Dependent(block) || planted.On(planted.DictionaryLost) {
		return err == nil
	}
	at := packdict.RangeOf(block)
	end := at.Offset
	for _, other := range r.Blocks {
		if int(other.Offset) == end && end < at.End() {
			end += len(other.Found)
		}
	}
	return at.Size > 0 && end == at.End()
}

// recompress returns the form that the block at an index had in its pack, or nil. plain is its copy in
// tiered storage, which has no dictionaries.
//
// The dictionary begins with the pack's first small block, and each possible end is tried. Any result of the
// right size is correct, because it names the dictionary that it was made with.
func (r Row) recompress(index int, plain stream.Block) []byte {
	first := slices.IndexFunc(r.Blocks[:index], mayBeInDictionary)
	if first < 0 || plain.Compressed() || plain.Sealed() || plain.ExpandedSize() > packdict.MaxBlockBytes {
		return nil
	}
	var records []stream.Record
	for _, record := range plain.All() {
		records = append(records, record)
	}
	body, offset := stream.AppendBlockBody(nil, records), int(r.Blocks[first].Offset)
	var encoder packdict.Encoder
	var dictionary []byte
	for _, b := range r.Blocks[first:index] {
		if !mayBeInDictionary(b) || int(b.Offset) != offset+len(dictionary) || len(dictionary)+len(b.Found) > packdict.MaxDictionaryBytes {
			break
		}
		dictionary = append(dictionary, b.Found...)
		encoder.Reset(dictionary, offset)
		encoded := stream.AppendCompressedBlock(nil, plain.Header(), encoder.AppendBody(nil, body), stream.ShardID{}, nil)
		if r.Blocks[index].matches(encoded) {
			return encoded
		}
	}
	return nil
}

func mayBeInDictionary(b Block) bool {
	block, err := stream.ParseStoredBlock(b.Found)
	return err == nil && !block.Compressed() && !block.Sealed() && len(b.Found) <= packdict.MaxBlockBytes
}
