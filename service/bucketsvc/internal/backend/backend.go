// Package backend defines what the S3 API needs of a bucket, whether it is a directory or in an object
// store. It uses the types and errors of package store, and adds versions.
package backend

import (
	"context"
	"errors"
	"io"

	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

// A Bucket can return these errors as well as the errors of package store. Their texts may be shown to users.
var (
	ErrNoPart       = errors.New("the object has no part with that number")
	ErrNoVersion    = errors.New("the specified version does not exist")
	ErrDeleteMarker = errors.New("the specified version is a delete marker")
	ErrNoLength     = errors.New("an upload to an object store needs a Content-Length")
	ErrConflict     = errors.New("another request interfered; try again")
	ErrUnsupported  = errors.New("the object store does not support this")
)

// Bucket is an open bucket. It is safe for concurrent use. store.Bucket documents the methods without a comment.
type Bucket interface {
	// Open opens an object, which the caller must close.
	Open(ctx context.Context, ref Ref, hint Hint) (*Object, error)
	Put(ctx context.Context, key string, body store.Body, a store.Attributes, c store.Condition) (Info, error)
	// ObjectTags returns the tags of an object, which Open may only count.
	ObjectTags(ctx context.Context, ref Ref) (map[string]string, error)
	// SetObjectTags replaces them.
	SetObjectTags(ctx context.Context, ref Ref, tags map[string]string) error
	Delete(ctx context.Context, objects ...Deletion) []Deleted
	DeleteIf(ctx context.Context, condition func(*store.Info) bool, objects ...store.Deletion) []error
	List(ctx context.Context, q store.Query) (store.Page, error)

	CreateUpload(ctx context.Context, u store.Upload) (store.Upload, error)
	Upload(ctx context.Context, key, id string) (store.Upload, error)
	Uploads(ctx context.Context) ([]store.Upload, error)
	PutPart(ctx context.Context, u store.Upload, number int, body store.Body) (store.Part, error)
	Parts(ctx context.Context, u store.Upload, after, limit int) (parts []store.Part, more bool, err error)
	Complete(ctx context.Context, key, id string, c store.Completion) (Info, error)
	Abort(ctx context.Context, u store.Upload) error

	Close() error
}

// Ref names an object, or one version of it.
type Ref struct {
	Key     string
	Version string // "" for the latest; always "" in a bucket that cannot have versions
}

// Info describes an object.
type Info struct {
	store.Info
	Version  string // "" if the bucket has never had versioning
	TagCount int
}

// Span is a range of an object's bytes.
type Span struct{ Offset, Length int64 }

// Hint says what the caller of Open is going to read, so that an object store needs only one request.
type Hint struct {
	Content bool   // false if only the description is needed
	Range   string // an HTTP Range header, or ""
	Part    int    // a part of a multipart object to locate, or 0
}

// Object is an open object. It never yields the content of an object that has replaced it.
type Object struct {
	Info
	Part      Span // where Hint.Part is
	PartCount int  // set with Hint.Part, unless the object was uploaded in one piece
	Content
}

// ReadCloser returns a reader of a span that closes o. After an error, o is closed.
func (o *Object) ReadCloser(s Span) (io.ReadCloser, error) {
	r, err := o.Reader(s)
	if err != nil {
		o.Close()
		return nil, err
	}
	return struct {
		io.Reader
		io.Closer
	}{r, o}, nil
}

// Content is the bytes of an open object. It is not safe for concurrent use.
type Content interface {
	// Reader returns a reader of a span, which is valid until the next call or Close.
	Reader(s Span) (io.Reader, error)
	Close() error
}

// Deletion names an object or a version to delete.
type Deletion struct {
	Ref
	ETag string // as in store.Condition
}

// Deleted is the outcome of a Deletion.
type Deleted struct {
	Version string // that was deleted, or of the delete marker that was added
	Marker  bool   // Version is a delete marker
	Err     error
}
