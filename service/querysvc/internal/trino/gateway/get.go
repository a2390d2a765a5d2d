package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/service/querysvc/internal/trino/textobject"
)

var (
	errRange    = errors.New("the range is outside the object")
	errComplete = errors.New("the range has been sent")
)

func (r *request) get(ctx context.Context, at lake.Location) error {
	o, err := r.store.Lake.Stat(ctx, at)
	if err != nil {
		return err
	}
	v, err := r.verdict(ctx, o)
	if err != nil {
		return err
	}
	offset, length, err := parseRange(r.http.Header.Get("Range"), v.Size)
	if err != nil {
		return err
	}
	out := &rangeWriter{request: r, object: o, size: v.Size, offset: offset, left: length}
	switch {
	case r.http.Method == http.MethodHead || length == 0:
		out.begin()
		return nil
	case v.Convert:
		if !r.gateway.conversions.TryAcquire(1) {
			return errBusy
		}
		defer r.gateway.conversions.Release(1)
		out.skip = offset
		err = r.withText(ctx, o, func(text textobject.Object) error { return text.Convert(ctx, idleWriter{r.gateway, out}) })
	default:
		var content io.ReadCloser
		if content, err = r.store.Lake.OpenRange(ctx, at, offset, length); err == nil {
			defer content.Close()
			_, err = io.Copy(out, content)
		}
	}
	if out.left == 0 {
		return nil
	}
	return cmp.Or(err, invalid("%s changed while it was being read; run the statement again", at))
}

func parseRange(header string, size int64) (offset, length int64, _ error) {
	if header == "" {
		return 0, size, nil
	}
	from, to, _ := strings.Cut(strings.TrimPrefix(header, "bytes="), "-")
	first, err1 := strconv.ParseInt(cmp.Or(from, "0"), 10, 64)
	last, err2 := strconv.ParseInt(cmp.Or(to, strconv.FormatInt(size, 10)), 10, 64)
	if err1 != nil || err2 != nil || last < first || first >= size {
		return 0, 0, errRange
	}
	if from == "" {
		return size - min(last, size), min(last, size), nil
	}
	return first, min(last, size-1) - first + 1, nil
}

// rangeWriter sends a range of an object as the response, and counts it as scanned.
type rangeWriter struct {
	*request
	object       lake.Object
	size, offset int64 // as Trino sees the object
	skip, left   int64
}

func (w *rangeWriter) begin() {
	header, status := w.w.Header(), http.StatusOK
	header.Set("Content-Type", "application/octet-stream")
	header.Set("Content-Length", strconv.FormatInt(w.left, 10))
	header.Set("Last-Modified", w.object.Modified.UTC().Format(http.TimeFormat))
	if w.left < w.size {
		status = http.StatusPartialContent
		header.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", w.offset, w.offset+w.left-1, w.size))
	}
	w.w.WriteHeader(status)
	w.begun = true
}

func (w *rangeWriter) Write(p []byte) (int, error) {
	skipped := min(w.skip, int64(len(p)))
	w.skip -= skipped
	n := min(w.left, int64(len(p))-skipped)
	if err := w.scanned(w.object, n); err != nil {
		return 0, err
	}
	if !w.begun {
		w.begin()
	}
	if _, err := w.w.Write(p[skipped:][:n]); err != nil {
		return 0, err
	}
	if w.left -= n; w.left == 0 {
		return len(p), errComplete
	}
	return len(p), nil
}
