//go:build release

package release

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

const (
	account     = "000000000000"
	homeRegion  = "us-east-1"
	otherRegion = "eu-west-1"

	allowAll = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"*","Resource":"*"}]}`
)

// anyKey signs AWS requests for a node that does not verify signatures.
var anyKey = client.NewKey{AccessKey: client.AccessKey{ID: "test"}, Secret: "test"}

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
		opts = append(opts, n.signWith(key))
	}
	c, err := client.New(n.GRPC, opts...)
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

// jsonAPIs holds the X-Amz-Target prefix and the JSON version of each API, by signing name.
var jsonAPIs = map[string]struct{ target, version string }{
	"athena":           {"AmazonAthena", "1.1"},
	"datapipeline":     {"DataPipeline", "1.1"},
	"dynamodb":         {"DynamoDB_20120810", "1.0"},
	"ecr":              {"AmazonEC2ContainerRegistry_V20150921", "1.1"},
	"firehose":         {"Firehose_20150804", "1.1"},
	"glue":             {"AWSGlue", "1.1"},
	"kinesis":          {"Kinesis_20131202", "1.1"},
	"kinesisanalytics": {"KinesisAnalytics_20150814", "1.1"},
	"kms":              {"TrentService", "1.1"},
	"logs":             {"Logs_20140328", "1.1"},
	"monitoring":       {"GraniteServiceVersion20100801", "1.0"},
	"ssm":              {"AmazonSSM", "1.1"},
}

type response struct {
	status int
	header http.Header
	body   string
}

// send signs a request for a service and sends it to the AWS port. route is a method and a path, as
// in "GET /". It uses no SDK, so that the test sees every member of the response. Like an SDK, it
// retries when the node is unavailable.
func (s *session) send(service, route string, header http.Header, body string) (r response) {
	s.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	credentials := aws.Credentials{AccessKeyID: s.key.ID, SecretAccessKey: s.key.Secret, SessionToken: s.key.SessionToken}
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = service == "s3" })
	testenv.EventuallyNoError(s.t, "the node is available", func() error {
		req, err := http.NewRequestWithContext(s.ctx, method, s.node.URL()+path, strings.NewReader(body))
		check(s.t, err)
		maps.Copy(req.Header, header)
		hash := cmp.Or(header.Get("X-Amz-Content-Sha256"), fmt.Sprintf("%x", sha256.Sum256([]byte(body))))
		if service == "s3" {
			req.Header.Set("X-Amz-Content-Sha256", hash)
		}
		check(s.t, signer.SignHTTP(s.ctx, credentials, req, hash, service, s.region, s.node.now()))
		resp, err := httpClient.Do(req)
		r.status, r.body, err = readResponse(resp, err)
		check(s.t, err)
		if r.header = resp.Header; r.status == http.StatusServiceUnavailable {
			return fmt.Errorf("%s %v: %s", route, header, r.body)
		}
		return nil
	})
	return r
}

// rest calls a route of a REST API, which must succeed, with the body that format and args produce.
func (s *session) rest(service, route, format string, args ...any) json.RawMessage {
	s.t.Helper()
	r := s.send(service, route, nil, fmt.Sprintf(format, args...))
	if r.status >= http.StatusMultipleChoices {
		s.t.Fatalf("%s at %s: status %d: %s", route, s.node.HTTP, r.status, r.body)
	}
	return json.RawMessage(r.body)
}

func jsonHeader(target, version string) http.Header {
	return http.Header{"Content-Type": {"application/x-amz-json-" + version}, "X-Amz-Target": {target}}
}

// tryAWS calls an action such as "kinesis:ListShards", with the JSON request that format and args produce.
func (s *session) tryAWS(action, format string, args ...any) (status int, body string) {
	s.t.Helper()
	service, operation, _ := strings.Cut(action, ":")
	api := jsonAPIs[service]
	r := s.send(service, "POST /", jsonHeader(api.target+"."+operation, api.version), fmt.Sprintf(format, args...))
	return r.status, r.body
}

// aws is tryAWS for a call that must succeed.
func (s *session) aws(action, format string, args ...any) json.RawMessage {
	s.t.Helper()
	status, body := s.tryAWS(action, format, args...)
	if status != http.StatusOK {
		s.t.Fatalf("%s %s at %s: status %d: %s", action, fmt.Sprintf(format, args...), s.node.HTTP, status, body)
	}
	return json.RawMessage(body)
}

// queryVersions holds the version of each API that has only the Query protocol, by signing name.
var queryVersions = map[string]string{"cloudformation": "2010-05-15", "iam": "2010-05-08", "sts": "2011-06-15"}

// query calls an action such as "iam:GetRole", which must succeed, with pairs of a parameter's name and
// value. It returns the texts in the result by their paths, such as "Role.Tags.member.Key".
func (s *session) query(action string, pairs ...string) map[string][]string {
	s.t.Helper()
	service, operation, _ := strings.Cut(action, ":")
	call := queryRequest(service, queryVersions[service], operation)
	for pair := range slices.Chunk(pairs, 2) {
		call.body += "&" + pair[0] + "=" + url.QueryEscape(pair[1])
	}
	r := s.send(service, call.route, call.header, call.body)
	if r.status != http.StatusOK {
		s.t.Fatalf("%s %q at %s: status %d: %s", action, pairs, s.node.HTTP, r.status, r.body)
	}
	var envelope xmlElement
	check(s.t, xml.Unmarshal([]byte(r.body), &envelope))
	texts := map[string][]string{}
	for _, child := range envelope.Children {
		if child.XMLName.Local == operation+"Result" {
			child.collect("", texts)
		}
	}
	return texts
}

type xmlElement struct {
	XMLName  xml.Name
	Text     string       `xml:",chardata"`
	Children []xmlElement `xml:",any"`
}

func (e xmlElement) collect(prefix string, texts map[string][]string) {
	for _, child := range e.Children {
		path := prefix + child.XMLName.Local
		if len(child.Children) == 0 {
			texts[path] = append(texts[path], child.Text)
		}
		child.collect(path+".", texts)
	}
}

// waitForAWS repeats a call of aws until its response contains want.
func (s *session) waitForAWS(want, action, format string, args ...any) {
	s.t.Helper()
	testenv.EventuallyNoError(s.t, action+" returns "+want, func() error {
		return s.expectAWS(http.StatusOK, want, action, fmt.Sprintf(format, args...))
	})
}

// settled checks the result of a change to a stream, and waits until the change
// is complete.
func (s *session) settled(stream string, err error) {
	s.t.Helper()
	check(s.t, err)
	ctx, cancel := context.WithTimeout(s.ctx, testenv.WaitTimeout)
	defer cancel()
	_, err = s.WaitActive(ctx, stream)
	check(s.t, err)
	s.updateReleasedNodes()
}

// updateReleasedNodes makes the released nodes of the cluster catch up with the metadata. A released
// node that lags can reject a call on an active stream as CREATING. Current nodes must not, so they
// are left as they are.
func (s *session) updateReleasedNodes() {
	s.t.Helper()
	for _, n := range s.node.members {
		if n.runsRelease() && n.Running() {
			// A node catches up before it reports that a stream does not exist.
			through := *s
			through.node = n
			check(s.t, through.expectAWS(http.StatusBadRequest, "ResourceNotFoundException",
				"kinesis:PutRecord", `{"StreamName": "no-such-stream", "PartitionKey": "k", "Data": ""}`))
		}
	}
}

// httpClient keeps no connections, because the process at an address changes.
var httpClient = &http.Client{Timeout: testenv.WaitTimeout, Transport: &http.Transport{DisableKeepAlives: true}}

func get(url string) (status int, body string, err error) {
	return readResponse(httpClient.Get(url))
}

func readResponse(resp *http.Response, err error) (status int, body string, _ error) {
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(text), err
}
