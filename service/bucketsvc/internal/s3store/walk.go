package s3store

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/runnel-io/runnel/service/bucketsvc/internal/backend"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

// errPageFull ends a walk.
var errPageFull = errors.New("the page is full")

// walker builds one page in byte order. It holds each subfolder back until the store has listed the names that precede it.
type walker struct {
	collector
	folders folders
	objects []store.Info
	count   int
	last    string
}

func (b *Bucket) walk(ctx context.Context, q store.Query) (page store.Page, err error) {
	w := &walker{collector: collector{Query: q, bucket: b}}
	if w.folders, err = b.folders(ctx); err != nil {
		return page, err
	}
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
		entries, next, err := w.folders.children(ctx, prefix, marker, w.Limit)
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
	isFolder := isSubfolder(e.Key, folder)
	if e.Key == "" || e.Key <= w.After && (!isFolder || !strings.HasPrefix(w.After, e.Key)) {
		return nil
	}
	if _, err := w.bucket.key(e.Key); err != nil {
		return w.bucket.unreadable(e.Key)
	}
	switch {
	case isFolder && w.Delimiter != "/":
		return w.visit(ctx, e.Key)
	case isFolder && e.Key <= w.After:
		return nil
	case isFolder: // see withoutEmptyFolders
		if used, err := w.folders.hasObjects(ctx, e.Key); !used {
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

// walkVersions builds one page of versions.
func (b *Bucket) walkVersions(ctx context.Context, q store.Query, afterVersion string) (page VersionPage, err error) {
	c := collector{Query: q, bucket: b}
	var count int
	var last backend.Ref
	var visit func(prefix string) error
	visit = func(prefix string) error {
		versions, err := b.folderVersions(ctx, prefix)
		// If the marker's version has been deleted, the page repeats the key's other versions instead of skipping any.
		resume := slices.IndexFunc(versions, func(v Version) bool { return v.Key == q.After && v.ID != "" && v.ID == afterVersion })
		for i := resume + 1; i < len(versions) && err == nil; i++ {
			v := versions[i]
			switch {
			case isSubfolder(v.Key, prefix) && q.Delimiter != "/":
				if checkPath(v.Key) == nil && (v.Key > q.After || strings.HasPrefix(q.After, v.Key)) {
					err = visit(v.Key)
				}
			case v.Key < q.After, v.Key == q.After && afterVersion == "":
			case count == q.Limit:
				err = errPageFull
			default:
				count, last = count+1, backend.Ref{Key: v.Key, Version: v.ID}
				if _, ok := c.accept(aws.String(b.at.Prefix + v.Key)); ok {
					page.Versions = append(page.Versions, v)
				}
			}
		}
		return err
	}
	if err = visit(q.Prefix); err == errPageFull {
		page.Next, err = last, nil
	}
	page.Prefixes = c.commonPrefixes()
	return page, err
}
