package bucketsvc

import (
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/service/internal/bucketclaim"
)

// PausedByRestore returns the buckets whose expiry rules were set in a cluster with another ID.
func PausedByRestore(meta bucketclaim.Metadata, cluster string) []health.Paused {
	return bucketclaim.PausedByRestore(meta, cluster)
}
