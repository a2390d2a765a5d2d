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
		info, err := b.head(ctx, folders[i], "")
		if errors.Is(err, store.ErrNoKey) {
			return nil
		} else if err != nil {
			return err
		}
		if info.Size == 0 { // in a bucket with versioning, SeaweedFS describes a folder as an empty object
			if first, err := b.firstKey(ctx, folders[i]); err != nil || first != b.at.Prefix+folders[i] {
				return err
			}
		}
		return store.ErrClash
	})
}

// firstKey returns the store's first key with that prefix in b, or "" if there is none.
func (b *Bucket) firstKey(ctx context.Context, prefix string) (string, error) {
	out, err := b.client.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: &b.at.Bucket, Prefix: aws.String(b.at.Prefix + prefix), MaxKeys: aws.Int32(1)})
	if err != nil || len(out.Contents) == 0 {
		return "", b.translate(err)
	}
	return aws.ToString(out.Contents[0].Key), nil
}

// translateWrite is translate for a request that writes key. It corrects two responses of SeaweedFS.
func (b *Bucket) translateWrite(ctx context.Context, key string, ifMatch *string, err error) error {
	switch code := codeOf(err); {
	case code == "PreconditionFailed" && ifMatch != nil: // S3 reports a missing object as such
		if _, err := b.head(ctx, key, ""); errors.Is(err, store.ErrNoKey) {
			return err
		}
	case code == "InternalError": // with several filers, the response to the name of a folder; clients would retry it
		if below, err := b.firstKey(ctx, key+"/"); err == nil && below != "" {
			return store.ErrClash
		}
	}
	return b.translate(err)
}
