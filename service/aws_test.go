package service_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

func fixed(key aws.Credentials) aws.CredentialsProvider {
	return aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) { return key, nil })
}

func (n *testNode) s3(key aws.Credentials) *s3.Client {
	return s3.New(s3.Options{Region: "us-east-1", BaseEndpoint: &n.url, UsePathStyle: true, Credentials: fixed(key), Retryer: aws.NopRetryer{}})
}

func (n *testNode) sts(key aws.Credentials) *sts.Client {
	return sts.New(sts.Options{Region: "us-east-1", BaseEndpoint: &n.url, Credentials: fixed(key), Retryer: aws.NopRetryer{}})
}

func wantCode(t *testing.T, err error, code string) {
	t.Helper()
	if e, ok := errors.AsType[smithy.APIError](err); !ok || e.ErrorCode() != code {
		t.Errorf("got %v, want %s", err, code)
	}
}

func digest(body string) string {
	sum := sha256.Sum256([]byte(body))
	return hex.EncodeToString(sum[:])
}

// signed signs r for a service as if its body were signedBody.
func (n *testNode) signed(r *http.Request, key aws.Credentials, service, signedBody string) *http.Request {
	n.t.Helper()
	if err := v4.NewSigner().SignHTTP(n.t.Context(), key, r, digest(signedBody), service, "us-east-1", time.Now()); err != nil {
		n.t.Fatal(err)
	}
	return r
}

func TestQueryWithTheSDK(t *testing.T) {
	inEachMode(t, func(t *testing.T, n *testNode) {
		ctx, key := t.Context(), n.openKey()
		who, err := n.sts(key).GetCallerIdentity(ctx, nil)
		if err != nil || !strings.HasPrefix(*who.Arn, "arn:aws:iam::000000000000:user/") {
			t.Fatalf("%+v, %v", who, err)
		}
		presigned, err := sts.NewPresignClient(n.sts(key)).PresignGetCallerIdentity(ctx, nil)
		if err != nil {
			t.Fatal(err)
		}
		n.expect(n.request(presigned.Method, presigned.URL, ""), 200, "<Arn>"+*who.Arn+"</Arn>")
		_, err = n.sts(key).GetSessionToken(ctx, nil)
		wantCode(t, err, "InvalidAction")
		n.expect(n.request("GET", n.url+"/?Action=GetCallerIdentity&Version=2011-06-15", ""), 200, "home") // unsigned "GET /" is a route
		unsigned := n.request("POST", n.url, "Action=GetCallerIdentity&Version=2011-06-15")
		unsigned.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		n.expect(unsigned, 403, "<Code>MissingAuthenticationToken</Code>")
		n.expect(n.request("GET", n.admin+"/metrics", ""), 200, `runnel_aws_requests_total{code="OK",operation="sts:GetCallerIdentity"}`)
		if !n.strict {
			return
		}
		for code, key := range map[string]aws.Credentials{
			"InvalidClientTokenId": {AccessKeyID: "NOBODY", SecretAccessKey: "x"}, "SignatureDoesNotMatch": {AccessKeyID: key.AccessKeyID, SecretAccessKey: "x"},
			"AccessDenied": n.key(client.KeySpec{}),
		} {
			_, err = n.sts(key).GetCallerIdentity(ctx, nil)
			wantCode(t, err, code)
		}
	})
}

func TestRESTWithTheSDK(t *testing.T) {
	inEachMode(t, func(t *testing.T, n *testNode) {
		ctx, key := t.Context(), n.openKey()
		c, bucket := n.s3(key), aws.String("open")
		for name, content := range map[string][]byte{
			"empty": {}, "a//../b c+d=é?%2F/": []byte("an odd key"), "large": bytes.Repeat([]byte("x"), awsapi.MaxBody+1),
		} {
			if _, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: &name, Body: bytes.NewReader(content)}); err != nil {
				t.Fatal(err)
			}
			if stored, _ := n.mini.objects.Load("open/" + name); stored == nil || !bytes.Equal(stored.([]byte), content) {
				t.Fatalf("%q is not stored under its name", name)
			}
			object, err := c.GetObject(ctx, &s3.GetObjectInput{Bucket: bucket, Key: &name})
			if err != nil {
				t.Fatal(err)
			}
			if got, err := io.ReadAll(object.Body); err != nil || !bytes.Equal(got, content) {
				t.Errorf("%q: %d bytes, %v", name, len(got), err)
			}
		}
		if all, err := c.ListBuckets(ctx, nil); err != nil || aws.ToString(all.Prefix) != "s3" {
			t.Errorf("a signed GET / did not reach S3: %+v, %v", all, err)
		}
		_, err := c.GetObject(ctx, &s3.GetObjectInput{Bucket: bucket, Key: aws.String("missing")})
		wantCode(t, err, "NoSuchKey")
		_, err = c.HeadObject(ctx, &s3.HeadObjectInput{Bucket: bucket, Key: aws.String("missing")})
		wantCode(t, err, "NotFound")
		_, err = c.DeleteBucket(ctx, &s3.DeleteBucketInput{Bucket: bucket})
		wantCode(t, err, "NotImplemented")
		broken, err := c.GetObject(ctx, &s3.GetObjectInput{Bucket: bucket, Key: aws.String("broken")})
		if err == nil {
			_, err = io.ReadAll(broken.Body)
		}
		if err == nil {
			t.Error("a response that failed halfway looks complete")
		}

		put, err := s3.NewPresignClient(c).PresignPutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: aws.String("presigned")})
		if err != nil {
			t.Fatal(err)
		}
		upload := n.request("PUT", put.URL, "by a browser")
		upload.Header.Set("Content-Type", "text/plain")
		n.expect(upload, 200, "")
		get, err := s3.NewPresignClient(c).PresignGetObject(ctx, &s3.GetObjectInput{Bucket: bucket, Key: aws.String("presigned")})
		if err != nil {
			t.Fatal(err)
		}
		n.expect(n.request("GET", get.URL, ""), 200, "by a browser")
		n.expect(n.request("GET", n.url+"/open/presigned", ""), 403, "<Code>AccessDenied</Code>")
		if !n.strict {
			return
		}
		n.expect(n.request("GET", strings.Replace(get.URL, "presigned", "empty", 1), ""), 403, "SignatureDoesNotMatch")
		for _, c := range []struct {
			key          aws.Credentials
			bucket, code string
		}{
			{aws.Credentials{AccessKeyID: "NOBODY", SecretAccessKey: "x"}, "open", "InvalidAccessKeyId"},
			{aws.Credentials{AccessKeyID: key.AccessKeyID, SecretAccessKey: "x"}, "open", "SignatureDoesNotMatch"},
			{key, "closed", "AccessDenied"},
			{n.key(client.KeySpec{Account: "111111111111", Policies: []string{openPolicy}}), "open", "AccessDenied"},
		} {
			_, err := n.s3(c.key).PutObject(ctx, &s3.PutObjectInput{Bucket: &c.bucket, Key: aws.String("denied"), Body: bytes.NewReader(make([]byte, 1<<20))})
			wantCode(t, err, c.code)
			if _, stored := n.mini.objects.Load(c.bucket + "/denied"); stored {
				t.Fatalf("stored in spite of %s", c.code)
			}
		}
		if log := n.audit.String(); !strings.Contains(log, `"msg":"s3:PutObject","resource":"arn:aws:s3:::closed/denied","outcome":"AccessDenied"`) {
			t.Errorf("the audit log lacks a denial:\n%s", log)
		}
	})
}

func TestBodyMustMatchItsSignature(t *testing.T) {
	t.Parallel()
	n := startNode(t, auth.Strict)
	key := n.openKey()
	for _, sent := range []string{"forged", ""} {
		r := n.request("PUT", n.url+"/open/k", sent)
		r.Header.Set("X-Amz-Content-Sha256", digest("honest"))
		r.ContentLength = 0 // or the signature would cover it
		n.signed(r, key, "s3", "honest").ContentLength = int64(len(sent))
		n.expect(r, 400, "XAmzContentSHA256Mismatch")
		if _, stored := n.mini.objects.Load("open/k"); stored {
			t.Fatalf("%q is stored", sent)
		}
	}
	invoke := n.url + "/2015-03-31/functions/open/invocations"
	n.expect(n.signed(n.request("POST", invoke, "honest"), key, "lambda", "honest"), 200, "open(honest)")
	n.expect(n.signed(n.request("POST", invoke, "forged"), key, "lambda", "honest"), 403, "InvalidSignatureException")

	// Both paths normalize to the one that is signed.
	r := n.signed(n.request("DELETE", n.url+"/2015-03-31/functions/open", ""), key, "lambda", "")
	n.expect(r, 404, "no such function")
	r.URL.Path = "/2015-03-31/functions/./open"
	n.expect(r, 404, awsapi.CodeUnknownOperation)
}

// A known target decides, whatever the scope, even if a service has that scope and a route for the path.
func TestTargetPrecedesScope(t *testing.T) {
	inEachMode(t, func(t *testing.T, n *testNode) {
		key := n.openKey()
		for _, scope := range []string{"kinesis", "s3", "sts", "lambda", "dynamodb", "execute-api"} {
			r := n.request("POST", n.url+"/2015-03-31/functions/open/invocations", "{}")
			r.Header.Set("Content-Type", "application/x-amz-json-1.1")
			r.Header.Set("X-Amz-Target", "Kinesis_20131202.ListStreams")
			if n.signed(r, key, scope, "{}"); n.strict && scope != "kinesis" {
				n.expect(r, 400, "should be scoped to correct service: 'kinesis'")
			} else {
				n.expect(r, 200, `"StreamNames":[]`)
			}
		}
		n.expect(n.signed(n.request("GET", n.url+"/queues", ""), key, "mq", ""), 400, "serves athena, cloudformation, datapipeline, dynamodb, ecr, firehose, glue, iam, kinesis, kinesisanalytics, kinesisvideo, kms, lambda, logs, s3, sns, ssm, sts;")
	})
}

func TestHTTPRoutes(t *testing.T) {
	t.Parallel()
	n := startNode(t, auth.Strict)
	secret := func() *http.Request { return n.request("GET", n.url+"/_mini/secret", "") }
	n.expect(n.request("GET", n.url, ""), 200, "home")
	n.expect(n.request("GET", n.url+"/_mini/index.html", ""), 200, "page")
	n.expect(n.request("GET", n.url+"/_mini/index.html", strings.Repeat("x", 65<<10)), 413, "")
	n.expect(secret(), 403, "MissingAuthenticationTokenException")
	n.expect(n.signed(secret(), n.key(client.KeySpec{}), "runnel", ""), 403, "not authorized to perform: runnel:Secret")
	n.expect(n.signed(secret(), n.openKey(), "lambda", ""), 403, "InvalidSignatureException")
	n.expect(n.signed(secret(), n.openKey(), "s3", ""), 403, "not authorized to perform: s3:GetObject") // a key can begin with "_"
	n.expect(n.signed(secret(), n.openKey(), "runnel", ""), 200, "the secret")
}

func TestResponseEndsWithItsKey(t *testing.T) {
	t.Parallel()
	n := startNode(t, auth.Strict)
	key := n.openKey()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	response, err := testnet.HTTPClient(n.t).Do(n.signed(n.request("GET", n.url+"/_mini/endless", "").WithContext(ctx), key, "runnel", ""))
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatal(response, err)
	}
	defer response.Body.Close()
	if err := n.Client(t).SetKeyDisabled(ctx, key.AccessKeyID, true); err != nil {
		t.Fatal(err)
	}
	if _, err := io.Copy(io.Discard, response.Body); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("the response ends with %v, want it broken off", err)
	}
}

// With --auth off, a page that has rebound its name to the node must not read through GET.
func TestUnsignedRequests(t *testing.T) {
	t.Parallel()
	n := startNode(t, auth.Off)
	n.expect(n.request("PUT", n.url+"/any/k", "unsigned"), 200, "")
	r := n.request("GET", n.url+"/any/k", "")
	n.expect(r, 200, "unsigned")
	r.Host = "rebound.example"
	r.Header.Set("Sec-Fetch-Site", "same-origin")
	n.expect(r, 403, "--cors-origin")
}
