package awsapi

import (
	"errors"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"
)

func TestUnservedServices(t *testing.T) {
	const form = "application/x-www-form-urlencoded; charset=utf-8"
	const jsonError, queryError = `{"__type":"UnsupportedService","message":"Runnel`, "<ErrorResponse><Error><Type>Sender</Type><Code>UnsupportedService</Code>"
	for _, c := range []struct {
		service, method, target, media string
		extra                          header
		wantMedia, want                string
	}{
		{"s3", "PUT", "", form, nil, "text/xml", "\n<Error><Code>UnsupportedService</Code><Message>Runnel"},
		{"s3", "GET", "", "", header{"X-Amz-Account-Id": "000000000000"}, "text/xml", queryError},
		{"sts", "POST", "", form, nil, "text/xml", queryError},
		{"", "POST", "", form, header{"Authorization": "", "Amz-Sdk-Invocation-Id": "1"}, "text/xml", queryError},
		{"route53", "GET", "", "", nil, "text/xml", queryError},
		{"ec2", "POST", "", form, nil, "text/xml", "<Response><Errors><Error><Code>UnsupportedService</Code>"},
		{"dynamodb", "POST", "DynamoDB_20120810.ListTables", typeJSON10, nil, typeJSON10, jsonError},
		{"logs", "POST", "Logs_20140328.PutLogEvents", typeJSON11, nil, typeJSON11, jsonError},
		{"monitoring", "POST", "", "application/cbor", header{"Smithy-Protocol": "rpc-v2-cbor"}, "application/cbor", "\xbf\x66__type\x72UnsupportedService"},
		{"lambda", "GET", "", "", nil, typeJSON, jsonError},
	} {
		h := header{"Authorization": strings.Replace(signed, "kinesis", c.service, 1), "X-Amz-Target": c.target, "Content-Type": c.media}
		for name, value := range c.extra {
			h[name] = value
		}
		r := request(c.method, "", "{}", h)
		r.ContentLength = MaxBody + 1 // the service matters more than the size
		w := serve(handler(reply), r)
		if body := w.Body.String(); w.Code != 400 || raw(w, "Content-Type") != c.wantMedia || !strings.Contains(body, c.want) || !strings.Contains(body, c.service) {
			t.Errorf("%s: %d %s %q", c.service, w.Code, raw(w, "Content-Type"), body)
		}
		checkHeaders(t, w)
	}
	// The target decides before the scope does, and markup in a scope is not repeated.
	if w := serve(handler(reply), request("POST", "Echo", fine, header{"Authorization": strings.Replace(signed, "kinesis", "s3", 1)})); w.Code != 200 {
		t.Errorf("a served operation with another scope: %d %s", w.Code, w.Body)
	}
	markup := header{"Authorization": strings.Replace(signed, "kinesis", "<b>", 1), "X-Amz-Target": "", "Amz-Sdk-Invocation-Id": "1"}
	if w := serve(handler(reply), request("GET", "", "", markup)); strings.Contains(w.Body.String(), "<b>") {
		t.Errorf("%s", w.Body)
	}
}

// The SDK reports the message. It would wrap an error that it had retried in another.
func TestUnservedServiceReachesTheSDK(t *testing.T) {
	server := httptest.NewServer(handler(reply))
	defer server.Close()
	client := s3.New(s3.Options{
		Region: "us-east-1", BaseEndpoint: &server.URL, UsePathStyle: true, HTTPClient: server.Client(),
		Credentials: credentials.NewStaticCredentialsProvider("key", "secret", ""),
	})
	_, err := client.PutObject(t.Context(), &s3.PutObjectInput{Bucket: aws.String("lake"), Key: aws.String("k"), Body: strings.NewReader(strings.Repeat("x", 1<<20))})
	api, ok := errors.AsType[smithy.APIError](err)
	if !ok || api.ErrorCode() != codeUnserved || !strings.Contains(api.ErrorMessage(), "does not serve the AWS service 's3'") || strings.Contains(err.Error(), "attempts") {
		t.Errorf("%v", err)
	}
}

func TestUnservedGlueOperationHasAMessage(t *testing.T) {
	got := new(answer).unknownOperation(request("POST", "", "{}", header{"X-Amz-Target": "AWSGlue.GetJobs"}))
	if got.Code != CodeUnknownOperation || !strings.Contains(got.Message, `does not serve the Glue operation "GetJobs"`) {
		t.Errorf("%+v", got)
	}
}
