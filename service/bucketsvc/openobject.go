package bucketsvc

import (
	"context"
	"io"

	"github.com/runnel-io/runnel/service/bucketsvc/store"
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
		return s.buckets.OpenRemote(ctx, account, bucket, key)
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
