package s3store

import (
	"context"
	"errors"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

// checkFolders returns store.ErrClash if an object has the name of one of key's folders. SeaweedFS would
// turn that object into a folder, omit it from listings, and delete it once the folder is empty.
func (b *Bucket) checkFolders(ctx context.Context, key string) error {
	var folders []string
	for i := range len(key) {
		if key[i] == '/' {
			folders = append(folders, key[:i])
		}
	}
	return forEach(ctx, len(folders), func(ctx context.Context, i int) error {
		_, err := b.head(ctx, folders[i], "")
		switch {
		case err == nil:
			return store.ErrClash
		case errors.Is(err, store.ErrNoKey):
			return nil
		}
		return err
	})
}

// translateWrite is translate for a request that writes key. It corrects two responses of SeaweedFS.
func (b *Bucket) translateWrite(ctx context.Context, key string, ifMatch *string, err error) error {
	switch code := codeOf(err); {
	case code == "PreconditionFailed" && ifMatch != nil: // S3 reports a missing object as such
		if _, err := b.head(ctx, key, ""); errors.Is(err, store.ErrNoKey) {
			return err
		}
	case code == "InternalError": // with several filers, the response to the name of a folder; clients would retry it
		in := &s3.ListObjectsV2Input{Bucket: &b.at.Bucket, Prefix: aws.String(b.at.Prefix + key + "/"), MaxKeys: aws.Int32(1)}
		if below, err := b.client.ListObjectsV2(ctx, in); err == nil && len(below.Contents) > 0 {
			return store.ErrClash
		}
	}
	return b.translate(err)
}
