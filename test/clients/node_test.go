//go:build clients

package clients

import (
	"cmp"
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"
	"github.com/aws/smithy-go"

	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// external reports whether the tests use a cluster that is already running. See run.sh.
func external() bool { return os.Getenv("RUNNEL_EXTERNAL") != "" }

// needsOwnNodes skips a test that depends on its nodes' flags if the cluster is external.
func needsOwnNodes(t *testing.T) {
	t.Helper()
	if external() {
		t.Skip("needs nodes of its own")
	}
}

// startNode runs a node for one test, or as many as RUNNEL_NODES says, and returns where the first serves the AWS API.
// With an external cluster, it returns that cluster's first URL and ignores the flags.
func startNode(t *testing.T, flags ...string) (endpoint string) {
	t.Helper()
	if external() {
		endpoint, _, _ = strings.Cut(os.Getenv("RUNNEL_ENDPOINTS"), ",")
		return endpoint
	}
	binary := os.Getenv("RUNNEL")
	if binary == "" {
		t.Fatal("RUNNEL must name the runnel binary: test/clients/run.sh does it")
	}
	flags = append([]string{"--quotas", "on", "--nodes", cmp.Or(os.Getenv("RUNNEL_NODES"), "1")}, flags...)
	n := processes.StartDev(t, processes.Program{Binary: binary}, flags...)
	t.Cleanup(n.Stop)
	return n.URL()
}

// newClient returns a client that tries once, so that each error is seen.
func newClient(endpoint string) *kinesis.Client {
	id, secret := "AKIAEXAMPLE", "any"
	if external() {
		id, secret = os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_SECRET_ACCESS_KEY")
	}
	return kinesis.New(kinesis.Options{
		Region:       "us-east-1",
		BaseEndpoint: aws.String(endpoint),
		Credentials:  credentials.NewStaticCredentialsProvider(id, secret, ""),
		Retryer:      aws.NopRetryer{},
	}, func(o *kinesis.Options) { o.HTTPClient = testenv.SDKClient{Client: o.HTTPClient} })
}

// wantError checks that err is of type E, and says message.
func wantError[E interface {
	error
	smithy.APIError
}](t *testing.T, err error, message string) {
	t.Helper()
	var want E
	if !errors.As(err, &want) {
		t.Errorf("%v is no %T", err, want)
		return
	}
	if message != "" && want.ErrorMessage() != message {
		t.Errorf("message %q\nwant    %q", want.ErrorMessage(), message)
	}
}

// wantCode checks an error that the SDK has no type for.
func wantCode(t *testing.T, err error, code string) {
	t.Helper()
	var api smithy.APIError
	if !errors.As(err, &api) || api.ErrorCode() != code {
		t.Errorf("%v is no %s", err, code)
	}
}

// awaitActive waits with the SDK's waiter.
func awaitActive(ctx context.Context, t *testing.T, c *kinesis.Client, name string) {
	t.Helper()
	w := kinesis.NewStreamExistsWaiter(c, func(o *kinesis.StreamExistsWaiterOptions) {
		o.MinDelay, o.MaxDelay = 50*time.Millisecond, 200*time.Millisecond
	})
	if err := w.Wait(ctx, &kinesis.DescribeStreamInput{StreamName: aws.String(name)}, time.Minute); err != nil {
		t.Fatal(err)
	}
}

func open(s types.Shard) bool { return s.SequenceNumberRange.EndingSequenceNumber == nil }
