package videoclient

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"math/bits"
	"slices"
	"strings"
)

// Matroska element IDs, without their length markers.
const (
	idSegment     = 0x08538067
	idCluster     = 0x0F43B675
	idSimpleBlock = 0x23
	idTags        = 0x0254C367
	idTag         = 0x3373
	idSimpleTag   = 0x27C8
	idTagName     = 0x05A3
	idTagString   = 0x0487
)

// Fragment is one chunk of GetMedia.
type Fragment struct {
	Number   string
	Checksum uint32 // of its blocks
}

// Checksum returns the Checksum that a cluster must have when it is read.
func Checksum(cluster []byte) uint32 {
	f, _ := (&Media{in: bufio.NewReader(bytes.NewReader(cluster))}).Next() // It ends early, for lack of tags.
	return f.Checksum
}

// Media is a response of GetMedia.
type Media struct {
	io.Closer
	in *bufio.Reader
}

// Follow starts GetMedia after a fragment, or at the earliest if after is empty.
func (s Stream) Follow(ctx context.Context, after string) (*Media, error) {
	selector := Members{"StartSelectorType": "EARLIEST"}
	if after != "" {
		selector = Members{"StartSelectorType": "FRAGMENT_NUMBER", "AfterFragmentNumber": after}
	}
	body, err := s.Open(ctx, "/getMedia", Members{"StartSelector": selector})
	if err != nil {
		return nil, err
	}
	return &Media{Closer: body, in: bufio.NewReader(body)}, nil
}

// Next reads a fragment up to its continuation token.
func (m *Media) Next() (f Fragment, err error) {
	blocks := crc32.NewIEEE()
	var name, value strings.Builder
	for {
		id, err := m.number()
		if err != nil {
			return f, err
		}
		size, err := m.number()
		if err != nil {
			return f, err
		}
		content := io.Discard
		switch id {
		case idSegment, idCluster, idTags, idTag, idSimpleTag:
			name.Reset()
			value.Reset()
			continue
		case idSimpleBlock:
			content = blocks
		case idTagName:
			content = &name
		case idTagString:
			content = &value
		}
		if _, err := io.CopyN(content, m.in, size); err != nil {
			return f, err
		}
		if f.Checksum = blocks.Sum32(); id != idTagString {
			continue
		}
		switch name.String() {
		case "AWS_KINESISVIDEO_FRAGMENT_NUMBER":
			f.Number = value.String()
		case "AWS_KINESISVIDEO_ERROR_CODE":
			return f, fmt.Errorf("fragment %s: %s", f.Number, &value)
		case "AWS_KINESISVIDEO_CONTINUATION_TOKEN":
			return f, nil
		}
	}
}

// number reads a variable-length integer of EBML.
func (m *Media) number() (int64, error) {
	b, err := m.in.ReadByte()
	more := bits.LeadingZeros8(b)
	n := int64(b & (0x7F >> more))
	for ; more > 0 && err == nil; more-- {
		b, err = m.in.ReadByte()
		n = n<<8 | int64(b)
	}
	return n, err
}

// ReadAll returns all fragments of a stream that nobody writes to. GetMedia and the listings by both
// clocks must agree, so the producer's time must not have gone back.
func (s Stream) ReadAll(ctx context.Context) ([]Fragment, error) {
	listed, err := s.List(ctx, ServerTime)
	if err != nil {
		return nil, err
	}
	byProducer, err := s.List(ctx, ProducerTime)
	if err != nil {
		return nil, err
	}
	if !slices.Equal(listed, byProducer) {
		return nil, fmt.Errorf("%v: the %d fragments by server time are not the %d by producer time", s, len(listed), len(byProducer))
	}
	media, err := s.Follow(ctx, "")
	if err != nil {
		return nil, err
	}
	defer media.Close()
	all := make([]Fragment, len(listed))
	for i, want := range listed {
		if all[i], err = media.Next(); err != nil {
			return nil, fmt.Errorf("%v: read fragment %d of %d: %w", s, i, len(listed), err)
		}
		if all[i].Number != want.FragmentNumber {
			return nil, fmt.Errorf("%v: fragment %d is %s, but is listed as %s", s, i, all[i].Number, want.FragmentNumber)
		}
	}
	return all, nil
}
