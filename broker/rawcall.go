package broker

import (
	"context"

	"github.com/runnel-io/runnel/cluster"
)

// RawServiceCall is a ServiceCall whose messages the service encodes itself, for responses that are
// too large or too frequent for JSON.
type RawServiceCall string

// Handle makes f serve the call on this node. Until then, the call fails with CodeUnavailable.
func (c RawServiceCall) Handle(b *Broker, f func(ctx context.Context, request []byte) ([]byte, error)) {
	b.services.Store(string(c), serviceHandler(f))
}

// At runs the call once on a node. A lost response is reported as CodeUnavailable.
func (c RawServiceCall) At(ctx context.Context, b *Broker, node string, request []byte) ([]byte, error) {
	return cluster.AtNode(ctx, b.cluster, node, callService, serviceCall{string(c), request})
}
