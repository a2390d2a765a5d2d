package gateway

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"io"
	"net/http"
	"path"
	"strings"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/auth/sigv4"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/stream"
)

// serveS3 serves the operations that Trino's file system uses. The node's S3 API would not do, because it
// neither serves remote buckets nor converts objects.
func (r *request) serveS3(ctx context.Context, resource string) error {
	body, err := sigv4.NewBody(r.http, "s3")
	if err == nil {
		err = r.gateway.verifier.VerifyStream(&r.signature, r.http, body, r.terms)
	}
	if err := r.verified(err); err != nil {
		return err
	}
	var at lake.Location
	at.Bucket, at.Key, _ = strings.Cut(resource, "/")
	switch method, query := r.http.Method, r.http.URL.Query(); {
	case method != http.MethodGet && method != http.MethodHead:
		err := r.write(ctx, at, query, body)
		if err != nil {
			_, _ = io.Copy(io.Discard, body) // Trino reads the response only after it has sent the request
		}
		return err
	case query.Has("list-type"):
		return r.list(ctx, lake.Location{Bucket: at.Bucket, Key: query.Get("prefix")}, query)
	case at.Bucket == virtualBucket:
		http.ServeContent(r.w, r.http, "", time.Now(), bytes.NewReader(r.virtualRows(path.Dir(at.Key))))
		return nil
	}
	return r.get(ctx, at)
}

func (r *request) reply(root string, value any) error {
	r.w.Header().Set("Content-Type", "application/xml")
	r.begun = true
	return xml.NewEncoder(r.w).EncodeElement(value, xml.StartElement{Name: xml.Name{Local: root}})
}

func (r *request) rejectS3(err error) {
	status, code := http.StatusBadRequest, "InvalidRequest"
	switch stream.CodeOf(err) {
	case stream.CodeNotFound:
		status, code = http.StatusNotFound, "NoSuchKey"
	case stream.CodeAccessDenied:
		status, code = http.StatusForbidden, "AccessDenied"
	case stream.CodeInUse:
		status, code = http.StatusPreconditionFailed, "PreconditionFailed"
	case stream.CodeOverloaded, stream.CodeUnavailable:
		status, code = http.StatusServiceUnavailable, "SlowDown"
	}
	if errors.Is(err, errRange) {
		status, code = http.StatusRequestedRangeNotSatisfiable, "InvalidRange"
	}
	r.w.WriteHeader(status)
	_ = r.reply("Error", struct{ Code, Message string }{code, awsapi.ErrorOf(err).Message})
}
