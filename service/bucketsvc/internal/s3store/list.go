package s3store

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

// maxPage is the most entries that a store returns at once.
const maxPage = 1000

// scope is a store.Query in the terms of the real bucket.
type scope struct {
	prefix, marker, delimiter *string
	limit                     *int32
}

// scope returns false if no key can match q. The store groups only by slashes, because some get other
// delimiters wrong.
func (b *Bucket) scope(q store.Query) (s scope, ok bool, err error) {
	inRange := strings.HasPrefix(q.After, q.Prefix)
	if q.Limit <= 0 || checkPath(q.Prefix) != nil || !inRange && q.After > q.Prefix {
		return s, false, nil
	}
	s = scope{prefix: aws.String(b.at.Prefix + q.Prefix), limit: aws.Int32(int32(min(q.Limit, maxPage)))}
	if q.Delimiter == "/" {
		s.delimiter = &q.Delimiter
	}
	if inRange && q.After != "" {
		s.marker = aws.String(b.at.Prefix + q.After)
	}
	// A page may end at a key that cannot be served, so a marker is rejected only if it could lead elsewhere.
	if slices.Contains(strings.FieldsFunc(q.After, func(r rune) bool { return r == '/' || r == '\\' }), "..") {
		err = keyError("a folder named ..")
	}
	return s, err == nil, err
}

// folderOf returns key up to its last slash.
func folderOf(key string) string { return key[:strings.LastIndexByte(key, '/')+1] }

// collector builds a page from the store's entries. It trusts none of them to be inside the query.
type collector struct {
	store.Query
	bucket   *Bucket
	prefixes []string
	skipped  string // a key that cannot be served
}

// accept returns the key of an entry that belongs in the page by itself, and records its common prefix otherwise.
func (c *collector) accept(real *string) (string, bool) {
	key, ok := c.bucket.ownKey(real)
	if !strings.HasPrefix(key, c.Prefix) {
		return "", false
	} else if !ok {
		c.skipped = cmp.Or(key, c.skipped)
		return "", false
	}
	group := c.Group(key)
	if group != "" && group != c.Group(c.After) {
		c.prefixes = append(c.prefixes, group)
	}
	return key, group == ""
}

func (c *collector) commonPrefixes() []string {
	slices.Sort(c.prefixes)
	return slices.Compact(c.prefixes)
}

// unreadable returns the error, if any, of a listing that has met a key that cannot be served.
func (b *Bucket) unreadable(key string) error {
	if !b.strict || key == "" {
		return nil
	}
	return fmt.Errorf("%w: Runnel cannot read the object %.200q; rename it in the object store", store.ErrInvalidKey, key)
}

// List implements backend.Bucket. A page may be short, but only the last is empty: clients take an empty page
// for a folder that does not exist.
func (b *Bucket) List(ctx context.Context, q store.Query) (store.Page, error) {
	if err := checkPath(q.Prefix); err != nil && b.strict {
		return store.Page{}, err
	}
	for {
		s, ok, err := b.scope(q)
		if !ok {
			return store.Page{}, err
		}
		page, err := trusted(b.store, func() (store.Page, error) { return b.listPage(ctx, q, s) }, func() (store.Page, error) { return b.walk(ctx, q) })
		if err != nil || page.Next == "" || len(page.Objects)+len(page.Prefixes) > 0 {
			return page, err
		}
		q.After = page.Next
	}
}

// listPage returns the store's next page.
//
// It uses the first version of the call, whose marker is a key. The second version's tokens would hide from
// the node where a client makes a listing continue.
func (b *Bucket) listPage(ctx context.Context, q store.Query, s scope) (page store.Page, err error) {
	in := &s3.ListObjectsInput{Bucket: &b.at.Bucket, Prefix: s.prefix, Marker: s.marker, Delimiter: s.delimiter, MaxKeys: s.limit}
	out, err := b.listInOrder(ctx, in)
	if err == nil && *s.limit == 1 && len(out.Contents) == 1 && aws.ToString(out.Contents[0].Key) == b.at.Prefix+q.After {
		*s.limit++ // the only entry is dropped below, so the listing would not advance
		out, err = b.listInOrder(ctx, in)
	}
	if err != nil {
		return page, b.translate(err)
	}
	c := collector{Query: q, bucket: b}
	var last string
	for _, o := range out.Contents {
		last = max(last, aws.ToString(o.Key))
		if key, ok := c.accept(o.Key); ok && key > q.After {
			page.Objects = append(page.Objects, listedInfo(key, o.ETag, o.Size, o.LastModified, string(o.StorageClass)))
		}
	}
	for _, p := range out.CommonPrefixes {
		last = max(last, aws.ToString(p.Prefix))
		c.accept(p.Prefix)
	}
	slices.SortFunc(page.Objects, func(a, b store.Info) int { return strings.Compare(a.Key, b.Key) })
	if err := b.unreadable(c.skipped); err != nil {
		return page, err
	}
	if page.Prefixes = c.commonPrefixes(); s.delimiter != nil && b.store.seaweedFS.Load() {
		page.Prefixes, err = b.withoutEmptyFolders(ctx, page.Prefixes)
	}
	if err == nil && aws.ToBool(out.IsTruncated) {
		page.Next, err = b.nextMarker(s, last, aws.ToString(out.NextMarker))
	}
	return page, err
}

// listInOrder is ListObjects. SeaweedFS sorts a key that has versions as if it ended in ".versions", so it would
// skip k after k.txt. Its listing of versions is in order.
func (b *Bucket) listInOrder(ctx context.Context, in *s3.ListObjectsInput) (*s3.ListObjectsOutput, error) {
	out, err := b.client.ListObjects(ctx, in)
	if err != nil || !b.store.seaweedFS.Load() || in.Marker == nil && !aws.ToBool(out.IsTruncated) {
		return out, err
	}
	if versioned, err := b.everVersioned(ctx); !versioned {
		return out, err
	}
	return b.listLatest(ctx, in)
}

// withoutEmptyFolders drops the folders that SeaweedFS lists for minutes after their last object was deleted.
// Spark would find a table's location in use, and a crawler would find partitions.
func (b *Bucket) withoutEmptyFolders(ctx context.Context, folders []string) ([]string, error) {
	err := forEach(ctx, len(folders), func(ctx context.Context, i int) error {
		used, err := b.hasObjects(ctx, folders[i])
		if !used {
			folders[i] = ""
		}
		return err
	})
	return slices.DeleteFunc(folders, func(folder string) bool { return folder == "" }), err
}

// nextMarker returns where a truncated listing continues: at the last entry, or at the store's marker if the page
// is empty. MinIO's marker is always kept: it has a suffix in brackets, without which MinIO can skip keys.
func (b *Bucket) nextMarker(s scope, last, marker string) (string, error) {
	if last != "" && !strings.HasPrefix(marker, last+"[") {
		marker = last
	}
	if !strings.HasPrefix(marker, *s.prefix) || marker == b.at.Prefix || marker == aws.ToString(s.marker) {
		return "", b.store.unavailable(errNoProgress, errNoProgress.Error())
	}
	return strings.TrimPrefix(marker, b.at.Prefix), nil
}

// hasObjects reports whether a folder has objects, including those whose keys cannot be served.
func (b *Bucket) hasObjects(ctx context.Context, folder string) (bool, error) {
	return trusted(b.store, func() (bool, error) { return b.listsAny(ctx, folder) }, func() (bool, error) {
		f, err := b.folders(ctx)
		if err != nil {
			return false, err
		}
		return f.hasObjects(ctx, folder)
	})
}

// listsAny reports whether the store lists a key with that prefix.
func (b *Bucket) listsAny(ctx context.Context, prefix string) (bool, error) {
	out, err := b.client.ListObjects(ctx, &s3.ListObjectsInput{Bucket: &b.at.Bucket, Prefix: aws.String(b.at.Prefix + prefix), MaxKeys: aws.Int32(1)})
	return err == nil && (len(out.Contents) > 0 || aws.ToBool(out.IsTruncated)), b.translate(err)
}

// each yields the objects below a prefix. An error ends the sequence.
func (b *Bucket) each(ctx context.Context, prefix string) iter.Seq2[store.Info, error] {
	return b.entries(ctx, store.Query{Prefix: prefix})
}

// entries yields the objects of all pages in no particular order, and their common prefixes as objects with only a key.
func (b *Bucket) entries(ctx context.Context, q store.Query) iter.Seq2[store.Info, error] {
	return func(yield func(store.Info, error) bool) {
		for q.Limit = maxPage; ; {
			page, err := b.List(ctx, q)
			if err != nil {
				yield(store.Info{}, err)
				return
			}
			for _, prefix := range page.Prefixes {
				page.Objects = append(page.Objects, store.Info{Key: prefix})
			}
			for _, o := range page.Objects {
				if !yield(o, nil) {
					return
				}
			}
			if q.After = page.Next; q.After == "" {
				return
			}
		}
	}
}
