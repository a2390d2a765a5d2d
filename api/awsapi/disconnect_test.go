package awsapi

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/stream"
)

// brokenConnection fails as net/http does with sendfile: before the request's context has ended.
type brokenConnection struct {
	*httptest.ResponseRecorder
	err error
}

func (c brokenConnection) Write([]byte) (int, error) { return 0, c.err }

func (c brokenConnection) ReadFrom(r io.Reader) (int64, error) {
	return io.Copy(struct{ io.Writer }{c}, r)
}

// outcome returns the code with which a request is counted, and whether an error is logged.
func outcome(s Service, w http.ResponseWriter, r *http.Request) (code string, logged bool) {
	var log bytes.Buffer
	h := New(Config{
		Services: []Service{s}, Guard: auth.New(auth.Config{Mode: auth.Off}), Logger: slog.New(slog.NewTextHandler(&log, nil)),
		Observe: func(_, c string, _ time.Duration) { code = c },
	})
	defer func() {
		_ = recover() // an unfinished response is aborted
		logged = strings.Contains(log.String(), "level=ERROR")
	}()
	h.ServeHTTP(w, r)
	return code, logged
}

func TestOnlyTheNodesOwnFaultFailsADownload(t *testing.T) {
	sendfile := func(err error) error { return &net.OpError{Op: "readfrom", Err: os.NewSyscallError("sendfile", err)} }
	for name, c := range map[string]struct {
		read, write error
		want        string
	}{
		"closed":      {write: sendfile(syscall.EPIPE), want: codeClientGone},
		"reset":       {write: sendfile(syscall.ECONNRESET), want: codeClientGone},
		"not reading": {write: sendfile(os.ErrDeadlineExceeded), want: codeClientGone},
		"bad disk":    {read: &fs.PathError{Op: "read", Err: syscall.EIO}, want: "InternalError"},
		"short file":  {read: io.EOF, want: "InternalError"},
		"wrong size":  {write: http.ErrContentLength, want: "InternalError"},
	} {
		for _, sized := range []bool{true, false} {
			serve := func(_ context.Context, w http.ResponseWriter, _ *Request) (err error) {
				if !sized { // hides ReadFrom
					w = struct{ http.ResponseWriter }{w}
				}
				var file io.Reader = strings.NewReader("object")
				if c.read != nil {
					file = iotest.ErrReader(c.read)
				}
				_, err = io.CopyN(w, file, 6)
				return err
			}
			s := Service{Protocol: RESTXML, SigningName: "s3", Unsigned: true, Operations: []Operation{{Name: "Get", Route: "GET /{Key}", Serve: serve}}}
			code, logged := outcome(s, brokenConnection{httptest.NewRecorder(), c.write}, httptest.NewRequest(http.MethodGet, "/k", nil))
			if code != c.want || logged != (c.want != codeClientGone) {
				t.Errorf("%s, sendfile %v: counted as %s, logged %v; want %s", name, sized, code, logged, c.want)
			}
		}
	}
}

func TestAbandonedCallIsNoInternalFailure(t *testing.T) {
	for cause, want := range map[stream.Code]string{
		stream.CodeUnknownOutcome: codeClientGone, stream.CodeInternal: codeClientGone,
		stream.CodeCorrupt: CodeInternalFailure, stream.CodeUnavailable: CodeServiceUnavailable, stream.CodeNotFound: CodeResourceNotFound,
	} {
		ctx, leave := context.WithCancel(t.Context())
		err := stream.Errorf(cause, "interrupted")
		s := echo(func(context.Context, *Request) (shape.Reply, error) {
			leave()
			return nil, err
		})
		w := httptest.NewRecorder()
		code, logged := outcome(s, w, request("POST", "Echo", fine, nil).WithContext(ctx))
		if code != want || logged != (cause == stream.CodeCorrupt) || !strings.Contains(w.Body.String(), ErrorOf(err).Code) {
			t.Errorf("%v: counted as %s, logged %v, response %s; want %s", cause, code, logged, w.Body, want)
		}
	}
}
