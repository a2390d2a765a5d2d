package videocmd

import (
	"bytes"
	"context"
	"io"

	"github.com/runnel-io/runnel/internal/lib/matroska"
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
