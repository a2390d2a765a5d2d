// Package overaws loads whatever speaks the protocol of Kinesis, in JSON or CBOR, over HTTP/1.1 or HTTP/2.
//
// It is a client for load and nothing else: requests are signed as AWS asks for, but a body that is put again is
// neither encoded nor hashed again, nothing is tried twice, and answers are read with as little work as
// they allow. So a node that shares its machine with the load has most of it.
package overaws

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/google/uuid"

	"github.com/runnel-io/runnel/internal/core/invocation"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// Config is where the service is and how it is spoken to.
type Config struct {
	Endpoint  string // http://127.0.0.1:4567, or several URLs with commas, of which each request takes a random one
	Encoding  string // json or cbor
	HTTP2     bool
	HTTP2Push bool        // for subscriptions at least, as AWS has it
	Region    string      // "": us-east-1
	TLS       *tls.Config // of https, nil: that of this machine

	AccessKeyID, SecretAccessKey, SessionToken string // "": any
}

// Service is a node, a cluster, or another thing that speaks the protocol.
type Service struct {
	cfg    Config
	nodes  []*node
	codec  codec
	http   *http.Transport
	pushes *http.Transport // of subscriptions: who reads does not share a connection with who puts
	bodies sync.Pool       // requests whose bodies may be used again: the pauses of the load's own garbage would be measured
	keys   aws.Credentials
	signer *v4.Signer
}

// node is one endpoint of a service.
type node struct {
	url   *url.URL
	lines *lines // nil if the service's transport sends all requests
}

func newNode(endpoint string, http2 bool) (*node, error) {
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" {
		return nil, fmt.Errorf("%q is not a URL like http://127.0.0.1:4567", endpoint)
	}
	u.Path = "/"
	n := &node{url: u}
	if !http2 && u.Scheme == "http" {
		n.lines = &lines{addr: u.Host}
		if u.Port() == "" {
			n.lines.addr += ":80"
		}
	}
	return n, nil
}

// New makes a service. It does not connect.
func New(cfg Config) (*Service, error) {
	s := &Service{cfg: cfg, signer: v4.NewSigner()}
	for endpoint := range strings.SplitSeq(cfg.Endpoint, ",") {
		n, err := newNode(endpoint, cfg.HTTP2)
		if err != nil {
			return nil, err
		}
		s.nodes = append(s.nodes, n)
	}
	var known bool
	if s.codec, known = codecs[cfg.Encoding]; !known {
		return nil, fmt.Errorf("unknown encoding %q; use json or cbor", cfg.Encoding)
	}
	s.cfg.Region = cmp.Or(cfg.Region, "us-east-1")
	s.keys = aws.Credentials{AccessKeyID: cfg.AccessKeyID, SecretAccessKey: cfg.SecretAccessKey, SessionToken: cfg.SessionToken}
	if cfg.AccessKeyID == "" {
		s.keys = aws.Credentials{AccessKeyID: "any", SecretAccessKey: "any"}
	}
	const many = 1 << 14
	s.http = &http.Transport{
		Protocols: protocols(cfg.HTTP2), TLSClientConfig: cfg.TLS, DisableCompression: true, MaxIdleConns: many, MaxIdleConnsPerHost: many,
		IdleConnTimeout: time.Minute, ReadBufferSize: 64 << 10, WriteBufferSize: 64 << 10,
	}
	s.pushes = &http.Transport{
		Protocols: protocols(cfg.HTTP2 || cfg.HTTP2Push), TLSClientConfig: cfg.TLS.Clone(), DisableCompression: true, ReadBufferSize: 64 << 10,
	}
	return s, nil
}

func protocols(http2 bool) *http.Protocols {
	p := new(http.Protocols)
	p.SetHTTP1(!http2)
	p.SetHTTP2(http2)
	p.SetUnencryptedHTTP2(http2)
	return p
}

// Close closes connections that are not in use.
func (s *Service) Close() error {
	for _, n := range s.nodes {
		if n.lines != nil {
			n.lines.close()
		}
	}
	s.http.CloseIdleConnections()
	s.pushes.CloseIdleConnections()
	return nil
}

// request is one that can be sent again and again.
type request struct {
	to     *node // chosen before signing, because the signature covers the host
	body   []byte
	hash   string
	header http.Header
	head   []byte // of HTTP/1.1, with header in it
	signed time.Time
	isPut  bool // each sending of it is the first attempt of a new call
}

// firstAttempt goes unsigned with an invocation ID, as boto3 sends them, so that a put costs a node what an SDK's does.
const firstAttempt = "attempt=1"

// signedFor is how long a signature is used. Servers take it for five minutes at least.
const signedFor = 4 * time.Minute

func (s *Service) request(operation string, body []byte) *request {
	sum := sha256.Sum256(body)
	return &request{to: s.nodes[rand.IntN(len(s.nodes))], body: body, hash: hex.EncodeToString(sum[:]), header: http.Header{
		"Content-Type": {s.codec.media},
		"X-Amz-Target": {"Kinesis_20131202." + operation},
	}}
}

// sign signs a request, unless it still is.
func (s *Service) sign(ctx context.Context, r *request) error {
	now := time.Now()
	if now.Sub(r.signed) < signedFor {
		return nil
	}
	r.header.Del("Authorization")
	if err := s.signer.SignHTTP(ctx, s.keys, s.plain(r), r.hash, "kinesis", s.cfg.Region, now); err != nil {
		return err
	}
	r.signed = now
	return r.ready(r.to.url.Host)
}

func (s *Service) plain(r *request) *http.Request {
	u := *r.to.url // the signer writes to it
	return &http.Request{
		Method: http.MethodPost, URL: &u, Host: u.Host, Header: r.header, ContentLength: int64(len(r.body)),
		Body: io.NopCloser(bytes.NewReader(r.body)),
	}
}

// send sends a request and returns the answer, whose body is to be closed, if it says yes.
func (s *Service) send(ctx context.Context, by *http.Transport, r *request) (*http.Response, error) {
	if err := s.sign(ctx, r); err != nil {
		return nil, err
	}
	sent := s.plain(r).WithContext(ctx)
	if r.isPut {
		sent.Header = r.header.Clone()
		sent.Header.Set(invocation.IDHeader, uuid.NewString())
		sent.Header.Set(invocation.RequestHeader, firstAttempt)
	}
	resp, err := by.RoundTrip(sent)
	if err != nil {
		return nil, unanswered(err)
	}
	if resp.StatusCode != http.StatusOK {
		defer func() { _ = resp.Body.Close() }()
		body, _ := io.ReadAll(io.LimitReader(resp.Body, 64<<10)) // what there is tells what there is to tell
		return nil, s.refusal(resp, body)
	}
	return resp, nil
}

// unanswered tells a request that was surely not sent from one of which nobody knows.
func unanswered(err error) error {
	if err == nil {
		return nil
	}
	if strings.Contains(err.Error(), "dial tcp") {
		return stream.Wrap(stream.CodeUnavailable, err, "cannot connect to the server")
	}
	return stream.Wrap(stream.CodeUnknownOutcome, err, "no response received")
}

func (s *Service) refusal(resp *http.Response, body []byte) error {
	code, message := "", ""
	r := s.codec.reader(body)
	r.each(func(name string) {
		switch strings.ToLower(name) {
		case "__type":
			code = r.text()
		case "message":
			message = r.text()
		default:
			r.skip()
		}
	})
	if _, after, ok := strings.Cut(code, "#"); ok {
		code = after
	}
	if _, known := errorCodes[code]; !known && resp.StatusCode >= http.StatusInternalServerError {
		code, message = "InternalFailure", resp.Status+" "+code+" "+message
	}
	return errorOf(code, message)
}

// call sends a request and reads the whole answer.
func (s *Service) call(ctx context.Context, r *request) ([]byte, error) {
	if r.to.lines == nil {
		resp, err := s.send(ctx, s.http, r)
		if err != nil {
			return nil, err
		}
		defer func() { _ = resp.Body.Close() }()
		body, err := readAll(resp)
		return body, unanswered(err)
	}
	if err := s.sign(ctx, r); err != nil {
		return nil, err
	}
	resp, body, err := r.to.lines.call(ctx, r)
	switch {
	case err != nil:
		return nil, unanswered(err)
	case resp.StatusCode != http.StatusOK:
		return nil, s.refusal(resp, body)
	}
	return body, nil
}

// ask makes a small request and passes the response to decode, which may be nil. It retries while the
// request is throttled.
func (s *Service) ask(ctx context.Context, operation string, fill func(writer), decode func(reader)) error {
	w := s.codec.writer(make([]byte, 0, 256))
	w.begin()
	fill(w)
	w.end()
	req := s.request(operation, w.bytes())
	body, err := s.call(ctx, req)
	for err != nil && stream.CodeOf(err) == stream.CodeLimitExceeded && retry.Sleep(ctx, statusPause) {
		body, err = s.call(ctx, req)
	}
	if err != nil || decode == nil {
		return err
	}
	r := s.codec.reader(body)
	decode(r)
	return r.fault()
}

// statusPause is how long to wait between two looks at something that is being made, or after
// too many. Servers allow five to ten a second.
const statusPause = 250 * time.Millisecond

func field(w writer, name, value string) {
	w.name(name)
	w.text(value)
}
