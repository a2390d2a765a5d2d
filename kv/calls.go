package kv

import (
	"context"
	"errors"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// The calls that a node makes to a group's leader. Names and JSON fields are wire format.
var (
	callCommit  = cluster.Call[commitRequest, commitResponse]{Name: "kv.commit"}
	callLookup  = cluster.Call[lookupRequest, lookupResponse]{Name: "kv.lookup", Idempotent: true}
	callClaim   = cluster.Call[claimRequest, cluster.Empty]{Name: "kv.claim", Idempotent: true}
	callScan    = cluster.Call[scanRequest, Page]{Name: "kv.scan", Idempotent: true}
	callBacklog = cluster.Call[backlogRequest, Backlog]{Name: "kv.backlog", Idempotent: true}
)

type commitRequest struct {
	Group uint32   `json:"group"`
	Txns  [][]byte `json:"txns"` // each from encodeTxn

	admitted bool // this node has counted Txns among its bytes in flight; never set by a peer
}

type commitResponse struct {
	Outcomes []outcome `json:"outcomes"` // one for each transaction
}

type scanRequest struct {
	Group     uint32    `json:"group"`
	Partition Partition `json:"partition"`
	Query     Query     `json:"query"`
}

type backlogRequest struct {
	Group     uint32    `json:"group"`
	Partition Partition `json:"partition"`
	Stream    string    `json:"stream"`
}

var errNotHosted = stream.Errorf(stream.CodeUnavailable, "this node has no replica of the key-value group; nothing was applied")

// atLeader is cluster.AtLeader, whose error for a missing leader speaks of shards.
func atLeader[Req, Resp any](ctx context.Context, s *Store, group uint32, call cluster.Call[Req, Resp], req Req) (Resp, error) {
	if call.Idempotent && planted.On(planted.KVStaleRead) {
		return cluster.AtNode(ctx, s.cluster, "", call, req)
	}
	wait, err := s.beginWait(ctx, group)
	if err != nil {
		return *new(Resp), err
	}
	resp, err := cluster.AtLeader(ctx, s.cluster, group, call, req)
	wait.End(err)
	if e, _ := errors.AsType[*stream.Error](err); e == cluster.ErrNoLeader { //nolint:errorlint // errors.Is would compare only the codes
		err = stream.Errorf(stream.CodeUnavailable, "key-value group %d has no leader right now; nothing was applied", group)
	}
	return resp, err
}

func (s *Store) replica(group uint32) (*replica, error) {
	if hosted := s.cluster.Replica(group); hosted != nil {
		if r, ok := hosted.State.(*replica); ok {
			return r, nil
		}
	}
	return nil, errNotHosted
}

func (s *Store) serveCommit(ctx context.Context, req commitRequest) (commitResponse, error) {
	r, err := s.replica(req.Group)
	if err != nil {
		return commitResponse{}, err
	}
	if !s.cluster.Topology().Complete(req.Group) {
		return commitResponse{}, stream.Errorf(stream.CodeUnavailable, "key-value group %d does not have enough replicas yet; nothing was applied", req.Group)
	}
	if leads, _ := r.group.Raft.Leadership(); !leads { // a lagging follower would reject slots that the group serves
		return commitResponse{}, cluster.ErrNoLeader
	}
	if !req.admitted {
		release, err := s.forwarded.Admit(ctx, totalSize(req.Txns))
		if err != nil {
			return commitResponse{}, err
		}
		defer release()
	}
	outcomes := make([]outcome, len(req.Txns))
	accepted := make([][]byte, 0, len(req.Txns))
	for i, encoded := range req.Txns {
		// A transaction that cannot be decoded would halt every replica, so it must not enter the log.
		p, t, err := decodeTxn(encoded)
		if err == nil {
			err = checkTxn(p, &t)
		}
		if err != nil {
			outcomes[i] = rejected(stream.Errorf(stream.CodeValidation, "%v", err))
		} else if !r.serves(p) {
			outcomes[i] = rejected(errMoved)
		} else if full := r.checkSpace(&t); full != nil {
			outcomes[i] = rejected(full)
		} else {
			accepted = append(accepted, encoded)
		}
	}
	applied, err := r.commit(ctx, accepted)
	if err != nil {
		return commitResponse{}, err
	}
	for i := range outcomes {
		if outcomes[i].Rejected == nil {
			outcomes[i], applied = applied[0], applied[1:]
		}
	}
	return commitResponse{outcomes}, nil
}

// readAt runs a linearizable read on this node's replica, which must lead.
func readAt[T any](ctx context.Context, s *Store, group uint32, read func(*replica, storage.Reader) (T, error)) (result T, err error) {
	r, err := s.replica(group)
	if err != nil {
		return result, err
	}
	err = r.read(ctx, func(from storage.Reader) (err error) {
		result, err = read(r, from)
		return err
	})
	return result, err
}

func (s *Store) serveScan(ctx context.Context, req scanRequest) (Page, error) {
	if err := req.Query.check(); err != nil {
		return Page{}, err
	}
	return readPartition(ctx, s, req.Group, req.Partition, func(_ *replica, from storage.Reader) (Page, error) {
		return readPage(from, req.Group, req.Partition, req.Query)
	})
}

func (s *Store) serveBacklog(ctx context.Context, req backlogRequest) (Backlog, error) {
	id := outboxID{req.Partition, req.Stream}
	return readPartition(ctx, s, req.Group, req.Partition, func(r *replica, from storage.Reader) (Backlog, error) {
		var o rowform.Outbox
		if found, err := rowform.Load(from, id.key(req.Group), &o); err != nil || !found {
			return Backlog{}, err
		}
		return Backlog{Events: o.Events, Bytes: o.Bytes, Problem: r.relay.problem(id)}, nil
	})
}
