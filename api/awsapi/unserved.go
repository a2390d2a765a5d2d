package awsapi

import (
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/auth/sigv4"
)

// codeUnserved is the error code for a call of another AWS service. No SDK retries it.
const codeUnserved = "UnsupportedService"

// signingName matches the service names that may be repeated in a response without escaping.
var signingName = regexp.MustCompile(`^[a-zA-Z0-9-]{1,64}$`)

// unserved reports whether r, which belongs to no service of the node, is meant for another AWS service.
// Such calls arrive when AWS_ENDPOINT_URL points every client of a program at the node. service
// is the name in the signature's scope, or "" if it is not known.
func unserved(r *http.Request) (service string, ok bool) {
	signature, _ := sigv4.Read(r) // an unsigned request has no scope
	service = signature.Service()
	switch {
	case service == "kinesis": // which has its own errors for what it does not know
		return "", false
	case signingName.MatchString(service):
		return service, true
	}
	// SDKs send this header with unsigned calls too, such as AssumeRoleWithWebIdentity.
	return "", r.Header.Get("Amz-Sdk-Invocation-Id") != ""
}

// signingNames returns the names of the AWS services that are served, in order.
func (t *router) signingNames() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(t.scopes)), func(name string) bool { return name == "" })
}

// rejectUnserved responds in the protocol of the request, so that the caller's SDK can show the message.
func (a *answer) rejectUnserved(r *http.Request, service string, served []string) {
	a.code = codeUnserved
	what := "this AWS service"
	if service != "" {
		what = "the AWS service '" + service + "'"
	}
	e := &Error{Code: codeUnserved, Message: "Runnel does not serve " + what + ". This endpoint serves " + strings.Join(served, ", ") +
		"; configure another endpoint for other services."}
	media, header := mediaType(r), a.w.Header()
	if r.Header.Get("X-Amzn-Query-Mode") != "" { // SQS and CloudWatch clients read the code from this header
		header["x-amzn-query-error"] = []string{e.Code + ";Sender"}
	}
	detail := "<Code>" + e.Code + "</Code><Message>" + e.Message + "</Message>"
	query := media == typeForm || r.URL.Query().Has("Action")
	switch {
	case r.Method == http.MethodHead: // there is no body, so the status must say it; S3 clients take 400 for a wrong region
		header["x-amzn-ErrorType"] = []string{e.Code}
		a.begin(http.StatusNotImplemented, "", 0)
	case r.Header.Get("Smithy-Protocol") == rpcV2CBOR:
		header["Smithy-Protocol"] = []string{rpcV2CBOR}
		a.rejectAs(cborCodec, "application/cbor", e.reply("message"))
	case r.Header.Get("X-Amz-Target") != "":
		header["x-amzn-ErrorType"] = []string{e.Code}
		if media != typeJSON10 {
			media = a.codec.media
		}
		a.rejectAs(a.codec, media, e.reply("message"))
	case service == "ec2":
		a.rejectXML("<Response><Errors><Error>%s</Error></Errors><RequestID>%s</RequestID></Response>", detail)
	case service == "s3" && r.Header.Get("X-Amz-Account-Id") == "", // with the header it is S3 Control
		service == "s3express", service == "s3-object-lambda", service == "" && !query && media != typeJSON:
		header["x-amz-request-id"] = []string{a.id}
		a.rejectXML("<Error>%s<RequestId>%s</RequestId></Error>", detail)
	case query, service == "s3", service == "route53", service == "cloudfront":
		a.rejectXML("<ErrorResponse><Error><Type>Sender</Type>%s</Error><RequestId>%s</RequestId></ErrorResponse>", detail)
	default: // REST with JSON, as Lambda and most newer services
		header["x-amzn-ErrorType"] = []string{e.Code}
		a.rejectAs(jsonCodec, typeJSON, e.reply("message"))
	}
}

func (a *answer) rejectXML(format, detail string) {
	a.whole(http.StatusBadRequest, "text/xml", fmt.Appendf([]byte(`<?xml version="1.0" encoding="UTF-8"?>`+"\n"), format, detail, a.id))
}

func (a *answer) rejectAs(c *codec, media string, reply shape.Reply) {
	e := c.measured(reply)
	defer c.put(e)
	a.begin(http.StatusBadRequest, media, e.Len())
	_ = e.send(a, reply) // the client may have gone
}

var partlyServed = regexp.MustCompile(`^(AmazonAthena\.|AmazonSSM\.|TrentService\.|Logs_|AmazonEC2ContainerRegistry_)`)

// unknownOperation returns the error for an unknown operation of a served API. AWS sends no
// message, but Runnel serves only a part of some APIs, so there the operation may well exist on AWS.
func (a *answer) unknownOperation(r *http.Request) *Error {
	e := &Error{Code: CodeUnknownOperation}
	if name, ok := strings.CutPrefix(r.Header.Get("X-Amz-Target"), "AWSGlue."); ok {
		e.Message = fmt.Sprintf("Runnel does not serve the Glue operation %.100q. It serves the operations that docs/reference/api/glue.md and docs/reference/api/glue-jobs.md list.", name)
	} else if a.protocol != JSON11 || partlyServed.MatchString(targetOf(r)) {
		api, name, _ := strings.Cut(strings.TrimPrefix(targetOf(r), rpcPath), ".")
		e.Message = fmt.Sprintf("Runnel does not serve the operation %.100q of the API %.100q.", name, api)
	}
	return e
}
