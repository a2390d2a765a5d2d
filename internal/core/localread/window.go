package localread

import (
	"errors"
	"slices"

	"github.com/runnel-io/runnel/internal/core/borrow"
	"github.com/runnel-io/runnel/stream"
)

// ErrWindowFull ends a read whose first block is in a pack that belongs to a later window.
var ErrWindowFull = errors.New("the window of the sweep is full")

// Window holds whole packs of one stream in one group, for one pass of a sweep. It covers consecutive packs
// from the position of the first reader on, and loads each when it is first needed. Their bytes are not
// verified; each block has a checksum. It is not safe for concurrent use.
type Window struct {
	Group uint32
	// Saved is how many small reads of a file the window has saved in this pass.
	Saved int
	// Limit is the position of the first pack after the window. It is 0 until a read has determined it.
	Limit stream.Position
	// Refused is the pack that the last ErrWindowFull was about.
	Refused stream.Position
	// Ahead is how many bytes after the last loaded pack have been requested from the disk.
	Ahead int

	room     int
	together bool
	readers  []stream.Position // in order
	packs    map[stream.Position][]byte
	memory   borrow.Arena
}

// Begin empties the window for a pass of readers at the given positions, which must be in order.
// If together is set, readers of small blocks stop at Limit even if they do not use the window, so that
// they stay close to each other. No block from the previous pass may be used afterwards.
func (w *Window) Begin(room int, readers []stream.Position, together bool) {
	w.Release()
	if w.packs == nil {
		w.packs = map[stream.Position][]byte{}
	}
	w.room, w.readers, w.together, w.Limit, w.Saved = room, readers, together, 0, 0
}

// Release gives back the window's memory.
func (w *Window) Release() {
	w.memory.Release()
	clear(w.packs)
}

// Start returns the position of the first reader.
func (w *Window) Start() stream.Position { return w.readers[0] }

// Room returns how many bytes of packs the window can hold.
func (w *Window) Room() int { return w.room }

// Readers returns how many readers begin before Limit.
func (w *Window) Readers() int {
	n, _ := slices.BinarySearch(w.readers, w.Limit)
	return n
}

// Pack returns the pack that begins at a position, or nil.
func (w *Window) Pack(at stream.Position) []byte { return w.packs[at] }

// Excludes reports whether readers must leave a pack to a later pass.
func (w *Window) Excludes(at stream.Position) bool {
	return w.together && w.Limit > 0 && at >= w.Limit
}

// Refuse returns ErrWindowFull for a pack.
func (w *Window) Refuse(at stream.Position) error {
	w.Refused = at
	return ErrWindowFull
}

// Admit returns ErrWindowFull unless the window can take a pack. An empty window takes one of any size.
func (w *Window) Admit(at stream.Position, bytes int) error {
	if at < w.Limit && (len(w.packs) == 0 || w.memory.Held()+bytes <= w.room) {
		return nil
	}
	return w.Refuse(at)
}

// Load adds a pack, unless fill fails to write it. It then returns nil.
func (w *Window) Load(at stream.Position, bytes int, fill func([]byte) bool) []byte {
	pack := w.memory.Bytes(bytes)
	if !fill(pack) {
		return nil
	}
	w.packs[at] = pack
	return pack
}
