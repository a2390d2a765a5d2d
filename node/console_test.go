package node_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// consoleUser calls the console of a node that has the stream "orders", and keeps cookies as a browser does.
type consoleUser struct {
	t        *testing.T
	node     *testcluster.Node
	http     http.Client
	header   http.Header
	url      string
	auditLog string
}

func startConsole(t *testing.T, configure func(*node.Config)) *consoleUser {
	t.Helper()
	u := &consoleUser{t: t, header: http.Header{"X-Runnel-Console": {"1"}}, auditLog: filepath.Join(t.TempDir(), "audit")}
	log, err := os.Create(u.auditLog)
	u.must(err)
	t.Cleanup(func() { log.Close() })
	l, err := net.Listen("tcp", "127.0.0.1:0")
	u.must(err)
	u.url = "http://" + l.Addr().String() + "/_console/"
	u.node = testcluster.Start(t, broker.Config{}, func(cfg *node.Config) {
		cfg.HTTP, cfg.Audit = l, auth.NewAudit(log, func(err error) { t.Error(err) })
		configure(cfg)
	})
	jar, _ := cookiejar.New(nil)
	u.http = http.Client{Jar: jar, Timeout: 2 * time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	u.must(u.node.Broker().CreateStream(t.Context(), broker.StreamSpec{Name: "orders", Shards: 1}))
	return u
}

func (u *consoleUser) must(err error) {
	u.t.Helper()
	if err != nil {
		u.t.Fatal(err)
	}
}

func (u *consoleUser) post(path string, body []byte, edit func(*http.Request)) *http.Response {
	u.t.Helper()
	r, err := http.NewRequest(http.MethodPost, u.url+path, bytes.NewReader(body))
	u.must(err)
	r.Header = u.header.Clone()
	edit(r)
	resp, err := u.http.Do(r)
	u.must(err)
	u.t.Cleanup(func() { resp.Body.Close() })
	return resp
}

func (u *consoleUser) signIn(k client.NewKey, service string) *http.Response {
	return u.post("session", nil, func(r *http.Request) {
		key := aws.Credentials{AccessKeyID: k.ID, SecretAccessKey: k.Secret}
		u.must(v4.NewSigner().SignHTTP(r.Context(), key, r, fmt.Sprintf("%x", sha256.Sum256(nil)), service, "us-east-1", time.Now()))
	})
}

func (u *consoleUser) kinesis(operation, input string) *http.Response {
	return u.post("aws/kinesis", []byte(input), func(r *http.Request) {
		r.Header.Set("Content-Type", "application/x-amz-json-1.1")
		r.Header.Set("X-Amz-Target", "Kinesis_20131202."+operation)
	})
}

func (u *consoleUser) grpc(method string, req proto.Message) *http.Response {
	message, err := proto.Marshal(req)
	u.must(err)
	frame := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
	if !strings.Contains(method, ".") {
		method = "runnel.v1." + method
	}
	return u.post("api/"+method, frame, func(r *http.Request) { r.Header.Set("Content-Type", "application/grpc-web+proto") })
}

// preview returns once a streaming call that reads "orders" has begun to respond.
func (u *consoleUser) preview() *http.Response {
	u.want(u.kinesis("PutRecord", `{"StreamName":"orders","PartitionKey":"k","Data":"eyJhIjoxfQ=="}`), "SequenceNumber")
	return u.grpc("SqlService/PreviewSql", &runnelv1.PreviewSqlRequest{Definition: &runnelv1.SqlDefinition{Code: `SELECT STREAM * FROM "orders"`}})
}

func (u *consoleUser) want(resp *http.Response, text string) []byte {
	u.t.Helper()
	body, err := io.ReadAll(resp.Body)
	if err != nil || !bytes.Contains(body, []byte(text)) {
		u.t.Fatalf("%s: got %s %q, %v; want %q", resp.Request.URL.Path, resp.Status, body, err, text)
	}
	return body
}

func (u *consoleUser) wantCode(resp *http.Response, code codes.Code) {
	u.t.Helper()
	u.want(resp, fmt.Sprintf("grpc-status: %d\r\n", code))
}

// wantReads waits until the audit log has n console reads of "orders" by user.
func (u *consoleUser) wantReads(n int, user string) {
	u.t.Helper()
	type entry struct{ Msg, Resource, Outcome, User, From, Via string }
	want := entry{"kinesis:GetRecords", "arn:aws:kinesis:us-east-1:000000000000:stream/orders", "ok", user, "127.0.0.1", "console"}
	testenv.EventuallyNoError(u.t, "the reads are audited", func() error {
		log, err := os.ReadFile(u.auditLog)
		u.must(err)
		found := 0
		for line := range bytes.Lines(log) {
			if got := (entry{}); json.Unmarshal(line, &got) == nil && got == want {
				found++
			}
		}
		if found != n {
			return fmt.Errorf("the audit log has %d reads, want %d:\n%s", found, n, log)
		}
		return nil
	})
}

func (u *consoleUser) key(spec client.KeySpec, actions ...string) client.NewKey {
	spec.Policies = []string{`{"Statement":{"Effect":"Allow","Action":["` + strings.Join(actions, `","`) + `"],"Resource":"*"}}`}
	k, err := u.node.Client(u.t).CreateKey(u.t.Context(), spec)
	u.must(err)
	return k
}

func TestConsoleHasExactlyTheRightsOfItsKey(t *testing.T) {
	t.Parallel()
	u := startConsole(t, func(cfg *node.Config) { cfg.Auth = auth.Strict })
	u.wantCode(u.grpc("ClusterService/GetTopology", nil), codes.Unauthenticated)
	u.want(u.kinesis("ListStreams", "{}"), "not signed in")

	bob := u.key(client.KeySpec{User: "bob"}, "kinesis:List*")
	u.want(u.signIn(bob, "runnel"), "InvalidSignature")
	u.want(u.signIn(client.NewKey{AccessKey: bob.AccessKey, Secret: "wrong"}, "runnel-console"), "InvalidSignature")
	u.want(u.signIn(bob, "runnel-console"), `"user":"bob"`)
	u.want(u.grpc("StreamService/ListStreams", nil), "orders")
	u.want(u.kinesis("ListStreams", "{}"), "orders")
	u.want(u.kinesis("DeleteStream", `{"StreamName":"orders"}`), "user/bob is not authorized")
	u.wantCode(u.grpc("StreamService/DeleteStream", &runnelv1.DeleteStreamRequest{Name: "orders"}), codes.PermissionDenied)
	u.wantCode(u.grpc("SqlService/PreviewSql", nil), codes.PermissionDenied)
	u.wantCode(u.grpc("ClusterService/GetClusterStatus", nil), codes.PermissionDenied) // although on loopback

	u.want(u.signIn(u.key(client.KeySpec{Account: "222222222222"}, "*"), "runnel-console"), `"account":"222222222222"`)
	u.wantCode(u.grpc("StreamService/DescribeStream", &runnelv1.DescribeStreamRequest{Name: "orders"}), codes.PermissionDenied)
	u.header.Set("X-Runnel-Region", "eu-west-1")
	u.kinesis("CreateStream", `{"StreamName":"theirs","ShardCount":1}`)
	u.want(u.kinesis("ListStreams", "{}"), "eu-west-1:222222222222:stream/theirs")
	u.header.Del("X-Runnel-Region")

	ann := u.key(client.KeySpec{User: "ann"}, "*")
	u.want(u.signIn(ann, "runnel-console"), `"user":"ann"`)
	u.want(u.grpc("ClusterService/GetClusterStatus", nil), "standalone node")
	u.wantCode(u.grpc("KeyService/CreateKey", nil), codes.Unimplemented)
	open := u.preview()
	u.wantReads(1, "ann")
	u.must(u.node.Client(t).SetKeyDisabled(t.Context(), ann.ID, true))
	u.wantCode(open, codes.PermissionDenied)
	u.wantCode(u.grpc("StreamService/ListStreams", nil), codes.Unauthenticated)
}

func TestConsoleWithoutKeys(t *testing.T) {
	t.Parallel()
	u := startConsole(t, func(*node.Config) {})
	u.want(u.grpc("ClusterService/GetClusterStatus", nil), "standalone node")
	u.wantCode(u.grpc("ClusterService/ChangeCluster", nil), codes.PermissionDenied)
	u.wantCode(u.grpc("BackupService/ListSegments", nil), codes.Unimplemented)
	u.wantCode(u.grpc("runnel.mirror.v1.SourceService/GetStandby", nil), codes.Unimplemented)
	u.wantCode(u.grpc("RecordService/Subscribe", nil), codes.Unimplemented)
	u.header.Set("X-Forwarded-For", "127.0.0.1")
	u.wantCode(u.grpc("ClusterService/GetClusterStatus", nil), codes.PermissionDenied)

	open := u.preview()
	var it struct{ ShardIterator string }
	input := u.want(u.kinesis("GetShardIterator", `{"StreamName":"orders","ShardId":"shardId-000000000000","ShardIteratorType":"TRIM_HORIZON"}`), "ShardIterator")
	u.must(json.Unmarshal(input, &it))
	u.want(u.kinesis("GetRecords", string(input)), "eyJhIjoxfQ==")
	u.want(u.grpc("RecordService/ReadRecords", &runnelv1.ReadRecordsRequest{Iterator: it.ShardIterator}), `{"a":1}`)
	u.wantReads(3, "")

	u.node.Stop()
	if rest, err := io.ReadAll(open.Body); err == nil && !bytes.Contains(rest, []byte("grpc-status: 14")) { // a slow shutdown cuts the connection
		t.Errorf("at shutdown the stream ends with %q, want Unavailable", rest)
	}
}

func TestConsoleServesOnlyListedReads(t *testing.T) {
	t.Parallel()
	u := startConsole(t, func(cfg *node.Config) { cfg.Auth = auth.Strict })
	read := func(path, form string) *http.Response {
		return u.post("aws/"+path, []byte(form), func(*http.Request) {})
	}
	const listRoles = "Action=ListRoles&Version=2010-05-08"
	u.want(read("iam/ListRoles", listRoles), "not signed in")

	u.want(u.signIn(u.key(client.KeySpec{User: "bob"}, "kinesis:*"), "runnel-console"), `"user":"bob"`)
	u.want(read("iam/ListRoles", listRoles), "user/bob is not authorized")
	u.want(read("lambda/GetFunction?FunctionName=f", ""), "user/bob is not authorized")
	u.wantCode(u.grpc("KeyService/ListKeys", nil), codes.PermissionDenied)
	u.wantCode(u.grpc("FunctionService/DeployFunction", &runnelv1.DeployFunctionRequest{Function: "f"}), codes.PermissionDenied)

	u.want(u.signIn(u.key(client.KeySpec{User: "ann"}, "*"), "runnel-console"), `"user":"ann"`)
	u.want(u.grpc("KeyService/ListKeys", nil), "bob")
	u.want(read("iam/ListRoles", listRoles), "<ListRolesResult>")
	u.want(read("iam/ListRoles", "Action=DeleteRole&Version=2010-05-08&RoleName=r"), "DeleteRole instead of ListRoles")
	u.want(read("lambda/GetFunction?FunctionName=f/policy", ""), "FunctionName must")
	u.want(read("lambda/DownloadFunctionCode?function=f", ""), "The link is invalid")
	for _, path := range []string{"sts/AssumeRole", "iam/CreateRole", "cloudformation/GetTemplate", "kinesisvideo/DeleteStream"} {
		u.want(read(path, ""), "serves only")
	}
}

func TestConsoleOff(t *testing.T) {
	t.Parallel()
	u := startConsole(t, func(cfg *node.Config) { cfg.NoConsole = true })
	u.want(u.kinesis("ListStreams", "{}"), "MissingAuthenticationToken")
	if resp := u.grpc("StreamService/ListStreams", nil); resp.StatusCode < 400 {
		t.Errorf("gRPC-Web is served: %s", resp.Status)
	}
}

func TestConsoleDoesNotUseTheQuotaForDescribingDeliveries(t *testing.T) {
	t.Parallel()
	u := startConsole(t, func(cfg *node.Config) { cfg.Broker.Quotas = true })
	for range 30 {
		u.wantCode(u.grpc("DeliveryService/DescribeDelivery", &runnelv1.DescribeDeliveryRequest{Name: "none"}), codes.NotFound)
		u.wantCode(u.grpc("DeliveryStatusService/GetDeliveryStatus", &runnelv1.GetDeliveryStatusRequest{Name: "none"}), codes.NotFound)
	}
}
