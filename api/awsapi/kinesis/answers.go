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

// reserveAnswer waits for memory for a GetRecords response, and returns the pool that it came from. A
// reader near the tail does not queue behind replays.
func (s service) reserveAnswer(ctx context.Context, token string) (pool *answers, bytes int, err error) {
	record := s.broker.LeastRead(token)
	if b, ok := s.broker.(tailFinder); ok && s.answers.full(record) && b.NearTail(ctx, token) {
		bytes, err = s.tailAnswers.least(ctx, record, answerPatience)
		return s.tailAnswers, bytes, err
	}
	bytes, err = s.answers.room(ctx, record)
	return s.answers, bytes, err
}

// full reports whether even the least answer would have to wait.
func (a *answers) full(record int) bool {
	bytes := max(leastAnswer, record)
	if !a.free.TryAcquire(int64(bytes)) {
		return true
	}
	a.leave(bytes)
	return false
}

// room waits until there is memory for an answer and tells how much; leave gives it
// back. record is how large one record may be.
func (a *answers) room(ctx context.Context, record int) (bytes int, err error) {
	if a.free.TryAcquire(stream.MaxReadBytes) {
		return stream.MaxReadBytes, nil
	}
	return a.least(ctx, record, answerPatience)
}

// least is room for the least answer, which has one record at least.
func (a *answers) least(ctx context.Context, record int, patience time.Duration) (bytes int, err error) {
	bytes = max(leastAnswer, record)
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if a.free.Acquire(ctx, int64(bytes)) != nil {
		return 0, errBusy
	}
	return bytes, nil
}

// keep gives back what an answer of so many bytes does not need.
func (a *answers) keep(room, bytes int) (left int) {
	left = min(room, bytes)
	a.leave(room - left)
	return left
}

func (a *answers) leave(bytes int) { a.free.Release(int64(bytes)) }
