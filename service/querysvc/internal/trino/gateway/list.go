package gateway

import (
	"context"
	"crypto/rand"
	"iter"
	"net/url"
	"path"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/service/querysvc/internal/trino/textobject"
)

const (
	pageObjects = 1000
	// pageTextBytes ends a page early, so that Trino can read objects while the node inspects later ones.
	pageTextBytes       = 128 << 20
	parallelInspections = 8
	maxListings         = 256
)

// listing is a listing that Trino has not read to its end.
type listing struct {
	next func() (lake.Object, error, bool)
	stop func()
}

type listPage struct {
	EncodingType          string
	IsTruncated           bool
	NextContinuationToken string `xml:",omitempty"`
	Contents              []listEntry
}

type listEntry struct {
	Key          string
	Size         int64
	LastModified time.Time
}

func (r *request) list(ctx context.Context, folder lake.Location, query url.Values) error {
	page := listPage{EncodingType: "url"}
	switch {
	case query.Get("delimiter") != "":
		return invalid("the gateway for Trino lists folders only with their subfolders")
	case folder.Bucket == virtualBucket:
		page.Contents = []listEntry{{folder.Key + "rows", int64(len(r.virtualRows(path.Dir(folder.Key)))), time.Now().UTC()}}
		return r.reply("ListBucketResult", page)
	}
	l, err := r.resume(folder, query.Get("continuation-token"))
	if err != nil {
		return err
	}
	// Trino asks for one key to learn whether a folder exists.
	page.Contents, page.IsTruncated, err = r.readPage(ctx, l, folder, query.Get("max-keys") == "1")
	if err != nil || !page.IsTruncated {
		l.stop()
	} else {
		page.NextContinuationToken = rand.Text()
		r.locked(func() { r.listings[page.NextContinuationToken] = l })
	}
	if err != nil {
		return err
	}
	return r.reply("ListBucketResult", page)
}

func (s *Session) resume(folder lake.Location, token string) (*listing, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch l := s.listings[token]; {
	case l != nil:
		delete(s.listings, token)
		return l, nil
	case token != "":
		return nil, invalid("the listing of %s was interrupted; run the statement again", folder)
	case len(s.listings) >= maxListings:
		return nil, errBusy
	}
	next, stop := iter.Pull2(s.store.Lake.List(s.ctx, folder))
	return &listing{next, stop}, nil
}

func (r *request) readPage(ctx context.Context, l *listing, folder lake.Location, probe bool) (entries []listEntry, more bool, _ error) {
	format := r.formatOf(folder)
	texts := map[int]lake.Object{} // by index in entries
	for textBytes := int64(0); len(entries) < pageObjects && textBytes < pageTextBytes; {
		o, err, ok := l.next()
		if err != nil {
			return nil, false, err
		}
		if more = ok; !ok {
			break
		}
		if entries = append(entries, listEntry{url.QueryEscape(o.Key), o.Size, o.Modified.UTC()}); probe {
			return entries, false, nil
		}
		switch {
		case o.Size == 0 || lake.Hidden(strings.TrimPrefix(o.Key, folder.Key)):
		case r.formatOf(o.Location) != format:
			return nil, false, twoFormats(o.Location)
		case format != textobject.Binary:
			texts[len(entries)-1], textBytes = o, textBytes+o.Size
		}
	}
	inspections, ctx := errgroup.WithContext(ctx)
	inspections.SetLimit(parallelInspections)
	for i, o := range texts {
		inspections.Go(supervise.ErrFunc(r.ctx, func() error {
			v, err := r.verdict(ctx, o)
			entries[i].Size = v.Size
			return err
		}))
	}
	return entries, more, inspections.Wait()
}
