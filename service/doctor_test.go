package service_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// awaitDiagnosis waits for a diagnosis with the given finding and the disks of that many nodes.
func (n *testNode) awaitDiagnosis(result, seen string, disks int) *runnelv1.DiagnoseResponse {
	resp := &runnelv1.DiagnoseResponse{}
	retryUntilOK(n.t, func(context.Context) error {
		resp.Reset()
		call := n.call(aws.Credentials{}, runnelv1.DoctorService_Diagnose_FullMethodName)
		_ = call.SendMsg(&runnelv1.DiagnoseRequest{}) // RecvMsg returns the error
		_ = call.CloseSend()
		if err := call.RecvMsg(resp); err != nil {
			return err
		}
		reported := 0
		for _, m := range resp.GetNodes() {
			if m.GetDisk().GetFreeBytes() > 0 {
				reported++
			}
		}
		if reported != disks || !slices.ContainsFunc(resp.GetFindings(), func(f *runnelv1.Finding) bool {
			return f.GetResult() == result && strings.Contains(f.GetSeen(), seen)
		}) {
			return fmt.Errorf("want %s %q and %d disks, got %v", result, seen, disks, resp)
		}
		return nil
	})
	return resp
}

func TestDiagnoseStandaloneNode(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startNode(t, auth.Form, func(cfg *node.Config) { cfg.Version = "v9" })
		resp := n.awaitDiagnosis("ok", "standalone node", 1)
		if m := resp.GetNodes()[0]; !resp.GetStandalone() || m.GetId() != n.ID() || m.GetVersion() != "v9" {
			t.Errorf("got %v", resp)
		}
	})
}

func TestDiagnoseFindsALostNode(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		nodes := testcluster.StartCluster(t, 3)
		first, lost := &testNode{t: t, Node: nodes[0]}, nodes[2].ID()
		if resp := first.awaitDiagnosis("ok", "fully replicated", 3); len(resp.GetGroups()[0].GetReplicas()) != 3 {
			t.Errorf("got %v", resp)
		}
		nodes[2].Stop()
		first.awaitDiagnosis("fail", "node "+lost+" does not respond", 2)
	})
}
