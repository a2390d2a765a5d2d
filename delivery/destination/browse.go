package destination

import (
	"context"
	"io"
	"iter"
	"strings"
	"time"
)

// Entry is an object or a folder in a listing.
type Entry struct {
	Name     string // ends in a slash for a folder or a folder marker
	Size     int64
	Modified time.Time
}

// Browser is an Archive that describes its objects and reads parts of them.
type Browser interface {
	Archive
	// Entries yields the objects whose names begin with prefix, in no particular order. If shallow is
	// set, it yields each folder directly below prefix in place of the objects in that folder.
	Entries(ctx context.Context, prefix string, shallow bool) iter.Seq2[Entry, error]
	// OpenRange reads length bytes from offset, or fewer if the object ends before. length must be
	// positive. The error for a missing object matches fs.ErrNotExist.
	OpenRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error)
}

// AsBrowser returns s as a Browser if s is one, or is the result of Under for one.
func AsBrowser(s Store) (Browser, bool) {
	if u, ok := s.(archiveUnder); ok {
		whole, ok := AsBrowser(u.archive)
		return browserUnder{u, whole}, ok
	}
	b, ok := s.(Browser)
	return b, ok
}

type browserUnder struct {
	archiveUnder
	whole Browser
}

func (u browserUnder) Entries(ctx context.Context, prefix string, shallow bool) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		for e, err := range u.whole.Entries(ctx, u.prefix+prefix, shallow) {
			if e.Name = strings.TrimPrefix(e.Name, u.prefix); !yield(e, err) {
				return
			}
		}
	}
}

func (u browserUnder) OpenRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	return u.whole.OpenRange(ctx, u.prefix+name, offset, length)
}
