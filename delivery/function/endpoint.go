package function

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/processing"
)

// Endpoint is a server that speaks the API of AWS Lambda, or that service itself.
type Endpoint struct {
	URL    string // without a path, as a rule
	Client *http.Client
	// Credentials sign requests, for a region; nil: they are not signed.
	Credentials aws.CredentialsProvider
	Region      string
}

var _ processing.Functions = (*Endpoint)(nil)

// Has implements processing.Functions: only a call can tell.
func (e *Endpoint) Has(processing.Function) bool { return true }

// Close implements processing.Functions.
func (e *Endpoint) Close() error {
	e.Client.CloseIdleConnections()
	return nil
}

// Invoke implements processing.Functions.
func (e *Endpoint) Invoke(ctx context.Context, f processing.Function, event []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, processing.LongestCall)
	defer cancel()
	r, err := e.request(ctx, f, event)
	if err != nil {
		return nil, err
	}
	resp, err := e.Client.Do(r)
	if err != nil {
		return nil, outOfTime(ctx, fmt.Errorf("call the function: %w", destination.Cause(err)))
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, processing.MostBytes+1))
	switch {
	case err != nil:
		return nil, outOfTime(ctx, fmt.Errorf("read the function's response: %w", err))
	case len(answer) > processing.MostBytes:
		return nil, failed("the function's response is larger than %d bytes", processing.MostBytes)
	case resp.StatusCode != http.StatusOK:
		return nil, &processing.FunctionError{Code: codeOf(resp.StatusCode), Err: fmt.Errorf("cannot invoke the function: %s: %.500s", resp.Status, answer)}
	case resp.Header.Get("X-Amz-Function-Error") != "":
		return nil, failed("the function failed: %.500s", answer)
	}
	return answer, nil
}

func codeOf(status int) string {
	switch status {
	case http.StatusNotFound:
		return processing.CodeNoFunction
	case http.StatusUnauthorized, http.StatusForbidden:
		return processing.CodeDenied
	case http.StatusTooManyRequests:
		return processing.CodeThrottled
	}
	return processing.CodeFailed
}

func (e *Endpoint) request(ctx context.Context, f processing.Function, event []byte) (*http.Request, error) {
	to := strings.TrimSuffix(e.URL, "/") + "/2015-03-31/functions/" + url.PathEscape(f.Name) + "/invocations"
	if f.Qualifier != "" {
		to += "?Qualifier=" + url.QueryEscape(f.Qualifier)
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, to, bytes.NewReader(event))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	if e.Credentials == nil {
		return r, nil
	}
	key, err := e.Credentials.Retrieve(ctx)
	if err != nil {
		return nil, fmt.Errorf("load credentials to invoke the function: %w", err)
	}
	sum := sha256.Sum256(event)
	return r, v4.NewSigner().SignHTTP(ctx, key, r, hex.EncodeToString(sum[:]), "lambda", e.Region, time.Now())
}
