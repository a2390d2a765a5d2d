package grpcapi

import (
	"context"
	"strings"

	"github.com/runnel-io/runnel/api/internal/rights"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// caller returns the sender of a call, who may do everything unless policies decide.
func (s *deliveryService) caller(ctx context.Context) rights.Caller {
	return rights.Caller{Home: s.cfg.Home, Authorize: func(action, resource string) error { return Authorize(ctx, action, resource) }}
}

// hideRecords removes from a status all that can quote a record: the samples, and the reasons that
// processors and destinations gave. The last error keeps its first clause, which is the engine's own.
func hideRecords(n *runnelv1.DeliveryNode, ownSource bool) {
	note := "details need kinesis:GetRecords on the source stream"
	if ownSource {
		note = "details need firehose:UpdateDestination on the delivery stream"
	}
	if what, _, _ := strings.Cut(n.LastError, ":"); what != "" {
		n.LastError = what + ": " + note
	}
	for _, f := range n.Failures {
		f.Data, f.Message = nil, note
	}
}
