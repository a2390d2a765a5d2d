package client

import (
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc"
)

// DefaultAddr is the default gRPC address of `runnel dev`.
const DefaultAddr = "127.0.0.1:7070"

type config struct {
	tls            *tls.Config
	key            *signer // nil: calls are not signed
	dial           []grpc.DialOption
	connections    int
	given          bool // no other nodes
	timeout        time.Duration
	attemptTimeout time.Duration
	retry          RetryPolicy
	retryUnknown   bool
	compressPuts   bool
	hooks          hooks
	silence        time.Duration // see Subscription.receive
}

func defaults() config {
	return config{
		connections:    1,
		timeout:        30 * time.Second,
		attemptTimeout: 10 * time.Second,
		silence:        silentFor,
		retry:          RetryPolicy{Attempts: 8, Base: 20 * time.Millisecond, Max: time.Second, Budget: 512},
	}
}

// An Option configures a Client.
type Option func(*config)

// WithTLS connects over TLS with the given configuration. By default, connections are not
// encrypted.
func WithTLS(c *tls.Config) Option { return func(o *config) { o.tls = c } }

// WithKey signs calls with an access key, which clusters running with --auth strict require. token
// is the session token, or "" if the key has none.
//
// An eavesdropper could replay a signature, so the client signs only calls sent over TLS or to a
// loopback address. Use WithTLS for a remote cluster.
func WithKey(id, secret, token string) Option {
	return func(o *config) { o.key = &signer{id: id, secret: secret, token: token, now: time.Now} }
}

// WithConnections sets the number of connections per node, from 1 to 64. Puts and subscriptions are
// spread across them, except that subscriptions to one stream beyond the first 16 share a connection.
// The default is 1, which carries several hundred MB/s; raise it only if that is the bottleneck.
func WithConnections(n int) Option { return func(o *config) { o.connections = n } }

// WithGivenNodes restricts the client to the addresses passed to New. Those nodes forward requests
// to the shard leaders, at the cost of an extra hop. Use it when all traffic must pass through a
// load balancer or proxy. By default, the client discovers all nodes and contacts each shard's
// leader directly if it is reachable.
func WithGivenNodes() Option { return func(o *config) { o.given = true } }

// WithCompressedPuts compresses the batches of PutMany, PutBatch, PutOnce and package producer before
// they are sent, if the node accepts that and the stream is compressed. Use it to save bandwidth, or to
// move the work of compressing from the nodes to the client. Readers see no difference. By default, the
// client sends records as they are, and the shard's leader compresses them.
func WithCompressedPuts() Option { return func(o *config) { o.compressPuts = true } }

// WithTimeout sets the total timeout, including retries, of calls whose context has no deadline. It
// does not limit the lifetime of subscriptions. The default is 30 s; 0 disables the timeout.
func WithTimeout(d time.Duration) Option { return func(o *config) { o.timeout = d } }

// WithAttemptTimeout sets the timeout of a single attempt. Puts get one extra second per MiB. A put
// that times out after it was sent fails with stream.CodeUnknownOutcome. The default is 10 s.
func WithAttemptTimeout(d time.Duration) Option { return func(o *config) { o.attemptTimeout = d } }

// WithRetryUnknown makes the client also retry puts that fail with stream.CodeUnknownOutcome, which
// can store a record more than once. Use it if readers tolerate duplicates; package producer
// retries without creating any. By default, the error is returned to the caller.
func WithRetryUnknown() Option { return func(o *config) { o.retryUnknown = true } }

// WithRetry replaces the retry policy. The default is 8 attempts, a backoff from 20 ms to 1 s, and
// a budget of 512 retries. Zero fields do not fall back to these defaults.
func WithRetry(p RetryPolicy) Option { return func(o *config) { o.retry = p } }

// WithDialOptions passes additional options to grpc.NewClient, such as interceptors or a custom
// dialer. They are applied after the client's own options.
func WithDialOptions(opts ...grpc.DialOption) Option {
	return func(o *config) { o.dial = append(o.dial, opts...) }
}

func (c *config) validate() error {
	var errs []error
	if c.connections < 1 || c.connections > 64 {
		errs = append(errs, fmt.Errorf("WithConnections must be between 1 and 64, got %d", c.connections))
	}
	if c.timeout < 0 {
		errs = append(errs, fmt.Errorf("WithTimeout must not be negative, got %v", c.timeout))
	}
	if c.attemptTimeout <= 0 {
		errs = append(errs, fmt.Errorf("WithAttemptTimeout must be positive, got %v", c.attemptTimeout))
	}
	if c.key != nil && (c.key.id == "" || c.key.secret == "") {
		errs = append(errs, errors.New("WithKey requires both an access key ID and a secret"))
	}
	return errors.Join(append(errs, c.retry.validate())...)
}
