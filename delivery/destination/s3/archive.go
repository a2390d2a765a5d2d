package s3

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/runnel-io/runnel/delivery/destination"
)

var _ destination.Browser = (*Store)(nil)

// List implements destination.Archive.
func (s *Store) List(ctx context.Context, prefix, after string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		request := &s3.ListObjectsV2Input{Bucket: &s.bucket, Prefix: &prefix}
		if after != "" {
			request.StartAfter = &after
		}
		s.entries(ctx, request)(func(e destination.Entry, err error) bool { return yield(e.Name, err) })
	}
}

// Entries implements destination.Browser.
func (s *Store) Entries(ctx context.Context, prefix string, shallow bool) iter.Seq2[destination.Entry, error] {
	request := &s3.ListObjectsV2Input{Bucket: &s.bucket, Prefix: &prefix}
	if shallow {
		request.Delimiter = aws.String("/")
	}
	return s.entries(ctx, request)
}

func (s *Store) entries(ctx context.Context, request *s3.ListObjectsV2Input) iter.Seq2[destination.Entry, error] {
	return func(yield func(destination.Entry, error) bool) {
		pages := s3.NewListObjectsV2Paginator(s.client, request)
		for pages.HasMorePages() {
			page, err := pages.NextPage(ctx)
			if err != nil {
				yield(destination.Entry{}, fmt.Errorf("list s3://%s/%s: %w", s.bucket, *request.Prefix, err))
				return
			}
			for _, o := range page.Contents {
				if !yield(destination.Entry{Name: aws.ToString(o.Key), Size: aws.ToInt64(o.Size), Modified: aws.ToTime(o.LastModified)}, nil) {
					return
				}
			}
			for _, folder := range page.CommonPrefixes {
				if !yield(destination.Entry{Name: aws.ToString(folder.Prefix)}, nil) {
					return
				}
			}
		}
	}
}

// Open implements destination.Archive.
func (s *Store) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	out, err := s.client.GetObject(ctx, &s3.GetObjectInput{Bucket: &s.bucket, Key: &name})
	if err != nil {
		return nil, fmt.Errorf("read s3://%s/%s: %w", s.bucket, name, err)
	}
	return out.Body, nil
}

// OpenRange reads length bytes from offset, or fewer if the object ends before. length must be
// positive. The error for a missing object matches fs.ErrNotExist.
func (s *Store) OpenRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	out, err := s.client.GetObject(ctx, &s3.GetObjectInput{
		Bucket: &s.bucket, Key: &name, Range: aws.String(fmt.Sprintf("bytes=%d-%d", offset, offset+length-1)),
	})
	switch _, missing := errors.AsType[*types.NoSuchKey](err); {
	case err == nil:
		return out.Body, nil
	case status(err) == http.StatusRequestedRangeNotSatisfiable:
		return http.NoBody, nil
	case missing:
		err = fs.ErrNotExist
	}
	return nil, fmt.Errorf("read s3://%s/%s: %w", s.bucket, name, err)
}

// Remove implements destination.Archive.
func (s *Store) Remove(ctx context.Context, name string) error {
	if err := checkName(name); err != nil {
		return err
	}
	if _, err := s.client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &s.bucket, Key: &name}); err != nil {
		return fmt.Errorf("remove s3://%s/%s: %w", s.bucket, name, err)
	}
	return nil
}
