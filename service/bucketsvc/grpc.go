package bucketsvc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"slices"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/internal/lib/lists"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/backend"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/registry"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/s3api"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
	"github.com/runnel-io/runnel/service/internal/bucketclaim"
	"github.com/runnel-io/runnel/stream"
)

const (
	entriesPerPage = 1000
	bytesPerRead   = 256 << 10
	// usualResponseBytes covers a read with its summary, and a page of keys of ordinary length.
	usualResponseBytes = bytesPerRead + 4<<10
)

var (
	bucketInARN    = regexp.MustCompile(`^[\w.-]{1,255}$`)
	optionalRegion = regexp.MustCompile(`^[a-z0-9-]{0,32}$`)
)

// bucketServer is runnel.v1.BucketService.
type bucketServer struct {
	runnelv1.UnimplementedBucketServiceServer
	*Service
}

type (
	regionRequest interface{ GetRegion() string }
	bucketRequest interface{ GetBucket() string }
	objectRequest interface {
		bucketRequest
		GetKey() string
	}
)

func (s *Service) registerGRPC(r *service.Registry) {
	allow := func(action string) grpcapi.Rule {
		return grpcapi.Allow(resourceOf, action).Bounded(usualResponseBytes).WithCaller(func(c *auth.Caller, req any) {
			*c = c.AsOwner() // Service.Open checks the real owner
			c.Region = cmp.Or(req.(regionRequest).GetRegion(), c.Region)
			if list, ok := req.(*runnelv1.ListObjectsRequest); ok {
				*c = *c.WithCondition("s3:prefix", s3api.BoundKey(list.GetPrefix()))
				if !list.GetRecursive() {
					*c = *c.WithCondition("s3:delimiter", "/")
				}
			}
		})
	}
	runnelv1.RegisterBucketServiceServer(r.GRPC(grpcapi.Rules{
		runnelv1.BucketService_ListBuckets_FullMethodName:           allow("s3:ListAllMyBuckets"),
		runnelv1.BucketService_ListObjects_FullMethodName:           allow("s3:ListBucket").Unaudited(),
		runnelv1.BucketService_StatObject_FullMethodName:            allow("s3:GetObject").Unaudited(),
		runnelv1.BucketService_ReadObject_FullMethodName:            allow("s3:GetObject").Unaudited(),
		runnelv1.BucketService_DescribeBucketStorage_FullMethodName: grpcapi.ForOperators("runnel:DescribeBucketStorage"),
	}), &bucketServer{Service: s})
}

// resourceOf returns the ARN of a request's object, of its bucket, or of all buckets.
func resourceOf(_ context.Context, req regionRequest) (string, error) {
	b, ok := req.(bucketRequest)
	switch {
	case !optionalRegion.MatchString(req.GetRegion()):
		return "", stream.Errorf(stream.CodeValidation, "invalid region %.100q: use a name such as eu-west-1", req.GetRegion())
	case !ok:
		return awsarn.S3 + "*", nil
	case !bucketInARN.MatchString(b.GetBucket()):
		return "", stream.Errorf(stream.CodeValidation, "invalid bucket name %.300q", b.GetBucket())
	}
	o, ok := req.(objectRequest)
	if !ok {
		return awsarn.S3 + b.GetBucket(), nil
	}
	if err := store.CheckKey(o.GetKey()); err != nil {
		return "", stream.Errorf(stream.CodeValidation, "%v", err)
	}
	return awsarn.S3 + o.GetBucket() + "/" + o.GetKey(), nil
}

// status returns the gRPC error for err.
func (s *bucketServer) status(ctx context.Context, err error) error {
	return wire.Status(s.userError(ctx, err))
}

// userError gives err its code, and logs an unexpected error, whose text users must not see.
func (s *Service) userError(ctx context.Context, err error) error {
	switch {
	case errors.Is(err, store.ErrNoBucket), errors.Is(err, store.ErrNoKey):
		err = stream.Errorf(stream.CodeNotFound, "%v", err)
	case errors.Is(err, store.ErrInvalidKey), errors.Is(err, store.ErrKeyTooLong), errors.Is(err, registry.ErrNotServed):
		err = stream.Errorf(stream.CodeInvalidArgument, "%v", err)
	case errors.Is(err, registry.ErrForeign):
		err = stream.Errorf(stream.CodeAccessDenied, "%v", err)
	case errors.Is(err, fs.ErrPermission):
		err = stream.Errorf(stream.CodeAccessDenied, "the permissions of a file or folder deny access to the user that runs the node")
	case stream.CodeOf(err) == stream.CodeInternal && ctx.Err() == nil:
		s.env.Logger.Error("cannot read from a bucket", "error", err)
	}
	return err
}

// visibleAccounts returns the accounts whose buckets the caller sees in a list.
func (s *bucketServer) visibleAccounts(ctx context.Context) (map[string]bool, error) {
	if caller, strict := grpcapi.Caller(ctx); strict {
		return map[string]bool{caller.Account: true}, nil
	}
	accounts := map[string]bool{s.env.Home.Account: true}
	claims, err := bucketclaim.All(ctx, s.env.Broker)
	for _, c := range claims {
		accounts[c.Account] = true
	}
	return accounts, err
}

func (s *bucketServer) ListBuckets(ctx context.Context, _ *runnelv1.ListBucketsRequest) (*runnelv1.ListBucketsResponse, error) {
	accounts, err := s.visibleAccounts(ctx)
	if err != nil {
		return nil, s.status(ctx, err)
	}
	var all []*runnelv1.BucketSummary
	for account := range accounts {
		buckets, err := s.buckets.List(ctx, account)
		if err != nil {
			return nil, s.status(ctx, err)
		}
		for _, b := range buckets {
			if b.Account == account { // every account's list has the unclaimed buckets
				all = append(all, &runnelv1.BucketSummary{Name: b.Name, Account: b.Account, Region: b.Region, CreatedMs: b.Created.UnixMilli()})
			}
		}
	}
	slices.SortFunc(all, func(a, b *runnelv1.BucketSummary) int { return cmp.Compare(a.GetName(), b.GetName()) })
	return &runnelv1.ListBucketsResponse{Buckets: all}, nil
}

func (s *bucketServer) openBucket(ctx context.Context, req bucketRequest) (*registry.Bucket, error) {
	caller, _ := grpcapi.Caller(ctx)
	return s.buckets.Open(ctx, cmp.Or(caller.Account, s.env.Home.Account), req.GetBucket())
}

func (s *bucketServer) openObject(ctx context.Context, req objectRequest, hint backend.Hint) (*backend.Object, error) {
	b, err := s.openBucket(ctx, req)
	if err != nil {
		return nil, err
	}
	defer b.Close()
	return b.Open(ctx, backend.Ref{Key: req.GetKey()}, hint)
}

func summaryOf(o store.Info) *runnelv1.ObjectSummary {
	return &runnelv1.ObjectSummary{Key: o.Key, Size: o.Size, ModifiedMs: o.Modified.UnixMilli(), Etag: o.ETag}
}

func (s *bucketServer) ListObjects(ctx context.Context, req *runnelv1.ListObjectsRequest) (*runnelv1.ListObjectsResponse, error) {
	b, err := s.openBucket(ctx, req)
	if err != nil {
		return nil, s.status(ctx, err)
	}
	defer b.Close()
	q := store.Query{Prefix: req.GetPrefix(), After: req.GetAfter(), Epoch: req.GetEpoch(), Limit: int(min(cmp.Or(req.GetLimit(), entriesPerPage), entriesPerPage))}
	if !req.GetRecursive() {
		q.Delimiter = "/"
	}
	page, err := b.List(ctx, q)
	if err != nil {
		return nil, s.status(ctx, err)
	}
	resp := &runnelv1.ListObjectsResponse{Entries: lists.Map(page.Objects, summaryOf), Next: page.Next, Epoch: page.Epoch}
	for _, prefix := range page.Prefixes {
		resp.Entries = append(resp.Entries, &runnelv1.ObjectSummary{Key: prefix, Folder: true})
	}
	slices.SortFunc(resp.Entries, func(a, b *runnelv1.ObjectSummary) int { return cmp.Compare(a.GetKey(), b.GetKey()) })
	return resp, nil
}

func (s *bucketServer) StatObject(ctx context.Context, req *runnelv1.StatObjectRequest) (*runnelv1.StatObjectResponse, error) {
	o, err := s.openObject(ctx, req, backend.Hint{})
	if err != nil {
		return nil, s.status(ctx, err)
	}
	defer o.Close()
	return &runnelv1.StatObjectResponse{Object: summaryOf(o.Info.Info), Headers: o.Headers, ChecksumAlgorithm: o.Algorithm, Checksum: o.Checksum}, nil
}

var errObjectChanged = stream.Errorf(stream.CodeFenced, "the object changed while it was being read; read it again")

func (s *bucketServer) ReadObject(ctx context.Context, req *runnelv1.ReadObjectRequest) (*runnelv1.ReadObjectResponse, error) {
	offset := req.GetOffset()
	first := min(max(offset, 0), 1<<62)
	o, err := s.openObject(ctx, req, backend.Hint{Content: true, Range: fmt.Sprintf("bytes=%d-%d", first, first+bytesPerRead-1)})
	if err != nil {
		return nil, s.status(ctx, err)
	}
	defer o.Close()
	switch {
	case req.GetEtag() != "" && req.GetEtag() != o.ETag:
		return nil, wire.Status(errObjectChanged)
	case offset < 0 || offset > o.Size:
		return nil, wire.Status(stream.Errorf(stream.CodeInvalidArgument, "offset %d is outside the object, which has %d bytes", offset, o.Size))
	}
	data := make([]byte, min(o.Size-offset, bytesPerRead))
	content, err := o.Reader(backend.Span{Offset: offset, Length: int64(len(data))})
	if err == nil {
		_, err = io.ReadFull(content, data)
	}
	if err == io.EOF || err == io.ErrUnexpectedEOF || errors.Is(err, backend.ErrConflict) { // another program has written it
		err = errObjectChanged
	}
	if err != nil {
		return nil, s.status(ctx, err)
	}
	return &runnelv1.ReadObjectResponse{Object: summaryOf(o.Info.Info), Data: data}, nil
}
