// Package awsjson calls AWS's JSON APIs over HTTP, and uploads small objects. It replaces the SDK's
// clients, which would add megabytes to the binary and put no bound on the size of a response.
package awsjson

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/runnel-io/runnel/stream"
)

// API identifies a service.
type API struct{ signingName, target, contentType string }

// The services that a Client can call.
var (
	Kinesis  = API{"kinesis", "Kinesis_20131202", "application/x-amz-json-1.1"}
	DynamoDB = API{"dynamodb", "DynamoDB_20120810", "application/x-amz-json-1.0"}
	Glue     = API{"glue", "AWSGlue", "application/x-amz-json-1.1"}
	Logs     = API{"logs", "Logs_20140328", "application/x-amz-json-1.1"}
	S3       = API{signingName: "s3"} // only for Client.Put
	Video    = API{signingName: "kinesisvideo", contentType: "application/json"}
)

// AddressHeader is the gRPC header in which GetRegions returns two values: the node's advertised gRPC address,
// and the address of its AWS API.
const AddressHeader = "runnel-addresses"

// The limits of Client.Do.
const (
	callTimeout      = 30 * time.Second
	maxResponseBytes = 4 << 20
)

// Client calls one endpoint. It is safe for concurrent use. Its errors are a *stream.Error with
// CodeNotFound, CodeAccessDenied, CodeInvalidArgument, or CodeUnavailable if a retry may succeed.
type Client struct {
	API              API
	Endpoint, Region string
	HTTP             *http.Client
	Credentials      aws.CredentialsProvider
	Header           http.Header // added by Do and Send
}

var awsHost = regexp.MustCompile(`(?:^|[.-])(?:kinesis|dynamodb)(?:-fips)?\.([a-z]+(?:-[a-z]+)+-\d+)\.(?:(?:vpce\.)?amazonaws\.com(?:\.cn)?|api\.aws)$`)

// RegionOf returns the region of an endpoint of AWS, and "" for any other URL.
func RegionOf(endpoint string) string {
	if u, err := url.Parse(endpoint); err == nil {
		if match := awsHost.FindStringSubmatch(u.Hostname()); match != nil {
			return match[1]
		}
	}
	return ""
}

// Do makes a call, and decodes its response into output unless that is nil.
func (c *Client) Do(ctx context.Context, operation string, input, output any) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	response, err := c.Send(ctx, operation, input)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := ReadBody(response, maxResponseBytes)
	if err != nil || output == nil {
		return err
	}
	return Decode(body, output)
}

// Send makes a call without a timeout, and returns a response with status 200, whose body the caller must close.
// It repeats the call only to replace cached credentials that the endpoint reports as expired.
func (c *Client) Send(ctx context.Context, operation string, input any) (*http.Response, error) {
	body, err := json.Marshal(input)
	if err != nil {
		return nil, stream.Errorf(stream.CodeInvalidArgument, "cannot encode the input of %s: %w", operation, err)
	}
	response, err := c.post(ctx, operation, body)
	if cache, ok := c.Credentials.(interface{ Invalidate() }); ok && Is(err, "ExpiredToken") {
		cache.Invalidate()
		return c.post(ctx, operation, body)
	}
	return response, err
}

func (c *Client) post(ctx context.Context, operation string, body []byte) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.Endpoint, bytes.NewReader(body))
	if err != nil {
		return nil, stream.Wrap(stream.CodeInvalidArgument, err, "the endpoint is not a URL")
	}
	request.Header.Set("Content-Type", c.API.contentType)
	maps.Copy(request.Header, c.Header)
	if c.API == Video {
		request.URL.Path = "/" + strings.ToLower(operation[:1]) + operation[1:]
	} else {
		request.Header.Set("X-Amz-Target", c.API.target+"."+operation)
	}
	return c.signAndSend(ctx, operation, request, body)
}

// PutMedia starts a video upload. It returns as soon as the response begins, and continues to send media.
func (c *Client) PutMedia(ctx context.Context, header http.Header, media io.Reader) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.Endpoint+"/putMedia", media)
	if err != nil {
		return nil, stream.Wrap(stream.CodeInvalidArgument, err, "the endpoint is not a URL")
	}
	request.Header, request.Close = header, true
	request.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	return c.signAndSend(ctx, "PutMedia", request, nil)
}

// Put calls S3's CreateBucket or PutObject. path is "/BUCKET" or "/BUCKET/KEY", and must need no escaping.
func (c *Client) Put(ctx context.Context, operation, path string, body []byte) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, c.Endpoint+path, bytes.NewReader(body))
	if err != nil {
		return stream.Wrap(stream.CodeInvalidArgument, err, "the endpoint is not a URL")
	}
	request.Header.Set("X-Amz-Content-Sha256", fmt.Sprintf("%x", sha256.Sum256(body)))
	response, err := c.signAndSend(ctx, operation, request, body)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

func (c *Client) signAndSend(ctx context.Context, operation string, request *http.Request, body []byte) (*http.Response, error) {
	if c.Credentials == nil {
		return nil, stream.Errorf(stream.CodeAccessDenied, "there are no AWS credentials for %s", c.Endpoint)
	}
	key, err := c.Credentials.Retrieve(ctx)
	if err == nil {
		digest := cmp.Or(request.Header.Get("X-Amz-Content-Sha256"), fmt.Sprintf("%x", sha256.Sum256(body)))
		err = v4.NewSigner().SignHTTP(ctx, key, request, digest, c.API.signingName, c.Region, time.Now())
	}
	if err != nil {
		return nil, stream.Errorf(stream.CodeUnavailable, "cannot load the AWS credentials for %s: %w", c.Endpoint, err)
	}
	request.Header.Set("Accept-Encoding", "identity") // so that Content-Length is the size in memory

	client := *c.HTTP
	// A redirect would take the session token to another host.
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	response, err := client.Do(request)
	if err != nil {
		return nil, stream.Errorf(stream.CodeUnavailable, "%s failed: %w", operation, err)
	}
	if response.StatusCode != http.StatusOK {
		defer response.Body.Close()
		return nil, errorOf(operation, response, c.API == S3)
	}
	return response, nil
}
