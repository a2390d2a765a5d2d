package lambda

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service/functionsvc/internal/spool"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/stream"
)

const (
	// maxUploadBytes is AWS's limit for a request: the base64 of 50 MiB, and room for the other members.
	maxUploadBytes = 70_167_211
	// maxSpooled limits the disk space of long requests, whose signatures are verified only at their end.
	maxSpooled = 4
	spoolWait  = 30 * time.Second
)

var (
	errUploadTooLarge = &awsapi.Error{
		Code: "RequestEntityTooLargeException", Status: http.StatusRequestEntityTooLarge,
		Message: "A zip file can have at most 50 MiB. A request with more than 12 MiB of it needs a Content-Length.",
	}
	errUploadMalformed = &awsapi.Error{Code: codeContent, Message: "The request is malformed: " + spool.ErrMalformed.Error() + "."}
	errUploadsBusy     = &awsapi.Error{Code: codeThrottled, Status: http.StatusTooManyRequests, Message: "This node is busy with other uploads. Try again."}
)

// spooledZip is the ZipFile of a long request. In the decoded request, marker has taken its place.
type spooledZip struct {
	file   *os.File
	marker []byte
}

type spooledKey struct{}

// shrink is the Operation.Shrink of uploads.
func (a *API) shrink(r *awsapi.Request, body io.Reader) ([]byte, error) {
	if r.HTTP.ContentLength > maxUploadBytes {
		return nil, errUploadTooLarge
	}
	ctx := r.HTTP.Context()
	select {
	case a.spooled <- struct{}{}:
		context.AfterFunc(ctx, supervise.Func(ctx, func() { <-a.spooled }))
	case <-time.After(spoolWait):
		return nil, errUploadsBusy
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	file, err := a.Control.Spool.Create(ctx)
	if err != nil {
		return nil, err
	}
	zip := spooledZip{file, []byte(rand.Text())}
	*r.HTTP = *r.HTTP.WithContext(context.WithValue(ctx, spooledKey{}, zip))
	rest, err := spool.Divert(body, file, zip.marker)
	if errors.Is(err, spool.ErrMalformed) {
		return nil, errUploadMalformed
	}
	return rest, err
}

// withZip calls use with the zip file that source holds or names.
func (a *API) withZip(ctx context.Context, r *awsapi.Request, source shape.Struct, use func(io.Reader) error) error {
	zip, spooled := r.HTTP.Context().Value(spooledKey{}).(spooledZip)
	switch inline := source.Get("ZipFile"); {
	case inline.Set == source.Has("S3Bucket") || inline.Set == source.Has("S3Key"):
		return invalid("Give the code either as ZipFile, or as S3Bucket and S3Key.")
	case spooled && !bytes.Equal(inline.Bytes, zip.marker):
		return errUploadMalformed
	case spooled:
		return use(io.NewSectionReader(zip.file, 0, maxUploadBytes))
	case inline.Set:
		return use(bytes.NewReader(inline.Bytes))
	}
	if version := source.Text("S3ObjectVersion"); version != "" && version != "null" {
		return invalid(`S3ObjectVersion must be "null" or absent, because Runnel keeps only the current version of an object.`)
	}
	owner := r.Caller.AsOwner()
	buckets := a.Lake.For(owner.Account, func(action, resource string) error { return a.Guard.Authorize(&owner, action, resource) })
	defer buckets.Close()
	object, err := buckets.Open(ctx, lake.Location{Bucket: source.Text("S3Bucket"), Key: source.Text("S3Key")})
	if err != nil && stream.CodeOf(err) == stream.CodeNotFound { // which would say that the function is missing
		return invalid("Cannot read the code: %v", err)
	} else if err != nil {
		return err
	}
	defer object.Close()
	return use(object)
}
