package kinesis

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/stream"
)

const (
	// leastAnswer is what a read gets while there is no room for a whole answer, unless one
	// record may take more.
	leastAnswer = 1 << 20
	// answerPatience is how long a read waits before it is told to come back.
	answerPatience = 5 * time.Second
)

// answers bounds the memory of reads: an answer may be shorter than was asked for,
// and the next read goes on behind it.
type answers struct{ free *memory.Share }

var errBusy = stream.Errorf(stream.CodeOverloaded, "too many records are being read at once; retry later")

// tailFinder is implemented by brokers that can distinguish a reader near the tail from a replay.
type tailFinder interface {
	NearTail(ctx context.Context, token string) bool
}

// peerFinder is implemented by brokers that forward reads.
type peerFinder interface {
	ReadPeer(ctx context.Context, token string) string
}

// pollGatherer is implemented by brokers that forward reads together.
type pollGatherer interface {
	GatherPoll(ctx context.Context, token string)
}

// reservation is the memory reserved for one response, and the pool to which it must be returned.
type reservation struct {
	pool       *answers
	bytes      int
	forwarding memory.Forwarding // the caller must call Done when the read returns
}

// reserveAnswer waits for memory for a GetRecords response. A reader near the tail does not queue behind
// replays, and reads forwarded to one peer do not queue behind reads forwarded to another.
func (s service) reserveAnswer(ctx context.Context, token string) (reservation, error) {
	peer := ""
	if b, ok := s.broker.(peerFinder); ok {
		peer = b.ReadPeer(ctx, token)
	}
	if b, ok := s.broker.(pollGatherer); ok && peer != "" {
		b.GatherPoll(ctx, token)
	}
	if r, ok := s.answers.tryReserveMax(peer); ok {
		return r, nil
	}
	record := s.broker.LeastRead(token)
	if b, ok := s.broker.(tailFinder); ok && s.answers.full(peer, record) && b.NearTail(ctx, token) {
		return s.tailAnswers.least(ctx, peer, record, answerPatience)
	}
	return s.answers.least(ctx, peer, record, answerPatience)
}

// full reports whether even the least answer would have to wait.
func (a *answers) full(peer string, record int) bool {
	bytes := max(leastAnswer, record)
	if a.free.ForwardWaits(peer, int64(bytes)) || !a.free.TryAcquire(int64(bytes)) {
		return true
	}
	a.leave(bytes)
	return false
}

// tryReserveMax reserves memory for a response of the maximum size, if it can do so without waiting.
func (a *answers) tryReserveMax(peer string) (r reservation, ok bool) {
	forwarding, ok := a.free.TryForward(peer, stream.MaxReadBytes)
	if !ok || !a.free.TryAcquire(stream.MaxReadBytes) {
		forwarding.Done()
		return reservation{}, false
	}
	return reservation{a, stream.MaxReadBytes, forwarding}, true
}

// least reserves memory for a response of the minimum size, and waits at most timeout for it. A response must
// be able to hold one record, so the reservation is at least maxRecordBytes.
func (a *answers) least(ctx context.Context, peer string, maxRecordBytes int, timeout time.Duration) (reservation, error) {
	bytes := max(leastAnswer, maxRecordBytes)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	forwarding, err := a.free.Forward(ctx, peer, int64(bytes))
	if err != nil {
		return reservation{}, errPeerBusy(peer)
	}
	if a.free.Acquire(ctx, int64(bytes)) != nil {
		forwarding.Done()
		return reservation{}, errBusy
	}
	return reservation{a, bytes, forwarding}, nil
}

func errPeerBusy(peer string) error {
	if peer == memory.NoLeader {
		return stream.Errorf(stream.CodeOverloaded, "too many reads are waiting for shards that have no leader; retry later")
	}
	return stream.Errorf(stream.CodeOverloaded, "too many reads are waiting for the shard's leader, node %s; retry later", peer)
}

// keep gives back what an answer of so many bytes does not need.
func (a *answers) keep(room, bytes int) (left int) {
	left = min(room, bytes)
	a.leave(room - left)
	return left
}

func (a *answers) leave(bytes int) { a.free.Release(int64(bytes)) }
