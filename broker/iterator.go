package broker

import (
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/stream"
)

// reader is a shard that somebody reads, as it stands.
type reader struct {
	stream *metadata.Stream
	shard  *metadata.Shard
}

// readable finds a shard by name for a reader.
func (b *Broker) readable(ctx context.Context, name, shard string) (reader, error) {
	index, err := stream.ParseShardName(shard)
	if err != nil {
		return reader{}, b.account.NoShard(shard, name)
	}
	s, err := b.streamNamed(ctx, name)
	if stream.CodeOf(err) == stream.CodeUnavailable {
		return reader{}, err
	}
	if err != nil {
		return reader{}, b.account.ShardGone(index, name)
	}
	r, err := b.reader(s, index)
	if err == nil || b.alone() {
		return r, err
	}
	if unsure := b.freshen(ctx); unsure != nil { // stream and shard may have been made a moment ago
		return reader{}, unsure
	}
	var ok bool
	if s, ok = b.meta.StreamByID(s.ID); !ok {
		return reader{}, err
	}
	return b.reader(s, index)
}

func (b *Broker) reader(s *metadata.Stream, index uint32) (reader, error) {
	sh, ok := s.Shard(index)
	if !ok || s.Status == metadata.Creating || sh.Phase == metadata.Planned || sh.Phase == metadata.Closed && sh.ClosedMs < s.HorizonMs(b.nowMs()) {
		return reader{}, b.account.ShardGone(index, s.Name)
	}
	return reader{stream: s, shard: sh}, nil
}

// state is the shard as its group has it now.
func (b *Broker) state(r reader, g *dataGroup) (shardlog.ShardState, error) {
	if !g.coalescer.Serving() {
		if damaged := g.raft.Status().Quarantined; damaged != nil {
			return shardlog.ShardState{}, stream.Wrap(stream.CodeCorrupt, damaged, "the shard's group is quarantined")
		}
	}
	st, ok := g.machine.Shard(r.shard.ID)
	if !ok || st.Phase == shardlog.Deleting {
		return st, b.account.ShardGone(r.shard.ID.Index, r.stream.Name)
	}
	return st, nil
}

// Iterator makes a token for a place in a shard, good for five minutes and as
// often as one likes. LATEST is fixed at the moment of the call.
func (b *Broker) Iterator(ctx context.Context, name, shard string, from From) (token string, err error) {
	r, err := b.readable(ctx, name, shard)
	if err != nil {
		return "", err
	}
	p, err := b.locate(ctx, r, locateCall{From: from, Caller: "GetShardIterator", Charge: true})
	if err != nil {
		return "", err
	}
	return b.seal(r, p), nil
}

// locateCall asks for the position at which a reader begins.
type locateCall struct {
	Shard  stream.ShardID
	From   From
	Caller string // the operation of the API, for texts
	Charge bool   // the rate of iterators
}

// locate has the leader of the shard's group find a place.
func (b *Broker) locate(ctx context.Context, r reader, c locateCall) (p stream.Position, err error) {
	c.Shard = r.shard.ID
	byPosition := c.From.Kind != Latest && c.From.Kind != AtTimestamp
	if byPosition && b.longLeaderless(r.shard.Group) {
		return b.position(ctx, r, nil, c)
	}
	err = b.atLeader(ctx, r.shard.Group, func(ctx context.Context, node string) (err error) {
		if node == "" {
			p, err = b.Local().locateHere(ctx, c)
		} else {
			p, err = callPeer[stream.Position](ctx, b, node, callLocate, c)
		}
		return err
	})
	if stream.CodeOf(err) == stream.CodeUnavailable && !b.alone() && byPosition && b.mayBeStale(r.shard.Group) {
		return b.position(ctx, r, nil, c)
	}
	return p, err
}

func (b Local) locateHere(ctx context.Context, c locateCall) (stream.Position, error) {
	r, err := b.readerOf(ctx, c.Shard)
	if err != nil {
		return 0, err
	}
	g := b.group(r.shard.Group)
	if g == nil || !b.alone() && !g.coalescer.Serving() {
		return 0, errNoLeader
	}
	if c.Charge {
		if err := b.chargeIterator(r, g); err != nil {
			return 0, err
		}
	}
	return b.position(ctx, r, g, c)
}

func (b *Broker) seal(r reader, p stream.Position) string {
	return b.meta.Keyring().SealIterator(stream.Iterator{
		Stream: r.stream.ID, StreamName: r.stream.Name, Shard: r.shard.ID.Index, Position: p, IssuedMs: b.nowMs(),
	})
}

// position is that of the next record to read. g is needed for LATEST and
// AT_TIMESTAMP only.
func (b *Broker) position(ctx context.Context, r reader, g *dataGroup, c locateCall) (stream.Position, error) {
	from := c.From
	if err := from.check(); err != nil {
		return 0, err
	}
	switch from.Kind {
	case AtSequence, AfterSequence:
		seq, err := b.parseSequence(r, from.Sequence, c.Caller)
		if err != nil {
			return 0, err
		}
		if from.Kind == AfterSequence || seq == seq.Gap() {
			return seq.Position + 1, nil
		}
		return max(seq.Position, 1), nil
	case AtPosition:
		return max(from.Position, 1), nil
	case Latest:
		return b.latest(ctx, r, g)
	case AtTimestamp:
		return b.atTimestamp(r, g, from.TimestampMs)
	}
	return 1, nil // TRIM_HORIZON: what has expired is skipped when it is read
}

// check refuses a combination of fields that the API does not know.
func (f From) check() error {
	switch f.Kind {
	case AtSequence, AfterSequence:
		if f.Sequence == "" {
			return wrongFrom(f.Kind, "no")
		}
	case TrimHorizon, Latest:
		if f.Sequence != "" {
			return wrongFrom(f.Kind, "also a")
		}
	case AtTimestamp:
		if f.NoTimestamp {
			return stream.Errorf(stream.CodeInvalidArgument, "Must specify timestampInMillis parameter for iterator of type AT_TIMESTAMP. "+
				"Current request has no timestamp parameter.")
		}
	case AtPosition:
	default:
		return wrongFrom(f.Kind, "no")
	}
	return nil
}

func wrongFrom(k FromKind, has string) *stream.Error {
	return stream.Errorf(stream.CodeInvalidArgument,
		"Must either specify (1) AT_SEQUENCE_NUMBER or AFTER_SEQUENCE_NUMBER and StartingSequenceNumber or "+
			"(2) TRIM_HORIZON or LATEST and no StartingSequenceNumber. Request specified %s and %s StartingSequenceNumber.", k, has)
}

// parseSequence holds a client's number against the shard it is used on.
func (b *Broker) parseSequence(r reader, text, call string) (stream.Sequence, error) {
	of, name := b.account.Realm().Split(b.account.Realm().Shown(r.stream.Name))
	seq, err := stream.ParseSequence(text)
	if err != nil {
		return seq, stream.Errorf(stream.CodeInvalidArgument,
			"StartingSequenceNumber %s used in %s on shard %s in stream %s under account %s is invalid.",
			text, call, r.shard.ID.Name(), name, of.Account)
	}
	if seq.Shard != r.shard.ID.Index {
		return seq, stream.Errorf(stream.CodeInvalidArgument,
			"Invalid StartingSequenceNumber. It encodes %s, while it was used in a call to a shard with %s",
			stream.ShardName(seq.Shard), r.shard.ID.Name())
	}
	// The creation second is greater than that of any shard with this index in
	// an earlier stream of the same name.
	if seq.CreatedSec != r.shard.CreatedSec {
		return seq, stream.Errorf(stream.CodeInvalidArgument,
			"StartingSequenceNumber %s used in %s on shard %s in stream %s under account %s is invalid because it did not come from this stream.",
			text, call, r.shard.ID.Name(), name, of.Account)
	}
	return seq, nil
}

// latest is the position after everything that was acknowledged before the call.
func (b *Broker) latest(ctx context.Context, r reader, g *dataGroup) (stream.Position, error) {
	if err := verify(ctx, g.raft); err != nil {
		return 0, err
	}
	st, err := b.state(r, g)
	if err != nil {
		return 0, err
	}
	return st.LastPosition + 1, nil
}

func (b *Broker) atTimestamp(r reader, g *dataGroup, ms int64) (stream.Position, error) {
	now := g.coalescer.NowMs()
	if ms > now {
		return 0, futureTimestamp(ms, now)
	}
	st, err := b.state(r, g)
	if err != nil {
		return 0, err
	}
	p, err := g.machine.SeekTime(r.shard.ID, max(ms, st.HorizonMs(g.coalescer.ExpiryMs())))
	if err != nil {
		return 0, b.readError(r, err)
	}
	return p, nil
}

// readError says to a reader that its shard has gone in the words of the API.
func (b *Broker) readError(r reader, err error) error {
	if stream.CodeOf(err) == stream.CodeNotFound {
		return b.account.ShardGone(r.shard.ID.Index, r.stream.Name)
	}
	return err
}

// openIterator reads a token and finds its shard.
func (b *Broker) openIterator(ctx context.Context, token string) (reader, stream.Position, error) {
	now := b.nowMs()
	it, err := b.meta.Keyring().OpenIterator(unquoted(token), now)
	switch {
	case errors.Is(err, stream.ErrExpiredToken):
		return reader{}, 0, stream.Errorf(stream.CodeExpiredIterator,
			"Iterator expired. The iterator was created at time %s while right now it is %s which is further in the future "+
				"than the tolerated delay of %d milliseconds.", clockText(it.IssuedMs), clockText(now), stream.TokenLifeMs)
	case err != nil:
		return reader{}, 0, stream.Errorf(stream.CodeInvalidArgument, "Invalid ShardIterator.")
	}
	r, err := b.readerOf(ctx, stream.ShardID{Stream: it.Stream, Index: it.Shard})
	if stream.CodeOf(err) == stream.CodeUnavailable {
		return reader{}, 0, err
	}
	if err != nil {
		return reader{}, 0, b.account.ShardGone(it.Shard, it.StreamName)
	}
	return r, it.Position, nil
}

// unquoted removes one pair of double quotes around a token. Shell scripts, including those of the
// AWS CLI tutorial, pass on the CLI's JSON output as it is, and Kinesis accepts that.
func unquoted(token string) string {
	if n := len(token); n >= 2 && token[0] == '"' && token[n-1] == '"' {
		return token[1 : n-1]
	}
	return token
}

func clockText(ms int64) string {
	return time.UnixMilli(ms).UTC().Format("Mon Jan 02 15:04:05 UTC 2006")
}
