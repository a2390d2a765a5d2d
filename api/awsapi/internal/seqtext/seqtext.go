// Package seqtext writes the sequence numbers and shard IDs of a response without an allocation for
// each record.
package seqtext

import (
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/stream"
)

// Writer writes the members of one response. The zero value is ready for use by one goroutine.
type Writer struct {
	Prefix string // of every sequence number

	digits [129]byte
	shards [16]shardName // indexed by the shard's low bits
}

type shardName struct {
	index uint32
	name  string
}

// Sequence writes a member that is a sequence number.
func (w *Writer) Sequence(o shape.Out, member string, s stream.Sequence) {
	o.Text(member, shape.Value{Bytes: s.AppendTo(append(w.digits[:0], w.Prefix...))}.View()) // an encoder does not keep the text
}

// Shard writes a member that is a shard ID.
func (w *Writer) Shard(o shape.Out, member string, index uint32) {
	known := &w.shards[index%uint32(len(w.shards))]
	if known.name == "" || known.index != index {
		*known = shardName{index, stream.ShardName(index)}
	}
	o.Text(member, known.name)
}
