//go:build release

package release

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// TestRoutes calls every operation, route and gRPC method of a release, on a cluster's node
// and on a standalone one. The current binary must serve whatever the release serves. The calls are
// empty or name nothing that exists, so most get an error from the operation itself.
func TestRoutes(t *testing.T) {
	forEachReleaseSince(t, secondRelease, testRoutes)
}

func testRoutes(t *testing.T, r release) {
	source := r.source(t)
	requests, methods := awsRequests(t, r), grpcMethods(t, source)
	if len(requests) < 350 || len(methods) < 100 {
		t.Fatalf("found only %d AWS requests and %d gRPC methods in the release's source", len(requests), len(methods))
	}
	t.Logf("%d AWS requests and %d gRPC methods", len(requests), len(methods))
	for _, args := range [][]string{{"server", "--bootstrap-expect", "1"}, {"dev"}} {
		t.Run(args[0], func(t *testing.T) {
			probe := func(p processes.Program) document {
				n := newNode(t, site{}, append(args, "--function-uploads")...)
				n.start(p)
				served := n.probe(requests, methods)
				if unknown := n.probe(unknownRequests, []string{"/runnel.v1.StreamService/Unknown"}); len(unknown) > 0 {
					t.Errorf("the probe takes unknown operations for served ones: %v", unknown)
				}
				n.Stop()
				return served
			}
			released := listOf(t, r, "routes-"+args[0]+".json", func() document { return probe(r.program(t)) })
			for _, request := range requests {
				if released[request.name] == nil {
					t.Errorf("the release does not serve %s", request.name)
				}
			}
			for _, method := range methods {
				if released[method] == nil && args[0] == "server" {
					t.Errorf("the release does not serve %s", method)
				}
			}
			diffDocuments(released, probe(currentProgram(t))).wantNone(t)
		})
	}
}

// request is one way to call an operation on the AWS port.
type request struct {
	name           string
	service, route string
	header         http.Header
	body           string
}

func jsonRequest(service, target string) request {
	return request{target, service, "POST /", jsonHeader(target, jsonAPIs[service].version), "{}"}
}

func queryRequest(service, version, action string) request {
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	return request{service + " Query " + action, service, "POST /", header, "Action=" + action + "&Version=" + version}
}

const emptyCBORMap = "\xa0"

func cborRequest(service, target, operation string) request {
	header := http.Header{"Content-Type": {"application/cbor"}, "Smithy-Protocol": {"rpc-v2-cbor"}}
	return request{service + " RPC v2 CBOR " + operation, service, "POST /service/" + target + "/operation/" + operation, header, emptyCBORMap}
}

var routeLabel = regexp.MustCompile(`\{[^}]*\}`)

func restRequest(service, operation, route string) request {
	filled := routeLabel.ReplaceAllString(strings.Replace(route, "{Arn+}", "arn%3Aaws%3As3%3A%3A%3Amissing", 1), "missing")
	return request{service + " " + operation + " " + route, service, filled, http.Header{}, ""}
}

// unknownRequests has an operation that does not exist for each protocol.
var unknownRequests = []request{
	jsonRequest("kinesis", "Kinesis_20131202.Unknown"),
	jsonRequest("dynamodb", "DynamoDB_20120810.Unknown"),
	jsonRequest("glue", "Unknown.GetTable"),
	queryRequest("sts", "2011-06-15", "Unknown"),
	queryRequest("unknown", "2011-06-15", "Unknown"),
	cborRequest("monitoring", jsonAPIs["monitoring"].target, "Unknown"),
	restRequest("lambda", "Unknown", "GET /2015-03-31/unknown"),
	restRequest("kinesisvideo", "Unknown", "POST /unknown"),
	restRequest("athena", "Unknown", "DELETE /workgroups"),
	restRequest("s3", "Unknown", "GET /{Bucket}?unknown"),
	restRequest("s3", "Unknown", "PUT /{Bucket}/{Key+}?unknown"),
	restRequest("runnel", "Unknown", "GET /_unknown"),
}

var (
	referenceTarget    = regexp.MustCompile("`X-Amz-Target` of a request is `(\\w+)\\.")
	referenceOperation = regexp.MustCompile("(?m)^## (\\w+)\n\n(?:.+\n\nRoute: `(.+)`)?")
	referenceS3Row     = regexp.MustCompile("(?m)^\\| (\\w+) \\| `([A-Z]+ /[^`]*)` \\|")
)

// references maps the release's API references to their signing names. They are generated from its
// operation tables, and its own tests keep them complete. The paths are those of the releases up to 0.3.0;
// from 0.4.0 on, the pages are in the folder reference/api.
var references = map[string]string{
	"analytics-v1-api.md": "kinesisanalytics", "analytics-v2-api.md": "kinesisanalytics", "athena-api.md": "athena",
	"buckets-api.md": "s3", "cloudwatch-api.md": "monitoring", "dynamodb-api.md": "dynamodb", "firehose-api.md": "firehose",
	"functions/api.md": "lambda", "glue-api.md": "glue", "kinesis-api.md": "kinesis", "queues-api.md": "kinesis",
}

// awsRequests returns a request for each operation of a release, in each of its protocols.
func awsRequests(t *testing.T, of release) []request {
	t.Helper()
	console := http.Header{"X-Runnel-Console": {"1"}, "Content-Type": {"application/grpc-web+proto"}}
	consoleAWS := jsonHeader("Kinesis_20131202.ListStreams", "1.1")
	consoleAWS.Set("X-Runnel-Console", "1")
	requests := []request{
		queryRequest("sts", "2011-06-15", "GetCallerIdentity"),
		restRequest("runnel", "DownloadFunctionCode", "GET /_functions/code"),
		{"console page", "runnel", "GET /_console/", nil, ""},
		{"console session", "runnel", "GET /_console/session", console, ""},
		{"console gRPC-Web", "runnel", "POST /_console/api/runnel.v1.StreamService/ListStreams", console, "\x00\x00\x00\x00\x00"},
		{"console AWS", "runnel", "POST /_console/aws/ListStreams", consoleAWS, "{}"},
	}
	source, pages := of.source(t), maps.Clone(references)
	if of.format >= thirdRelease.format {
		pages["glue-jobs-api.md"] = "glue"
		requests = append(requests, requestsWithoutReference(t, source)...)
	}
	for file, service := range pages {
		content, err := os.ReadFile(filepath.Join(source, "docs", file))
		check(t, err)
		text := string(content)
		for _, m := range referenceS3Row.FindAllStringSubmatch(text, -1) {
			r := restRequest(service, m[1], m[2])
			if strings.Contains(m[1], "Copy") {
				r.header.Set("X-Amz-Copy-Source", "missing/source")
			}
			if strings.Contains(m[2], "/v20180820/") {
				r.header.Set("X-Amz-Account-Id", account)
			}
			requests = append(requests, r)
		}
		target := submatch(referenceTarget, text)
		for _, m := range referenceOperation.FindAllStringSubmatch(text, -1) {
			operation, route := m[1], m[2]
			if target != "" && operation != "GetQueryResultStream" { // which has only a route
				requests = append(requests, jsonRequest(service, target+"."+operation))
			}
			if route != "" {
				requests = append(requests, restRequest(service, operation, route))
			}
			switch service {
			case "monitoring":
				requests = append(requests, queryRequest(service, "2010-08-01", operation), cborRequest(service, target, operation))
			case "kinesis":
				header := http.Header{"Content-Type": {"application/x-amz-cbor-1.1"}, "X-Amz-Target": {target + "." + operation}}
				requests = append(requests, request{"kinesis CBOR " + operation, service, "POST /", header, emptyCBORMap})
			}
		}
	}
	return requests
}

var shapegenLine = regexp.MustCompile(`(?m)^//go:generate .*/shapegen (\S+) (.*)`)

// requestsWithoutReference covers the APIs that have no generated reference. Most of their operations are
// named in the go:generate lines that produce their input shapes.
func requestsWithoutReference(t *testing.T, source string) []request {
	t.Helper()
	operations := map[string]string{
		"ecr":          "DescribeRepositories",
		"kinesisvideo": "PutMedia GetMedia GetMediaForFragmentList ListFragments GetHLSStreamingSessionURL GetClip",
	}
	check(t, filepath.WalkDir(source, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" {
			return err
		}
		text, err := os.ReadFile(path)
		if bytes.Contains(text, []byte("/shapegen ")) { // The pattern alone is slow on a whole tree.
			for _, m := range shapegenLine.FindAllStringSubmatch(string(text), -1) {
				operations[m[1]] += " " + m[2]
			}
		}
		return err
	}))
	requests := []request{
		restRequest("runnel", "GetMirrorPorts", "GET /_mirror"),
		restRequest("runnel", "GetHLSFile", "GET /_video/hls/{token}/{file}"),
		restRequest("runnel", "PreflightHLSFile", "OPTIONS /_video/hls/{token}/{file}"),
	}
	for _, service := range []string{"cloudformation", "datapipeline", "ecr", "iam", "kinesisvideo", "kms", "logs", "ssm", "sts"} {
		if operations[service] == "" {
			t.Fatalf("found no operation of %s in the release's source", service)
		}
		for name := range strings.FieldsSeq(operations[service]) {
			switch {
			case queryVersions[service] != "":
				requests = append(requests, queryRequest(service, queryVersions[service], name))
			case service != "kinesisvideo":
				requests = append(requests, jsonRequest(service, jsonAPIs[service].target+"."+name))
			case strings.HasSuffix(name, "Resource"): // AWS capitalizes only these paths.
				requests = append(requests, restRequest(service, name, "POST /"+name))
			default:
				requests = append(requests, restRequest(service, name, "POST /"+strings.ToLower(name[:1])+name[1:]))
			}
		}
	}
	return requests
}

var protoDeclaration = regexp.MustCompile(`(?m)^\s*(package|service|rpc) ([\w.]+)`)

// grpcMethods returns the full name of each public gRPC method of a source tree.
func grpcMethods(t *testing.T, source string) (methods []string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(source, "proto", "runnel", "v1", "*.proto"))
	check(t, err)
	mirrors, err := filepath.Glob(filepath.Join(source, "proto", "mirror", "v1", "*.proto"))
	check(t, err)
	for _, file := range append(files, mirrors...) {
		text, err := os.ReadFile(file)
		check(t, err)
		var pkg, service string
		for _, m := range protoDeclaration.FindAllStringSubmatch(string(text), -1) {
			switch m[1] {
			case "package":
				pkg = m[2]
			case "service":
				service = m[2]
			default:
				methods = append(methods, "/"+pkg+"."+service+"/"+m[2])
			}
		}
	}
	return methods
}

var (
	unservedError = regexp.MustCompile(`UnknownOperation|UnsupportedService|InvalidAction|NotImplemented`)
	s3ErrorCode   = regexp.MustCompile(`<Code>(\w+)</Code>`)
)

// probe returns a document with a member for each request and method that the node serves.
func (n *node) probe(requests []request, methods []string) document {
	n.t.Helper()
	served := document{}
	s := n.connect(client.NewKey{})
	s.key = anyKey
	for _, request := range requests {
		r := s.send(request.service, request.route, request.header, request.body)
		switch {
		case r.status == http.StatusNotImplemented || unservedError.MatchString(r.body+r.header.Get("X-Amzn-ErrorType")):
		case request.service == "s3" || request.service == "runnel":
			// A request whose route is gone can match that of an object, so the kind of response must stay too.
			served[request.name] = fmt.Sprint("served with status ", r.status, " ", submatch(s3ErrorCode, r.body))
		default:
			served[request.name] = "served"
		}
	}

	conn, err := grpc.NewClient(n.GRPC, grpc.WithTransportCredentials(insecure.NewCredentials()))
	check(n.t, err)
	defer conn.Close()
	for _, method := range methods {
		switch code := callEmpty(n.t.Context(), conn, method); code {
		case codes.Unimplemented:
		case codes.DeadlineExceeded:
			n.t.Fatalf("%s does not respond to an empty request", method)
		default:
			served[method] = "served"
		}
	}
	return served
}

// callEmpty sends an empty message to a method of any kind, and waits for its first response.
func callEmpty(ctx context.Context, conn *grpc.ClientConn, method string) codes.Code {
	ctx, cancel := context.WithTimeout(ctx, testenv.WaitTimeout)
	defer cancel()
	call, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
	if err != nil {
		return status.Code(err)
	}
	_ = call.SendMsg(&emptypb.Empty{}) // RecvMsg returns the call's error.
	_ = call.CloseSend()
	return status.Code(call.RecvMsg(&emptypb.Empty{}))
}
