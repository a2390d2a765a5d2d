// Package gcs keeps objects in a bucket of Google Cloud Storage, through its JSON API.
//
// An object of up to one part goes in one request, a larger one part by part while it is
// written, so that memory is bounded whatever its size. Both are conditional: an object
// that is there already is left alone, and who listens for new objects hears of it once.
package gcs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/objectname"
)

// Google is where the API is, unless an operator says otherwise.
const Google = "https://storage.googleapis.com"

// Scope is what a token must be for.
const Scope = "https://www.googleapis.com/auth/devstorage.read_write"

const (
	// partBytes is how much is sent at once. Google takes multiples of 256 KiB.
	partBytes = 8 << 20
	// requestPatience bounds one request.
	requestPatience = 2 * time.Minute
)

// Store is a destination.Store.
type Store struct {
	client   *http.Client
	endpoint string
	bucket   string
}

var _ destination.Store = (*Store)(nil)

// New makes a Store of a bucket, which must exist. The client adds the credentials.
func New(client *http.Client, endpoint, bucket string) *Store {
	return &Store{client, strings.TrimSuffix(endpoint, "/"), bucket}
}

// Put implements destination.Store.
func (s *Store) Put(ctx context.Context, o destination.Object) error {
	if err := objectname.Check(o.Name); err != nil {
		return err
	}
	u := &upload{store: s, ctx: ctx, name: o.Name}
	err := o.Write(u)
	if err == nil {
		err = u.unlessThere(u.finish)
	}
	if err != nil {
		if refused(err) {
			err = &destination.Error{Refused: true, Err: err}
		}
		err = fmt.Errorf("%s: %w", s.url(o.Name), err)
	}
	return errors.Join(err, u.abort())
}

// Get reads an object of up to so many bytes.
func (s *Store) Get(ctx context.Context, name string, most int64) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, requestPatience)
	defer cancel()
	in, err := s.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	b, err := destination.ReadUpTo(in, most)
	if err = errors.Join(err, in.Close()); err != nil {
		err = fmt.Errorf("%s: %w", s.url(name), err)
	}
	return b, err
}

func (s *Store) url(name string) string { return "gs://" + s.bucket + "/" + name }

// answerError is an answer that says no.
type answerError struct {
	status int
	text   string
}

func (e *answerError) Error() string {
	return fmt.Sprintf("Google Cloud Storage returned %d: %s", e.status, e.text)
}

func isStatus(err error, status int) bool {
	said := new(answerError)
	return errors.As(err, &said) && said.status == status
}

// errLost tells that an upload is not known any more. It may have been completed, its answer
// being lost.
var errLost = errors.New("the upload session no longer exists")

// refused tells whether the server has said that it will not store the object. Throttling is
// none of that.
func refused(err error) bool {
	said := new(answerError)
	if !errors.As(err, &said) || errors.Is(err, errLost) {
		return false
	}
	switch said.status {
	case http.StatusRequestTimeout, http.StatusConflict, http.StatusTooManyRequests:
		return false
	}
	return said.status >= 300 && said.status != http.StatusPermanentRedirect && said.status < 500
}

// do makes a request. An answer that is none of those wanted is an error.
func (s *Store) do(r *http.Request, wanted ...int) (*http.Response, error) {
	answer, err := s.client.Do(r)
	if err != nil {
		return nil, destination.Cause(err) // whoever has the URL of an upload may write to it
	}
	for _, status := range wanted {
		if answer.StatusCode == status {
			return answer, nil
		}
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(io.LimitReader(answer.Body, 500))
	return nil, errors.Join(&answerError{answer.StatusCode, fmt.Sprintf("%q", text)}, err)
}

// upload is one object on its way. One goroutine writes.
type upload struct {
	store   *Store
	ctx     context.Context
	name    string
	part    bytes.Buffer
	session string // URL of a resumable upload that is under way
	sent    int64  // bytes that it has
	there   bool   // an object of that name, which stays
}

func (u *upload) Write(p []byte) (int, error) {
	return destination.WriteParts(&u.part, partBytes, p, func() error { return u.unlessThere(u.sendPart) })
}

// unlessThere sends something if the object is not there yet. When it is, the rest is taken and
// forgotten: the writer learns only at the end of the records which of them are unfit.
func (u *upload) unlessThere(send func() error) error {
	if !u.there {
		err := send()
		if !isStatus(err, http.StatusPreconditionFailed) {
			return err
		}
		u.there = true
	}
	u.part.Reset()
	return nil
}

// begin is the request by which an object, or a resumable upload of one, begins.
func (u *upload) begin(kind string, body []byte, wanted int) (http.Header, error) {
	q := url.Values{"uploadType": {kind}, "name": {u.name}, "ifGenerationMatch": {"0"}, "fields": {"name"}}
	to := fmt.Sprintf("%s/upload/storage/v1/b/%s/o?%s", u.store.endpoint, url.PathEscape(u.store.bucket), q.Encode())
	return u.request(http.MethodPost, to, body, nil, wanted)
}

func (u *upload) request(method, to string, body []byte, header http.Header, wanted ...int) (http.Header, error) {
	ctx, cancel := context.WithTimeout(u.ctx, requestPatience)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, to, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	for name, values := range header {
		r.Header[name] = values
	}
	r.Header.Set("Content-Type", "application/octet-stream")
	answer, err := u.store.do(r, wanted...)
	if err != nil {
		return nil, err
	}
	_, err = io.Copy(io.Discard, io.LimitReader(answer.Body, 64<<10))
	return answer.Header, errors.Join(err, answer.Body.Close())
}

func (u *upload) sendPart() error { return u.send(false) }

// send sends a part, and begins the upload with the first. With the last one the object appears.
func (u *upload) send(last bool) error {
	if u.session == "" {
		said, err := u.begin("resumable", nil, http.StatusOK)
		if err != nil {
			return err
		}
		if u.session = said.Get("Location"); u.session == "" {
			return errors.New("the server did not return the upload's location")
		}
	}
	end := u.sent + int64(u.part.Len())
	total, wanted := "*", http.StatusPermanentRedirect // which here means: go on
	if last {
		total, wanted = fmt.Sprint(end), http.StatusOK
	}
	said, err := u.request(http.MethodPut, u.session, u.part.Bytes(), http.Header{"Content-Range": {fmt.Sprintf("bytes %d-%d/%s", u.sent, end-1, total)}}, wanted)
	if isStatus(err, http.StatusNotFound) || isStatus(err, http.StatusGone) {
		err = fmt.Errorf("%w: %w", errLost, err)
	}
	if err != nil {
		return err
	}
	if has := said.Get("Range"); !last && has != fmt.Sprintf("bytes=0-%d", end-1) {
		return fmt.Errorf("sent %d bytes, but the server confirmed the range %.100q", end, has)
	}
	u.sent = end
	u.part.Reset()
	return nil
}

// finish makes the object appear.
func (u *upload) finish() error {
	if u.session == "" {
		_, err := u.begin("media", u.part.Bytes(), http.StatusOK)
		return err
	}
	err := u.send(true)
	if err == nil {
		u.session = ""
	}
	return err
}

// abort has the server forget an upload that came to nothing. It forgets what a crash leaves
// after a week.
func (u *upload) abort() error {
	if u.session == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(u.ctx), 10*time.Second)
	defer cancel()
	u.ctx = ctx
	const cancelled = 499
	_, err := u.request(http.MethodDelete, u.session, nil, nil, cancelled, http.StatusOK, http.StatusNoContent, http.StatusNotFound, http.StatusGone)
	return err
}
