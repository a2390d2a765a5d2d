package doctor

import (
	"testing"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func TestOnlyAClusterIsWarnedOfBucketsInOneDirectory(t *testing.T) {
	shared := &runnelv1.DescribeBucketStorageResponse{Directory: "/srv/lake"}
	if f := storageFindings(shared, 3); len(f) != 1 || f[0].Result != Warn {
		t.Errorf("three nodes with a shared directory: %v", f)
	}
	unused := &runnelv1.DescribeBucketStorageResponse{Directory: "/var/lib/runnel/delivery", Unshared: true}
	if f := append(storageFindings(shared, 1), storageFindings(unused, 3)...); len(f) != 0 {
		t.Errorf("one node, or a cluster without buckets: %v", f)
	}
}
