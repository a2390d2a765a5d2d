package simnet

import (
	"context"
	"fmt"
	"io"
	"sync"

	"github.com/hashicorp/raft"
)

// Node is one life of a node: from its start to its death.
type Node struct {
	// Spool takes a snapshot that another node sends and returns what Raft gets
	// in its place. Nil gives Raft the snapshot itself. It is set before the
	// first group is opened.
	Spool func(ctx context.Context, group uint32, data io.Reader) (io.ReadCloser, error)
	// Offer tells what the sender of a snapshot may leave out. It may be nil, and is
	// set like Spool.
	Offer func(group uint32) []byte

	net  *Net
	id   string
	ctx  context.Context // ends with the node
	kill context.CancelFunc

	mu     sync.Mutex
	groups map[uint32]*endpoint
}

// Node begins a life of a node and ends the one before: nothing that is left of
// that can send or receive any more. What it has sent is still on its way.
func (n *Net) Node(id string) *Node {
	ctx, kill := context.WithCancel(context.Background())
	v := &Node{net: n, id: id, ctx: ctx, kill: kill, groups: map[uint32]*endpoint{}}
	n.mu.Lock()
	old := n.nodes[id]
	n.nodes[id] = v
	n.mu.Unlock()
	if old != nil {
		old.kill()
	}
	return v
}

// Close ends the node's life.
func (v *Node) Close() error {
	v.kill()
	return nil
}

// Group implements raftlog.Transport. A group that was closed may be opened
// again.
func (v *Node) Group(id uint32) (raft.Transport, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.ctx.Err() != nil {
		return nil, ErrClosed
	}
	if v.groups[id] != nil {
		return nil, fmt.Errorf("simnet: group %d is open", id)
	}
	ctx, stop := context.WithCancel(v.ctx)
	e := &endpoint{node: v, group: id, ctx: ctx, stop: stop, inbox: make(chan raft.RPC)}
	v.groups[id] = e
	return e, nil
}

// open is the endpoint of a group, nil if it is closed.
func (v *Node) open(group uint32) *endpoint {
	if v == nil || v.ctx.Err() != nil {
		return nil
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.groups[group]
}

func (v *Node) forget(e *endpoint) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.groups[e.group] == e {
		delete(v.groups, e.group)
	}
}

// Call carries a request to another node, has it handled there and carries the
// answer back, under the faults of the network. The handler gets a context that
// ends with the node that runs it. It runs at most once, and may run though Call
// fails. Requests arrive in order, but are handled at the same time.
func (v *Node) Call(ctx context.Context, to string, handle func(ctx context.Context) error) error {
	if v.ctx.Err() != nil {
		return ErrClosed
	}
	done := make(chan error, 1)
	fail := func(err error) { done <- err }
	v.net.send(laneID{from: v.id, to: to, kind: requests}, func() {
		target := v.net.node(to)
		if target == nil || target.ctx.Err() != nil {
			fail(ErrRefused)
			return
		}
		go func() {
			err := handle(target.ctx)
			if target.ctx.Err() == nil { // else the answer dies with the node
				v.net.send(laneID{from: to, to: v.id, kind: replies}, func() { done <- err }, fail)
			}
		}()
	}, fail)
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	case <-v.ctx.Done():
		return ErrClosed
	}
}
