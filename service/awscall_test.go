package service_test

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/awscall"
	"github.com/runnel-io/runnel/stream"
)

type object = map[string]any

// TestCallsInProcess calls the real services, in each protocol, on a strict node that has no AWS port.
func TestCallsInProcess(t *testing.T) {
	t.Parallel()
	var env *service.Env
	n := &testNode{t: t}
	n.Node = testcluster.Start(t, broker.Config{}, func(cfg *node.Config) {
		cfg.Auth, cfg.Audit = auth.Strict, auth.NewAudit(&n.audit, func(err error) { t.Error(err) })
		cfg.Delivery.Place.Dir = t.TempDir()
		cfg.Services = append(cfg.Services, func(e *service.Env) service.Service { env = e; return idle{} })
	})
	key := n.key(client.KeySpec{Policies: []string{openPolicy, `{"Statement": {"Effect": "Allow", "Action": "*", "Resource": "arn:aws:*:eu-west-1:*:stream/open*"}}`}})
	owner := principal.Principal{AccessKeyID: key.AccessKeyID, User: "ann"}
	as := env.AWS.As("stacks", owner.Caller(stream.Realm{Account: env.Home.Account, Region: "eu-west-1"}))
	expect := func(code, message string, call awscall.Call, output any) {
		t.Helper()
		err := as.Do(t.Context(), call, output)
		got, _ := errors.AsType[*awsapi.Error](err)
		if code == "" && err != nil || code != "" && (got == nil || got.Code != code || !strings.Contains(got.Message, message)) {
			t.Fatalf("%s: got %v, want %q with %q", call.Operation, err, code, message)
		}
	}
	kinesis := func(operation string, input object) awscall.Call {
		return awscall.Call{API: "Kinesis_20131202", Operation: operation, Input: input}
	}

	var described struct{ StreamDescriptionSummary struct{ StreamARN string } }
	expect("", "", kinesis("CreateStream", object{"StreamName": "open", "ShardCount": 1}), nil)
	expect("", "", kinesis("DescribeStreamSummary", object{"StreamName": "open"}), &described)
	if arn := described.StreamDescriptionSummary.StreamARN; arn != "arn:aws:kinesis:eu-west-1:000000000000:stream/open" {
		t.Errorf("the stream is %s", arn)
	}
	expect("ValidationException", "streamName", kinesis("CreateStream", object{"StreamName": "open!"}), nil)
	expect("AccessDeniedException", "user/ann", kinesis("CreateStream", object{"StreamName": "closed", "ShardCount": 1}), nil)
	expect("UnknownOperationException", "", kinesis("SubscribeToShard", nil), nil)
	expect("ResourceNotFoundException", "", awscall.Call{API: "DynamoDB_20120810", Operation: "DescribeTable", Input: object{"TableName": "open"}}, nil)
	expect("ResourceNotFoundException", "open", awscall.Call{API: "lambda", Operation: "GetFunction", Params: url.Values{"FunctionName": {"open"}}}, nil)

	var identity struct {
		ARN string `xml:"GetCallerIdentityResult>Arn"`
	}
	if expect("", "", awscall.Call{API: "sts", Operation: "GetCallerIdentity"}, &identity); !strings.HasSuffix(identity.ARN, ":user/ann") {
		t.Errorf("the caller is %q", identity.ARN)
	}

	s3 := func(operation, key string, body []byte) awscall.Call {
		params := url.Values{"Bucket": {"open"}}
		if strings.Contains(operation, "Object") {
			params.Set("Key", key)
		}
		return awscall.Call{API: "s3", Operation: operation, Input: body, Params: params}
	}
	const odd = "a b/c?tagging#%2F+é"
	var content []byte
	expect("", "", s3("CreateBucket", "", nil), nil)
	expect("", "", s3("PutObject", odd, []byte("text")), nil)
	if expect("", "", s3("GetObject", odd, nil), &content); string(content) != "text" {
		t.Errorf("the object has %q", content)
	}
	expect("NoSuchKey", "", s3("GetObject", "a b/c", nil), nil)
	expect("NoSuchTagSet", "", s3("GetBucketTagging", "", nil), nil)
	expect("ValidationException", "Key", s3("DeleteObject", "", nil), nil) // must not become DeleteBucket
	copyObject := s3("CopyObject", "copy", nil)
	expect("ValidationException", "header", copyObject, nil) // must not become PutObject
	copyObject.Header = http.Header{"X-Amz-Copy-Source": {"open/" + url.PathEscape(odd)}}
	expect("", "", copyObject, nil)
	copyObject.Operation = "PutObject"
	expect("InvalidArgument", "select CopyObject", copyObject, nil)
	untag := s3("DeleteObject", "copy", nil)
	untag.Params.Set("tagging", "")
	expect("InvalidArgument", "select DeleteObjectTagging", untag, nil)
	expect("", "", s3("PutObject", "large", make([]byte, awsapi.MaxBody+1)), nil)
	if err := as.Do(t.Context(), s3("GetObject", "large", nil), &content); err == nil || !strings.Contains(err.Error(), "16 MiB") {
		t.Errorf("a response over the limit: %v", err)
	}

	root := principal.Principal{AccessKeyID: n.key(client.KeySpec{Policies: []string{`{"Statement": {"Effect": "Allow", "Action": "*", "Resource": "*"}}`}}).AccessKeyID}
	foreign := env.AWS.As("stacks", root.Caller(stream.Realm{Account: "111111111111", Region: "eu-west-1"}))
	if got, _ := errors.AsType[*awsapi.Error](foreign.Do(t.Context(), kinesis("ListStreams", nil), nil)); got == nil || got.Code != auth.CodeUnrecognized {
		t.Errorf("a key that acts for another account got %v", got)
	}

	if err := n.Client(t).DeleteKey(t.Context(), key.AccessKeyID); err != nil {
		t.Fatal(err)
	}
	expect(auth.CodeUnrecognized, "", kinesis("DeleteStream", object{"StreamName": "open"}), nil)
	for _, want := range []string{`stream/open","outcome":"ok"`, `stream/closed","outcome":"AccessDeniedException"`} {
		if !hasLine(n.audit.String(), `"kinesis:CreateStream"`, want, `"user":"ann"`, `"via":"stacks"`) {
			t.Errorf("the audit log has no call with %s:\n%s", want, n.audit.String())
		}
	}
}

// idle is a service that serves and does nothing.
type idle struct{}

func (idle) Register(*service.Registry) error { return nil }
func (idle) Run(context.Context) error        { return nil }

// hasLine reports whether one line of text contains all parts.
func hasLine(text string, parts ...string) bool {
	for line := range strings.Lines(text) {
		if !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) }) {
			return true
		}
	}
	return false
}
