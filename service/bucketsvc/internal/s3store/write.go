package s3store

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service/bucketsvc/internal/backend"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

const (
	// smallBody is the size up to which a body is verified before it is sent, so that a checksum from
	// its trailer can be stored with it.
	smallBody = 64 << 10
	// parallelRequests limits the requests that one call has in progress.
	parallelRequests = 16
)

// upload is a body on its way to the store. The HTTP client may still read it after the response has come.
type upload struct {
	mu       sync.Mutex
	verifier *backend.Verifier
	from     io.Reader // nil after finish
	begun    bool
	sent     int64 // bytes that Read has returned; constant after finish
}

// newUpload also returns the body's checksum if that is known before the body is sent.
func (b *Bucket) newUpload(body store.Body) (u *upload, known store.Digest, err error) {
	if body.Size < 0 {
		return nil, known, backend.ErrNoLength
	}
	if b.StillOpen != nil {
		body.Reader = io.MultiReader(body.Reader, endCheck(b.StillOpen))
	}
	v := backend.Verify(body)
	u = &upload{verifier: v, from: v}
	if body.Size <= smallBody {
		data, err := io.ReadAll(v)
		u.from = bytes.NewReader(data)
		return u, v.Digest(), err
	}
	if body.Checksum != nil {
		known = store.Digest{Algorithm: body.Algorithm, Checksum: body.Checksum()}
	}
	return u, known, v.Err()
}

// endCheck is an empty reader that fails if the function does.
type endCheck func() error

func (f endCheck) Read([]byte) (int, error) { return 0, cmp.Or(f(), io.EOF) }

func (u *upload) Read(p []byte) (int, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.from == nil {
		return 0, io.ErrClosedPipe
	}
	u.begun = true
	n, err := u.from.Read(p)
	u.sent += int64(n)
	return n, err
}

// body returns what to give the SDK, which can send a small body again.
func (u *upload) body() io.Reader {
	if small, ok := u.from.(*bytes.Reader); ok {
		return small
	}
	return u
}

// finish ends all reading. It returns the checksum, and the body's own error in preference to err.
func (u *upload) finish(err error) (store.Digest, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	err = cmp.Or(u.verifier.Err(), err)
	if u.begun && err != nil { // a client that is still sending would see a reset connection instead of the error
		_, _ = io.Copy(io.Discard, u.from)
	}
	u.from = nil
	return u.verifier.Digest(), err
}

// streamed lets the SDK send a body that it cannot read twice.
func streamed(o *s3.Options) {
	o.APIOptions = append(o.APIOptions, v4.SwapComputePayloadSHA256ForUnsignedPayloadMiddleware)
}

// conditions returns the headers for c, or an error if the store would ignore them in the feature's request.
func (b *Bucket) conditions(ctx context.Context, f *feature, key string, c store.Condition) (ifMatch, ifNoneMatch *string, err error) {
	if c == (store.Condition{}) {
		return nil, nil, nil
	}
	if err := b.store.require(ctx, f); err != nil {
		return nil, nil, err
	}
	if c.ETag == "*" { // not every store knows this form
		info, err := b.head(ctx, key, "")
		if err != nil {
			return nil, nil, err
		}
		c.ETag = info.ETag
	}
	if c.Absent {
		ifNoneMatch = aws.String("*")
	}
	if c.ETag != "" {
		ifMatch = aws.String(`"` + c.ETag + `"`)
	}
	return ifMatch, ifNoneMatch, nil
}

// precheck tests c before a large body is sent. A store that rejects an upload early may reset the connection,
// which would look like an outage. The store tests c again when it writes.
func (b *Bucket) precheck(ctx context.Context, key string, c store.Condition) error {
	switch info, err := b.head(ctx, key, ""); {
	case errors.Is(err, store.ErrNoKey) && c.ETag == "":
		return nil
	case err == nil && (c.Absent || c.ETag != "*" && c.ETag != info.ETag):
		return store.ErrPrecondition
	default:
		return err
	}
}

// Put implements backend.Bucket.
func (b *Bucket) Put(ctx context.Context, key string, body store.Body, a store.Attributes, c store.Condition) (info backend.Info, err error) {
	in := &s3.PutObjectInput{Bucket: &b.at.Bucket, ContentLength: &body.Size}
	if in.Key, err = b.key(key); err != nil {
		return info, err
	}
	if strings.HasSuffix(key, "/") && body.Size > 0 { // some stores would drop the content
		return info, fmt.Errorf("%w: a key that ends with a slash is a folder and cannot have content", store.ErrInvalidKey)
	}
	done, err := b.beginWrite(ctx, key)
	if err != nil {
		return info, err
	}
	var mayComplete bool
	defer func() { done(mayComplete) }()
	if in.IfMatch, in.IfNoneMatch, err = b.conditions(ctx, conditionalPut, key, c); err != nil {
		return info, err
	}
	if c != (store.Condition{}) && body.Size > smallBody {
		if err := b.precheck(ctx, key, c); err != nil {
			return info, err
		}
	}
	u, known, err := b.newUpload(body)
	if err != nil {
		return info, err
	}
	headers, err := b.writeHeaders(ctx, store.Info{Attributes: a, Digest: known})
	if err != nil {
		return info, err
	}
	in.Body = u.body()
	out, err := b.client.PutObject(ctx, in, streamed, withHeaders(headers))
	unanswered := isUnanswered(err)
	if info.Digest, err = u.finish(b.translateWrite(ctx, key, in.IfMatch, err)); err != nil {
		mayComplete = unanswered && (body.Size <= smallBody || u.sent == body.Size)
		return info, err
	}
	info.Key, info.Size, info.ETag, info.Version = key, body.Size, unquote(out.ETag), b.version(out.VersionId)
	info.Modified = storeTime(out.ResultMetadata)
	return info, nil
}

// translateWrite is translate for a request that writes key. Unlike SeaweedFS, S3 reports a missing object as such.
func (b *Bucket) translateWrite(ctx context.Context, key string, ifMatch *string, err error) error {
	if codeOf(err) == "PreconditionFailed" && ifMatch != nil {
		if _, err := b.head(ctx, key, ""); errors.Is(err, store.ErrNoKey) {
			return err
		}
	}
	return b.translate(err)
}

// forEach calls f for 0 to n-1, several at a time. The first error cancels the other calls, and is returned.
func forEach(ctx context.Context, n int, f func(ctx context.Context, i int) error) error {
	calls, ctx := errgroup.WithContext(ctx)
	calls.SetLimit(parallelRequests)
	for i := range n {
		calls.Go(supervise.ErrFunc(ctx, func() error { return f(ctx, i) }))
	}
	return calls.Wait()
}

// Delete implements backend.Bucket. Each object has a request of its own, because stores disagree on the
// checksum that DeleteObjects needs, and that call would carry keys past checkRequests.
func (b *Bucket) Delete(ctx context.Context, objects ...backend.Deletion) []backend.Deleted {
	all, settled := make([]backend.Deleted, len(objects)), make([]bool, len(objects))
	byKey := map[string][]int{} // SeaweedFS loses track of the latest version if deletions of one key overlap
	for i, d := range objects {
		byKey[d.Key] = append(byKey[d.Key], i)
	}
	groups := slices.Collect(maps.Values(byKey))
	err := forEach(ctx, len(groups), func(ctx context.Context, group int) error {
		for _, i := range groups[group] {
			all[i] = b.delete(ctx, objects[i])
			if err := all[i].Err; isUnavailable(err) || err != nil && ctx.Err() != nil {
				return err // or each of the others would wait for the store in turn
			}
			settled[i] = true
		}
		return nil
	})
	for i := range all {
		if !settled[i] {
			all[i].Err = err
		}
	}
	return all
}

func (b *Bucket) delete(ctx context.Context, d backend.Deletion) backend.Deleted {
	in := &s3.DeleteObjectInput{Bucket: &b.at.Bucket}
	var err error
	if in.Key, in.VersionId, err = b.locate(d.Ref); err == nil {
		in.IfMatch, _, err = b.conditions(ctx, conditionalDelete, d.Key, store.Condition{ETag: d.ETag})
	}
	if err != nil {
		return backend.Deleted{Err: err}
	}
	out, err := b.client.DeleteObject(ctx, in)
	if err != nil {
		return backend.Deleted{Err: b.translate(err)}
	}
	return backend.Deleted{Version: b.version(out.VersionId), Marker: b.IsReal() && aws.ToBool(out.DeleteMarker)}
}

// DeleteIf implements backend.Bucket. In a store without conditional deletions, an object that is replaced
// between the test and the deletion is lost.
func (b *Bucket) DeleteIf(ctx context.Context, condition func(*store.Info) bool, objects ...store.Deletion) []error {
	guarded, err := b.store.honors(ctx, conditionalDelete)
	errs := make([]error, len(objects))
	for i, d := range objects {
		if errs[i] = err; err == nil {
			errs[i] = b.deleteIf(ctx, condition, d.Key, guarded)
		}
		if isUnavailable(errs[i]) {
			err = errs[i]
		}
	}
	return errs
}

func (b *Bucket) deleteIf(ctx context.Context, condition func(*store.Info) bool, key string, guarded bool) error {
	d := backend.Deletion{Ref: backend.Ref{Key: key}}
	info, err := b.head(ctx, key, "")
	if err == nil {
		info.Tags, err = b.ObjectTags(ctx, d.Ref)
	}
	if errors.Is(err, store.ErrNoKey) || err == nil && !condition(&info.Info) {
		return store.ErrPrecondition
	} else if err != nil {
		return err
	}
	if guarded {
		d.ETag = info.ETag
	}
	return b.delete(ctx, d).Err
}

// ObjectTags implements backend.Bucket.
func (b *Bucket) ObjectTags(ctx context.Context, ref backend.Ref) (map[string]string, error) {
	key, version, err := b.locate(ref)
	if err != nil {
		return nil, err
	}
	out, err := b.client.GetObjectTagging(ctx, &s3.GetObjectTaggingInput{Bucket: &b.at.Bucket, Key: key, VersionId: version})
	if err != nil {
		return nil, b.translate(err)
	}
	tags := map[string]string{}
	for _, t := range out.TagSet {
		tags[aws.ToString(t.Key)] = aws.ToString(t.Value)
	}
	return tags, nil
}

// SetObjectTags implements backend.Bucket.
func (b *Bucket) SetObjectTags(ctx context.Context, ref backend.Ref, tags map[string]string) error {
	key, version, err := b.locate(ref)
	if err != nil {
		return err
	}
	if len(tags) == 0 {
		_, err = b.client.DeleteObjectTagging(ctx, &s3.DeleteObjectTaggingInput{Bucket: &b.at.Bucket, Key: key, VersionId: version})
		return b.translate(err)
	}
	in := &s3.PutObjectTaggingInput{Bucket: &b.at.Bucket, Key: key, VersionId: version, Tagging: &types.Tagging{}}
	for key, value := range tags {
		in.Tagging.TagSet = append(in.Tagging.TagSet, types.Tag{Key: &key, Value: &value})
	}
	_, err = b.client.PutObjectTagging(ctx, in)
	return b.translate(err)
}

// putBytes stores an object of the package's own.
func (b *Bucket) putBytes(ctx context.Context, key string, data []byte) error {
	_, err := b.Put(ctx, key, bytesBody(data), store.Attributes{}, store.Condition{})
	return err
}

func bytesBody(data []byte) store.Body {
	return store.Body{Reader: bytes.NewReader(data), Size: int64(len(data))}
}

// getBytes reads an object of the package's own.
func (b *Bucket) getBytes(ctx context.Context, ref backend.Ref) ([]byte, error) {
	o, err := b.Open(ctx, ref, backend.Hint{Content: true})
	if err != nil {
		return nil, err
	}
	defer o.Close()
	if o.Size > smallBody {
		return nil, fmt.Errorf("%s%s is corrupt: it has %d bytes", b.at, ref.Key, o.Size)
	}
	r, err := o.Reader(backend.Span{Length: o.Size})
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}
