package videocmd

import (
	"bytes"
	"context"
	"io"
	"time"

	"github.com/runnel-io/runnel/internal/lib/matroska"
)

const (
	probeTime  = time.Second
	maxBacklog = 15 * time.Second // input that is further ahead is not live
)

// block is a block of the input, or with err the end of the input.
type block struct {
	matroska.Block
	header  *matroska.Header
	tags    []byte // those since the previous block
	element []byte
	err     error
}

// readBlocks sends the blocks of the input, and then io.EOF or another error.
func readBlocks(ctx context.Context, in io.Reader, out chan<- block) {
	r := matroska.NewReader(in)
	for b := (block{}); b.err == nil; {
		b = nextBlock(r, b.header)
		select {
		case out <- b:
		case <-ctx.Done():
			return
		}
	}
}

// probe reads the first blocks of a pipe, and returns when the first was recorded. That is before it
// arrives, because ffmpeg analyzes several seconds of a camera's output and then writes them at once.
func probe(ctx context.Context, blocks <-chan block) (read []block, start time.Time) {
	var done <-chan time.Time
	for size := (extent{}); size.bytes+size.tagBytes < maxFragmentBytes && size.frames < matroska.MaxFrames; {
		select {
		case <-ctx.Done():
			return read, start
		case <-done:
			return read, start
		case b := <-blocks:
			read, size = append(read, b), size.with(b)
			ahead := b.Time - read[0].Time
			if b.err != nil || ahead > maxBacklog || b.Time >= epochTimes {
				return read, time.Time{}
			}
			if done == nil {
				start, done = time.Now(), time.After(probeTime)
			} else if began := time.Now().Add(-ahead); began.Before(start) {
				start = began
			}
		}
	}
	return read, start
}

func nextBlock(r *matroska.Reader, header *matroska.Header) block {
	var element bytes.Buffer
	var tags []byte
	for {
		if b, err := r.NextBlock(&element); err != io.EOF {
			return block{b, header, tags, element.Bytes(), err}
		}
		c, err := r.NextCluster()
		if header, tags = c.Header, append(tags, c.Tags...); len(tags) > matroska.MaxTagBytes {
			err = matroska.ErrTooManyTags
		}
		if err != nil {
			return block{err: err}
		}
	}
}
