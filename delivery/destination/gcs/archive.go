package gcs

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"time"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/objectname"
)

var _ destination.Browser = (*Store)(nil)

type page struct {
	Items []struct {
		Name    string    `json:"name"`
		Size    int64     `json:"size,string"`
		Updated time.Time `json:"updated"`
	} `json:"items"`
	Prefixes []string `json:"prefixes"`
	Next     string   `json:"nextPageToken"`
}

// List implements destination.Archive.
func (s *Store) List(ctx context.Context, prefix, after string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		q := url.Values{"prefix": {prefix}, "fields": {"items(name),nextPageToken"}}
		if after != "" {
			q.Set("startOffset", after)
		}
		s.entries(ctx, q)(func(e destination.Entry, err error) bool { return err == nil && e.Name == after || yield(e.Name, err) })
	}
}

// Entries implements destination.Browser.
func (s *Store) Entries(ctx context.Context, prefix string, shallow bool) iter.Seq2[destination.Entry, error] {
	q := url.Values{"prefix": {prefix}, "fields": {"items(name,size,updated),prefixes,nextPageToken"}}
	if shallow {
		q.Set("delimiter", "/")
	}
	return s.entries(ctx, q)
}

func (s *Store) entries(ctx context.Context, first url.Values) iter.Seq2[destination.Entry, error] {
	return func(yield func(destination.Entry, error) bool) {
		for q := maps.Clone(first); ; {
			p, err := s.page(ctx, q)
			if err != nil {
				yield(destination.Entry{}, fmt.Errorf("list %s: %w", s.url(q.Get("prefix")), err))
				return
			}
			for _, o := range p.Items {
				if !yield(destination.Entry{Name: o.Name, Size: o.Size, Modified: o.Updated}, nil) {
					return
				}
			}
			for _, folder := range p.Prefixes {
				if !yield(destination.Entry{Name: folder}, nil) {
					return
				}
			}
			if p.Next == "" {
				return
			}
			q.Set("pageToken", p.Next)
		}
	}
}

func (s *Store) page(ctx context.Context, q url.Values) (*page, error) {
	req := request{method: http.MethodGet, url: fmt.Sprintf("%s/storage/v1/b/%s/o?%s", s.endpoint, url.PathEscape(s.bucket), q.Encode()), expected: []int{http.StatusOK}}
	var text []byte
	err := s.retry(ctx, func() (err error) {
		_, text, err = s.send(ctx, req)
		return err
	})
	if err != nil {
		return nil, err
	}
	p := new(page)
	return p, json.Unmarshal(text, p)
}

// Remove implements destination.Archive.
func (s *Store) Remove(ctx context.Context, name string) error {
	if err := objectname.Check(name); err != nil {
		return err
	}
	return s.remove(ctx, name, "")
}

// remove deletes one generation of an object, or the current one if that is "".
func (s *Store) remove(ctx context.Context, name, generation string) error {
	req := request{method: http.MethodDelete, url: s.objectURL(name), expected: []int{http.StatusNoContent, http.StatusOK, http.StatusNotFound}}
	if generation != "" {
		req.url += "?generation=" + url.QueryEscape(generation)
	}
	err := s.retry(ctx, func() error {
		_, _, err := s.send(ctx, req)
		return err
	})
	if err != nil {
		return fmt.Errorf("%s: %w", s.url(name), err)
	}
	return nil
}
