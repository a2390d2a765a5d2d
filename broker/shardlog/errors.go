package shardlog

import (
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/stream"
)

// ClosedError answers an append to a shard that has been resharded. The caller
// waits for the metadata index and routes its records anew. Nothing was stored.
type ClosedError struct {
	Shard     stream.ShardID
	MetaIndex uint64
}

func (e *ClosedError) Error() string {
	return fmt.Sprintf("shard %s is closed; its children are known at metadata index %d", e.Shard.Name(), e.MetaIndex)
}

// Unwrap makes the error a retryable one of the catalogue.
func (e *ClosedError) Unwrap() error {
	return stream.Errorf(stream.CodeUnavailable, "%s", e.Error())
}

func errUnknownShard(id stream.ShardID) error {
	return stream.Errorf(stream.CodeNotFound, "shard %s of stream incarnation %d is not in this group", id.Name(), id.Stream)
}

// ErrNotOpen is the cause when a shard takes no records yet: it will soon.
var ErrNotOpen = errors.New("prepared, not open")

// ErrMoved is the cause when records reach a group that their shard has left.
var ErrMoved = errors.New("it has left this group")

// Moving returns the retryable error for a call that has reached a group which the shard has left. It
// has no cause, so that it can be part of a response to another node.
func Moving(id stream.ShardID) *stream.Error {
	return stream.Errorf(stream.CodeUnavailable, "shard %s is moving to another group", id.Name())
}

// ErrNotSealed is the cause when records come plain, or sealed with too old a data key:
// whoever sent them has not heard of the one in use.
var ErrNotSealed = errors.New("not encrypted with the current data key")

// errNotTaken tells why a shard takes no records that are sealed with a data key, or
// with 0 not, nil if it does.
func errNotTaken(s *ShardLife, keyNumber uint32) error {
	if s.Keep.Hides() {
		return errUnknownShard(s.ID)
	}
	switch s.Phase {
	case Open:
		if !s.Sealing.Takes(keyNumber) {
			return stream.Wrap(stream.CodeUnavailable, ErrNotSealed, "the encryption of shard "+s.ID.Name()+" has changed")
		}
		return nil
	case Prepared:
		return stream.Wrap(stream.CodeUnavailable, ErrNotOpen, "shard "+s.ID.Name()+" is not open yet")
	case Moved:
		if planted.On(planted.MoveNoFence) {
			return nil
		}
		return stream.Wrap(stream.CodeUnavailable, ErrMoved, "shard "+s.ID.Name()+" is moving")
	case Closed:
		return &ClosedError{Shard: s.ID, MetaIndex: s.MetaIndex}
	}
	return errUnknownShard(s.ID)
}
