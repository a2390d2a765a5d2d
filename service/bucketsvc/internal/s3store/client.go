package s3store

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/objectstore"
)

const (
	// maxConnections bounds the file descriptors that the S3 API holds while the store hangs. It is well above
	// what the admitted transfers need, each of which may be a copy with two connections.
	maxConnections = 1024
	// maxSilence is below the SDKs' read timeout of a minute, so that clients get an error that names the store.
	maxSilence = 30 * time.Second
	// maxCompletion is for CompleteMultipartUpload, which may have to copy every part.
	maxCompletion = 15 * time.Minute
)

var errSilent = errors.New("it does not respond")

// newClient returns a client with at most that many connections, or any number if it is 0.
func (s *Store) newClient(ctx context.Context, parameters url.Values, connections int) (*s3.Client, error) {
	// The SDK's own client type is required for AWS_CA_BUNDLE to keep working.
	transport := awshttp.NewBuildableClient().WithTransportOptions(func(t *http.Transport) {
		t.MaxConnsPerHost, t.MaxIdleConnsPerHost = connections, 64
		t.ForceAttemptHTTP2 = false // large bodies would share one connection
		if s.cfg.Roots != nil {
			t.TLSClientConfig.RootCAs = s.cfg.Roots.Clone()
		}
	}).WithDialerOptions(func(d *net.Dialer) { d.Timeout = 5 * time.Second })
	client, err := objectstore.S3Client(ctx, "--delivery-to s3://", parameters, awsconfig.WithHTTPClient(transport))
	if err != nil {
		return nil, err
	}
	return s3.New(client.Options(), func(o *s3.Options) {
		watched := watchedClient{o.HTTPClient}
		o.HTTPClient = smithyhttp.ClientDoFunc(func(r *http.Request) (*http.Response, error) {
			response, err := watched.Do(r)
			if err == nil {
				s.recognize(response.Header.Get("Server"))
			}
			return response, err
		})
		o.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired
		o.APIOptions = append(o.APIOptions, checkRequests, s.explainFailures)
	}), nil
}

// watchedClient ends a request when the store has made no progress for maxSilence. Time that is spent waiting
// for the node's own client does not count, so a transfer may take as long as it needs.
type watchedClient struct{ s3.HTTPClient }

func (c watchedClient) Do(r *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(r.Context())
	w := &watchdog{ctx: ctx, cancel: cancel, limit: maxSilence}
	if r.Method == http.MethodPost && r.URL.Query().Has("uploadId") {
		w.limit = maxCompletion
	}
	w.timer = time.AfterFunc(w.limit, supervise.Func(ctx, func() { cancel(errSilent) }))
	r = r.WithContext(ctx)
	if r.Body != nil && r.Body != http.NoBody {
		r.Body = requestBody{r.Body, w}
	}
	response, err := c.HTTPClient.Do(r)
	w.timer.Stop()
	if err != nil {
		defer cancel(nil)
		return nil, w.cause(err)
	}
	response.Body = responseBody{response.Body, w}
	return response, nil
}

type watchdog struct {
	ctx    context.Context
	cancel context.CancelCauseFunc
	limit  time.Duration
	timer  *time.Timer
}

func (w *watchdog) cause(err error) error {
	if err != nil && err != io.EOF && context.Cause(w.ctx) == errSilent {
		return errSilent
	}
	return err
}

type requestBody struct {
	io.ReadCloser
	*watchdog
}

func (b requestBody) Read(p []byte) (int, error) {
	if b.timer.Stop() { // unless the response has come
		defer b.timer.Reset(b.limit)
	}
	return b.ReadCloser.Read(p)
}

type responseBody struct {
	io.ReadCloser
	*watchdog
}

func (b responseBody) Read(p []byte) (int, error) {
	b.timer.Reset(b.limit)
	defer b.timer.Stop()
	n, err := b.ReadCloser.Read(p)
	return n, b.cause(err)
}

func (b responseBody) Close() error {
	defer b.cancel(nil)
	return b.ReadCloser.Close()
}
