package s3store

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/runnel-io/runnel/service/bucketsvc/internal/backend"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

var errNoProgress = errors.New("its listing does not advance")

func listedInfo(key string, etag *string, size *int64, modified *time.Time, class string) store.Info {
	info := store.Info{Key: key, Size: aws.ToInt64(size), Modified: aws.ToTime(modified), Digest: store.Digest{ETag: unquote(etag)}}
	if class != "" {
		info.Headers = map[string]string{classHeader: class}
	}
	return info
}

// Version is a version of an object, or a delete marker.
type Version struct {
	store.Info
	ID             string
	Latest, Marker bool
}

// VersionPage is a part of a listing of versions.
type VersionPage struct {
	Versions []Version // by key, and the newest first
	Prefixes []string
	Next     backend.Ref // has no Key if this page is the last
}

// Versions lists the versions in a real bucket, beginning after a version of the key q.After. It returns
// backend.ErrUnsupported if the store has no versions.
func (b *Bucket) Versions(ctx context.Context, q store.Query, afterVersion string) (page VersionPage, err error) {
	if afterVersion != "" && !versionID.MatchString(afterVersion) {
		return page, backend.ErrNoVersion
	}
	s, ok, err := b.scope(q)
	if !ok {
		return page, err
	}
	in := &s3.ListObjectVersionsInput{Bucket: &b.at.Bucket, Prefix: s.prefix, Delimiter: s.delimiter, MaxKeys: s.limit}
	if q.After != "" && strings.HasPrefix(q.After, q.Prefix) { // the key q.Prefix may have further versions
		in.KeyMarker, in.VersionIdMarker = &q.After, optional(afterVersion)
	}
	out, err := b.client.ListObjectVersions(ctx, in)
	if err != nil {
		return page, b.translate(err)
	}
	c := collector{Query: q, bucket: b}
	for _, v := range out.Versions {
		if key, ok := c.accept(v.Key); ok {
			info := listedInfo(key, v.ETag, v.Size, v.LastModified, string(v.StorageClass))
			page.Versions = append(page.Versions, Version{info, aws.ToString(v.VersionId), aws.ToBool(v.IsLatest), false})
		}
	}
	for _, m := range out.DeleteMarkers {
		if key, ok := c.accept(m.Key); ok {
			page.Versions = append(page.Versions, Version{listedInfo(key, nil, nil, m.LastModified, ""), aws.ToString(m.VersionId), aws.ToBool(m.IsLatest), true})
		}
	}
	for _, p := range out.CommonPrefixes {
		c.accept(p.Prefix)
	}
	slices.SortStableFunc(page.Versions, newestFirst)
	if page.Prefixes = c.commonPrefixes(); aws.ToBool(out.IsTruncated) {
		page.Next = backend.Ref{Key: aws.ToString(out.NextKeyMarker), Version: aws.ToString(out.NextVersionIdMarker)}
		if page.Next.Key == "" || page.Next == (backend.Ref{Key: q.After, Version: afterVersion}) {
			return page, b.store.unavailable(errNoProgress, errNoProgress.Error())
		}
		if !strings.HasPrefix(page.Next.Key, q.Prefix) {
			page.Next = backend.Ref{}
		}
	}
	return page, nil
}

func newestFirst(a, b Version) int {
	rank := map[bool]int{true: -1}
	return cmp.Or(strings.Compare(a.Key, b.Key), rank[a.Latest]-rank[b.Latest], b.Modified.Compare(a.Modified))
}

func (b *Bucket) hasVersions(ctx context.Context) (bool, error) {
	out, err := b.client.ListObjectVersions(ctx, &s3.ListObjectVersionsInput{Bucket: &b.at.Bucket, MaxKeys: aws.Int32(1)})
	if err = b.translate(err); errors.Is(err, backend.ErrUnsupported) {
		return false, nil
	}
	return err == nil && len(out.Versions)+len(out.DeleteMarkers) > 0, err
}
