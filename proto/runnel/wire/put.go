package wire

import (
	"encoding/binary"
	"unicode/utf8"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/runnel-io/runnel/internal/lib/bufpool"
	"github.com/runnel-io/runnel/stream"
)

// Field numbers of PutStreamRequest, PutEntry and HashKey in record.proto.
const (
	putID, putStream, putRecords    = 1, 2, 3
	putAnnounced, putOnce, putTrace = 4, 5, 6
	putCompressed, putReportCodec   = 7, 8
	putCalls                        = 9
	entryKey, entryHash, entryData  = 1, 2, 3
	hashHi, hashLo                  = 1, 2
	hashSize                        = 18 // both fields, tags included
	maxVarint                       = 10
	putHeadSize                     = 2*(1+maxVarint) + 2*stream.MaxNameBytes
	maxTrace                        = 128 // of a traceparent; one of today has 55 bytes
	putOnceSize                     = 2 + 2 + len(stream.ProducerID{}) + 5*(1+maxVarint)
)

// PutEntry is a PutEntry message. HasHash tells that Hash was given.
type PutEntry struct {
	PartitionKey string
	HasHash      bool
	Hash         stream.HashKey
	Data         []byte
}

func (e *PutEntry) bodySize() int {
	n := 0
	if e.PartitionKey != "" {
		n += sizeBytesField(len(e.PartitionKey))
	}
	if e.HasHash {
		n += sizeBytesField(hashSize)
	}
	if len(e.Data) > 0 {
		n += sizeBytesField(len(e.Data))
	}
	return n
}

// EntrySize is how many bytes AppendEntry appends.
func EntrySize(e *PutEntry) int { return sizeBytesField(e.bodySize()) }

// AppendEntry appends e as one element of PutStreamRequest.records.
func AppendEntry(b []byte, e *PutEntry) []byte {
	b = appendBytesHead(b, putRecords, e.bodySize())
	if e.PartitionKey != "" {
		b = append(appendBytesHead(b, entryKey, len(e.PartitionKey)), e.PartitionKey...)
	}
	if e.HasHash {
		b = appendBytesHead(b, entryHash, hashSize)
		b = protowire.AppendFixed64(append(b, tagByte(hashHi, protowire.Fixed64Type)), e.Hash.Hi)
		b = protowire.AppendFixed64(append(b, tagByte(hashLo, protowire.Fixed64Type)), e.Hash.Lo)
	}
	if len(e.Data) > 0 {
		b = append(appendBytesHead(b, entryData, len(e.Data)), e.Data...)
	}
	return b
}

// PutsRead is the trailer by which the end of a put stream tells how many of its
// messages the server has read: it stores none of those behind them.
const PutsRead = "runnel-puts-read"

// MeantFor is the header by which a client that was told of a node's address names the
// cluster that it means, and the trailer by which a node of another one refuses a stream.
const MeantFor = "runnel-cluster"

// PutMessage is a PutStreamRequest on its way out. Entries is what AppendEntry
// made; it is taken over and given to Pool once it is on the wire.
type PutMessage struct {
	ID      uint64
	Stream  string
	Once    *stream.Once // nil: the records may be stored again
	Trace   string       // the traceparent; "": none
	Entries *[]byte
	Pool    mem.BufferPool

	ReportCodec bool // asks for PutAnswer.Codec
}

func (m *PutMessage) encode() mem.BufferSlice {
	size := putHeadSize
	if m.Once != nil {
		size += putOnceSize
	}
	head := make([]byte, 0, size)
	head = appendVarintField(head, putID, m.ID)
	head = append(appendBytesHead(head, putStream, len(m.Stream)), m.Stream...)
	if m.Once != nil {
		head = appendOnce(head, m.Once)
	}
	if m.Trace != "" {
		head = append(appendBytesHead(head, putTrace, len(m.Trace)), m.Trace...)
	}
	if m.ReportCodec {
		head = appendVarintField(head, putReportCodec, 1)
	}
	return mem.BufferSlice{mem.SliceBuffer(head), mem.NewBuffer(m.Entries, m.Pool)}
}

// LargePut is how long a PutMessage may be without being announced.
const LargePut = 1 << 20

// Len is how long the message is on the wire.
func (m *PutMessage) Len() int {
	n := protowire.SizeTag(putID) + protowire.SizeVarint(m.ID) + sizeBytesField(len(m.Stream)) + len(*m.Entries)
	if m.Once != nil {
		n += sizeBytesField(onceSize(m.Once))
	}
	if m.Trace != "" {
		n += sizeBytesField(len(m.Trace))
	}
	if m.ReportCodec {
		n += protowire.SizeTag(putReportCodec) + 1
	}
	return n
}

// PutAnnouncement tells how long the PutMessage after it is.
type PutAnnouncement struct{ Bytes int }

func (a *PutAnnouncement) encode() mem.BufferSlice {
	return mem.BufferSlice{mem.SliceBuffer(appendVarintField(nil, putAnnounced, uint64(a.Bytes)))}
}

// PutBatch is a received PutStreamRequest. Data of the entries aliases a buffer
// that Free gives back.
type PutBatch struct {
	ID      uint64
	Stream  string
	Entries []PutEntry
	// Announced is how long the next message is; then this one is no batch.
	Announced uint64
	Once      stream.Once // if IsOnce
	IsOnce    bool
	Trace     string // the traceparent; "": none

	// Compressed holds encoded CompressedRecords messages, whose records follow Entries.
	Compressed  [][]byte
	ReportCodec bool
	// Calls names the AWS SDK calls of records that another node forwards; see docs/internals/formats/peer.md.
	Calls [][]byte

	keys []byte
	buf  mem.Buffer
}

// Bytes is how much memory the batch holds.
func (p *PutBatch) Bytes() int {
	if p.buf == nil {
		return 0
	}
	return p.buf.Len()
}

// Free lets the buffer behind the entries be used again. Who is not certain that
// nobody still looks at them does not call it: the garbage collector then takes it.
func (p *PutBatch) Free() {
	if p.buf != nil {
		p.buf.Free()
	}
	p.buf = nil
	clear(p.Entries)
	p.Entries, p.Compressed, p.Calls = p.Entries[:0], nil, nil
}

func (p *PutBatch) decode(data mem.BufferSlice) error {
	p.buf = data.MaterializeToBuffer(bufpool.Pool{})
	p.ID, p.Stream, p.Entries, p.Announced, p.keys = 0, "", p.Entries[:0], 0, p.keys[:0]
	p.Once, p.IsOnce, p.Trace = stream.Once{}, false, ""
	p.Compressed, p.ReportCodec, p.Calls = nil, false, nil
	err := p.parse(p.buf.ReadOnlyData())
	if err != nil {
		p.Free()
	}
	return err
}

func (p *PutBatch) parse(msg []byte) error {
	for len(msg) > 0 {
		if entry, rest := cutBytes(msg, putRecords); entry != nil {
			if err := p.entry(entry); err != nil {
				return err
			}
			msg = rest
			continue
		}
		f, rest, err := next(msg)
		if err != nil {
			return err
		}
		switch {
		case f.is(putID, protowire.VarintType):
			p.ID = f.v
		case f.is(putStream, protowire.BytesType):
			p.Stream = string(f.b)
		case f.is(putAnnounced, protowire.VarintType):
			p.Announced = f.v
		case f.is(putOnce, protowire.BytesType):
			p.IsOnce = true
			if err := parseOnce(f.b, &p.Once); err != nil {
				return err
			}
		case f.is(putTrace, protowire.BytesType) && len(f.b) <= maxTrace:
			p.Trace = string(f.b)
		case f.is(putReportCodec, protowire.VarintType):
			p.ReportCodec = f.v != 0
		case f.is(putCompressed, protowire.BytesType) && len(p.Compressed) <= stream.MaxPutRecords: // one too many rejects the batch
			p.Compressed = append(p.Compressed, f.b)
		case f.is(putCalls, protowire.BytesType) && len(p.Calls) <= stream.MaxPutRecords: // likewise
			p.Calls = append(p.Calls, f.b)
		case f.is(putRecords, protowire.BytesType):
			if err := p.entry(f.b); err != nil {
				return err
			}
		}
		msg = rest
	}
	if !utf8.ValidString(p.Stream) || !utf8.ValidString(p.Trace) {
		return errMalformed
	}
	p.nameKeys()
	return nil
}

// entry parses one entry but for its key, which it leaves in p.keys behind its
// length.
func (p *PutBatch) entry(msg []byte) error {
	if len(p.Entries) > stream.MaxPutRecords {
		return nil // one too many is enough to be refused; millions of empty ones would not fit into memory
	}
	p.Entries = append(p.Entries, PutEntry{})
	e := &p.Entries[len(p.Entries)-1]
	key, done := parseCanonicalEntry(msg, e)
	for !done && len(msg) > 0 {
		f, rest, err := next(msg)
		if err != nil {
			return err
		}
		switch {
		case f.is(entryKey, protowire.BytesType):
			key = f.b
		case f.is(entryHash, protowire.BytesType):
			e.HasHash = true
			if err := parseHash(f.b, &e.Hash); err != nil {
				return err
			}
		case f.is(entryData, protowire.BytesType):
			e.Data = f.b[:len(f.b):len(f.b)]
		}
		msg = rest
	}
	if !utf8.Valid(key) {
		return errMalformed
	}
	p.keys = binary.BigEndian.AppendUint32(p.keys, uint32(len(key)))
	p.keys = append(p.keys, key...)
	return nil
}

// nameKeys gives every entry its key out of one string, instead of one
// allocation a record.
func (p *PutBatch) nameKeys() {
	all := string(p.keys)
	for i := range p.Entries {
		n := int(binary.BigEndian.Uint32(p.keys[len(p.keys)-len(all):]))
		p.Entries[i].PartitionKey = all[4 : 4+n]
		all = all[4+n:]
	}
}

func parseHash(msg []byte, k *stream.HashKey) error {
	return each(msg, func(f field) error {
		switch {
		case f.is(hashHi, protowire.Fixed64Type):
			k.Hi = f.v
		case f.is(hashLo, protowire.Fixed64Type):
			k.Lo = f.v
		}
		return nil
	})
}
