package main

import (
	"context"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/node/diagnosis"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

const tierStatusTimeout = 10 * time.Second

// tierView is the state of tiered storage. Sizes count one replica of each group.
type tierView struct {
	LocalBytes   int64    `json:"localBytes"`
	PendingBytes int64    `json:"pendingBytes"`
	RemoteBytes  int64    `json:"remoteBytes"`
	EvictedBytes int64    `json:"evictedBytes"`
	Alarms       []string `json:"alarms"`
}

// viewOfTier returns nil if the cluster has no tiered storage or does not report it, as nodes of
// the first release do not. The rest of the status is useful without it.
func viewOfTier(ctx context.Context, c *client.Client, s *client.ClusterStatus) *tierView {
	if s.Stale {
		return nil // a second call would wait for the metadata leader again
	}
	ctx, cancel := context.WithTimeout(ctx, tierStatusTimeout)
	defer cancel()
	resp, err := runnelv1.NewDoctorServiceClient(c.ReadConn()).Diagnose(ctx, &runnelv1.DiagnoseRequest{})
	t := resp.GetTier()
	if err != nil || t == nil {
		return nil
	}
	v := &tierView{t.GetLocalBytes(), t.GetPendingBytes(), t.GetRemoteBytes(), t.GetEvictedBytes(), []string{}}
	for _, f := range resp.GetFindings() {
		if f.GetCheck() == diagnosis.TierCheck && f.GetResult() != string(diagnosis.OK) {
			v.Alarms = append(v.Alarms, f.GetSeen()+"; "+f.GetRemedy())
		}
	}
	return v
}

func (r *clusterCmd) printTier(v *tierView) {
	fmt.Fprintf(r.std.out, "\ntiered storage: %s uploaded (%s without a local copy), %s local, %s to upload\n",
		size(v.RemoteBytes), size(v.EvictedBytes), size(v.LocalBytes), size(v.PendingBytes))
	for _, alarm := range v.Alarms {
		fmt.Fprintln(r.std.out, "  "+alarm)
	}
}
