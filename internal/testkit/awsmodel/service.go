package awsmodel

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"
)

// Object is a JSON object in a response.
type Object = map[string]any

// Service is one region of one account. It is an http.Handler, and an http.RoundTripper for tests without
// sockets. It is safe for concurrent use.
type Service struct {
	options Options

	mu          sync.Mutex
	history     *rand.Rand // for what is stored, so that it does not depend on the readers
	chance      *rand.Rand // for responses
	age         time.Duration
	streams     map[string]*Stream
	tables      map[string]map[string]Object
	replies     map[string]string
	edits       map[string]func(Object)
	calls       map[string]int
	largestRead int
}

// New returns a Service without streams.
func New(o Options) *Service {
	if o.Now == nil {
		o.Now = time.Now
	}
	return &Service{
		options: o, history: rand.New(rand.NewPCG(o.Seed, 1)), chance: rand.New(rand.NewPCG(o.Seed, 2)),
		streams: map[string]*Stream{}, tables: map[string]map[string]Object{},
		replies: map[string]string{}, edits: map[string]func(Object){}, calls: map[string]int{},
	}
}

func (s *Service) now() time.Time { return s.options.Now().Add(-s.age) }

// lock also lets records and shards expire. It returns the function that unlocks.
func (s *Service) lock() func() {
	s.mu.Lock()
	for _, st := range s.streams {
		if !s.options.KeepExpired {
			st.expire(s.now())
		}
	}
	return s.mu.Unlock
}

// Ago sets the clock to some time before the present. A test builds a history with falling values, and ends with 0.
func (s *Service) Ago(d time.Duration) {
	defer s.lock()()
	s.age = d
}

// Reply replaces all responses to an operation by a body, such as a Failure. The empty body undoes that.
func (s *Service) Reply(operation, body string) {
	defer s.lock()()
	s.replies[operation] = body
}

// Edit lets a function change the successful responses to an operation, to break a rule of the API or to add a
// member. Lists of objects have the type []Object. The function must not call the Service. nil undoes it.
func (s *Service) Edit(operation string, edit func(response Object)) {
	defer s.lock()()
	s.edits[operation] = edit
}

// Calls returns how often each operation has been called. Another request counts under its method and path.
func (s *Service) Calls() map[string]int {
	defer s.lock()()
	return maps.Clone(s.calls)
}

// LargestRead returns the most bytes of data that one GetRecords has returned.
func (s *Service) LargestRead() int {
	defer s.lock()()
	return s.largestRead
}

// Failure returns the body of an error. kind is its name without "Exception", such as "AccessDenied".
func Failure(kind string) string {
	return `{"__type":"` + kind + `Exception","message":"from the model of AWS"}`
}

// failure is the kind of an error, in place of a response.
type failure string

const (
	notFound        failure = "ResourceNotFound"
	inUse           failure = "ResourceInUse"
	invalidArgument failure = "InvalidArgument"
	overQuota       failure = "ProvisionedThroughputExceeded"
	internalFailure failure = "InternalFailure"
)

// request has the members of all operations.
type request struct {
	StreamName, StreamARN, ResourceARN, ConsumerName, ConsumerARN string
	NextToken, ExclusiveStartStreamName                           string
	ShardID, ShardIterator, ShardIteratorType                     string
	StartingSequenceNumber                                        string
	Timestamp                                                     float64
	StartingPosition                                              position
	Limit                                                         int
	TableName                                                     string
	ExclusiveStartKey                                             struct{ LeaseKey struct{ S string } }
}

// RoundTrip implements http.RoundTripper.
func (s *Service) RoundTrip(r *http.Request) (*http.Response, error) {
	var in request
	_, operation, ok := strings.Cut(r.Header.Get("X-Amz-Target"), ".")
	if r.Body != nil {
		defer r.Body.Close()
		ok = ok && json.NewDecoder(r.Body).Decode(&in) == nil
	}
	defer s.lock()()
	var reply any
	switch {
	case !ok:
		operation, reply = r.Method+" "+r.URL.Path, failure("UnknownOperation")
	case s.replies[operation] != "":
		reply = s.replies[operation]
	case r.Header.Get("X-Amz-Security-Token") == "expired":
		reply = failure("ExpiredToken")
	case s.chance.Float64() < s.options.Faults:
		reply = s.fault(operation)
	default:
		reply = s.serve(r.Context(), operation, &in)
	}
	s.calls[operation]++
	if object, ok := reply.(Object); ok && s.edits[operation] != nil {
		s.edits[operation](object)
	}
	return s.response(reply)
}

func (s *Service) fault(operation string) failure {
	switch {
	case s.chance.IntN(2) == 0:
		return internalFailure
	case operation == "GetRecords" || operation == "GetShardIterator" || operation == "Scan":
		return overQuota
	}
	return "LimitExceeded"
}

func (s *Service) response(reply any) (_ *http.Response, err error) {
	out := &http.Response{StatusCode: http.StatusOK, ContentLength: -1, Header: http.Header{
		"Date": {s.now().UTC().Format(http.TimeFormat)}, "Content-Type": {"application/x-amz-json-1.1"},
	}}
	var body []byte
	switch reply := reply.(type) {
	case io.ReadCloser:
		out.Header.Set("Content-Type", "application/vnd.amazon.eventstream")
		out.Body = reply
		return out, nil
	case failure:
		body = []byte(Failure(string(reply)))
	case string:
		body = []byte(reply)
	default:
		if body, err = json.Marshal(reply); err != nil {
			return nil, err
		}
	}
	if string(body) == Failure(string(internalFailure)) {
		out.StatusCode = http.StatusInternalServerError
	} else if bytes.HasPrefix(body, []byte(`{"__type"`)) {
		out.StatusCode = http.StatusBadRequest
	}
	out.Body, out.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	return out, nil
}

// ServeHTTP implements http.Handler.
func (s *Service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	response, err := s.RoundTrip(r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	defer response.Body.Close()
	maps.Copy(w.Header(), response.Header)
	w.WriteHeader(response.StatusCode)
	var to io.Writer = w
	if response.ContentLength < 0 {
		to = flushing{w}
	}
	_, _ = io.Copy(to, response.Body) // the client may leave at any time
}

type flushing struct{ w http.ResponseWriter }

func (f flushing) Write(p []byte) (int, error) {
	n, err := f.w.Write(p)
	if err != nil {
		return n, err
	}
	return n, http.NewResponseController(f.w).Flush()
}

func (s *Service) serve(ctx context.Context, operation string, in *request) any {
	switch operation {
	case "Scan":
		return s.scan(in)
	case "ListStreams":
		return s.listStreams(in)
	case "GetRecords":
		return s.getRecords(in)
	}
	serve, ok := map[string]func(*Stream, *request) any{
		"DescribeStreamSummary":    (*Stream).summary,
		"ListShards":               (*Stream).listShards,
		"ListTagsForStream":        func(*Stream, *request) any { return Object{"Tags": []Object{}, "HasMoreTags": false} },
		"GetResourcePolicy":        func(*Stream, *request) any { return Object{"Policy": "{}"} },
		"GetShardIterator":         (*Stream).getShardIterator,
		"ListStreamConsumers":      (*Stream).listConsumers,
		"RegisterStreamConsumer":   (*Stream).register,
		"DescribeStreamConsumer":   (*Stream).describeConsumer,
		"DeregisterStreamConsumer": (*Stream).deregister,
		"SubscribeToShard":         func(st *Stream, in *request) any { return st.subscribe(ctx, in) },
	}[operation]
	if !ok {
		return failure("UnknownOperation")
	}
	if st := s.streams[in.stream()]; st != nil {
		return serve(st, in)
	}
	return notFound
}

// stream returns the name of the stream that a request is about.
func (in *request) stream() string {
	for _, arn := range []string{in.StreamARN, in.ResourceARN, in.ConsumerARN, in.NextToken} {
		if rest, ok := strings.CutPrefix(arn, arnPrefix); ok {
			name, _, _ := strings.Cut(rest, "/")
			return name
		}
	}
	return in.StreamName
}

// pageSize returns how many items a page may have.
func (s *Service) pageSize(limit, most int) int {
	if limit <= 0 || limit > most {
		limit = most
	}
	if s.options.ShortPages && s.chance.IntN(2) == 0 {
		return min(limit, 1+s.chance.IntN(5))
	}
	return limit
}

func epochSeconds(t time.Time) float64 { return float64(t.UnixMilli()) / 1000 }
