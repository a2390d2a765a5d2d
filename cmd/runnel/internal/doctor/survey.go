package doctor

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/node/diagnosis"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// diagnoseTimeout covers a node's waits for a metadata leader and for nodes that do not respond.
const diagnoseTimeout = 20 * time.Second

// Survey is the state of a cluster, together with the diagnosis that the console also shows.
type Survey struct {
	Status client.ClusterStatus
	// Diagnosis is nil if the node did not provide one.
	Diagnosis *runnelv1.DiagnoseResponse
	// NoCluster is the error with which a standalone node rejected the request for the status.
	NoCluster error

	diagnosisErr error
}

// TakeSurvey asks a cluster for its state. A standalone node appears as a cluster of one, without groups.
func TakeSurvey(ctx context.Context, c *client.Client) (*Survey, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s := &Survey{}
	var diagnosing sync.WaitGroup // concurrently, because both calls wait for the same lost nodes
	diagnosing.Go(func() { s.Diagnose(ctx, c) })
	status, err := c.ClusterStatus(ctx)
	if err != nil && stream.CodeOf(err) != stream.CodeInvalidArgument { // which is a standalone node's response
		cancel()
	}
	diagnosing.Wait()
	if s.Diagnosis.GetStandalone() {
		s.NoCluster = err
		status, err = standaloneStatus(s.Diagnosis), nil
	}
	s.Status = status
	return s, err
}

// Diagnose sets s.Diagnosis. If it fails, the survey is still useful, and its alarms say what is missing.
func (s *Survey) Diagnose(ctx context.Context, c *client.Client) {
	ctx, cancel := context.WithTimeout(ctx, diagnoseTimeout)
	defer cancel()
	s.Diagnosis, s.diagnosisErr = runnelv1.NewDoctorServiceClient(c.ReadConn()).Diagnose(ctx, &runnelv1.DiagnoseRequest{Fresh: true})
}

func standaloneStatus(d *runnelv1.DiagnoseResponse) client.ClusterStatus {
	s := client.ClusterStatus{ToldBy: d.GetNode(), Leader: d.GetNode(), Formed: true, Version: d.GetFormatVersion()}
	for _, n := range d.GetNodes() {
		s.Nodes = append(s.Nodes, client.NodeStatus{
			ClusterNode: client.ClusterNode{ID: n.GetId(), State: client.NodeActive, Zone: n.GetZone(), GRPC: n.GetGrpcAddress(), Supports: n.GetSupports()},
			Reached:     true, NotReady: n.GetNotReady(), Started: time.Now().Add(-time.Duration(n.GetUptimeMs()) * time.Millisecond),
		})
	}
	return s
}

// findings returns the node's diagnosis or, without one, what the status alone shows.
func (s *Survey) findings() (all []Finding) {
	if s.Diagnosis == nil {
		return diagnosis.Cluster(&s.Status, make([]diagnosis.Report, len(s.Status.Nodes)), time.Time{})
	}
	for _, f := range s.Diagnosis.GetFindings() {
		all = append(all, Finding{
			Check: f.GetCheck(), Result: Result(f.GetResult()), Seen: f.GetSeen(), Do: f.GetRemedy(),
			Kind: f.GetKind(), Node: f.GetNode(), Subject: f.GetSubject(),
		})
	}
	return all
}

// undiagnosed returns the running nodes whose own reports are missing from the diagnosis.
func (s *Survey) undiagnosed() []client.NodeStatus {
	return slices.DeleteFunc(slices.Clone(s.Status.Nodes), func(n client.NodeStatus) bool {
		return !n.Reached || slices.ContainsFunc(s.Diagnosis.GetNodes(), func(m *runnelv1.NodeHealth) bool {
			return m.GetId() == n.ID && m.GetDisk() != nil
		})
	})
}

// Running checks a running cluster. It returns the nodes' own diagnosis if that covers all of them.
// Otherwise it also reads their metrics, which is all that the first release offers. alone is the
// admin address to use if the node is standalone.
func Running(ctx context.Context, c *client.Client, alone string) []Finding {
	s, err := TakeSurvey(ctx, c)
	switch {
	case err != nil && stream.CodeOf(err) != stream.CodeInvalidArgument:
		return unreachable(err)
	case s.Diagnosis != nil && len(s.undiagnosed()) == 0:
		return slices.Concat(s.findings(), s.unkeptPromises(ctx, c), s.bucketStorage(ctx, c))
	}
	all := Cluster(ctx, c, alone, time.Now)
	for _, f := range s.findings() {
		if f.Kind != "" {
			all = append(all, f)
		}
	}
	return append(all, s.unknownHealth()...)
}
