package azure

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"net/http"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/objectname"
)

var _ destination.Browser = (*Store)(nil)

// List implements destination.Archive. Azure can not begin after a name: those before it are
// passed over.
func (s *Store) List(ctx context.Context, prefix, after string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for e, err := range s.Entries(ctx, prefix, false) {
			if (err != nil || e.Name > after) && !yield(e.Name, err) {
				return
			}
		}
	}
}

// Entries implements destination.Browser.
func (s *Store) Entries(ctx context.Context, prefix string, shallow bool) iter.Seq2[destination.Entry, error] {
	return func(yield func(destination.Entry, error) bool) {
		list := s.listFlat
		if shallow {
			list = s.listShallow
		}
		if err := list(ctx, prefix, yield); err != nil {
			yield(destination.Entry{}, about(s.container.URL(), prefix, err))
		}
	}
}

func (s *Store) listFlat(ctx context.Context, prefix string, yield func(destination.Entry, error) bool) error {
	for pages := s.container.NewListBlobsFlatPager(&container.ListBlobsFlatOptions{Prefix: &prefix}); pages.More(); {
		if page, err := pages.NextPage(ctx); err != nil || !yieldBlobs(page.Segment.BlobItems, yield) {
			return err
		}
	}
	return nil
}

func (s *Store) listShallow(ctx context.Context, prefix string, yield func(destination.Entry, error) bool) error {
	for pages := s.container.NewListBlobsHierarchyPager("/", &container.ListBlobsHierarchyOptions{Prefix: &prefix}); pages.More(); {
		page, err := pages.NextPage(ctx)
		if err != nil || !yieldBlobs(page.Segment.BlobItems, yield) {
			return err
		}
		for _, folder := range page.Segment.BlobPrefixes {
			if folder.Name != nil && !yield(destination.Entry{Name: *folder.Name}, nil) {
				return nil
			}
		}
	}
	return nil
}

func yieldBlobs(blobs []*container.BlobItem, yield func(destination.Entry, error) bool) bool {
	for _, o := range blobs {
		if o.Name == nil {
			continue
		}
		e := destination.Entry{Name: *o.Name}
		if p := o.Properties; p != nil && p.ContentLength != nil && p.LastModified != nil {
			e.Size, e.Modified = *p.ContentLength, *p.LastModified
		}
		if !yield(e, nil) {
			return false
		}
	}
	return true
}

// Open implements destination.Archive.
func (s *Store) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := objectname.Check(name); err != nil {
		return nil, err
	}
	answer, err := s.container.NewBlobClient(name).DownloadStream(ctx, nil)
	if err != nil {
		return nil, about(s.container.URL(), name, err)
	}
	return resuming(ctx, &answer), nil
}

// resuming returns a body that continues, from the same version of the blob, where a connection breaks.
func resuming(ctx context.Context, response *blob.DownloadStreamResponse) io.ReadCloser {
	if response.ContentLength == nil { // Go is decompressing it, so offsets do not match the blob's
		return response.Body
	}
	return causeReader{response.NewRetryReader(ctx, nil)}
}

// causeReader keeps the URL of a failed reconnection, which may be signed, out of its errors.
type causeReader struct{ io.ReadCloser }

func (r causeReader) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	if rejection, ok := errors.AsType[*azcore.ResponseError](err); ok {
		err = fmt.Errorf("resume the download: the server returned %d %.100s", rejection.StatusCode, rejection.ErrorCode)
	}
	return n, destination.Cause(err)
}

// OpenRange reads length bytes from offset, or fewer if the object ends before. length must be
// positive. The error for a missing object matches fs.ErrNotExist.
func (s *Store) OpenRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if err := objectname.Check(name); err != nil {
		return nil, err
	}
	// The SDK sends the range in a header that Go does not know, so Go would decompress a blob that is stored with gzip.
	ctx = policy.WithHTTPHeader(ctx, http.Header{"Accept-Encoding": {"identity"}})
	response, err := s.container.NewBlobClient(name).DownloadStream(ctx, &blob.DownloadStreamOptions{
		Range: blob.HTTPRange{Offset: offset, Count: length},
	})
	switch rejection, rejected := errors.AsType[*azcore.ResponseError](err); {
	case err == nil:
		return resuming(ctx, &response), nil
	case rejected && rejection.StatusCode == http.StatusRequestedRangeNotSatisfiable:
		return http.NoBody, nil
	case bloberror.HasCode(err, bloberror.BlobNotFound):
		err = fs.ErrNotExist
	}
	return nil, about(s.container.URL(), name, err)
}

// Remove implements destination.Archive.
func (s *Store) Remove(ctx context.Context, name string) error {
	if err := objectname.Check(name); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestPatience)
	defer cancel()
	_, err := s.container.NewBlobClient(name).Delete(ctx, nil)
	if bloberror.HasCode(err, bloberror.BlobNotFound) {
		return nil
	}
	return about(s.container.URL(), name, err)
}
