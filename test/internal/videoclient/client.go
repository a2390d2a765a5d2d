// Package videoclient calls the video API of nodes that do not verify signatures. It never retries,
// and shares no code with the server.
package videoclient

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

// Stream is a video stream at one node's AWS endpoint.
type Stream struct{ URL, Name string }

// Members are the members of a request.
type Members = map[string]any

// StatusError is a response with a status other than 200.
type StatusError struct{ Code, Body string }

func (e *StatusError) Error() string { return e.Code + ": " + e.Body }

var transport = &http.Transport{}

func (s Stream) post(ctx context.Context, path string, header http.Header, body io.Reader) (io.ReadCloser, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, s.URL+path, body)
	if err != nil {
		return nil, err
	}
	now := time.Now().UTC().Format("20060102T150405Z")
	r.Header = header
	header.Set("X-Amz-Date", now)
	header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=test/"+now[:8]+"/us-east-1/kinesisvideo/aws4_request, SignedHeaders=host, Signature=0")
	response, err := transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body) // The code says enough without it.
		return nil, &StatusError{Code: response.Header.Get("X-Amzn-Errortype"), Body: string(text)}
	}
	return response.Body, nil
}

// Open adds the stream's name to a request, sends it, and returns the response's body.
func (s Stream) Open(ctx context.Context, path string, in Members) (io.ReadCloser, error) {
	in["StreamName"] = s.Name
	body, err := json.Marshal(in)
	if err != nil {
		return nil, err
	}
	return s.post(ctx, path, http.Header{"Content-Type": {"application/json"}}, bytes.NewReader(body))
}

// Call is Open for a JSON response.
func (s Stream) Call(ctx context.Context, path string, in Members, out any) error {
	body, err := s.Open(ctx, path, in)
	if err != nil {
		return err
	}
	defer body.Close()
	text, err := io.ReadAll(body)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, out)
}

// Create creates the stream unless it exists.
func (s Stream) Create(ctx context.Context) error {
	err := s.Call(ctx, "/createStream", Members{"DataRetentionInHours": 48}, &Members{})
	if err != nil && strings.HasPrefix(err.Error(), "ResourceInUseException") {
		return nil
	}
	return err
}

// The clocks by which fragments are selected.
const (
	ProducerTime = "PRODUCER_TIMESTAMP"
	ServerTime   = "SERVER_TIMESTAMP"
)

// Range returns a fragment selector. Times are in epoch seconds.
func Range(clock string, from, to float64) Members {
	return Members{"FragmentSelectorType": clock, "TimestampRange": Members{"StartTimestamp": from, "EndTimestamp": to}}
}

// Listed is an entry of ListFragments.
type Listed struct {
	FragmentNumber                     string
	ProducerTimestamp, ServerTimestamp float64
}

// Page is a response of ListFragments.
type Page struct {
	Fragments []Listed
	NextToken string
}

// List returns all fragments, ordered by a clock.
func (s Stream) List(ctx context.Context, clock string) (all []Listed, err error) {
	in := Members{"MaxResults": 1000, "FragmentSelector": Range(clock, 0, float64(time.Now().AddDate(1, 0, 0).Unix()))}
	for {
		var page Page
		if err := s.Call(ctx, "/listFragments", in, &page); err != nil {
			return nil, fmt.Errorf("list %v: %w", s, err)
		}
		if all = append(all, page.Fragments...); page.NextToken == "" {
			return all, nil
		}
		in["NextToken"] = page.NextToken
	}
}
