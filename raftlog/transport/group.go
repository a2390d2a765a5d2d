package transport

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// group is the transport of one group: what the library sees.
type group struct {
	t        *Transport
	id       uint32
	consumer chan raft.RPC
	ctx      context.Context // ends with Close
	close    context.CancelFunc
}

var (
	_ raft.Transport   = (*group)(nil)
	_ raft.WithPreVote = (*group)(nil)
	_ raft.WithClose   = (*group)(nil)
)

// Consumer gives the messages of the other nodes.
func (g *group) Consumer() <-chan raft.RPC { return g.consumer }

// LocalAddr is the node's id.
func (g *group) LocalAddr() raft.ServerAddress { return raft.ServerAddress(g.t.cfg.Node) }

// EncodePeer is the address as bytes.
func (g *group) EncodePeer(_ raft.ServerID, addr raft.ServerAddress) []byte { return []byte(addr) }

// DecodePeer is its inverse.
func (g *group) DecodePeer(b []byte) raft.ServerAddress { return raft.ServerAddress(b) }

// SetHeartbeatHandler does nothing: heartbeats come through Consumer like
// everything else, or the term changes under the feet of the main loop.
func (g *group) SetHeartbeatHandler(func(raft.RPC)) {}

// AppendEntriesPipeline is refused: with it a follower can get stuck.
func (g *group) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// AppendEntries sends a heartbeat over the control stream, all else over the
// data stream.
func (g *group) AppendEntries(_ raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	m := encodeAppend(req)
	if len(req.Entries) == 0 && req.PrevLogEntry == 0 && req.LeaderCommitIndex == 0 {
		return g.call(to, control, m, controlPatience, resp)
	}
	return g.call(to, data, m, dataPatience+time.Duration(m.size)*time.Second/dataRate, resp)
}

// RequestVote asks for a vote.
func (g *group) RequestVote(_ raft.ServerID, to raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return g.call(to, control, encodeVote(req), controlPatience, resp)
}

// RequestPreVote asks whether a vote would be given.
func (g *group) RequestPreVote(_ raft.ServerID, to raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return g.call(to, control, encodePreVote(req), controlPatience, resp)
}

// TimeoutNow has the other node hold an election.
func (g *group) TimeoutNow(_ raft.ServerID, to raft.ServerAddress, req *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	return g.call(to, control, encodeTimeoutNow(req), controlPatience, resp)
}

// call sends a question and waits for the answer.
func (g *group) call(to raft.ServerAddress, c class, m message, patience time.Duration, resp any) error {
	if m.size > maxInbound {
		return fmt.Errorf("request to node %s: a message of %d bytes is too large", to, m.size)
	}
	late := time.NewTimer(patience)
	defer late.Stop()
	q := &call{group: g.id, message: m, due: time.Now().Add(patience), answer: make(chan answer, 1)}
	s, err := g.t.link(string(to), c).ask(q)
	if err != nil {
		return fmt.Errorf("request to node %s: %w", to, err)
	}
	var a answer
	select {
	case a = <-q.answer:
	case <-late.C:
		a.err = errTimeout
	case <-g.ctx.Done():
		a.err = errGroupClosed
	}
	if a.err == nil {
		a.err = decodeAnswer(a.payload, resp)
	} else {
		s.drop(q)
	}
	if a.err != nil {
		return fmt.Errorf("request to node %s: %w", to, a.err)
	}
	return nil
}

// hand gives a message to the group, which answers on the channel.
func (g *group) hand(ctx context.Context, rpc raft.RPC, late <-chan time.Time) (<-chan raft.RPCResponse, error) {
	answer := make(chan raft.RPCResponse, 1)
	rpc.RespChan = answer
	select {
	case g.consumer <- rpc:
		return answer, nil
	case <-g.ctx.Done():
		return nil, errGroupClosed
	case <-late:
		return nil, errTimeout
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Close ends the group's calls; its messages are refused from now on.
func (g *group) Close() error {
	g.t.forget(g)
	g.close()
	return nil
}
