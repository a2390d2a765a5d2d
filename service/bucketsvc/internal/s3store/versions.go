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

	"github.com/aws/aws-sdk-go-v2/service/s3/types"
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
	return trusted(b.store, func() (VersionPage, error) { return b.versionPage(ctx, q, s, afterVersion) },
		func() (VersionPage, error) { return b.walkVersions(ctx, q, afterVersion) })
}

// versionPage returns the store's next page.
func (b *Bucket) versionPage(ctx context.Context, q store.Query, s scope, afterVersion string) (page VersionPage, err error) {
	in := &s3.ListObjectVersionsInput{Bucket: &b.at.Bucket, Prefix: s.prefix, Delimiter: s.delimiter, MaxKeys: s.limit}
	if s.marker != nil {
		in.KeyMarker, in.VersionIdMarker = s.marker, optional(afterVersion)
	}
	out, err := b.client.ListObjectVersions(ctx, in)
	if err != nil {
		return page, b.translate(err)
	}
	c := collector{Query: q, bucket: b}
	for _, v := range listedVersions(out) {
		if _, ok := c.accept(&v.Key); ok {
			page.Versions = append(page.Versions, v)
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
	}
	return page, nil
}

func listedVersions(out *s3.ListObjectVersionsOutput) (all []Version) {
	for _, v := range out.Versions {
		info := listedInfo(aws.ToString(v.Key), v.ETag, v.Size, v.LastModified, string(v.StorageClass))
		all = append(all, Version{info, aws.ToString(v.VersionId), aws.ToBool(v.IsLatest), false})
	}
	for _, m := range out.DeleteMarkers {
		all = append(all, Version{listedInfo(aws.ToString(m.Key), nil, nil, m.LastModified, ""), aws.ToString(m.VersionId), aws.ToBool(m.IsLatest), true})
	}
	return all
}

func newestFirst(a, b Version) int {
	first := map[bool]int{true: -1}
	// The last term is for SeaweedFS, whose times have whole seconds, and which can mark the version "null" as the latest too.
	return cmp.Or(strings.Compare(a.Key, b.Key), first[a.Latest]-first[b.Latest], b.Modified.Compare(a.Modified), first[b.ID == "null"]-first[a.ID == "null"])
}

func (b *Bucket) hasVersions(ctx context.Context) (bool, error) {
	out, err := b.client.ListObjectVersions(ctx, &s3.ListObjectVersionsInput{Bucket: &b.at.Bucket, MaxKeys: aws.Int32(1)})
	if err = b.translate(err); errors.Is(err, backend.ErrUnsupported) {
		return false, nil
	}
	return err == nil && len(out.Versions)+len(out.DeleteMarkers) > 0, err
}

// everVersioned reports whether the real bucket has or has had versioning, even if b is a folder in it.
func (b *Bucket) everVersioned(ctx context.Context) (bool, error) {
	out, err := b.client.GetBucketVersioning(ctx, &s3.GetBucketVersioningInput{Bucket: &b.at.Bucket})
	return err == nil && out.Status != "", b.translate(err)
}

// listLatest implements a listing of objects with a listing of versions.
func (b *Bucket) listLatest(ctx context.Context, in *s3.ListObjectsInput) (*s3.ListObjectsOutput, error) {
	all, err := b.client.ListObjectVersions(ctx, &s3.ListObjectVersionsInput{
		Bucket: in.Bucket, Prefix: in.Prefix, Delimiter: in.Delimiter, KeyMarker: in.Marker, MaxKeys: in.MaxKeys,
	})
	if err != nil {
		return nil, err
	}
	out := &s3.ListObjectsOutput{CommonPrefixes: all.CommonPrefixes, IsTruncated: all.IsTruncated, NextMarker: all.NextKeyMarker}
	for _, v := range all.Versions {
		if aws.ToBool(v.IsLatest) {
			out.Contents = append(out.Contents, types.Object{
				Key: v.Key, ETag: v.ETag, Size: v.Size, LastModified: v.LastModified, StorageClass: types.ObjectStorageClass(v.StorageClass),
			})
		}
	}
	// The next page begins after the last key. While versioning is suspended, a key's latest version comes last.
	last := aws.ToString(all.NextKeyMarker)
	if aws.ToString(all.NextVersionIdMarker) == "" || slices.ContainsFunc(listedVersions(all), func(v Version) bool { return v.Key == last && v.Latest }) {
		return out, nil
	}
	o, err := b.client.HeadObject(ctx, &s3.HeadObjectInput{Bucket: in.Bucket, Key: &last})
	if isNotFound(err) || errors.Is(err, store.ErrInvalidKey) {
		return out, nil
	} else if err != nil {
		return nil, err
	}
	out.Contents = append(out.Contents, types.Object{
		Key: &last, ETag: o.ETag, Size: o.ContentLength, LastModified: o.LastModified, StorageClass: types.ObjectStorageClass(o.StorageClass),
	})
	return out, nil
}
