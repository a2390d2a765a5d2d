package awsapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"
	"github.com/aws/smithy-go"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// subscribing is a service whose streams are events.
func subscribing(events func(ctx context.Context, r *Request) (Events, error)) Service {
	text := &shape.Shape{Kind: shape.String}
	return Service{Target: "Kinesis_20131202", Operations: []Operation{{
		Name: "SubscribeToShard",
		Input: &shape.Shape{Kind: shape.Structure, Members: []shape.Member{
			{Name: "ConsumerARN", Shape: text, Required: true},
			{Name: "ShardId", Shape: text, Required: true},
		}},
		Exceptions: []string{CodeResourceInUse, CodeResourceNotFound},
		Stream:     events,
	}}}
}

// listen serves h at a port of its own until the test ends.
func listen(t *testing.T, h http.Handler, wrap ...func(net.Listener) net.Listener) (addr string) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range wrap {
		listener = w(listener)
	}
	srv := NewServer(h, nil)
	served := make(chan error)
	go func() { served <- srv.Serve(listener) }()
	t.Cleanup(func() {
		if err := srv.Shutdown(context.Background()); err != nil {
			t.Error(err)
		}
		if err := <-served; !errors.Is(err, http.ErrServerClosed) {
			t.Error(err)
		}
	})
	return listener.Addr().String()
}

// speaking is a transport of one protocol alone.
func speaking(t *testing.T, set func(*http.Protocols)) *http.Transport {
	protocols := new(http.Protocols)
	set(protocols)
	transport := &http.Transport{Protocols: protocols}
	t.Cleanup(transport.CloseIdleConnections)
	return transport
}

var clearText = map[string]func(*http.Protocols){
	"HTTP/1.1": func(p *http.Protocols) { p.SetHTTP1(true) },
	"HTTP/2.0": func(p *http.Protocols) { p.SetUnencryptedHTTP2(true) },
}

func subscribe(t *testing.T, addr string, transport http.RoundTripper, shard string) (*kinesis.SubscribeToShardEventStream, error) {
	t.Helper()
	client := kinesis.New(kinesis.Options{
		BaseEndpoint: aws.String("http://" + addr), Region: "us-east-1", Credentials: credentials.NewStaticCredentialsProvider("A", "S", ""),
		HTTPClient: testenv.SDKClient{Client: &http.Client{Transport: transport}}, RetryMaxAttempts: 1,
	})
	out, err := client.SubscribeToShard(context.Background(), &kinesis.SubscribeToShardInput{
		ConsumerARN: aws.String("arn:aws:kinesis:us-east-1:000000000000:stream/s/consumer/c:1"), ShardId: &shard,
		StartingPosition: &types.StartingPosition{Type: types.ShardIteratorTypeLatest},
	})
	if err != nil {
		return nil, err
	}
	return out.GetStream(), nil
}

func event(number int, data []byte) Event {
	return Event{"SubscribeToShardEvent", func(o shape.Out) {
		o.Text("ContinuationSequenceNumber", fmt.Sprint(number))
		o.Int("MillisBehindLatest", 0)
		o.List("Records", func(o shape.Out) {
			o.Item(func(o shape.Out) {
				o.Blob("Data", data)
				o.Text("PartitionKey", "k")
				o.Text("SequenceNumber", "1")
				o.Time("ApproximateArrivalTimestamp", 1700000000123)
			})
		})
	}}
}

// TestEventsReachTheSDK has aws-sdk-go-v2 read a stream, each event as soon as it is sent,
// with one far larger than any buffer, and the errors that end one.
func TestEventsReachTheSDK(t *testing.T) {
	large := bytes.Repeat([]byte("0123456789"), 200_000)
	for name, set := range clearText {
		t.Run(name, func(t *testing.T) {
			seen := make(chan struct{})
			h := New(Config{Logger: slog.New(slog.DiscardHandler), Services: []Service{subscribing(func(_ context.Context, r *Request) (Events, error) {
				if r.Text("ShardId") == "missing" {
					return nil, stream.Errorf(stream.CodeNotFound, "no such shard")
				}
				shard := r.Text("ShardId")
				return func(ctx context.Context, send func(Event) error) error {
					for i, data := range [][]byte{[]byte("small"), large} {
						if err := send(event(i, data)); err != nil {
							return err
						}
						select {
						case <-seen:
						case <-ctx.Done():
							return ctx.Err()
						}
					}
					switch shard {
					case "taken":
						return stream.Errorf(stream.CodeInUse, "another has taken over")
					case "odd":
						return stream.Errorf(stream.CodeLimitExceeded, "for now")
					case "broken":
						return errors.New("secret")
					}
					return nil
				}, nil
			})}})
			addr := listen(t, h)
			transport := speaking(t, set)
			var notFound *types.ResourceNotFoundException
			if _, err := subscribe(t, addr, transport, "missing"); !errors.As(err, &notFound) {
				t.Errorf("missing: %v", err)
			}
			for shard, want := range map[string]string{"whole": "", "taken": CodeResourceInUse, "odd": CodeLimitExceeded, "broken": "InternalFailureException"} {
				events, err := subscribe(t, addr, transport, shard)
				if err != nil {
					t.Fatal(err)
				}
				for _, data := range [][]byte{[]byte("small"), large} {
					got, ok := (<-events.Events()).(*types.SubscribeToShardEventStreamMemberSubscribeToShardEvent)
					if !ok || !bytes.Equal(got.Value.Records[0].Data, data) || got.Value.Records[0].ApproximateArrivalTimestamp.UnixMilli() != 1700000000123 {
						t.Fatalf("%s: got %v, %v", shard, got != nil, events.Err())
					}
					seen <- struct{}{}
				}
				if _, more := <-events.Events(); more {
					t.Errorf("%s: too many events", shard)
				}
				var fault smithy.APIError
				if err := events.Err(); (err != nil) != (want != "") || want != "" && (!errors.As(err, &fault) || fault.ErrorCode() != want) {
					t.Errorf("%s: ended with %v, want %s", shard, err, want)
				}
				if strings.Contains(fmt.Sprint(events.Err()), "secret") {
					t.Error("an internal error was told")
				}
				_ = events.Close()
			}
			if !h.bodies.budget.TryAcquire(h.bodies.total) {
				t.Error("bytes were not given back")
			}
		})
	}
}

// Users of the SDK have no testenv.SDKClient, so they depend on the pause.
func TestStreamPausesOverHTTP1(t *testing.T) {
	paused := make(chan time.Duration, 1)
	h := New(Config{Logger: slog.New(slog.DiscardHandler), Services: []Service{subscribing(func(context.Context, *Request) (Events, error) {
		accepted := time.Now()
		return func(context.Context, func(Event) error) error {
			paused <- time.Since(accepted)
			return nil
		}, nil
	})}})
	events, err := subscribe(t, listen(t, h), speaking(t, clearText["HTTP/1.1"]), "any")
	if err != nil {
		t.Fatal(err)
	}
	defer events.Close()
	if got, want := <-paused, 10*time.Millisecond; got < want {
		t.Errorf("the stream began after %v, want at least %v", got, want)
	}
}

// TestStreamsEnd ends streams from both sides: the client goes, or the node stops.
func TestStreamsEnd(t *testing.T) {
	for name, set := range clearText {
		t.Run(name, func(t *testing.T) {
			stopping, ended := make(chan struct{}), make(chan error)
			var h *Handler
			h = New(Config{Stopping: stopping, Services: []Service{subscribing(func(context.Context, *Request) (Events, error) {
				return func(ctx context.Context, send func(Event) error) error {
					if !h.bodies.budget.TryAcquire(h.bodies.total) {
						t.Error("the body is still in memory")
					}
					h.bodies.budget.Release(h.bodies.total)
					if err := send(event(1, nil)); err != nil {
						return err
					}
					<-ctx.Done()
					ended <- ctx.Err()
					return ctx.Err()
				}, nil
			})}})
			addr := listen(t, h)
			transport := speaking(t, set)
			for _, end := range []string{"client", "node"} {
				events, err := subscribe(t, addr, transport, "s")
				if err != nil {
					t.Fatal(err)
				}
				<-events.Events()
				if end == "client" {
					_ = events.Close()
				} else {
					close(stopping)
				}
				if err := <-ended; !errors.Is(err, context.Canceled) {
					t.Errorf("%s: %v", end, err)
				}
				if end == "node" {
					if _, more := <-events.Events(); more || events.Err() != nil {
						t.Errorf("the stream of a node that stops ends with %v", events.Err())
					}
					_ = events.Close()
				}
			}
		})
	}
}

// stalling is a client that takes a few messages and then nothing more.
type stalling struct {
	*httptest.ResponseRecorder
	takes    int
	deadline time.Time
}

func (s *stalling) SetWriteDeadline(t time.Time) error {
	s.deadline = t
	return nil
}

func (s *stalling) FlushError() error {
	if s.takes--; s.takes >= 0 {
		return nil
	}
	if s.deadline.IsZero() {
		return errors.New("would wait for ever")
	}
	return os.ErrDeadlineExceeded
}

// TestStuckReader checks that each event has a deadline, silence has none, and a reader
// that takes nothing loses his stream.
func TestStuckReader(t *testing.T) {
	sent := 0
	var ended error
	h := New(Config{Logger: slog.New(slog.DiscardHandler), Services: []Service{subscribing(func(context.Context, *Request) (Events, error) {
		return func(_ context.Context, send func(Event) error) error {
			for {
				if ended = send(event(sent, nil)); ended != nil {
					return ended
				}
				sent++
			}
		}, nil
	})}})
	w := &stalling{ResponseRecorder: httptest.NewRecorder(), takes: 3}
	r := request("POST", "", `{"ConsumerARN":"c","ShardId":"s"}`, header{"X-Amz-Target": "Kinesis_20131202.SubscribeToShard"})
	h.ServeHTTP(w, r)
	if !errors.Is(ended, os.ErrDeadlineExceeded) || sent != 2 || !w.deadline.IsZero() {
		t.Errorf("%d events, then %v; deadline %v", sent, ended, w.deadline)
	}
}

// TestEventsInCBOR has the events of a request in CBOR in CBOR.
func TestEventsInCBOR(t *testing.T) {
	h := New(Config{Services: []Service{subscribing(func(context.Context, *Request) (Events, error) {
		return func(_ context.Context, send func(Event) error) error {
			return send(Event{"E", func(o shape.Out) { o.Blob("B", []byte("raw")) }})
		}, nil
	})}})
	w := serve(h, request("POST", "", "\xa2\x6bConsumerARN\x61c\x67ShardId\x61s", header{
		"X-Amz-Target": "Kinesis_20131202.SubscribeToShard", "Content-Type": typeCBOR11,
	}))
	if !strings.Contains(w.Body.String(), "\xbf\x61B\x43raw\xff") || raw(w, "Content-Type") != typeEvents {
		t.Errorf("%d %q", w.Code, w.Body)
	}
}
