package main

import (
	"context"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/client"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/deliverysvc/setup"
)

// objectsWarning returns a warning about the objects that a backup of the cluster leaves out, or ""
// if the cluster has no buckets in a directory. It also warns if the backup itself is in a bucket.
func objectsWarning(ctx context.Context, c *client.Client, to backup.Place) string {
	const advice = `separately, for example with "cp -a"; see docs/backup.md.`
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	storage, err := bucketService(c).DescribeBucketStorage(ctx, &runnelv1.DescribeBucketStorageRequest{})
	dir, local := to.(backup.Dir)
	switch {
	case err != nil: // an older node or a narrow policy must not fail a backup that is complete
		return "Objects in buckets are not in this backup. If the cluster has any, copy its delivery directory " + advice
	case storage.GetUnshared():
		return "Objects in buckets are not in this backup. If the cluster has any, copy each node's delivery directory " + advice
	case local && setup.Exposes(storage.GetDirectory(), string(dir)):
		return fmt.Sprintf("This backup is inside the delivery directory %s, so S3 clients can read and replace it. Move it elsewhere. It holds no objects: copy the buckets %s", storage.GetDirectory(), advice)
	case storage.GetBuckets() > 0:
		return fmt.Sprintf("The objects of %s are not in this backup. Copy the node's directory %s %s", plural(int(storage.GetBuckets()), "bucket"), storage.GetDirectory(), advice)
	}
	return ""
}
