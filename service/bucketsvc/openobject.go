package bucketsvc

import (
	"context"
	"errors"
	"io"
	"path/filepath"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/stream"
)

// OpenObject opens an object on behalf of an account, wherever delivery keeps its buckets. Like
// Open, it leaves the user's policies to the caller. The texts of its errors are fit for users.
func (s *Service) OpenObject(ctx context.Context, account, bucket, key string) (io.ReadCloser, error) {
	object, err := s.openObject(ctx, account, bucket, key)
	if err == nil {
		return object, nil
	}
	if err = s.userError(ctx, err); stream.CodeOf(err) == stream.CodeInternal {
		err = stream.Errorf(stream.CodeInvalidArgument, "the object is missing or unreadable; the node's log has the cause")
	}
	return nil, err
}

func (s *Service) openObject(ctx context.Context, account, bucket, key string) (io.ReadCloser, error) {
	if err := store.CheckKey(key); err != nil {
		return nil, err
	}
	if s.buckets.Delivery.BucketPlace().Remote != "" {
		objects, err := s.buckets.OpenArchive(ctx, account, bucket)
		if err != nil {
			return nil, err
		}
		return objects.Open(ctx, key)
	}
	b, err := s.Open(ctx, account, bucket)
	if err != nil {
		return nil, err
	}
	defer b.Close()
	object, err := b.Open(key)
	if err != nil {
		return nil, err
	}
	return struct {
		io.Reader
		io.Closer
	}{io.NewSectionReader(object, 0, object.Size), object}, nil
}

// Lake returns the buckets as queries and crawlers use them, wherever delivery keeps them.
func (s *Service) Lake() *lake.Lake {
	l := &lake.Lake{Logger: s.env.Logger, Open: func(ctx context.Context, account, name string) (lake.Bucket, error) {
		b, err := s.openInLake(ctx, account, name)
		if err != nil {
			return nil, s.userError(ctx, err)
		}
		return b, nil
	}}
	if s.buckets.Remote != nil {
		l.Results = s.buckets.Remote
	}
	return l
}

func (s *Service) openInLake(ctx context.Context, account, name string) (lake.Bucket, error) {
	place := s.buckets.Delivery.BucketPlace()
	if place.Remote == "" {
		b, err := s.Open(ctx, account, name)
		return lake.Directory(b, filepath.Join(place.Dir, name)), err
	}
	objects, err := s.buckets.OpenArchive(ctx, account, name)
	if err != nil {
		return nil, err
	}
	browser, ok := destination.AsBrowser(objects)
	if !ok {
		return nil, errors.New("the object store cannot describe its objects")
	}
	return lake.Remote(browser), nil
}
