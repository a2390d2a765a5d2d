package fetch

import (
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// readable finds a shard by name for a reader.
func (svc *Service) readable(ctx context.Context, name, shard string) (shardgroup.ShardRef, error) {
	index, err := stream.ParseShardName(shard)
	if err != nil {
		return shardgroup.ShardRef{}, svc.account.NoShard(shard, name)
	}
	s, err := svc.groups.StreamNamed(ctx, name)
	if stream.CodeOf(err) == stream.CodeUnavailable {
		return shardgroup.ShardRef{}, err
	}
	if err != nil {
		return shardgroup.ShardRef{}, svc.account.ShardGone(index, name)
	}
	r, err := svc.groups.ShardOf(s, index)
	if err == nil || svc.cluster.Standalone() {
		return r, err
	}
	if unsure := svc.cluster.ReadBarrier(ctx); unsure != nil { // the stream or shard may have just been created
		return shardgroup.ShardRef{}, unsure
	}
	var ok bool
	if s, ok = svc.meta.Stream(name); !ok {
		return shardgroup.ShardRef{}, err
	}
	return svc.groups.ShardOf(s, index)
}

// state returns the shard's current state in its group, as readers see it.
func (svc *Service) state(r shardgroup.ShardRef, g *shardgroup.Group) (shardlog.ShardState, error) {
	if !g.Coalescer.Serving() {
		if damaged := g.Raft.Status().Quarantined; damaged != nil {
			return shardlog.ShardState{}, stream.Wrap(stream.CodeCorrupt, damaged, "the shard's group is quarantined")
		}
	}
	st, ok := visibleState(g, r.Shard.ID)
	if !ok || st.Phase == shardlog.Deleting {
		return st, svc.account.ShardGone(r.Shard.ID.Index, r.Stream.Name)
	}
	return st, nil
}

// confirmedState is state for a replica that may not lead. One that lacks a shard of the metadata may have
// missed its creation, so only a leader with a quorum may report that the shard is gone.
func (svc *Service) confirmedState(ctx context.Context, r shardgroup.ShardRef, g *shardgroup.Group) (shardlog.ShardState, error) {
	st, err := svc.state(r, g)
	if stream.CodeOf(err) != stream.CodeNotFound || st.Phase == shardlog.Deleting || svc.cluster.Standalone() {
		return st, err
	}
	if !g.Coalescer.Serving() || cluster.VerifyLeader(ctx, g.Raft) != nil {
		return st, cluster.ErrNoLeader
	}
	return svc.state(r, g)
}

// Iterator implements broker.Broker.Iterator, which documents it.
func (svc *Service) Iterator(ctx context.Context, name, shard string, from stream.From) (token string, err error) {
	r, err := svc.readable(ctx, name, shard)
	if err != nil {
		return "", err
	}
	if from.Kind != stream.Latest {
		if err := svc.groups.Reads.AdmitReader(ctx); err != nil {
			return "", stream.Wrap(stream.CodeUnavailable, err, "stopped waiting for an iterator")
		}
	}
	p, err := svc.locate(ctx, r, locateCall{From: from, Caller: "GetShardIterator", Charge: true})
	if again, err := svc.recreated(ctx, r, err); err != nil {
		return "", err
	} else if again {
		return svc.Iterator(ctx, name, shard, from)
	}
	return svc.iteratorToken(r, p), nil
}

// recreated reports whether a call on r failed with err only because a newer stream has taken the name,
// so that the call must be repeated. Otherwise it returns the call's error.
func (svc *Service) recreated(ctx context.Context, r shardgroup.ShardRef, err error) (bool, error) {
	if err == nil || stream.CodeOf(err) != stream.CodeNotFound {
		return false, err
	}
	if again, unsure := svc.groups.Recreated(ctx, r.Stream); again || unsure != nil {
		return again, unsure
	}
	return false, err
}

// locateCall asks for the position at which a reader begins.
type locateCall struct {
	Shard  stream.ShardID `json:"Shard"`
	From   stream.From    `json:"From"`
	Caller string         `json:"Caller"` // the API operation, for error messages
	Charge bool           `json:"Charge"` // the rate of iterators
}

// locate resolves a starting position on the leader of the shard's group.
func (svc *Service) locate(ctx context.Context, r shardgroup.ShardRef, c locateCall) (p stream.Position, err error) {
	c.Shard = r.Shard.ID
	if c.From.Kind == stream.Latest || c.From.Kind == stream.AtTimestamp { // only the leader knows these
		p, _, err = shardgroup.AtHead(ctx, svc.groups, r, svc.cluster.WithLeader, callLocate, c)
		return p, err
	}
	if svc.cluster.LongLeaderless(r.Shard.Group) {
		return svc.position(ctx, r, nil, c)
	}
	p, group, err := shardgroup.AtHead(ctx, svc.groups, r, svc.cluster.WithLeaderUntilStale, callLocate, c)
	if stream.CodeOf(err) == stream.CodeUnavailable && !svc.cluster.Standalone() && svc.cluster.MayBeStale(group) {
		return svc.position(ctx, r, nil, c)
	}
	return p, err
}

func (svc *Service) handleLocate(ctx context.Context, c locateCall) (stream.Position, error) {
	r, err := svc.groups.ShardByID(ctx, c.Shard)
	if err != nil {
		return 0, err
	}
	g := svc.groups.Get(r.Shard.Group)
	if g == nil || !svc.cluster.Standalone() && !g.Coalescer.Serving() {
		return 0, cluster.ErrNoLeader
	}
	if c.Charge && chargeable(r, g, shardgroup.Head) {
		if err := svc.throttle.ChargeIterator(r, g); err != nil {
			return 0, err
		}
	}
	return svc.position(ctx, r, g, c)
}

func (svc *Service) iteratorToken(r shardgroup.ShardRef, p stream.Position) string {
	return svc.meta.Keyring().SealIterator(stream.Iterator{
		Stream: r.Stream.ID, StreamName: r.Stream.Name, Shard: r.Shard.ID.Index, Position: p, IssuedMs: svc.cluster.NowMs(),
	})
}

// position returns the position of the next record to read. g may be nil, except for LATEST and
// AT_TIMESTAMP.
func (svc *Service) position(ctx context.Context, r shardgroup.ShardRef, g *shardgroup.Group, c locateCall) (stream.Position, error) {
	from := c.From
	if err := checkFrom(from); err != nil {
		return 0, err
	}
	switch from.Kind {
	case stream.AtSequence, stream.AfterSequence:
		if svc.mayBeForeign(r, from.Sequence) {
			return svc.foreignPosition(ctx, r, from)
		}
		seq, err := svc.parseSequence(r, from.Sequence, c.Caller)
		if err != nil {
			return 0, err
		}
		svc.checkReuse(ctx, r, g, seq)
		return ownPosition(seq, from.Kind == stream.AfterSequence), nil
	case stream.AtPosition:
		return max(from.Position, 1), nil
	case stream.Latest:
		return svc.latest(ctx, r, g)
	case stream.AtTimestamp:
		if c.Caller != "" { // readShard drops the earlier records itself
			if err := svc.awaitCopied(ctx, r, g, from.TimestampMs); err != nil {
				return 0, err
			}
		}
		return svc.atTimestamp(ctx, r, g, from.TimestampMs)
	}
	return 1, nil // TRIM_HORIZON: reads skip expired records
}

// checkFrom rejects combinations of fields that the API does not allow.
func checkFrom(f stream.From) error {
	switch f.Kind {
	case stream.AtSequence, stream.AfterSequence:
		if f.Sequence == "" {
			return wrongFrom(f.Kind, "no")
		}
	case stream.TrimHorizon, stream.Latest:
		if f.Sequence != "" {
			return wrongFrom(f.Kind, "also a")
		}
	case stream.AtTimestamp:
		if f.NoTimestamp {
			return stream.Errorf(stream.CodeInvalidArgument, "Must specify timestampInMillis parameter for iterator of type AT_TIMESTAMP. "+
				"Current request has no timestamp parameter.")
		}
	case stream.AtPosition:
	default:
		return wrongFrom(f.Kind, "no")
	}
	return nil
}

func wrongFrom(k stream.FromKind, has string) *stream.Error {
	return stream.Errorf(stream.CodeInvalidArgument,
		"Must either specify (1) AT_SEQUENCE_NUMBER or AFTER_SEQUENCE_NUMBER and StartingSequenceNumber or "+
			"(2) TRIM_HORIZON or LATEST and no StartingSequenceNumber. Request specified %s and %s StartingSequenceNumber.", k, has)
}

// parseSequence parses a client's sequence number and checks that it belongs to the shard.
func (svc *Service) parseSequence(r shardgroup.ShardRef, text, call string) (stream.Sequence, error) {
	of, name := svc.account.Realm().Split(svc.account.Realm().Shown(r.Stream.Name))
	set := r.Stream.Settings()
	seq, err := mirror.ParseOwn(set.NumberPrefix, text)
	if err != nil {
		return seq, stream.Errorf(stream.CodeInvalidArgument,
			"StartingSequenceNumber %s used in %s on shard %s in stream %s under account %s is invalid.",
			text, call, r.Shard.ID.Name(), name, of.Account)
	}
	if seq.Shard != r.Shard.ID.Index {
		return seq, errOtherShard(r, seq)
	}
	if isBare(seq) && (set.Mirror.Copied() || set.NumberPrefix != "") {
		return seq, nil
	}
	// The creation second is greater than that of any shard with this index in
	// an earlier stream of the same name.
	if seq.CreatedSec != r.Shard.CreatedSec {
		return seq, stream.Errorf(stream.CodeInvalidArgument,
			"StartingSequenceNumber %s used in %s on shard %s in stream %s under account %s is invalid because it did not come from this stream.",
			text, call, r.Shard.ID.Name(), name, of.Account)
	}
	return seq, nil
}

func errOtherShard(r shardgroup.ShardRef, seq stream.Sequence) error {
	return stream.Errorf(stream.CodeInvalidArgument,
		"Invalid StartingSequenceNumber. It encodes %s, while it was used in a call to a shard with %s",
		stream.ShardName(seq.Shard), r.Shard.ID.Name())
}

// latest returns the position after every record acknowledged before the call.
func (svc *Service) latest(ctx context.Context, r shardgroup.ShardRef, g *shardgroup.Group) (stream.Position, error) {
	if err := cluster.VerifyLeader(ctx, g.Raft); err != nil {
		return 0, err
	}
	st, err := svc.state(r, g)
	if err == nil {
		_, err = pieceAt(r, g.ID, &st, shardgroup.Head)
	}
	if err != nil {
		return 0, err
	}
	return st.Total().LastPosition + 1, nil
}

func (svc *Service) atTimestamp(ctx context.Context, r shardgroup.ShardRef, g *shardgroup.Group, ms int64) (stream.Position, error) {
	st, err := svc.confirmedState(ctx, r, g)
	if err == nil {
		_, err = pieceAt(r, g.ID, &st, shardgroup.Head)
	}
	if err != nil {
		return 0, err
	}
	if now := max(g.Coalescer.NowMs(), st.History().LastMs()); ms > now { // another group's clock may be ahead
		return 0, shardgroup.FutureTimestamp(ms, now)
	}
	p, err := svc.seekTime(ctx, g, st, max(ms, st.HorizonMs(g.Coalescer.ExpiryMs())))
	if err != nil {
		return 0, svc.readError(r, err)
	}
	return p, nil
}

// readError translates a missing shard to the API's error message.
func (svc *Service) readError(r shardgroup.ShardRef, err error) error {
	if stream.CodeOf(err) == stream.CodeNotFound {
		return svc.account.ShardGone(r.Shard.ID.Index, r.Stream.Name)
	}
	return err
}

// openIterator reads a token and finds its shard.
func (svc *Service) openIterator(ctx context.Context, token string) (shardgroup.ShardRef, stream.Position, error) {
	now := svc.cluster.NowMs()
	it, err := svc.openToken(token, now)
	switch {
	case errors.Is(err, stream.ErrExpiredToken):
		return shardgroup.ShardRef{}, 0, stream.Errorf(stream.CodeExpiredIterator,
			"Iterator expired. The iterator was created at time %s while right now it is %s which is further in the future "+
				"than the tolerated delay of %d milliseconds.", clockText(it.IssuedMs), clockText(now), stream.TokenLifeMs)
	case err != nil:
		return shardgroup.ShardRef{}, 0, stream.Errorf(stream.CodeInvalidArgument, "Invalid ShardIterator.")
	}
	r, err := svc.groups.ShardByID(ctx, stream.ShardID{Stream: it.Stream, Index: it.Shard})
	if stream.CodeOf(err) == stream.CodeUnavailable {
		return shardgroup.ShardRef{}, 0, err
	}
	if err != nil {
		return shardgroup.ShardRef{}, 0, svc.account.ShardGone(it.Shard, it.StreamName)
	}
	return r, it.Position, nil
}

// Unquote removes one pair of double quotes around a token. Shell scripts, including those of the
// AWS CLI tutorial, pass on the CLI's JSON output as it is, and Kinesis accepts that.
func Unquote(token string) string {
	if n := len(token); n >= 2 && token[0] == '"' && token[n-1] == '"' {
		return token[1 : n-1]
	}
	return token
}

func clockText(ms int64) string {
	return time.UnixMilli(ms).UTC().Format("Mon Jan 02 15:04:05 UTC 2006")
}

// Position returns the position that from names in a shard of g, which this node must lead. caller
// is the API operation, for error messages.
func (svc *Service) Position(ctx context.Context, g *shardgroup.Group, id stream.ShardID, from stream.From, caller string) (stream.Position, error) {
	r, err := svc.groups.ShardByID(ctx, id)
	if err != nil {
		return 0, err
	}
	return svc.position(ctx, r, g, locateCall{From: from, Caller: caller})
}
