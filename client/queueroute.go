package client

import (
	"context"
	"errors"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
)

// avoidQueueNode is how long a queue's calls go through other nodes after its own has failed one.
const avoidQueueNode = 5 * time.Second

// queueRoutes remembers which node serves each queue. A wrong route costs only a hop, because every
// node forwards. It is safe for concurrent use.
type queueRoutes struct {
	mu     sync.Mutex
	nodes  map[string]*endpoint  // by ID
	routes map[string]queueRoute // by the name in requests
}

type queueRoute struct {
	node       string
	avoidUntil time.Time
}

func (q *queueRoutes) setNodes(nodes []*runnelv1.ClusterNode, endpoints []*endpoint) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.nodes = make(map[string]*endpoint, len(nodes))
	for i, n := range nodes {
		q.nodes[n.GetId()] = endpoints[i]
	}
}

// find returns the node to call for a queue, or nil.
func (q *queueRoutes) find(queue string) *endpoint {
	q.mu.Lock()
	defer q.mu.Unlock()
	if route, ok := q.routes[queue]; ok && !time.Now().Before(route.avoidUntil) {
		return q.nodes[route.node]
	}
	return nil
}

// requestProbes asks the watchdogs to probe the connections to every node that serves a known queue, except the
// lane that the caller is already probing. A worker receives through any node, so these connections can be
// idle, and a failure would otherwise go unnoticed until the worker must extend a lease.
func (q *queueRoutes) requestProbes(except *lane) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, route := range q.routes {
		if node := q.nodes[route.node]; node != nil {
			for _, l := range node.lanes {
				if l != except {
					l.watchdog.doubted.Store(true)
				}
			}
		}
	}
}

func (q *queueRoutes) learn(queue, node string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.routes[queue].node == node {
		return
	}
	if q.routes == nil || len(q.routes) >= maxMaps {
		q.routes = map[string]queueRoute{}
	}
	q.routes[queue] = queueRoute{node: node}
}

func (q *queueRoutes) avoid(queue string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if route, ok := q.routes[queue]; ok {
		q.routes[queue] = queueRoute{route.node, time.Now().Add(avoidQueueNode)}
	}
}

// invokeQueue makes one attempt of a call on a queue's records, at the queue's node if it is known.
func (r *routing) invokeQueue(ctx context.Context, queue, method string, req, resp any, opts []grpc.CallOption) error {
	var trailer metadata.MD
	node := r.queues.find(queue)
	err := r.to(node).conn.Invoke(ctx, method, req, resp, append([]grpc.CallOption{grpc.Trailer(&trailer)}, opts...)...)
	if ids := trailer[wire.QueueNode]; err == nil && len(ids) > 0 {
		r.queues.learn(queue, ids[0])
		r.ask(nodesOnly)
	}
	if node != nil && unserved(wire.FromStatus(err)) && !errors.Is(ctx.Err(), context.Canceled) {
		r.queues.avoid(queue)
	}
	return err
}
