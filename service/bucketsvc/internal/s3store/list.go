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
	if inRange && q.After != q.Prefix { // SeaweedFS would list another folder; listPage drops that one key instead
		s.marker = aws.String(b.at.Prefix + q.After)
	}
	// A page may end at a key that cannot be served, so a marker is rejected only if it could lead elsewhere.
	if slices.Contains(strings.FieldsFunc(q.After, func(r rune) bool { return r == '/' || r == '\\' }), "..") {
		err = keyError("a folder named ..")
	}
	// SeaweedFS would take the prefix for the marker's folder, and skip the other keys that begin with it. Those
	// keys are adjacent in every store, so the listing can use the parent folder, and end at the first other key.
	if strings.HasPrefix(q.After, q.Prefix+"/") {
		s.prefix = aws.String(folderOf(*s.prefix))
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

// List implements backend.Bucket. A page may be short, or even empty, without being the last. The pages are in
// byte order unless they come from a bucket with versions in SeaweedFS.
func (b *Bucket) List(ctx context.Context, q store.Query) (store.Page, error) {
	page, err := b.listPage(ctx, q)
	if _, ok, _ := b.scope(q); !ok || err != nil || !b.store.isSeaweedFS.Load() || q.After == "" && page.Next == "" {
		return page, err
	}
	if can, err := b.canWalk(ctx); !can {
		return page, err
	}
	return b.walk(ctx, q)
}

// listPage returns the store's next page, sorted. The pages come in the store's order.
//
// It uses the first version of the call, whose marker is a key. The second version's tokens would hide from
// the node where a client makes a listing continue.
func (b *Bucket) listPage(ctx context.Context, q store.Query) (page store.Page, err error) {
	if err := checkPath(q.Prefix); err != nil && b.strict {
		return page, err
	}
	s, ok, err := b.scope(q)
	if !ok {
		return page, err
	}
	in := &s3.ListObjectsInput{Bucket: &b.at.Bucket, Prefix: s.prefix, Marker: s.marker, Delimiter: s.delimiter, MaxKeys: s.limit}
	out, err := b.client.ListObjects(ctx, in)
	if err == nil && *s.limit == 1 && len(out.Contents) == 1 && aws.ToString(out.Contents[0].Key) == b.at.Prefix+q.After {
		*s.limit++ // the only entry is dropped below, so the listing would not advance
		out, err = b.client.ListObjects(ctx, in)
	}
	if err != nil {
		return page, b.translate(err)
	}
	c := collector{Query: q, bucket: b}
	var listed []string
	for _, o := range out.Contents {
		listed = append(listed, aws.ToString(o.Key))
		if key, ok := c.accept(o.Key); ok && key != q.After {
			page.Objects = append(page.Objects, listedInfo(key, o.ETag, o.Size, o.LastModified, string(o.StorageClass)))
		}
	}
	for _, p := range out.CommonPrefixes {
		listed = append(listed, aws.ToString(p.Prefix))
		c.accept(p.Prefix)
	}
	slices.SortFunc(page.Objects, func(a, b store.Info) int { return strings.Compare(a.Key, b.Key) })
	if b.strict && c.skipped != "" {
		return page, fmt.Errorf("%w: Runnel cannot read the object %.200q; rename it in the object store", store.ErrInvalidKey, c.skipped)
	}
	page.Prefixes = c.commonPrefixes()
	b.store.isSeaweedFS.Store(strings.HasPrefix(responseOf(out.ResultMetadata).Header.Get("Server"), "SeaweedFS"))
	if s.delimiter != nil && b.store.isSeaweedFS.Load() {
		if page.Prefixes, err = b.withoutEmptyFolders(ctx, page.Prefixes); err != nil {
			return page, err
		}
	}
	// SeaweedFS does not look inside a folder whose marker has filled the page.
	endsInMarker := len(listed) == int(*s.limit) && len(out.Contents) > 0 && strings.HasSuffix(listed[len(out.Contents)-1], "/")
	if aws.ToBool(out.IsTruncated) || endsInMarker {
		page.Next, err = b.nextMarker(s, listed, aws.ToString(out.NextMarker))
	}
	if !strings.HasPrefix(page.Next, q.Prefix) {
		page.Next = ""
	}
	return page, err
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

// nextMarker returns where a truncated listing continues: at the entry that the store has listed last. The
// store's own marker only helps to find that entry, because SeaweedFS puts it in the wrong folder if the prefix
// does not end in a slash. MinIO's marker is kept: it has a suffix in brackets, without which MinIO can skip keys.
func (b *Bucket) nextMarker(s scope, listed []string, marker string) (string, error) {
	switch {
	case len(listed) == 0, slices.ContainsFunc(listed, func(entry string) bool { return strings.HasPrefix(marker, entry+"[") }):
	case s.delimiter == nil:
		marker = listed[len(listed)-1]
	default:
		folder := folderOf(*s.prefix)
		i := slices.IndexFunc(listed, func(entry string) bool {
			return entry != folder && strings.HasSuffix("/"+marker, "/"+strings.TrimPrefix(entry, folder))
		})
		if marker = slices.Max(listed); i >= 0 {
			marker = listed[i]
		}
	}
	if !strings.HasPrefix(marker, *s.prefix) || marker == b.at.Prefix || marker == aws.ToString(s.marker) {
		return "", b.store.unavailable(errNoProgress, errNoProgress.Error())
	}
	return strings.TrimPrefix(marker, b.at.Prefix), nil
}

// each yields the objects below a prefix. An error ends the sequence.
func (b *Bucket) each(ctx context.Context, prefix string) iter.Seq2[store.Info, error] {
	return b.entries(ctx, store.Query{Prefix: prefix})
}

// entries yields the objects of all pages in no particular order, and their common prefixes as objects with only a key.
func (b *Bucket) entries(ctx context.Context, q store.Query) iter.Seq2[store.Info, error] {
	return func(yield func(store.Info, error) bool) {
		for q.Limit = maxPage; ; {
			page, err := b.listPage(ctx, q)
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
