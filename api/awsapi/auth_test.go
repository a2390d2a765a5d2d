package awsapi

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/stream"
)

// oneKey knows one key, whose user may echo what begins with an h.
type oneKey struct{}

func (oneKey) Key(id string) (auth.Key, bool) {
	const policy = `{"Statement":{"Effect":"Allow","Action":"test:Echo","Resource":"h*"}}`
	return auth.Key{Secret: "secret", Account: "123456789012", User: "ann", Policies: []string{policy}}, id == "KEY"
}
func (oneKey) KnownFor() time.Duration      { return 0 }
func (oneKey) ResourcePolicy(string) string { return "" }

func sign(t *testing.T, r *http.Request, id string) *http.Request {
	t.Helper()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	hash := sha256.Sum256(body)
	credentials := aws.Credentials{AccessKeyID: id, SecretAccessKey: "secret"}
	if err := v4.NewSigner().SignHTTP(context.Background(), credentials, r, hex.EncodeToString(hash[:]), "test", "eu-west-1", time.Now()); err != nil {
		t.Fatal(err)
	}
	return r
}

// TestStrict has requests that are wrong in several ways: who calls is told before types
// and limits are checked, and what he may only after.
func TestStrict(t *testing.T) {
	var log bytes.Buffer
	var caller auth.Caller
	service := echo(func(ctx context.Context, r *Request) (shape.Reply, error) {
		if caller = r.Caller; r.Text("Text") == "hurt" {
			panic("bug")
		}
		return reply(ctx, r)
	})
	input := service.Operations[0].Input
	input.Members = append(input.Members, shape.Member{Name: "Data", Shape: &shape.Shape{Kind: shape.Blob}})
	service.Operations[0].Resource = func(r *Request) (string, error) { return r.Text("Text"), nil }
	h := New(Config{
		Services: []Service{service}, Logger: slog.New(slog.DiscardHandler),
		Guard: auth.New(auth.Config{Mode: auth.Strict, Keys: oneKey{}}), Audit: auth.NewAudit(&log, func(err error) { t.Error(err) }),
	})
	var outcomes []string
	for _, c := range []struct{ key, body, want string }{
		{"STRANGER", `{"Text":1}`, "UnrecognizedClientException"},
		{"KEY", `{"Text":1}`, CodeSerialization},
		{"KEY", `{"Text":"no","Count":9}`, CodeValidation},
		{"KEY", `{"Text":"no"}`, CodeAccessDenied},
		{"KEY", `{"Text":"hurt"}`, CodeInternalFailure},
		{"KEY", fine, ""},
		{"KEY", `{"Text":"hello","Data":"aGVsbG8="}`, ""}, // of which decoding leaves nothing in the buffer
	} {
		w := serve(h, sign(t, request("POST", "Echo", c.body, header{"Authorization": "", "X-Amz-Date": ""}), c.key))
		if got := raw(w, "x-amzn-ErrorType"); got != c.want {
			t.Errorf("%s by %s: %s, want %s", c.body, c.key, w.Body, c.want)
		}
		if c.want == "" {
			c.want = "ok"
		}
		outcomes = append(outcomes, c.want)
	}
	if caller.Account != "123456789012" || caller.Region != "eu-west-1" || caller.User != "ann" {
		t.Errorf("called by %+v", caller)
	}
	var written []string
	for line := range strings.Lines(log.String()) {
		var l struct{ Msg, Outcome, Resource string }
		if err := json.Unmarshal([]byte(line), &l); err != nil || l.Msg != "test:Echo" {
			t.Errorf("%v in %s", err, line)
		}
		written = append(written, l.Outcome)
	}
	if !slices.Equal(written, outcomes) {
		t.Errorf("written %q, want %q", written, outcomes)
	}
}

// TestMoreThanTheOperation has a request ask for what its caller may not do.
func TestMoreThanTheOperation(t *testing.T) {
	service := echo(reply)
	service.Operations[0].Resource = func(*Request) (string, error) { return "hello", nil }
	service.Operations[0].Also = func(r *Request) []Right {
		if r.Text("Text") == "hello" {
			return nil
		}
		return []Right{{"test:Echo", "hello"}, {"test:More", "hello"}}
	}
	h := New(Config{Services: []Service{service}, Guard: auth.New(auth.Config{Mode: auth.Strict, Keys: oneKey{}})})
	for body, want := range map[string]string{`{"Text":"hello"}`: "", `{"Text":"hello-you"}`: CodeAccessDenied} {
		w := serve(h, sign(t, request("POST", "Echo", body, header{"Authorization": "", "X-Amz-Date": ""}), "KEY"))
		if got := raw(w, "x-amzn-ErrorType"); got != want {
			t.Errorf("%s: %s, want %q", body, w.Body, want)
		}
	}
}

// TestSignedOnTheWire sends signed requests over both versions of HTTP: the second tells
// the host otherwise, and need not tell the length.
func TestSignedOnTheWire(t *testing.T) {
	service := echo(reply)
	service.Operations[0].Resource = func(r *Request) (string, error) { return r.Text("Text"), nil }
	addr := listen(t, New(Config{Services: []Service{service}, Guard: auth.New(auth.Config{Mode: auth.Strict, Keys: oneKey{}})}))
	for proto, set := range clearText {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+addr+"/", strings.NewReader(fine))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Content-Type", typeJSON11)
		r.Header.Set("X-Amz-Target", "Test_20131202.Echo")
		w, err := speaking(t, set).RoundTrip(sign(t, r, "KEY"))
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(w.Body)
		if err != nil || w.Proto != proto || string(body) != fine {
			t.Errorf("%s: %s %v", w.Proto, body, err)
		}
		_ = w.Body.Close()
	}
}

// losing knows one key, until it is lost.
type losing struct {
	oneKey
	lost atomic.Bool
}

func (l *losing) Key(id string) (auth.Key, bool) {
	k, ok := l.oneKey.Key(id)
	return k, ok && !l.lost.Load()
}

// TestLockedOutOfEvents locks out somebody who is being sent events.
func TestLockedOutOfEvents(t *testing.T) {
	keys := &losing{}
	service := subscribing(func(context.Context, *Request) (Events, error) {
		return func(ctx context.Context, _ func(Event) error) error {
			keys.lost.Store(true)
			<-ctx.Done()
			return ctx.Err()
		}, nil
	})
	service.Target = "Test_20131202"
	op := &service.Operations[0]
	op.Name, op.Resource = "Echo", func(*Request) (string, error) { return "here", nil }
	h := New(Config{Services: []Service{service}, Guard: auth.New(auth.Config{Mode: auth.Strict, Keys: keys})})
	w := serve(h, sign(t, request("POST", "Echo", `{"ConsumerARN":"a","ShardId":"b"}`, header{"Authorization": "", "X-Amz-Date": ""}), "KEY"))
	if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), auth.CodeUnrecognized) {
		t.Errorf("%d %q", w.Code, w.Body)
	}
}

// narrowing has one key, whose policy stops allowing the resource "source" once narrowed is set.
type narrowing struct {
	oneKey
	narrowed atomic.Bool
}

func (n *narrowing) Key(id string) (auth.Key, bool) {
	k, ok := n.oneKey.Key(id)
	if !n.narrowed.Load() {
		k.Policies = []string{`{"Statement":{"Effect":"Allow","Action":"test:Echo","Resource":["h*","source"]}}`}
	}
	return k, ok
}

func TestEventsEndWhenAnAdditionalRightIsRevoked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		keys := &narrowing{}
		service := subscribing(func(context.Context, *Request) (Events, error) {
			return func(ctx context.Context, _ func(Event) error) error {
				keys.narrowed.Store(true)
				select {
				case <-ctx.Done():
				case <-time.After(time.Second):
				}
				return ctx.Err()
			}, nil
		})
		service.Target = "Test_20131202"
		op := &service.Operations[0]
		op.Name, op.Resource = "Echo", func(*Request) (string, error) { return "here", nil }
		op.Also = func(*Request) []Right { return []Right{{Action: "test:Echo", Resource: "source"}} }
		h := New(Config{Services: []Service{service}, Guard: auth.New(auth.Config{Mode: auth.Strict, Keys: keys})})
		w := serve(h, sign(t, request("POST", "Echo", `{"ConsumerARN":"a","ShardId":"b"}`, header{"Authorization": "", "X-Amz-Date": ""}), "KEY"))
		if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), "AccessDenied") {
			t.Errorf("%d %q", w.Code, w.Body)
		}
	})
}

// TestUnknownResource has a caller who may do everything with everything, and a request of which is not
// known what it is about.
func TestUnknownResource(t *testing.T) {
	called := false
	service := echo(func(ctx context.Context, r *Request) (shape.Reply, error) {
		called = true
		return reply(ctx, r)
	})
	service.Operations[0].Resource = func(*Request) (string, error) { return "", stream.Errorf(stream.CodeUnavailable, "not now") }
	for mode, want := range map[auth.Mode]int{auth.Strict: http.StatusServiceUnavailable, auth.Form: http.StatusOK} {
		called = false
		h := New(Config{
			Services: []Service{service}, Guard: auth.New(auth.Config{Mode: mode, Keys: oneKey{}}),
			Audit: auth.NewAudit(io.Discard, func(err error) { t.Error(err) }), // asks for the resource, too
		})
		w := serve(h, sign(t, request("POST", "Echo", fine, header{"Authorization": "", "X-Amz-Date": ""}), "KEY"))
		if w.Code != want || called != (want == http.StatusOK) {
			t.Errorf("%s: %d %s, called %v", mode, w.Code, w.Body, called)
		}
	}
}

// TestStrangersAreToldApart sends many requests of strangers, and one of somebody known.
func TestStrangersAreToldApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		h := New(Config{
			Services: []Service{echo(reply)}, Guard: auth.New(auth.Config{Mode: auth.Strict, Keys: oneKey{}}),
			Audit: auth.NewAudit(&log, func(err error) { t.Error(err) }),
		})
		call := func(key string) {
			serve(h, sign(t, request("POST", "Echo", fine, header{"Authorization": "", "X-Amz-Date": ""}), key))
		}
		for range 100 {
			call("STRANGER")
		}
		if n := strings.Count(log.String(), "\n"); n >= 100 {
			t.Errorf("%d lines of strangers", n)
		}
		log.Reset()
		for range 100 {
			call("KEY")
		}
		if n := strings.Count(log.String(), "\n"); n != 100 || !strings.Contains(log.String(), `"unwritten":`) {
			t.Errorf("%d lines of somebody known", n)
		}
	})
}
