package awsapi

import (
	"io"
	"net/http"
	"strings"

	"github.com/runnel-io/runnel/auth/sigv4"
)

// This file recognizes the ways of signing that Runnel does not support. Such requests have no
// SigV4 scope, so without it their senders would be told that they did not sign at all.

var (
	errFormUpload = &Error{Code: CodeUnknownOperation, Message: "Runnel does not support form uploads (POST Object), " +
		"such as those of generate_presigned_post. Use a presigned URL for PutObject."}
	errHeaderV2 = &Error{Code: "InvalidRequest", Message: "The authorization mechanism you have provided is not supported. Please use AWS4-HMAC-SHA256. " +
		"Runnel accepts Signature Version 2 only in presigned S3 URLs; in boto3, set signature_version to s3v4."}
	errIncompleteV2 = &Error{Code: CodeAccessDenied, Message: "A presigned URL with Signature Version 2 needs the parameters AWSAccessKeyId, Expires and Signature."}
	errQueryV2      = &Error{Code: sigv4.CodeIncomplete, Message: "Runnel does not support Signature Version 2 for this service. Use Signature Version 4 (AWS4-HMAC-SHA256)."}
)

// isFormUpload reports whether r is S3's POST Object, which has its signature among the form's fields.
func isFormUpload(r *http.Request) bool {
	return r.Method == http.MethodPost && mediaType(r) == "multipart/form-data" && targetOf(r) == ""
}

// hasHeaderV2 reports whether r has "Authorization: AWS KEY:SIGNATURE", which only S3 clients send.
func hasHeaderV2(r *http.Request) bool {
	return strings.HasPrefix(r.Header.Get("Authorization"), "AWS ")
}

// isUnsigned reports whether err is the rejection of a request without a supported signature.
func isUnsigned(err error) bool { return err != nil && ErrorOf(err).Code == sigv4.CodeMissing }

// explainS3 returns the cause of err if an S3 request was rejected as unsigned but has a version 2 signature.
func explainS3(r *http.Request, err error) error {
	switch query := r.URL.Query(); {
	case !isUnsigned(err):
	case hasHeaderV2(r) && r.Method == http.MethodHead: // there is no body, and S3 clients take 400 for a wrong region
		return &Error{Code: CodeUnknownOperation}
	case hasHeaderV2(r):
		return errHeaderV2
	case query.Has("AWSAccessKeyId") || query.Has("Signature"):
		return errIncompleteV2
	}
	return err
}

// explainQuery is explainS3 for the Query protocol, whose version 2 signature is among the parameters
// in the URL or the body. It reads only the start of the body, because the caller is unknown.
func explainQuery(r *http.Request, body io.Reader, err error) error {
	if !isUnsigned(err) {
		return err
	}
	start, _ := io.ReadAll(io.LimitReader(body, maxPublicBody)) // a part is enough
	if strings.Contains("&"+r.URL.RawQuery+"&"+string(start)+"&", "&SignatureVersion=2&") {
		return errQueryV2
	}
	return err
}
