package awscall

import (
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/xml"
	"errors"
	"net/http"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
)

var (
	errTooLarge = errors.New("the response exceeds 16 MiB")
	errBroken   = errors.New("the operation failed after its response had begun")
)

// response is an http.ResponseWriter that keeps what is written.
type response struct {
	header http.Header
	status int
	body   bytes.Buffer
	err    error
}

func (r *response) Header() http.Header    { return r.header }
func (r *response) WriteHeader(status int) { r.status = cmp.Or(r.status, status) }
func (r *response) Flush()                 {}

func (r *response) Write(p []byte) (int, error) {
	if r.body.Len()+len(p) > awsapi.MaxBody {
		r.err = errTooLarge
		return 0, r.err
	}
	return r.body.Write(p)
}

// serve returns the handler's whole response, or an error.
func serve(handler http.Handler, request *http.Request) (r *response, err error) {
	r = &response{header: http.Header{}}
	defer func() {
		if p := recover(); p == http.ErrAbortHandler {
			err = cmp.Or(r.err, errBroken)
		} else if p != nil {
			panic(p)
		}
	}()
	handler.ServeHTTP(r, request)
	return r, r.err
}

func (r *response) decode(protocol awsapi.Protocol, output any) error {
	unmarshal := json.Unmarshal
	if protocol == awsapi.Query || protocol == awsapi.RESTXML {
		unmarshal = xml.Unmarshal
	}
	if r.status >= http.StatusMultipleChoices {
		var failure struct {
			Message string
			Error   struct{ Message string } // Query nests it
		}
		_ = unmarshal(r.body.Bytes(), &failure) // some errors have no body
		code := http.StatusText(r.status)
		for name, values := range r.header { // Header.Get would miss AWS's spelling
			if strings.EqualFold(name, "x-amzn-ErrorType") {
				code = values[0]
			}
		}
		return &awsapi.Error{Code: code, Message: cmp.Or(failure.Message, failure.Error.Message), Status: r.status}
	}
	if raw, ok := output.(*[]byte); ok {
		*raw = r.body.Bytes()
		return nil
	}
	if output == nil || r.body.Len() == 0 {
		return nil
	}
	return unmarshal(r.body.Bytes(), output)
}
