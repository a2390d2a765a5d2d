package backupcmd

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/aws/s3folder"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// refuseServed returns an error if clients of the cluster's S3 API could read and replace a backup at location.
//
// Names cannot decide that: one store may have several endpoints, and another store may have a bucket of the
// same name. So if the names match, it writes a marker to the location, and the node looks for it.
func refuseServed(ctx context.Context, c *client.Client, location string, to backup.Place, warnings io.Writer) error {
	at, inS3 := s3folder.Parse(location)
	if !inS3 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	node, req := runnelv1.NewBucketServiceClient(c.ReadConn()), &runnelv1.DescribeBucketStorageRequest{Location: at.String()}
	if storage, err := node.DescribeBucketStorage(ctx, req); !storage.GetExposed() {
		if err != nil { // an older node, a failed bucket service or a narrow policy must not stop backups
			fmt.Fprintf(warnings, "Cannot check that %s is outside the buckets that the cluster serves, where clients could read it: %v\n", at, err)
		}
		return nil
	}
	req.Marker = "marker-" + rand.Text()
	if err := to.Put(ctx, req.Marker, []byte("x")); err != nil {
		return err
	}
	storage, err := node.DescribeBucketStorage(ctx, req)
	_ = to.Delete(ctx, req.Marker) // backups may be written with credentials that cannot delete
	switch {
	case err != nil:
		return fmt.Errorf("cannot check that %s is outside the buckets that the cluster serves: %w", at, err)
	case storage.GetExposed():
		return stream.Errorf(stream.CodeInvalidArgument,
			"%s is in the buckets that the cluster serves, so S3 clients could read and replace the backup; use a bucket that you created directly in the object store, outside --delivery-to", at)
	}
	return nil
}
