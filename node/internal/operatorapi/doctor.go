package operatorapi

import (
	"context"
	"sync"
	"time"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/exec/sandbox"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/node/diagnosis"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service"
)

// This file serves DoctorService. It gathers the nodes' state over peer calls,
// because their admin addresses may be reachable only from their own machines.

const (
	cacheTime     = 2 * time.Second
	vitalsTimeout = 5 * time.Second
)

// Vitals is what a node reports about itself. The JSON names are wire format.
type Vitals struct {
	Version        string               `json:"version"`
	FreeBytes      uint64               `json:"freeBytes"`
	TotalBytes     uint64               `json:"totalBytes"`
	SpareBytes     int64                `json:"spareBytes"`
	MeanSync       time.Duration        `json:"meanSyncNs"`
	Uptime         time.Duration        `json:"uptimeNs"` // set by this package
	Certificates   map[string]time.Time `json:"certificates"`
	Tier           diagnosis.Tier       `json:"tier,omitzero"`
	Conditions     []health.Condition   `json:"conditions,omitempty"`     // set by this package
	NoPrivatePaths string               `json:"noPrivatePaths,omitempty"` // set by this package
	SDKRetries     *sdkRetries          `json:"sdkRetries,omitempty"`     // set by this package; nil from older releases
}

type sdkRetries struct {
	Enabled  bool   `json:"enabled"`
	WindowMs int64  `json:"windowMs"`
	Avoided  uint64 `json:"avoided"`
}

const callVitals broker.ServiceCall[struct{}, Vitals] = "doctor.vitals"

type doctorServer struct {
	runnelv1.UnimplementedDoctorServiceServer

	env *service.Env

	lock     chan struct{} // guards the fields below; a channel, so that a waiting caller can give up
	cached   *runnelv1.DiagnoseResponse
	cachedAt time.Time
}

// RegisterDoctor serves the gRPC services, the metric of conditions, and this node's vitals to the other nodes.
func RegisterDoctor(r *service.Registry, env *service.Env, vitals func() (Vitals, error)) {
	started, board := time.Now(), env.Broker.Cluster().Health()
	r.Metrics().MustRegister(conditionMetrics(board))
	registerResume(r, board)
	registerUnkept(r, env.Unkept)
	callVitals.Handle(env.Broker, func(context.Context, struct{}) (Vitals, error) {
		v, err := vitals()
		v.Uptime, v.Conditions = time.Since(started), board.Report()
		retries := env.Broker.RetryStats()
		v.SDKRetries = &sdkRetries{Enabled: retries.Enabled, WindowMs: retries.WindowMs, Avoided: retries.Avoided}
		if problem := sandbox.ViewProblem(); problem != nil { // only a node that runs uploaded functions has tried
			v.NoPrivatePaths = problem.Error()
		}
		return v, err
	})
	runnelv1.RegisterDoctorServiceServer(r.GRPC(grpcapi.Rules{
		runnelv1.DoctorService_Diagnose_FullMethodName: grpcapi.ForOperators("runnel:GetClusterStatus").Unaudited(),
	}), &doctorServer{env: env, lock: make(chan struct{}, 1)})
}

func (s *doctorServer) Diagnose(ctx context.Context, req *runnelv1.DiagnoseRequest) (*runnelv1.DiagnoseResponse, error) {
	if req.GetFresh() {
		resp, err := s.diagnose(ctx)
		return resp, wire.Status(err)
	}
	select {
	case s.lock <- struct{}{}:
		defer func() { <-s.lock }()
	case <-ctx.Done():
		return nil, wire.Status(ctx.Err())
	}
	if time.Since(s.cachedAt) >= cacheTime {
		resp, err := s.diagnose(ctx)
		if err == nil {
			err = ctx.Err() // to a cancelled caller, healthy nodes look unreachable
		}
		if err != nil {
			return nil, wire.Status(err)
		}
		s.cached, s.cachedAt = resp, time.Now()
	}
	return s.cached, nil
}

func (s *doctorServer) diagnose(ctx context.Context) (*runnelv1.DiagnoseResponse, error) {
	status, err := s.status(ctx)
	if err != nil {
		return nil, err
	}
	c := s.env.Broker.Cluster()
	resp := &runnelv1.DiagnoseResponse{
		Standalone: c.Standalone(), Node: s.env.NodeID, FormatVersion: status.Version, Replication: uint32(status.Replication),
		PlannedChanges: status.Todo, Groups: groupMessages(&status, c.Groups(kv.Kind.ID)),
	}
	reports := make([]diagnosis.Report, len(status.Nodes))
	var calls sync.WaitGroup
	for i := range status.Nodes {
		n := &status.Nodes[i]
		m := nodeMessage(n)
		if n.State != client.NodeRemoved {
			resp.Nodes = append(resp.Nodes, m)
		}
		if n.Reached {
			calls.Go(func() { reports[i] = s.addVitals(ctx, m) })
		}
	}
	calls.Wait()
	resp.Tier = tierMessage(reports)
	if c.Standalone() {
		findings := diagnosis.Standalone(reports[0], time.Now())
		if reason := status.Nodes[0].NotReady; reason != "" {
			findings.Add("nodes", diagnosis.Fail, "the node is not ready: "+reason, "check the node's log")
		}
		resp.Findings = lists.Map(findings, doctorFindingMessage)
	} else {
		resp.Findings = lists.Map(diagnosis.Cluster(&status, reports, time.Now()), doctorFindingMessage)
	}
	return resp, nil
}

// status returns the cluster's status. A standalone node appears as a cluster of one, without groups.
func (s *doctorServer) status(ctx context.Context) (client.ClusterStatus, error) {
	if c := s.env.Broker.Cluster(); c.Standalone() {
		var n client.NodeStatus
		self := c.Self()
		n.ID, n.Zone, n.GRPC, n.Supports, n.Reached = s.env.NodeID, self.Zone, self.GRPC, self.Supports, true
		if err := c.Ready(ctx); err != nil {
			n.NotReady = err.Error()
		}
		return client.ClusterStatus{Version: c.Topology().Version, Replication: 1, Nodes: []client.NodeStatus{n}}, nil
	}
	c, err := s.env.Client()
	if err != nil {
		return client.ClusterStatus{}, err
	}
	return c.ClusterStatus(ctx)
}

// addVitals asks a node for its vitals, adds them to its message, and returns them for the checks.
func (s *doctorServer) addVitals(ctx context.Context, m *runnelv1.NodeHealth) diagnosis.Report {
	ctx, cancel := context.WithTimeout(ctx, vitalsTimeout)
	defer cancel()
	node := m.GetId()
	if node == s.env.NodeID {
		node = ""
	}
	v, err := callVitals.At(ctx, s.env.Broker, node, struct{}{})
	if err != nil {
		return diagnosis.Report{Err: err, Remedy: `if the node runs an older release, check it with "runnel doctor"`}
	}
	m.Version, m.UptimeMs = v.Version, v.Uptime.Milliseconds()
	m.Disk = &runnelv1.DiskHealth{TotalBytes: v.TotalBytes, FreeBytes: v.FreeBytes, SpareBytes: v.SpareBytes, SyncMs: 1000 * v.MeanSync.Seconds()}
	if r := v.SDKRetries; r != nil {
		m.SdkRetries = &runnelv1.SdkRetryHealth{Enabled: r.Enabled, WindowMs: r.WindowMs, DuplicatesAvoided: r.Avoided}
	}
	return diagnosis.Report{
		SpareBytes: &v.SpareBytes, MeanSync: v.MeanSync, Certificates: v.Certificates, Tier: v.Tier, Conditions: v.Conditions,
		NoPrivatePaths: v.NoPrivatePaths,
	}
}
