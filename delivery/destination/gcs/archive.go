package gcs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"time"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/objectname"
)

var _ destination.Browser = (*Store)(nil)

// maxPageBytes bounds a list of a thousand names.
const maxPageBytes = 16 << 20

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
	ctx, cancel := context.WithTimeout(ctx, requestPatience)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("%s/storage/v1/b/%s/o?%s", s.endpoint, url.PathEscape(s.bucket), q.Encode()), nil)
	if err != nil {
		return nil, err
	}
	answer, err := s.do(r, http.StatusOK)
	if err != nil {
		return nil, err
	}
	text, err := destination.ReadUpTo(answer.Body, maxPageBytes)
	if err = errors.Join(err, answer.Body.Close()); err != nil {
		return nil, err
	}
	p := new(page)
	return p, json.Unmarshal(text, p)
}

// of makes a request about an object.
func (s *Store) of(ctx context.Context, method, name, query string, header http.Header, wanted ...int) (*http.Response, error) {
	if err := objectname.Check(name); err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(ctx, method, fmt.Sprintf("%s/storage/v1/b/%s/o/%s%s", s.endpoint, url.PathEscape(s.bucket), url.PathEscape(name), query), nil)
	if err != nil {
		return nil, err
	}
	maps.Copy(r.Header, header)
	answer, err := s.do(r, wanted...)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.url(name), err)
	}
	return answer, nil
}

// Open implements destination.Archive.
func (s *Store) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	answer, err := s.of(ctx, http.MethodGet, name, "?alt=media", nil, http.StatusOK)
	if err != nil {
		return nil, err
	}
	return answer.Body, nil
}

// OpenRange reads length bytes from offset, or fewer if the object ends before. length must be
// positive. The error for a missing object matches fs.ErrNotExist.
func (s *Store) OpenRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	header := http.Header{"Range": {fmt.Sprintf("bytes=%d-%d", offset, offset+length-1)}}
	wanted := []int{http.StatusPartialContent}
	if offset == 0 {
		wanted = append(wanted, http.StatusOK) // the range may be the whole object
	}
	response, err := s.of(ctx, http.MethodGet, name, "?alt=media", header, wanted...)
	switch {
	case err == nil:
		return response.Body, nil
	case isStatus(err, http.StatusRequestedRangeNotSatisfiable):
		return http.NoBody, nil
	case isStatus(err, http.StatusNotFound):
		err = fmt.Errorf("%s: %w", s.url(name), fs.ErrNotExist)
	}
	return nil, err
}

// Remove implements destination.Archive.
func (s *Store) Remove(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, requestPatience)
	defer cancel()
	answer, err := s.of(ctx, http.MethodDelete, name, "", nil, http.StatusNoContent, http.StatusOK, http.StatusNotFound)
	if err != nil {
		return err
	}
	return answer.Body.Close()
}
