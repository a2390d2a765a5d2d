// Package s3 keeps objects in a bucket of S3, or of what speaks its protocol.
//
// An object of up to one part goes in one request, a larger one part by part while it is
// written, so that memory is bounded whatever its size. Both are conditional: an object
// that is there already is left alone, and who listens for new objects hears of it once.
package s3

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/objectname"
)

const (
	// partBytes is how much is sent at once. S3 takes 5 MiB at least and 10,000 parts.
	partBytes = 8 << 20
	// requestPatience bounds one request, with its retries.
	requestPatience = 2 * time.Minute
)

// Store is a destination.Store.
type Store struct {
	client *s3.Client
	bucket string
	kmsKey string
	// unconditional tells that the server knows no conditions: objects are then written over.
	unconditional atomic.Bool
}

var _ destination.Store = (*Store)(nil)

// New makes a Store of a bucket, which must exist. With a key objects are encrypted by the
// server.
func New(client *s3.Client, bucket, kmsKey string) *Store {
	return &Store{client: client, bucket: bucket, kmsKey: kmsKey}
}

// URL is that of an object.
func (s *Store) URL(name string) string { return "s3://" + s.bucket + "/" + name }

// Put implements destination.Store.
func (s *Store) Put(ctx context.Context, o destination.Object) error {
	if err := objectname.Check(o.Name); err != nil {
		return err
	}
	if climbs(o.Name) { // the name may come from a record, which must not hold up those after it
		o.Name = strings.ReplaceAll(o.Name, `\`, "%5C")
	}
	u := &upload{store: s, ctx: ctx, name: o.Name, class: types.StorageClass(o.Class), replace: o.Replace}
	if o.Owner != "" {
		u.owner = &o.Owner
	}
	err := o.Write(u)
	if err == nil {
		err = u.finish()
	}
	if err == nil || !o.Replace && alreadyExists(err) {
		err = nil
	} else {
		if refused(err) {
			err = &destination.Error{Refused: true, Err: err}
		}
		err = fmt.Errorf("s3://%s/%s: %w%s", s.bucket, o.Name, err, regionHint(err))
	}
	return errors.Join(err, u.abort())
}

// alreadyExists reports whether an upload has failed its precondition. Google's S3-compatible API returns
// the same status and code when a policy or a setting of the bucket forbids the upload.
func alreadyExists(err error) bool {
	e, ok := errors.AsType[smithy.APIError](err)
	return status(err) == http.StatusPreconditionFailed && (!ok || !aboutSetting.MatchString(e.ErrorMessage()))
}

var aboutSetting = regexp.MustCompile(`(?i)violates constraint|requires that`)

// regionHint names the bucket's region if S3 has redirected a request that went to another one.
func regionHint(err error) string {
	var response *awshttp.ResponseError
	if !errors.As(err, &response) || response.HTTPStatusCode() != http.StatusMovedPermanently {
		return ""
	}
	if region := response.Response.Header.Get("X-Amz-Bucket-Region"); region != "" {
		return fmt.Sprintf("; the bucket is in region %.40q: set that region in --delivery-to or --tier-to, or use a bucket of the configured region", region)
	}
	return ""
}

// Get reads an object of up to so many bytes.
func (s *Store) Get(ctx context.Context, name string, most int64) ([]byte, error) {
	if climbs(name) {
		return nil, errClimbs
	}
	ctx, cancel := context.WithTimeout(ctx, requestPatience)
	defer cancel()
	out, err := s.client.GetObject(ctx, &s3.GetObjectInput{Bucket: &s.bucket, Key: &name})
	if err != nil {
		return nil, fmt.Errorf("s3://%s/%s: %w", s.bucket, name, err)
	}
	b, err := destination.ReadUpTo(out.Body, most)
	if err = errors.Join(err, out.Body.Close()); err != nil {
		err = fmt.Errorf("s3://%s/%s: %w", s.bucket, name, err)
	}
	return b, err
}

// conditional makes a request that is to have an effect only if there is no such object. A
// server that does not know what that is gets it without the condition, as does any with replace.
func (s *Store) conditional(replace bool, do func(ifNoneMatch *string) error) error {
	if !replace && !s.unconditional.Load() {
		err := do(aws.String("*"))
		if status(err) != http.StatusNotImplemented {
			return err
		}
		s.unconditional.Store(true)
	}
	return do(nil)
}

// status is that of the answer which an error came with, 0 if there is none.
func status(err error) int {
	if answer, ok := errors.AsType[*awshttp.ResponseError](err); ok {
		return answer.HTTPStatusCode()
	}
	return 0
}

// refused tells whether the server has said that it will not store the object. Throttling is
// none of that, nor is a conflict with another who writes it; and an upload that is not there
// may have been completed, its answer being lost.
func refused(err error) bool {
	code := status(err)
	var said smithy.APIError
	switch {
	case code < 300 || code >= 500, code == http.StatusRequestTimeout, code == http.StatusConflict, code == http.StatusTooManyRequests:
		return false
	case errors.As(err, &said) && said.ErrorCode() == "NoSuchUpload":
		return false
	}
	return !throttles.IsErrorThrottle(err).Bool()
}

var throttles = retry.ThrottleErrorCode{Codes: retry.DefaultThrottleErrorCodes}

func (s *Store) encryption() (types.ServerSideEncryption, *string) {
	if s.kmsKey == "" {
		return "", nil
	}
	return types.ServerSideEncryptionAwsKms, &s.kmsKey
}

// upload is one object on its way. One goroutine writes.
type upload struct {
	store   *Store
	ctx     context.Context
	name    string
	class   types.StorageClass
	owner   *string // of the bucket, nil for any
	part    bytes.Buffer
	id      *string // of a multipart upload that is under way
	parts   []types.CompletedPart
	replace bool
}

func (u *upload) request(do func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(u.ctx, requestPatience)
	defer cancel()
	return do(ctx)
}

func (u *upload) Write(p []byte) (int, error) {
	return destination.WriteParts(&u.part, partBytes, p, u.send)
}

// send sends a part, and begins the upload with the first.
func (u *upload) send() error {
	if u.id == nil {
		if err := u.request(u.begin); err != nil {
			return err
		}
	}
	number := aws.Int32(int32(len(u.parts) + 1))
	return u.request(func(ctx context.Context) error {
		out, err := u.store.client.UploadPart(ctx, &s3.UploadPartInput{
			Bucket: &u.store.bucket, Key: &u.name, UploadId: u.id, PartNumber: number, Body: bytes.NewReader(u.part.Bytes()),
		})
		if err != nil {
			return err
		}
		u.part.Reset()
		u.parts = append(u.parts, types.CompletedPart{ETag: out.ETag, PartNumber: number})
		return nil
	})
}

func (u *upload) begin(ctx context.Context) error {
	sse, key := u.store.encryption()
	out, err := u.store.client.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{
		Bucket: &u.store.bucket, Key: &u.name, ServerSideEncryption: sse, SSEKMSKeyId: key, StorageClass: u.class, ExpectedBucketOwner: u.owner,
	})
	if err == nil {
		u.id = out.UploadId
	}
	return err
}

// finish makes the object appear.
func (u *upload) finish() error {
	if u.id == nil {
		return u.store.conditional(u.replace, func(ifNoneMatch *string) error {
			return u.request(func(ctx context.Context) error { return u.put(ctx, ifNoneMatch) })
		})
	}
	if err := u.send(); err != nil {
		return err
	}
	err := u.store.conditional(u.replace, func(ifNoneMatch *string) error {
		return u.request(func(ctx context.Context) error {
			_, err := u.store.client.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
				Bucket: &u.store.bucket, Key: &u.name, UploadId: u.id, IfNoneMatch: ifNoneMatch,
				MultipartUpload: &types.CompletedMultipartUpload{Parts: u.parts},
			})
			return err
		})
	})
	if err == nil {
		u.id = nil
	}
	return err
}

func (u *upload) put(ctx context.Context, ifNoneMatch *string) error {
	sse, key := u.store.encryption()
	_, err := u.store.client.PutObject(ctx, &s3.PutObjectInput{
		Bucket: &u.store.bucket, Key: &u.name, Body: bytes.NewReader(u.part.Bytes()), IfNoneMatch: ifNoneMatch,
		ServerSideEncryption: sse, SSEKMSKeyId: key, StorageClass: u.class, ExpectedBucketOwner: u.owner,
	})
	return err
}

// abort has the server forget the parts of an upload that came to nothing. What a crash
// leaves is for a lifecycle rule of the bucket.
func (u *upload) abort() error {
	if u.id == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(u.ctx), 10*time.Second)
	defer cancel()
	_, err := u.store.client.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{Bucket: &u.store.bucket, Key: &u.name, UploadId: u.id})
	if status(err) == http.StatusNotFound { // completed after all, its answer being lost
		return nil
	}
	return err
}
