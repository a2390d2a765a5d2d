package shardgroup

import (
	"context"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/stream"
)

// doCall is a command for a data group.
type doCall struct {
	Group   uint32 `json:"Group"`
	Command []byte `json:"Command"`
	// Expiry marks a deletion of expired shards, which the leader runs only if its clock is confirmed.
	Expiry bool `json:"Expiry"`
}

// doAnswer is the wire form of shardlog.Answer.
type doAnswer struct {
	States  []shardlog.ShardState `json:"States"`
	Failed  []doFailure           `json:"Failed"`
	Trimmed int                   `json:"Trimmed"`
	Refused int                   `json:"Refused"`
	More    bool                  `json:"More"`

	Group       shardlog.GroupRecord        `json:"Group"`
	Refusal     *stream.Error               `json:"Refusal"`
	Checkpoints []shardlog.CheckpointAnswer `json:"Checkpoints"`
}

type doFailure struct {
	Shard int         `json:"Shard"` // place in States
	Code  stream.Code `json:"Code"`
	Text  string      `json:"Text"`
}

// Do proposes a command on the leader of a data group.
func (svc *Service) Do(ctx context.Context, group uint32, c shardlog.Command, expiry bool) (shardlog.Answer, error) {
	call := doCall{Group: group, Command: shardlog.Encode(nil, shardlog.Stamp{}, c), Expiry: expiry}
	a, err := cluster.AtLeader(ctx, svc.cluster, group, callDo, call)
	if err != nil {
		return shardlog.Answer{}, err
	}
	return a.decode(), nil
}

func (svc *Service) handleDo(ctx context.Context, c doCall) (doAnswer, error) {
	_, command, err := shardlog.Decode(c.Command)
	if err != nil {
		return doAnswer{}, stream.Wrap(stream.CodeInvalidArgument, err, "decode the command")
	}
	if _, isAppend := command.(shardlog.Append); isAppend {
		return doAnswer{}, stream.Errorf(stream.CodeInvalidArgument, "records cannot be forwarded as a command")
	}
	g := svc.Get(c.Group)
	if g == nil {
		return doAnswer{}, cluster.ErrNoLeader
	}
	if c.Expiry && !g.MayExpire() {
		return doAnswer{}, ErrClockUnconfirmed
	}
	if _, prepares := command.(shardlog.Prepare); prepares {
		if err := svc.raiseToFloor(ctx, g); err != nil {
			return doAnswer{}, err
		}
	}
	a, err := g.Coalescer.Do(ctx, command)
	if err != nil {
		return doAnswer{}, err
	}
	switch command.(type) {
	case shardlog.DeleteShards, shardlog.KeepShards:
		g.Trimmer.Wake()
	}
	return encodeAnswer(a), nil
}

var ErrClockUnconfirmed = stream.Errorf(stream.CodeOverloaded, "the group's leader has not confirmed its clock yet")

func encodeAnswer(a shardlog.Answer) doAnswer {
	d := doAnswer{
		Trimmed: a.Trimmed, Refused: a.Refused, More: a.More,
		Group: a.Group, Refusal: a.Refusal, Checkpoints: a.Checkpoints,
	}
	for i, s := range a.Shards {
		d.States = append(d.States, s.State)
		if s.Err != nil {
			d.Failed = append(d.Failed, doFailure{i, stream.CodeOf(s.Err), s.Err.Error()})
		}
	}
	return d
}

func (d doAnswer) decode() shardlog.Answer {
	a := shardlog.Answer{
		Trimmed: d.Trimmed, Refused: d.Refused, More: d.More,
		Group: d.Group, Refusal: d.Refusal, Checkpoints: d.Checkpoints,
	}
	for _, s := range d.States {
		a.Shards = append(a.Shards, shardlog.ShardAnswer{State: s})
	}
	for _, f := range d.Failed {
		if f.Shard >= 0 && f.Shard < len(a.Shards) {
			a.Shards[f.Shard].Err = stream.Errorf(f.Code, "%s", f.Text)
		}
	}
	return a
}

// ShardsPerEntry bounds the work of one control entry.
const ShardsPerEntry = 2000
