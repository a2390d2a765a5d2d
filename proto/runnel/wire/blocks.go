package wire

import (
	"bytes"
	"sync"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/runnel-io/runnel/internal/lib/bufpool"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// Field numbers of Block, ReadRecordsResponse, SubscribeResponse and
// SubscribeBlocks.
const (
	blockEncoded, blockFirst, blockLast = 1, 2, 3
	readBlocks                          = 1
	pushMessage, pushBlocks             = 2, 1
	pushNext, pushBehind, pushStale     = 2, 3, 4
	pushForwarded                       = 5
	pushSkipped, pushNotJSON            = 6, 7

	// blockFraming is the most that a block takes beside its bytes.
	blockFraming = 2*(1+maxVarint) + 2*(1+maxVarint)
	// A block smaller than this is copied, a larger one goes to the connection as it
	// is. A small block may be a part of a much larger buffer, which it would keep in
	// memory for as long as the reader is slow.
	copyBelow = 32 << 10
	// pooledBelow is how long a message may be to be made in a buffer that is used again.
	pooledBelow = 32 << 10
)

// Block is a Block message on its way out.
type Block struct {
	Encoded     []byte
	First, Last stream.Position
}

func (b *Block) size() int {
	n := sizeBytesField(len(b.Encoded))
	if b.First != 0 {
		n += 1 + protowire.SizeVarint(uint64(b.First))
	}
	if b.Last != 0 {
		n += 1 + protowire.SizeVarint(uint64(b.Last))
	}
	return n
}

// appendHead and appendTail append what precedes and follows the block's bytes as an element of
// field 1, which holds the blocks in both messages that have them.
func (b *Block) appendHead(dst []byte) []byte {
	return appendBytesHead(appendBytesHead(dst, readBlocks, b.size()), blockEncoded, len(b.Encoded))
}

func (b *Block) appendTail(dst []byte) []byte {
	return appendVarintField(appendVarintField(dst, blockFirst, uint64(b.First)), blockLast, uint64(b.Last))
}

// gather appends the encoding of blocks to out. It copies the small ones only.
func gather(out mem.BufferSlice, blocks []Block) mem.BufferSlice {
	var frame [blockFraming]byte
	var carry []byte // the tail of the preceding large block
	for len(blocks) > 0 || len(carry) > 0 {
		small, size := 0, len(carry)+blockFraming
		for ; small < len(blocks) && len(blocks[small].Encoded) < copyBelow; small++ {
			size += sizeBytesField(blocks[small].size())
		}
		w := chunkWriter{out: out, left: size}
		w.write(carry)
		for i := range blocks[:small] {
			w.write(blocks[i].appendHead(frame[:0]))
			w.write(blocks[i].Encoded)
			w.write(blocks[i].appendTail(frame[:0]))
		}
		if small == len(blocks) {
			return w.flush()
		}
		large := &blocks[small]
		w.write(large.appendHead(frame[:0]))
		out = append(w.flush(), mem.SliceBuffer(large.Encoded))
		carry, blocks = large.appendTail(frame[:0]), blocks[small+1:]
	}
	return out
}

// chunkWriter copies bytes into pooled chunks. It allocates a remainder of less than half a chunk
// exactly, so that a short message to a slow reader holds little memory.
type chunkWriter struct {
	out    mem.BufferSlice
	left   int // an upper bound of the bytes still to come
	buf    []byte
	pooled *[]byte // the origin of buf, or nil
}

func (w *chunkWriter) write(b []byte) {
	for len(b) > 0 {
		if len(w.buf) == cap(w.buf) {
			w.grow()
		}
		n := min(len(b), cap(w.buf)-len(w.buf))
		w.buf, b, w.left = append(w.buf, b[:n]...), b[n:], w.left-n
	}
}

func (w *chunkWriter) grow() {
	if w.flush(); w.left < chunkBytes/2 {
		w.buf = make([]byte, 0, w.left)
		return
	}
	w.pooled = bufpool.Pool{}.Get(chunkBytes)
	w.buf = (*w.pooled)[:0]
}

func (w *chunkWriter) flush() mem.BufferSlice {
	if w.pooled != nil {
		*w.pooled = w.buf
		w.out = append(w.out, mem.NewBuffer(w.pooled, bufpool.Pool{}))
	} else if len(w.buf) > 0 {
		w.out = append(w.out, mem.SliceBuffer(w.buf))
	}
	w.buf, w.pooled = nil, nil
	return w.out
}

const chunkBytes = 32 << 10

// Read is a ReadRecordsResponse on its way out. Sent is called when it is on the
// wire. After the end of the connection it may not be called.
type Read struct {
	Response *runnelv1.ReadRecordsResponse
	Sent     func()
}

// encodeRead lets the library code all but the blocks.
func encodeRead(m *runnelv1.ReadRecordsResponse, sent func()) (mem.BufferSlice, error) {
	rest, err := proto.Marshal(&runnelv1.ReadRecordsResponse{
		NextIterator: m.GetNextIterator(), MillisBehind: m.GetMillisBehind(),
		Children: m.GetChildren(), CreatedSec: m.GetCreatedSec(), Shard: m.GetShard(), Stale: m.GetStale(), Forwarded: m.GetForwarded(),
	})
	if err != nil {
		return nil, err
	}
	blocks := make([]Block, len(m.GetBlocks()))
	for i, b := range m.GetBlocks() {
		blocks[i] = Block{b.GetEncoded(), stream.Position(b.GetFirst()), stream.Position(b.GetLast())}
	}
	return append(gather(nil, blocks), last(rest, sent)), nil
}

// Push is a SubscribeResponse with blocks on its way out. Sent, if it is set, is
// called when the message is on the wire. After the end of the connection it may
// not be called.
type Push struct {
	Blocks                []Block
	Next                  stream.Position
	MillisBehind, StaleMs int64
	Forwarded             bool
	Skipped, NotJSON      uint64
	Sent                  func()
}

func (p *Push) blocksSize() (size int) {
	for i := range p.Blocks {
		size += sizeBytesField(p.Blocks[i].size())
	}
	return size
}

// pushRestBytes is the most that appendRest appends.
const pushRestBytes = 5*(1+maxVarint) + 2

// appendRest appends the fields other than the blocks.
func (p *Push) appendRest(rest []byte) []byte {
	rest = appendVarintField(rest, pushNext, uint64(p.Next))
	rest = appendVarintField(rest, pushBehind, uint64(p.MillisBehind))
	rest = appendVarintField(rest, pushStale, uint64(p.StaleMs))
	if p.Forwarded {
		rest = appendVarintField(rest, pushForwarded, 1)
	}
	return appendVarintField(appendVarintField(rest, pushSkipped, p.Skipped), pushNotJSON, p.NotJSON)
}

func (p *Push) encode() mem.BufferSlice {
	var room [pushRestBytes]byte
	size, rest := p.blocksSize(), p.appendRest(room[:0])
	if whole := 1 + maxVarint + size + len(rest) + len(p.Blocks)*blockFraming; whole < pooledBelow {
		buf := bufpool.Pool{}.Get(max(whole, leastPooled))
		msg := appendBytesHead((*buf)[:0], pushMessage, size+len(rest))
		for i := range p.Blocks {
			b := &p.Blocks[i]
			msg = b.appendTail(append(b.appendHead(msg), b.Encoded...))
		}
		*buf = append(msg, rest...)
		return mem.BufferSlice{mem.NewBuffer(buf, pooled(p.Sent))}
	}
	head := mem.SliceBuffer(appendBytesHead(nil, pushMessage, size+len(rest)))
	return append(gather(mem.BufferSlice{head}, p.Blocks), last(rest, p.Sent))
}

// leastPooled is how large a buffer must be for gRPC to give it back.
const leastPooled = 2 << 10

// pooled is bufpool.Pool with a function, which may be nil, that is called when a buffer is returned.
type pooled func()

func (pooled) Get(n int) *[]byte { return bufpool.Pool{}.Get(n) }

func (p pooled) Put(b *[]byte) {
	if p != nil {
		p()
	}
	bufpool.Pool{}.Put(b)
}

// last makes the end of a message a buffer that tells when it is sent.
func last(rest []byte, tell func()) mem.Buffer {
	if tell == nil {
		return mem.SliceBuffer(bytes.Clone(rest))
	}
	buf := ends.Get().(*[]byte)
	*buf = append((*buf)[:0], rest...)
	return mem.NewBuffer(buf, sent(tell))
}

var ends = sync.Pool{New: func() any { b := make([]byte, 0, leastPooled); return &b }}

// sent is a pool of buffers that hears when they are given back.
type sent func()

func (sent) Get(int) *[]byte { return ends.Get().(*[]byte) }

func (s sent) Put(b *[]byte) {
	s()
	ends.Put(b)
}

// own is the message as one slice that nobody else writes: blocks alias it.
func own(data mem.BufferSlice) []byte {
	parts := make([][]byte, len(data))
	for i, b := range data {
		parts[i] = b.ReadOnlyData()
	}
	return bytes.Join(parts, nil) // unlike Materialize, it does not clear the memory first
}

func decodeRead(data mem.BufferSlice, m *runnelv1.ReadRecordsResponse) error {
	m.Reset()
	blocks, rest, err := splitBlocks(own(data))
	if err != nil {
		return err
	}
	if err := proto.Unmarshal(rest, m); err != nil {
		return err
	}
	m.Blocks = blocks
	return nil
}

// decodePush looks for the one field that holds blocks. A message with anything
// beside it goes through the library.
func decodePush(data mem.BufferSlice, m *runnelv1.SubscribeResponse) error {
	m.Reset()
	msg := own(data)
	f, after, err := next(msg)
	if err != nil || !f.is(pushMessage, protowire.BytesType) || len(after) > 0 {
		return proto.Unmarshal(msg, m)
	}
	blocks, rest, err := splitBlocks(f.b)
	if err != nil {
		return err
	}
	push := &runnelv1.SubscribeBlocks{}
	if err := proto.Unmarshal(rest, push); err != nil {
		return err
	}
	push.Blocks = blocks
	m.Response = &runnelv1.SubscribeResponse_Blocks{Blocks: push}
	return nil
}

// splitBlocks takes the elements of field 1 out of msg; rest is all else.
func splitBlocks(msg []byte) (blocks []*runnelv1.Block, rest []byte, err error) {
	var spare []runnelv1.Block // allocated together, because a replay has a block for nearly every record
	for len(msg) > 0 {
		f, after, err := next(msg)
		if err != nil {
			return nil, nil, err
		}
		if !f.is(readBlocks, protowire.BytesType) {
			rest = append(rest, msg[:len(msg)-len(after)]...)
			msg = after
			continue
		}
		if len(spare) == 0 {
			spare = make([]runnelv1.Block, min(len(blocks)+1, 32))
		}
		b := &spare[0]
		spare = spare[1:]
		if err := parseBlock(f.b, b); err != nil {
			return nil, nil, err
		}
		blocks = append(blocks, b)
		msg = after
	}
	return blocks, rest, nil
}

func parseBlock(msg []byte, b *runnelv1.Block) error {
	return each(msg, func(f field) error {
		switch {
		case f.is(blockEncoded, protowire.BytesType):
			b.Encoded = f.b[:len(f.b):len(f.b)]
		case f.is(blockFirst, protowire.VarintType):
			b.First = f.v
		case f.is(blockLast, protowire.VarintType):
			b.Last = f.v
		}
		return nil
	})
}
