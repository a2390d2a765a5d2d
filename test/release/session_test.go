//go:build release

package release

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/runnel-io/runnel/client"
)

const (
	account     = "000000000000"
	homeRegion  = "us-east-1"
	otherRegion = "eu-west-1"

	allowAll = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"*","Resource":"*"}]}`
)

// session calls one node with one access key, over gRPC and the AWS API. The
// node forwards what it does not lead.
type session struct {
	*client.Client
	t      testing.TB
	ctx    context.Context
	node   *node
	key    client.NewKey
	region string // of AWS calls
}

// connect opens a session. With the zero key, its gRPC calls are unsigned.
func (n *node) connect(key client.NewKey, opts ...client.Option) *session {
	n.t.Helper()
	opts = append(opts, client.WithGivenNodes())
	if key.ID != "" {
		opts = append(opts, client.WithKey(key.ID, key.Secret, key.SessionToken))
	}
	c, err := client.New(n.grpc, opts...)
	check(n.t, err)
	n.t.Cleanup(func() { _ = c.Close() })
	return &session{Client: c, t: n.t, ctx: n.t.Context(), node: n, key: key, region: homeRegion}
}

// createAdminKey creates a key that may do everything. Callers on the node's
// machine need no key to do so.
func (n *node) createAdminKey() client.NewKey {
	n.t.Helper()
	key, err := n.connect(client.NewKey{}).CreateKey(n.t.Context(), client.KeySpec{User: "admin", Policies: []string{allowAll}})
	check(n.t, err)
	return key
}

// in returns a copy of the session whose AWS calls go to another region.
func (s session) in(region string) *session {
	s.region = region
	return &s
}

var awsTargets = map[string]string{
	"kinesis": "Kinesis_20131202", "firehose": "Firehose_20150804", "glue": "AWSGlue", "kinesisanalytics": "KinesisAnalytics_20150814",
}

// tryAWS calls an action such as "kinesis:ListShards", with the JSON request
// that format and args produce. It uses no SDK, so that the test sees every
// member of the response. Like an SDK, it retries when the node is unavailable.
func (s *session) tryAWS(action, format string, args ...any) (status int, body string) {
	s.t.Helper()
	service, operation, _ := strings.Cut(action, ":")
	request := fmt.Sprintf(format, args...)
	credentials := aws.Credentials{AccessKeyID: s.key.ID, SecretAccessKey: s.key.Secret, SessionToken: s.key.SessionToken}
	eventually(s.t, func() error {
		req, err := http.NewRequestWithContext(s.ctx, http.MethodPost, "http://"+s.node.http, strings.NewReader(request))
		check(s.t, err)
		req.Header.Set("Content-Type", "application/x-amz-json-1.1")
		req.Header.Set("X-Amz-Target", awsTargets[service]+"."+operation)
		hash := fmt.Sprintf("%x", sha256.Sum256([]byte(request)))
		check(s.t, v4.NewSigner().SignHTTP(s.ctx, credentials, req, hash, service, s.region, time.Now()))
		status, body, err = readResponse(httpClient.Do(req))
		check(s.t, err)
		if status == http.StatusServiceUnavailable {
			return fmt.Errorf("%s: %s", action, body)
		}
		return nil
	})
	return status, body
}

// aws is tryAWS for a call that must succeed.
func (s *session) aws(action, format string, args ...any) json.RawMessage {
	s.t.Helper()
	status, body := s.tryAWS(action, format, args...)
	if status != http.StatusOK {
		s.t.Fatalf("%s %s at %s: status %d: %s", action, fmt.Sprintf(format, args...), s.node.grpc, status, body)
	}
	return json.RawMessage(body)
}

// settled checks the result of a change to a stream, and waits until the change
// is complete.
func (s *session) settled(stream string, err error) {
	s.t.Helper()
	check(s.t, err)
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	_, err = s.WaitActive(ctx, stream)
	check(s.t, err)
}
