// Package lake reads and writes buckets on behalf of a caller, whether they are directories or in an
// object store. Each call checks that the caller's account owns the bucket and that the caller's policies
// allow the S3 action. No symbolic link is followed.
//
// An error is a *stream.Error whose text is fit for users, or the cause of the context's end. A missing
// bucket or object has stream.CodeNotFound.
package lake

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
	"github.com/runnel-io/runnel/stream"
)

// The actions that a View authorizes.
const (
	ActionList   = "s3:ListBucket"
	ActionGet    = "s3:GetObject"
	ActionPut    = "s3:PutObject"
	ActionDelete = "s3:DeleteObject"
)

const (
	maxFolders     = 1_000_000
	maxObjectBytes = 1 << 46 // more than any object store allows
)

// Lake is all buckets of a cluster. The bucket service provides it.
type Lake struct {
	// Open opens a bucket, and fails unless the account may use it.
	Open   func(ctx context.Context, account, bucket string) (Bucket, error)
	Logger *slog.Logger // gets the causes that users must not see
	// Results is nil unless the cluster serves buckets from an object store.
	Results Results
}

// Results keeps the results of queries for a day, outside all buckets. It checks no permissions.
type Results interface {
	PutResult(ctx context.Context, name string, content *io.SectionReader) error
	// OpenResult reads from an offset before the result's end.
	OpenResult(ctx context.Context, name string, offset int64) (io.ReadCloser, error)
}

// For returns the view of a caller, which must be closed. The ARN of a bucket names no account, so
// authorize must judge the caller as auth.Caller.AsOwner returns it. It is called concurrently.
func (l *Lake) For(account string, authorize func(action, resource string) error) *View {
	return &View{lake: l, account: account, authorize: authorize, buckets: map[string]Bucket{}}
}

// View is the buckets as one caller may use them. It looks up the owner of a bucket only once, so it
// should last for one query or crawl. It is safe for concurrent use.
type View struct {
	lake      *Lake
	account   string
	authorize func(action, resource string) error

	mu      sync.Mutex
	buckets map[string]Bucket
}

// Object is an object in a listing.
type Object struct {
	Location
	Size     int64
	Modified time.Time
}

// Close releases the buckets. Open objects stay readable.
func (v *View) Close() {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, b := range v.buckets {
		b.close()
	}
	clear(v.buckets)
}

// Check returns an error unless the caller may apply an action to a location. It lets a caller fail
// before it does expensive work.
func (v *View) Check(ctx context.Context, action string, at Location) error {
	_, err := v.bucket(ctx, action, at)
	return err
}

// bucket is the only way to a Bucket.
func (v *View) bucket(ctx context.Context, action string, at Location) (Bucket, error) {
	if err := at.check(); err != nil {
		return nil, err
	}
	// For ActionList, the guard takes the key as the condition s3:prefix on the bucket.
	if err := v.authorize(action, awsarn.S3+at.Bucket+"/"+at.Key); err != nil {
		if stream.CodeOf(err) == stream.CodeInternal { // such as a deleted access key
			err = stream.Errorf(stream.CodeAccessDenied, "%v", err)
		}
		return nil, err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.buckets[at.Bucket] == nil {
		b, err := v.lake.Open(ctx, v.account, at.Bucket)
		if err != nil {
			return nil, v.userError(ctx, at, err)
		}
		v.buckets[at.Bucket] = b
	}
	return v.buckets[at.Bucket], context.Cause(ctx)
}

func (v *View) entries(ctx context.Context, prefix Location, shallow bool) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		b, err := v.bucket(ctx, ActionList, prefix)
		if err != nil {
			yield(Object{}, err)
			return
		}
		for e, err := range b.entries(ctx, prefix.Key, shallow) {
			if !yield(Object{Location{prefix.Bucket, e.Name}, e.Size, e.Modified}, v.userError(ctx, prefix, err)) {
				return
			}
		}
	}
}

// List yields the objects in a folder and all its subfolders, including hidden and empty ones. A folder
// that does not exist is empty. An error ends the sequence.
func (v *View) List(ctx context.Context, folder Location) iter.Seq2[Object, error] {
	return v.ListPrefix(ctx, folder.Folder())
}

// ListPrefix is List for the keys that begin with any text, which need not end in a slash.
func (v *View) ListPrefix(ctx context.Context, prefix Location) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		for o, err := range v.entries(ctx, prefix, false) {
			if (err != nil || !o.isFolder()) && !yield(o, err) {
				return
			}
		}
	}
}

// Folders returns the sorted names, without slashes, of the folders directly in a folder.
func (v *View) Folders(ctx context.Context, folder Location) ([]string, error) {
	folder = folder.Folder()
	var names []string
	for o, err := range v.entries(ctx, folder, true) {
		if err != nil {
			return nil, err
		}
		if name, ok := strings.CutSuffix(strings.TrimPrefix(o.Key, folder.Key), "/"); ok && name != "" {
			names = append(names, name)
		}
		if len(names) > maxFolders {
			return nil, stream.Errorf(stream.CodeLimitExceeded, "%s has more than %d folders", folder, maxFolders)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// Open reads a whole object.
func (v *View) Open(ctx context.Context, at Location) (io.ReadCloser, error) {
	return v.OpenRange(ctx, at, 0, -1)
}

// OpenRange reads length bytes from offset, or fewer if the object ends before. A negative length reads
// to the end.
func (v *View) OpenRange(ctx context.Context, at Location, offset, length int64) (io.ReadCloser, error) {
	b, err := v.bucket(ctx, ActionGet, at)
	switch {
	case err != nil:
		return nil, err
	case offset < 0 || offset > maxObjectBytes:
		return nil, stream.Errorf(stream.CodeInvalidArgument, "%s: invalid offset %d", at, offset)
	case length == 0:
		return io.NopCloser(strings.NewReader("")), nil
	case length < 0 || length > maxObjectBytes:
		length = maxObjectBytes
	}
	r, err := b.openRange(ctx, at.Key, offset, length)
	if err != nil {
		return nil, v.userError(ctx, at, err)
	}
	return reader{r, func(err error) error { return v.userError(ctx, at, err) }}, nil
}

type reader struct {
	io.ReadCloser
	userError func(error) error
}

func (r reader) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	if err != io.EOF {
		err = r.userError(err)
	}
	return n, err
}

// Put stores an object durably, whole or not at all. The key should be new: if it is taken, either
// object remains.
func (v *View) Put(ctx context.Context, at Location, content io.Reader) error {
	return v.put(ctx, at, content, store.Condition{})
}

// PutNew is Put for a key that another writer may take. In a directory it then fails with
// stream.CodeInUse. In an object store it is the same as Put.
func (v *View) PutNew(ctx context.Context, at Location, content io.Reader) error {
	return v.put(ctx, at, content, store.Condition{Absent: true})
}

// Replace is Put for a key that may be taken. The old object stays until the new one is complete.
func (v *View) Replace(ctx context.Context, at Location, content io.Reader) error {
	b, err := v.bucket(ctx, ActionPut, at)
	if err != nil {
		return err
	}
	if r, ok := b.(remote); ok {
		b = remote{objects: r.objects, replace: true}
	}
	return v.userError(ctx, at, b.put(ctx, at.Key, content, store.Condition{}))
}

func (v *View) put(ctx context.Context, at Location, content io.Reader, condition store.Condition) error {
	b, err := v.bucket(ctx, ActionPut, at)
	if err != nil {
		return err
	}
	return v.userError(ctx, at, b.put(ctx, at.Key, content, condition))
}

// Delete removes an object. A missing object is not an error.
func (v *View) Delete(ctx context.Context, at Location) error {
	return v.remove(ctx, ActionDelete, at)
}

// UndoPut removes an object that the same operation has put under a new key. It needs only the right to
// put, so that a failed operation can always clean up.
func (v *View) UndoPut(ctx context.Context, at Location) error { return v.remove(ctx, ActionPut, at) }

func (v *View) remove(ctx context.Context, action string, at Location) error {
	b, err := v.bucket(ctx, action, at)
	if err != nil {
		return err
	}
	return v.userError(ctx, at, b.remove(ctx, at.Key))
}

// userError gives err a code and a text that shows no path or address of the node.
func (v *View) userError(ctx context.Context, at Location, err error) error {
	if err == nil {
		return nil
	}
	var rejection interface{ ErrorCode() string } // from S3
	errors.As(err, &rejection)
	code := stream.CodeOf(err)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case code != stream.CodeInternal:
	case errors.Is(err, store.ErrNoBucket), rejection != nil && rejection.ErrorCode() == "NoSuchBucket":
		code, err = stream.CodeNotFound, store.ErrNoBucket
	case errors.Is(err, store.ErrNoKey), errors.Is(err, fs.ErrNotExist):
		code, err = stream.CodeNotFound, store.ErrNoKey
	case errors.Is(err, store.ErrClash), errors.Is(err, store.ErrInvalidKey):
		code = stream.CodeInvalidArgument
	case errors.Is(err, store.ErrPrecondition):
		code, err = stream.CodeInUse, errors.New("the object already exists")
	case errors.Is(err, store.ErrNoSpace):
		code = stream.CodeLimitExceeded
	case errors.Is(err, fs.ErrPermission), rejection != nil && rejection.ErrorCode() == "AccessDenied":
		code, err = stream.CodeAccessDenied, errors.New("the storage denies access to the node itself")
	default:
		v.lake.Logger.Warn("cannot access a bucket", "location", at.String(), "error", err)
		code, err = stream.CodeUnavailable, errors.New("the storage failed, or the bucket does not exist; the node's log has the cause")
	}
	return stream.Errorf(code, "%s: %v", at, err)
}
