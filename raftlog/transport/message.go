package transport

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"time"

	"github.com/hashicorp/raft"
)

// version is the version of the messages. A node that is asked in one it does not
// know refuses.
const version = 1

// kind says what a message is. The numbers are on the wire.
type kind byte

const (
	kindAppend kind = iota + 1
	kindAppendAnswer
	kindVote
	kindVoteAnswer
	kindPreVote
	kindPreVoteAnswer
	kindTimeoutNow
	kindTimeoutNowAnswer
	kindSnapshot
	kindSnapshotAnswer
	// An answer of any question: why there is no other.
	kindRefusal
)

const (
	// version, kind, checksum
	prefix = 1 + 1 + 4
	// never is a time that is not set.
	never = math.MinInt64
	// maxRefusal bounds the text of a refusal.
	maxRefusal = 1 << 10
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// message is an encoded message: a head, and bodies that are not copied and must
// not change.
type message struct {
	pieces [][]byte
	size   int
}

// writer builds the head of a message.
type writer []byte

func begin(k kind, room int) writer {
	return append(make(writer, 0, prefix+room), version, byte(k), 0, 0, 0, 0)
}

func (w *writer) uint(v uint64) { *w = binary.AppendUvarint(*w, v) }

func (w *writer) bytes(b []byte) {
	w.uint(uint64(len(b)))
	*w = append(*w, b...)
}

func (w *writer) bool(b bool) {
	v := byte(0)
	if b {
		v = 1
	}
	*w = append(*w, v)
}

func (w *writer) time(t time.Time) {
	ns := int64(never)
	if !t.IsZero() {
		ns = t.UnixNano()
	}
	*w = binary.LittleEndian.AppendUint64(*w, uint64(ns))
}

func (w *writer) header(h raft.RPCHeader) {
	w.uint(uint64(h.ProtocolVersion))
	w.bytes(h.ID)
	w.bytes(h.Addr)
}

// seal ends the message; bodies follow what was written.
func (w writer) seal(bodies ...[]byte) message {
	m := message{pieces: append(make([][]byte, 0, 1+len(bodies)), w), size: len(w)}
	sum := crc32.Checksum(w[prefix:], castagnoli)
	for _, b := range bodies {
		if len(b) > 0 {
			m.pieces = append(m.pieces, b)
			m.size += len(b)
			sum = crc32.Update(sum, castagnoli, b)
		}
	}
	binary.LittleEndian.PutUint32(w[2:], sum)
	return m
}

// bytes is the message in one piece.
func (m message) bytes() []byte {
	if len(m.pieces) == 1 {
		return m.pieces[0]
	}
	b := make([]byte, 0, m.size)
	for _, p := range m.pieces {
		b = append(b, p...)
	}
	return b
}

func encodeAppend(r *raft.AppendEntriesRequest) message {
	w := begin(kindAppend, 128+len(r.Entries)*32)
	w.header(r.RPCHeader)
	w.uint(r.Term)
	w.bytes(r.Leader) //nolint:staticcheck // the library still sends and reads it
	w.uint(r.PrevLogEntry)
	w.uint(r.PrevLogTerm)
	w.uint(r.LeaderCommitIndex)
	w.uint(uint64(len(r.Entries)))
	bodies := make([][]byte, 0, 2*len(r.Entries))
	for _, e := range r.Entries {
		w.uint(e.Index)
		w.uint(e.Term)
		w = append(w, byte(e.Type))
		w.time(e.AppendedAt)
		w.uint(uint64(len(e.Data)))
		w.uint(uint64(len(e.Extensions)))
		bodies = append(bodies, e.Data, e.Extensions)
	}
	return w.seal(bodies...)
}

func encodeAppendAnswer(r *raft.AppendEntriesResponse) message {
	w := begin(kindAppendAnswer, 64)
	w.header(r.RPCHeader)
	w.uint(r.Term)
	w.uint(r.LastLog)
	w.bool(r.Success)
	w.bool(r.NoRetryBackoff)
	return w.seal()
}

func encodeVote(r *raft.RequestVoteRequest) message {
	w := begin(kindVote, 96)
	w.header(r.RPCHeader)
	w.uint(r.Term)
	w.bytes(r.Candidate) //nolint:staticcheck // the library still sends and reads it
	w.uint(r.LastLogIndex)
	w.uint(r.LastLogTerm)
	w.bool(r.LeadershipTransfer)
	return w.seal()
}

func encodeVoteAnswer(r *raft.RequestVoteResponse) message {
	w := begin(kindVoteAnswer, 64+len(r.Peers))
	w.header(r.RPCHeader)
	w.uint(r.Term)
	w.bytes(r.Peers)
	w.bool(r.Granted)
	return w.seal()
}

func encodePreVote(r *raft.RequestPreVoteRequest) message {
	w := begin(kindPreVote, 64)
	w.header(r.RPCHeader)
	w.uint(r.Term)
	w.uint(r.LastLogIndex)
	w.uint(r.LastLogTerm)
	return w.seal()
}

func encodePreVoteAnswer(r *raft.RequestPreVoteResponse) message {
	w := begin(kindPreVoteAnswer, 64)
	w.header(r.RPCHeader)
	w.uint(r.Term)
	w.bool(r.Granted)
	return w.seal()
}

func encodeTimeoutNow(r *raft.TimeoutNowRequest) message {
	w := begin(kindTimeoutNow, 64)
	w.header(r.RPCHeader)
	return w.seal()
}

func encodeTimeoutNowAnswer(r *raft.TimeoutNowResponse) message {
	w := begin(kindTimeoutNowAnswer, 64)
	w.header(r.RPCHeader)
	return w.seal()
}

func encodeSnapshot(r *raft.InstallSnapshotRequest) message {
	w := begin(kindSnapshot, 128+len(r.Configuration)+len(r.Peers))
	w.header(r.RPCHeader)
	w.uint(uint64(r.SnapshotVersion))
	w.uint(r.Term)
	w.bytes(r.Leader)
	w.uint(r.LastLogIndex)
	w.uint(r.LastLogTerm)
	w.bytes(r.Peers)
	w.bytes(r.Configuration)
	w.uint(r.ConfigurationIndex)
	w.uint(uint64(r.Size))
	return w.seal()
}

func encodeSnapshotAnswer(r *raft.InstallSnapshotResponse) message {
	w := begin(kindSnapshotAnswer, 64)
	w.header(r.RPCHeader)
	w.uint(r.Term)
	w.bool(r.Success)
	return w.seal()
}

// refuse is the answer that says why there is no other.
func refuse(reason string) message {
	if len(reason) > maxRefusal {
		reason = reason[:maxRefusal]
	}
	w := begin(kindRefusal, len(reason))
	w = append(w, reason...)
	return w.seal()
}
