package main

import (
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/node/diagnosis"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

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
func viewOfTier(resp *runnelv1.DiagnoseResponse) *tierView {
	t := resp.GetTier()
	if t == nil {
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

func (r *clusterCmd) printTier(v *tierView, printed []string) {
	fmt.Fprintf(r.std.out, "\ntiered storage: %s uploaded (%s without a local copy), %s local, %s to upload\n",
		size(v.RemoteBytes), size(v.EvictedBytes), size(v.LocalBytes), size(v.PendingBytes))
	for _, alarm := range v.Alarms {
		if !slices.Contains(printed, alarm) {
			fmt.Fprintln(r.std.out, "  "+alarm)
		}
	}
}
