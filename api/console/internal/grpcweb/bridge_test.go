package grpcweb

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
)

const (
	check = healthpb.Health_Check_FullMethodName
	watch = healthpb.Health_Watch_FullMethodName

	empty   = "\x00\x00\x00\x00\x00"
	serving = "\x08\x01"
)

func newBridge(t testing.TB, stopping <-chan struct{}) *Bridge {
	server := grpc.NewServer(grpc.WaitForHandlers(true))
	healthpb.RegisterHealthServer(server, health.NewServer())
	t.Cleanup(server.Stop)
	return New(server, stopping)
}

func readFrame(t *testing.T, r io.Reader) (flags byte, data string) {
	t.Helper()
	var prefix [prefixBytes]byte
	if _, err := io.ReadFull(r, prefix[:]); err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	if _, err := io.CopyN(&text, r, int64(binary.BigEndian.Uint32(prefix[1:]))); err != nil {
		t.Fatal(err)
	}
	return prefix[0], text.String()
}

func wantStatus(t *testing.T, r io.Reader, code codes.Code) {
	t.Helper()
	if flags, text := readFrame(t, r); flags != trailerFlag || !strings.Contains(text, fmt.Sprintf("grpc-status: %d\r\n", code)) {
		t.Errorf("frame %#x %q, want trailers with %v", flags, text, code)
	}
}

func call(b *Bridge, method, body string, header ...string) *bytes.Buffer {
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body))
	r.Header.Set("Content-Type", contentType)
	if header != nil {
		r.Header.Set(header[0], header[1])
	}
	b.Serve(w, r, method)
	return w.Body
}

func TestUnary(t *testing.T) {
	b := newBridge(t, nil)
	body := call(b, check, empty)
	if _, message := readFrame(t, body); message != serving {
		t.Errorf("message = %q", message)
	}
	wantStatus(t, body, codes.OK)
	wantStatus(t, call(b, check, "\x00\x00\x00\x00\x03\x0a\x01x"), codes.NotFound)
	wantStatus(t, call(b, "/no\r\nsuch", empty), codes.Unimplemented)
	wantStatus(t, call(b, check, empty, "Content-Type", "application/grpc-web-text"), codes.InvalidArgument)
	wantStatus(t, call(b, check, empty, "Grpc-Timeout", "soon"), codes.InvalidArgument)
	for _, bad := range []string{"", empty[1:], empty + empty, "\x01" + empty[1:], "\x00\x00\x00\x00\x01", "\x00\xff\xff\xff\xff"} {
		wantStatus(t, call(b, check, bad), codes.InvalidArgument)
	}

	if !b.budget.TryAcquire(budgetBytes) {
		t.Fatal("finished calls still hold memory")
	}
	wantStatus(t, call(b, check, empty), codes.Unavailable)
	b.budget.Release(budgetBytes)
	b.server.Stop()
	wantStatus(t, call(b, check, empty), codes.Unavailable)
}

func TestStreamEnds(t *testing.T) {
	for _, major := range []int{1, 2} {
		t.Run(fmt.Sprint("HTTP", major), func(t *testing.T) {
			stopping, ended := make(chan struct{}), make(chan struct{}, 2)
			b := newBridge(t, stopping)
			server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				b.Serve(w, r, watch)
				ended <- struct{}{}
			}))
			server.EnableHTTP2 = major == 2
			server.StartTLS()
			t.Cleanup(server.Close)
			open := func(ctx context.Context) io.Reader {
				r, _ := http.NewRequestWithContext(ctx, http.MethodPost, server.URL, strings.NewReader(empty))
				r.Header.Set("Content-Type", contentType)
				resp, err := server.Client().Do(r)
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { resp.Body.Close() })
				if _, message := readFrame(t, resp.Body); message != serving || resp.ProtoMajor != major {
					t.Fatalf("message %q over %s", message, resp.Proto)
				}
				return resp.Body
			}

			ctx, disconnect := context.WithCancel(t.Context())
			open(ctx)
			disconnect()
			<-ended

			body := open(t.Context())
			close(stopping)
			wantStatus(t, body, codes.Unavailable)
		})
	}
}

func FuzzRequest(f *testing.F) {
	f.Add(empty)
	f.Add("\x00\x00\x00\x00\x03\x0a\x01x")
	b := newBridge(f, nil)
	f.Fuzz(func(t *testing.T, request string) {
		body := call(b, check, request)
		flags, text := readFrame(t, body)
		if flags == 0 {
			flags, text = readFrame(t, body)
		}
		if flags != trailerFlag || !strings.Contains(text, "grpc-status: ") || body.Len() != 0 {
			t.Errorf("the response ends with frame %#x %q and %d more bytes", flags, text, body.Len())
		}
	})
}
