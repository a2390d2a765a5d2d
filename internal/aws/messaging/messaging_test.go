package messaging

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/credentials"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/stream"
)

// These tests cover what a healthy server never does. test/clients/events uses a real one.

const queueARN = "arn:aws:sqs:eu-west-1:123456789012:failed"

func serve(t *testing.T, query string, handle http.HandlerFunc) *Client {
	server := httptest.NewServer(handle)
	t.Cleanup(server.Close)
	endpoint := &url.URL{Scheme: "http", Host: server.Listener.Addr().String(), RawQuery: query}
	return New(Config{SQS: endpoint, Credentials: credentials.NewStaticCredentialsProvider("NODEKEY", "secret", "")}, auth.New(auth.Config{}))
}

func TestCredentialsAreUsedOnlyWithARegion(t *testing.T) {
	for query, key := range map[string]string{"": "runnel", "region=eu-west-1": "NODEKEY"} {
		c := serve(t, query, func(w http.ResponseWriter, r *http.Request) {
			if got := r.Header.Get("Authorization"); !strings.Contains(got, "="+key+"/") || !strings.Contains(got, "/eu-west-1/sqs/") {
				t.Errorf("%q: signed with %s", query, got)
			}
			_, _ = io.WriteString(w, "<SendMessageResponse/>")
		})
		if err := c.Send(t.Context(), &auth.Caller{}, queueARN, "", "text"); err != nil {
			t.Error(err)
		}
	}
}

func TestFailures(t *testing.T) {
	failure := func(code string) string {
		return "<ErrorResponse><Error><Code>" + code + "</Code></Error></ErrorResponse>"
	}
	for _, c := range []struct {
		status int
		body   string
		want   stream.Code
	}{
		{200, "<html></html>", stream.CodeUnavailable},
		{307, "", stream.CodeUnavailable},
		{403, failure("RequestThrottled"), stream.CodeUnavailable},
		{403, failure("AccessDenied"), stream.CodeAccessDenied},
		{400, failure("AWS.SimpleQueueService.NonExistentQueue"), stream.CodeNotFound},
		{400, failure("InvalidMessageContents"), stream.CodeInvalidArgument},
	} {
		client := serve(t, "", func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/" {
				t.Error("the client followed a redirect")
			}
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.body)
		})
		if err := client.Send(t.Context(), &auth.Caller{}, queueARN, "", "text"); stream.CodeOf(err) != c.want {
			t.Errorf("%d %s: got %v", c.status, c.body, err)
		}
	}
}

func TestRejectedDestinations(t *testing.T) {
	c := serve(t, "region=eu-west-1", func(http.ResponseWriter, *http.Request) { t.Error("a request was sent") })
	for arn, want := range map[string]string{
		queueARN + ".fifo":                     "FIFO",
		queueARN + "/../other":                 "not the ARN",
		"arn:aws:sqs:us-east-1:123456789012:q": "the region of --sqs-endpoint",
		"arn:aws:sns:eu-west-1:123456789012:t": "--sns-endpoint",
	} {
		if err := c.Send(t.Context(), &auth.Caller{}, arn, "", "text"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v", arn, err)
		}
	}
}
