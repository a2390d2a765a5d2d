package s3store

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

// SeaweedFS sorts a folder by its name, without the slash. It therefore lists a/b before a.txt and a-old/b,
// although a slash is greater than a dot or a hyphen. Clients rely on byte order: "aws s3 sync --delete" deletes
// an object that comes too late. Sorting corrects a listing of one page. For longer ones the node walks the
// folders itself, and holds each subfolder back until the store has listed the names that precede it.

// errPageFull ends a walk.
var errPageFull = errors.New("the page is full")

// canWalk reports whether the real bucket has never had versioning. SeaweedFS sorts a key with versions as if it
// ended in ".versions", so a walk could miss it.
func (b *Bucket) canWalk(ctx context.Context) (bool, error) {
	out, err := b.client.GetBucketVersioning(ctx, &s3.GetBucketVersioningInput{Bucket: &b.at.Bucket})
	if isUnavailable(err) {
		return false, b.translate(err)
	}
	return err == nil && out.Status == "", nil
}

// walker builds one page in byte order.
type walker struct {
	collector
	objects []store.Info
	count   int
	last    string
}

func (b *Bucket) walk(ctx context.Context, q store.Query) (page store.Page, err error) {
	w := &walker{collector: collector{Query: q, bucket: b}}
	if err = w.visit(ctx, q.Prefix); err == errPageFull {
		page.Next, err = w.last, nil
	}
	page.Objects, page.Prefixes = w.objects, w.commonPrefixes()
	return page, err
}

// visit adds the keys after w.After that begin with prefix.
func (w *walker) visit(ctx context.Context, prefix string) error {
	folder, marker := folderOf(prefix), ""
	var waiting []store.Info
	if rest, resumes := strings.CutPrefix(w.After, folder); resumes && strings.HasPrefix(w.After, prefix) && rest != "" {
		name, _, _ := strings.Cut(rest, "/")
		marker = folder + name
		// The store continues after that name, so it skips these folders, which may exist and come later.
		for end := max(len(prefix), len(folder)+1); end <= len(marker); end++ {
			if end == len(marker) || marker[end] < '/' {
				waiting = append(waiting, store.Info{Key: marker[:end] + "/"})
			}
		}
	}
	for {
		entries, next, err := w.bucket.children(ctx, prefix, marker, w.Limit)
		if err != nil {
			return err
		}
		waiting = append(waiting, entries...)
		slices.SortFunc(waiting, func(a, b store.Info) int { return strings.Compare(a.Key, b.Key) })
		for ; len(waiting) > 0 && (next == "" || waiting[0].Key <= next); waiting = waiting[1:] {
			if err := w.add(ctx, waiting[0], folder); err != nil {
				return err
			}
		}
		if marker = next; next == "" {
			return nil
		}
	}
}

// add adds an entry of a folder to the page.
func (w *walker) add(ctx context.Context, e store.Info, folder string) error {
	isFolder := strings.HasSuffix(e.Key, "/") && e.Key != folder
	if _, err := w.bucket.key(e.Key); err != nil || e.Key <= w.After && (!isFolder || !strings.HasPrefix(w.After, e.Key)) {
		return nil //nolint:nilerr // a key that cannot be served is not listed
	}
	switch {
	case isFolder && w.Delimiter != "/":
		return w.visit(ctx, e.Key)
	case isFolder:
		if used, err := w.bucket.hasObjects(ctx, e.Key); !used || e.Key <= w.After {
			return err
		}
	}
	if w.count == w.Limit {
		return errPageFull
	}
	w.count, w.last = w.count+1, e.Key
	if _, ok := w.accept(aws.String(w.bucket.at.Prefix + e.Key)); ok {
		w.objects = append(w.objects, e)
	}
	return nil
}

// children returns the store's next page of the objects and subfolders that begin with prefix. If there are more,
// next is the last one's name without a slash, and all later entries are greater than that.
func (b *Bucket) children(ctx context.Context, prefix, marker string, wanted int) (entries []store.Info, next string, err error) {
	in := &s3.ListObjectsInput{Bucket: &b.at.Bucket, Prefix: aws.String(b.at.Prefix + prefix), Delimiter: aws.String("/"), MaxKeys: aws.Int32(int32(min(wanted+2, maxPage)))}
	if marker != "" {
		in.Marker = aws.String(b.at.Prefix + marker)
	}
	out, err := b.client.ListObjects(ctx, in)
	if err != nil {
		return nil, "", b.translate(err)
	}
	add := func(e store.Info) {
		if key, inside := strings.CutPrefix(e.Key, b.at.Prefix); inside && strings.HasPrefix(key, prefix) {
			e.Key, next = key, max(next, strings.TrimSuffix(key, "/"))
			entries = append(entries, e)
		}
	}
	for _, o := range out.Contents {
		add(listedInfo(aws.ToString(o.Key), o.ETag, o.Size, o.LastModified, string(o.StorageClass)))
	}
	for _, p := range out.CommonPrefixes {
		add(store.Info{Key: aws.ToString(p.Prefix)})
	}
	if !aws.ToBool(out.IsTruncated) {
		return entries, "", nil
	} else if next <= marker {
		return nil, "", b.store.unavailable(errNoProgress, errNoProgress.Error())
	}
	return entries, next, nil
}
