package videocmd

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/lib/matroska"
)

const (
	minSpan          = 500 * time.Millisecond // stays below five fragments a second if every frame is a key frame
	maxSpan          = 19 * time.Second       // below PutMedia's limit
	maxFragmentBytes = 32 << 20

	// epochTimes is the least timestamp that is taken to count from 1970.
	epochTimes = 30 * 365 * 24 * time.Hour
)

// fragment is a cluster that is ready for PutMedia.
type fragment struct {
	header *matroska.Header
	time   time.Duration // since 1970
	data   []byte        // tags and cluster
}

// extent measures blocks against the limits of a fragment.
type extent struct {
	from, to                time.Duration
	frames, bytes, tagBytes int
}

func (e extent) with(b block) extent {
	if e.frames == 0 {
		e.from, e.to = b.Time, b.Time
	}
	return extent{min(e.from, b.Time), max(e.to, b.Time), e.frames + b.Frames, e.bytes + len(b.element), e.tagBytes + len(b.tags)}
}

func (e extent) fits(h *matroska.Header) bool {
	return e.to-e.from <= min(maxSpan, math.MaxInt16*h.Scale) &&
		e.frames <= matroska.MaxFrames && e.bytes <= maxFragmentBytes && e.tagBytes <= matroska.MaxTagBytes
}

// cutter regroups blocks into fragments that begin at key frames, because muxers end clusters anywhere.
// Blocks keep their order.
type cutter struct {
	start time.Time // --start, or zero
	emit  func(fragment)

	header    *matroska.Header
	lead      matroska.Track // the track that decides the cuts: the first video track, or else the first
	offset    time.Duration  // from the input's time to producer time
	latest    time.Duration  // the highest time in the lead track
	reordered bool           // the lead track has B-frames
	nextTime  time.Duration  // the least time of the next fragment

	blocks  []block
	extent  extent
	nextKey time.Duration // a key frame from this time on begins a fragment
	// anchor is the index of the lead track's latest frame. A cut after it would separate it from the B-frames
	// that are shown before it, so that fragments would overlap.
	anchor int
}

func (c *cutter) add(b block) error {
	if b.header != c.header {
		if err := c.useHeaderOf(b); err != nil {
			return err
		}
	}
	b.Time += c.offset.Truncate(c.header.Scale)
	leads := b.Track == c.lead.Number
	key, advances := leads && (b.Key || c.lead.Type != matroska.Video), leads && b.Time >= c.latest
	if key && !advances {
		return fmt.Errorf("the input's time goes back by %v", c.latest-b.Time)
	}
	if key && b.Time >= c.nextKey {
		// Sound that precedes the first picture stays with it.
		if slices.ContainsFunc(c.blocks, c.leads) {
			if err := c.flush(); err != nil {
				return err
			}
		}
		c.nextKey = b.Time + minSpan
	}
	for len(c.blocks) > 0 && !c.extent.with(b).fits(c.header) {
		n := len(c.blocks)
		if c.reordered && !advances {
			n = cmp.Or(c.anchor, n)
		}
		if err := c.cut(n); err != nil {
			return err
		}
	}
	if advances {
		c.latest, c.anchor = b.Time, len(c.blocks)
	}
	c.reordered = c.reordered || leads && !advances
	c.blocks, c.extent = append(c.blocks, b), c.extent.with(b)
	return nil
}

func (c *cutter) leads(b block) bool { return b.Track == c.lead.Number }

func (c *cutter) useHeaderOf(b block) error {
	if c.header == nil && (b.Time < epochTimes || !c.start.IsZero()) {
		c.offset = time.Duration(cmp.Or(c.start, time.Now()).UnixMilli())*time.Millisecond - b.Time
	}
	err := c.flush()
	video := slices.IndexFunc(b.header.Tracks, func(t matroska.Track) bool { return t.Type == matroska.Video })
	c.header, c.lead = b.header, b.header.Tracks[max(video, 0)]
	return err
}

// pause emits the blocks that need not wait for more input.
func (c *cutter) pause() error {
	if c.reordered {
		return c.cut(c.anchor)
	}
	return c.flush()
}

func (c *cutter) flush() error { return c.cut(len(c.blocks)) }

// cut emits the first n blocks.
func (c *cutter) cut(n int) error {
	if n == 0 {
		return nil
	}
	var all, lead extent
	var data []byte
	for _, b := range c.blocks[:n] {
		if all, data = all.with(b), append(data, b.tags...); c.leads(b) {
			lead = lead.with(b)
		}
	}
	h := c.header
	at := (max(cmp.Or(lead, all).from, c.nextTime) + h.Scale - 1).Truncate(h.Scale)
	data = slices.Grow(h.AppendCluster(data, at, int64(all.bytes)), all.bytes)
	for _, b := range c.blocks[:n] {
		if at-b.Time > maxSpan || !h.MoveBlock(b.element, b.Block, at) {
			return fmt.Errorf("the time of the input's track %d goes back by %v; a time-lapse needs ffmpeg's -bf 0", b.Track, at-b.Time)
		}
		data = append(data, b.element...)
	}
	c.emit(fragment{h, at, data})
	c.blocks, c.extent, c.anchor, c.nextTime = slices.Delete(c.blocks, 0, n), extent{}, 0, at+time.Millisecond
	for _, b := range c.blocks {
		c.extent = c.extent.with(b)
	}
	return nil
}
