package matroska

import (
	"cmp"
	"io"
	"time"
)

// Flags of a block. Lacing packs several frames into one block.
const (
	flagKey     = 0x80
	lacingMask  = 0x06
	lacingXiph  = 0x02
	lacingFixed = 0x04
	lacingEBML  = 0x06
)

// Block describes a SimpleBlock or BlockGroup.
type Block struct {
	Track    uint64
	Time     time.Duration // presentation time, including the cluster's
	Duration time.Duration // of all its frames, or 0 if unknown
	Key      bool
	Frames   int

	timeAt int64 // the offset of the relative timestamp in the element
}

// NextBlock copies the cluster's next block element to w while it arrives, in pieces of at most 32 KiB.
// It returns io.EOF at the end of the cluster.
func (r *Reader) NextBlock(w io.Writer) (b Block, err error) {
	if !r.inCluster {
		return b, io.EOF
	}
	e, err := r.peekInCluster()
	start := r.pos
	switch {
	case err != nil:
		r.inCluster = false
		return b, err
	case e.id == idGroup:
		b, err = r.copyGroup(w, e)
	case e.id == idSimpleBlock:
		if b, err = r.peekBlock(e); err == nil {
			err = r.copyTo(w, e.total())
		}
	default:
		err = r.invalid("second timestamp in a cluster")
	}
	b.timeAt -= start
	return b, err
}

func (r *Reader) copyGroup(w io.Writer, group element) (b Block, err error) {
	end, key, ticks := r.pos+group.total(), true, uint64(0)
	for err = r.copyTo(w, group.head); err == nil && r.pos < end; {
		var e element
		switch e, err = r.peek(); {
		case err != nil:
		case endsCluster(e.id) || r.pos+e.total() > end || e.id == idBlock && b.Frames > 0:
			err = r.invalid("malformed block group")
		case e.id == idBlock:
			b, err = r.peekBlock(e)
		case e.id == idBlockDuration:
			ticks, err = r.peekUint(e)
		case e.id == idRef:
			key = false
		}
		if err == nil {
			err = r.copyTo(w, e.total())
		}
	}
	if err == nil && b.Frames == 0 {
		err = r.invalid("block group without a block")
	}
	b.Key, b.Duration = key, cmp.Or(duration(ticks, r.cluster.Header.Scale), b.Duration)
	return b, err
}

// peekBlock decodes the start of the next element: a track number of up to 8 bytes, 2 bytes of time, the
// flags, and any lacing.
func (r *Reader) peekBlock(e element) (b Block, err error) {
	if err := r.need(e.head + min(e.size, 8+2+1)); err != nil {
		return b, err
	}
	track, n := vint(r.unread[e.head:])
	if n == 0 || n+3 > e.size {
		return b, r.invalid("malformed block")
	}
	h, at := r.cluster.Header, e.head+n
	index := h.TrackIndex(uint64(track))
	if index < 0 {
		return b, ErrUnknownTrack
	}
	ticks, flags := int16(bigEndian(r.unread[at:at+2])), r.unread[at+2]
	if err := r.findFrames(flags&lacingMask, at+3, e.total()); err != nil {
		return b, err
	}
	frames := len(r.frameSizes)
	if r.frames += frames; r.frames > MaxFrames {
		return b, ErrTooLarge
	}
	return Block{
		Track: uint64(track), Key: flags&flagKey != 0, Frames: frames, timeAt: r.pos + at,
		Time: r.cluster.Time + time.Duration(ticks)*h.Scale, Duration: time.Duration(frames) * h.Tracks[index].DefaultDuration,
	}, nil
}

// findFrames sets framesAt and frameSizes. at and end are offsets in the unread input.
func (r *Reader) findFrames(lacing byte, at, end int64) error {
	r.frameSizes = r.frameSizes[:0]
	var size, sum int64
	if lacing != 0 {
		limit := min(end, bufferBytes)
		if err := r.need(limit); err != nil {
			return err
		}
		if at == limit {
			return r.invalid("malformed lacing")
		}
		count := int64(r.unread[at]) + 1
		at++
		for i := range count - 1 { // the last frame takes the rest
			previous, n, ok := size, int64(0), false
			switch lacing {
			case lacingFixed:
				size, ok = (end-at)/count, (end-at)%count == 0
			case lacingXiph:
				for size = 0; !ok && at+n < limit; n++ {
					size, ok = size+int64(r.unread[at+n]), r.unread[at+n] < 255
				}
			case lacingEBML:
				size, n = vint(r.unread[at:limit])
				if ok = n > 0; ok && i > 0 { // a signed difference
					size += previous - (1<<(7*n-1) - 1)
				}
			}
			if at, sum = at+n, sum+size; !ok || size < 0 || at+sum > end {
				return r.invalid("malformed lacing")
			}
			r.frameSizes = append(r.frameSizes, size)
		}
	}
	r.framesAt, r.frameSizes = r.pos+at, append(r.frameSizes, end-at-sum)
	return nil
}

// Frame is a picture, or a packet of sound.
type Frame struct {
	Track          uint64
	Time, Duration time.Duration // laced frames of unknown duration have the same Time
	Key            bool
	Data           []byte
}

// Frames returns the frames in the blocks of a cluster, in decoding order. Their data is not copied.
func (h *Header) Frames(clusterTime time.Duration, blocks []byte) (frames []Frame, _ error) {
	r := Reader{source: sourceOf(blocks), inCluster: true, cluster: Cluster{Header: h, Time: clusterTime, Size: int64(len(blocks))}}
	for {
		b, err := r.NextBlock(io.Discard)
		if err == io.EOF {
			return frames, nil
		} else if err != nil {
			return nil, err
		}
		data, each := blocks[r.framesAt:], b.Duration/time.Duration(b.Frames)
		for i, size := range r.frameSizes {
			frames = append(frames, Frame{b.Track, b.Time + time.Duration(i)*each, each, b.Key, data[:size:size]})
			data = data[size:]
		}
	}
}
