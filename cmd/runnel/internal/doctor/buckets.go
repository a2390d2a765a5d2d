package doctor

import (
	"context"
	"strings"
	"time"

	"github.com/runnel-io/runnel/client"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// probeTimeout lets the node find out that its object store hangs.
const probeTimeout = 90 * time.Second

// bucketStorage checks where the objects of buckets are kept, as the node that responds sees it.
func (s *Survey) bucketStorage(ctx context.Context, c *client.Client) []Finding {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	storage, err := runnelv1.NewBucketServiceClient(c.ReadConn()).DescribeBucketStorage(ctx, &runnelv1.DescribeBucketStorageRequest{Probe: true})
	if err != nil {
		return nil // the node is older, runs no buckets, or has a fault that the other findings show
	}
	return storageFindings(storage, len(s.Status.Nodes))
}

func storageFindings(storage *runnelv1.DescribeBucketStorageResponse, nodes int) []Finding {
	const check = "objects"
	var f findings
	if storage.GetDirectory() != "" && !storage.GetUnshared() && nodes > 1 {
		f.Add(check, Warn, "the cluster's buckets are in one directory, "+storage.GetDirectory()+", which Runnel neither replicates nor backs up; delivered direct puts have no other copy",
			"use a replicated object store with --delivery-to s3://… and --serve-buckets (docs/services/buckets/overview.md), unless that directory is replicated itself")
	}
	var supported []string
	for _, feature := range storage.GetFeatures() {
		if feature.GetLacking() == "" {
			supported = append(supported, feature.GetName())
			continue
		}
		f.Add(check, Warn, "the object store lacks "+feature.GetName()+": "+feature.GetLacking(), "enable it in the store if you need it; see docs/services/buckets/overview.md")
	}
	switch {
	case storage.GetFailure() != "":
		f.Add(check, Fail, storage.GetFailure(), "check the store, and the URL and credentials of --delivery-to; delivery to buckets waits meanwhile")
	case len(supported) > 0:
		f.Add(check, OK, "the object store ("+storage.GetStore()+") has "+strings.Join(supported, ", "), "")
	}
	return f.Findings
}
