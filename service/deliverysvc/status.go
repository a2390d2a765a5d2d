package deliverysvc

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/broker"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/fanout"
	"github.com/runnel-io/runnel/stream"
)

const callStatus broker.ServiceCall[uint64, nodeStatus] = "delivery.status"

const statusTimeout = 2 * time.Second

// nodeStatus is one node's share of a delivery stream's statistics.
type nodeStatus struct {
	Records          uint64 `json:"records"`
	Bytes            uint64 `json:"bytes"`
	DeadLetters      uint64 `json:"deadLetters"`
	Gaps             uint64 `json:"gaps"`
	Shards           int    `json:"shards"`
	LastSuccessMs    int64  `json:"lastSuccessMs"`
	LastFailureMs    int64  `json:"lastFailureMs"`
	LastError        string `json:"lastError"`
	LastDeadLetterMs int64  `json:"lastDeadLetterMs"`
}

// statusServer is runnel.v1.DeliveryStatusService.
type statusServer struct {
	runnelv1.UnimplementedDeliveryStatusServiceServer
	*Service
	reading chan struct{} // admits one reader of dead letters, because a line can have 32 MiB
}

func (s *Service) registerStatus(r *service.Registry) {
	callStatus.Handle(s.broker, func(_ context.Context, id uint64) (nodeStatus, error) { return s.ownStatus(id), nil })
	runnelv1.RegisterDeliveryStatusServiceServer(r.GRPC(grpcapi.Rules{
		runnelv1.DeliveryStatusService_GetDeliveryStatus_FullMethodName: grpcapi.Allow(s.deliveryARN, "firehose:DescribeDeliveryStream").Unaudited(),
		runnelv1.DeliveryStatusService_ReadDeadLetters_FullMethodName:   grpcapi.Allow(s.deliveryARN, "firehose:ReadDeadLetters").Bounded(usualPageBytes),
	}), &statusServer{Service: s, reading: make(chan struct{}, 1)})
}

func (s *Service) ownStatus(id uint64) (own nodeStatus) {
	if s.engine == nil {
		return own
	}
	for _, st := range s.engine.Status() {
		if st.ID != id {
			continue
		}
		own = nodeStatus{
			Records: st.Records, Bytes: st.Bytes, Gaps: st.Gaps, Shards: st.Shards, LastError: clip(st.LastError, messageBytes),
			LastSuccessMs: max(0, st.LastSuccess.UnixMilli()), LastFailureMs: max(0, st.LastFailure.UnixMilli()),
		}
		for _, sample := range st.Samples {
			own.LastDeadLetterMs = max(own.LastDeadLetterMs, sample.At.UnixMilli())
		}
		for _, n := range st.Failed {
			own.DeadLetters += n
		}
	}
	return own
}

// askNodes returns the statistics of the nodes that respond, by their IDs, and the IDs of the others.
func (s *Service) askNodes(ctx context.Context, id uint64) (shares map[string]nodeStatus, missing []string) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	shares = map[string]nodeStatus{s.env.NodeID: s.ownStatus(id)}
	others := fanout.Nodes(s.broker.Cluster())[1:]
	for _, r := range fanout.Ask(ctx, others, func(node string) (nodeStatus, error) { return callStatus.At(ctx, s.broker, node, id) }) {
		if r.Err != nil {
			missing = append(missing, r.Node)
		} else {
			shares[r.Node] = r.Value
		}
	}
	slices.Sort(missing)
	return shares, missing
}

func (s *statusServer) GetDeliveryStatus(ctx context.Context, req *runnelv1.GetDeliveryStatusRequest) (*runnelv1.GetDeliveryStatusResponse, error) {
	d, err := exemptConsole(s.broker).DescribeDelivery(ctx, req.GetName())
	if err != nil {
		return nil, wire.Status(err)
	}
	shares, missing := s.askNodes(ctx, d.ID)
	resp := &runnelv1.GetDeliveryStatusResponse{MissingNodes: missing}
	for _, share := range shares {
		resp.Records += share.Records
		resp.Bytes += share.Bytes
		resp.DeadLetters += share.DeadLetters
		resp.Gaps += share.Gaps
		resp.LastDeadLetterMs = max(resp.LastDeadLetterMs, share.LastDeadLetterMs)
		resp.LastSuccessMs = max(resp.LastSuccessMs, share.LastSuccessMs)
	}
	for node, share := range shares {
		if share.LastError == "" {
			continue
		}
		// Another node's success says nothing about a node that still has shards of its own.
		succeededMs := share.LastSuccessMs
		if share.Shards == 0 {
			succeededMs = resp.LastSuccessMs
		}
		resp.Errors = append(resp.Errors, &runnelv1.DeliveryError{
			Node: node, AtMs: share.LastFailureMs, Message: s.visibleError(ctx, &d, share.LastError), Recovered: succeededMs > share.LastFailureMs,
		})
	}
	if problem := s.missingPartitions(d.Name); problem != "" {
		resp.Errors = append(resp.Errors, &runnelv1.DeliveryError{Node: s.env.NodeID, AtMs: time.Now().UnixMilli(), Message: s.visibleError(ctx, &d, problem)})
	}
	slices.SortFunc(resp.Errors, func(a, b *runnelv1.DeliveryError) int { return cmp.Compare(b.AtMs, a.AtMs) })
	return resp, nil
}

// visibleError returns as much of an error as DescribeDelivery shows the caller. The first clause is
// the engine's own, and the rest can quote a record.
func (s *statusServer) visibleError(ctx context.Context, d *broker.Delivery, text string) string {
	action, resource := s.rightToRecords(d)
	if grpcapi.Authorize(ctx, action, resource) == nil {
		return text
	}
	what, _, _ := strings.Cut(text, ":")
	return what + ": details need " + action + " on " + resource
}

// rightToRecords returns the right that a caller needs to see the records of a delivery stream. No action
// reads direct puts, but a caller who may change their destination can get them.
func (s *Service) rightToRecords(d *broker.Delivery) (action, resource string) {
	if d.OwnSource {
		return "firehose:UpdateDestination", s.env.Home.DeliveryARN(d.Name)
	}
	return "kinesis:GetRecords", s.env.Home.ARN(d.Source)
}

// deliveryARN is the resource of a gRPC request that names a delivery stream.
func (s *Service) deliveryARN(_ context.Context, req interface{ GetName() string }) (string, error) {
	if err := stream.CheckFullName(req.GetName()); err != nil {
		return "", err
	}
	return s.env.Home.DeliveryARN(req.GetName()), nil
}
