package awsapi

import (
	"cmp"
	"net/http"

	"github.com/runnel-io/runnel/api/awsapi/internal/query"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/auth/sigv4"
)

// Protocol is how a service's requests name an operation, and how bodies and errors are encoded.
type Protocol uint8

const (
	// JSON11 is AWS JSON 1.1 and its CBOR variant, as in Kinesis. X-Amz-Target names the operation.
	JSON11 Protocol = iota
	// JSON10 is AWS JSON 1.0, as in DynamoDB. Errors are named Namespace#Code.
	JSON10
	// Query takes a form whose Action and Version name the operation and responds in XML, as STS does.
	Query
	// RESTJSON finds operations by their Route and has JSON bodies and errors, as Lambda does.
	RESTJSON
	// RESTXML finds operations by their Route and has S3's errors. Operations encode their own bodies.
	RESTXML
	// HTTP is RESTJSON for routes that belong to no AWS API. They are found by path, unless
	// signed for S3, so each must begin with "/_", which no bucket's name does. The one exception is
	// "GET /", which receives unsigned requests only.
	HTTP
	// RPCv2CBOR is Smithy RPC v2 CBOR, as in CloudWatch. The path is /service/TARGET/operation/NAME.
	RPCv2CBOR
)

func (p Protocol) hasTarget() bool { return p == JSON11 || p == JSON10 || p == RPCv2CBOR }
func (p Protocol) hasRoutes() bool { return p == RESTJSON || p == RESTXML || p == HTTP }

// translations gives the code and status that a protocol has for errors that are not a service's
// own. They are raised with their JSON 1.1 codes. A zero field means that there is no difference.
var translations = map[Protocol]map[string]Error{
	Query: {
		sigv4.CodeMissing:     {Code: "MissingAuthenticationToken", Status: http.StatusForbidden},
		sigv4.CodeIncomplete:  {Code: "IncompleteSignature"},
		sigv4.CodeInvalid:     {Code: "SignatureDoesNotMatch", Status: http.StatusForbidden},
		auth.CodeUnrecognized: {Code: "InvalidClientTokenId", Status: http.StatusForbidden},
		auth.CodeExpired:      {Code: "ExpiredToken", Status: http.StatusForbidden},
		CodeAccessDenied:      {Code: "AccessDenied", Status: http.StatusForbidden},
		CodeInvalidArgument:   {Code: "InvalidParameterValue"},
		CodeSerialization:     {Code: "MalformedInput"},
		CodeThrottling:        {Code: "Throttling"},
		CodeUnknownOperation:  {Code: "InvalidAction"},
		CodeValidation:        {Code: "ValidationError"},
	},
	RESTXML: {
		sigv4.CodeMissing:     {Code: "AccessDenied", Status: http.StatusForbidden},
		sigv4.CodeIncomplete:  {Code: "AuthorizationHeaderMalformed"},
		sigv4.CodeInvalid:     {Code: "SignatureDoesNotMatch", Status: http.StatusForbidden},
		auth.CodeUnrecognized: {Code: "InvalidAccessKeyId", Status: http.StatusForbidden},
		auth.CodeExpired:      {Code: "ExpiredToken"},
		CodeAccessDenied:      {Code: "AccessDenied", Status: http.StatusForbidden},
		CodeInternalFailure:   {Code: "InternalError"},
		CodeInvalidArgument:   {Code: "InvalidArgument"},
		CodeSerialization:     {Code: "IncompleteBody"},
		CodeThrottling:        {Code: "SlowDown", Status: http.StatusServiceUnavailable},
		CodeUnknownOperation:  {Code: "NotImplemented", Status: http.StatusNotImplemented},
		CodeValidation:        {Code: "InvalidArgument"},
		codeRequestTimeout:    {Code: "RequestTimeout"},
	},
	RESTJSON: restStatuses,
	HTTP:     restStatuses,
}

var restStatuses = map[string]Error{
	sigv4.CodeMissing:     {Status: http.StatusForbidden},
	sigv4.CodeInvalid:     {Status: http.StatusForbidden},
	auth.CodeUnrecognized: {Status: http.StatusForbidden},
	auth.CodeExpired:      {Status: http.StatusForbidden},
	CodeAccessDenied:      {Status: http.StatusForbidden},
	CodeResourceInUse:     {Status: http.StatusConflict},
	CodeResourceNotFound:  {Status: http.StatusNotFound},
	CodeThrottling:        {Status: http.StatusTooManyRequests},
	CodeUnknownOperation:  {Status: http.StatusNotFound},
}

const coralService = "com.amazon.coral.service"

// commonNamespaces qualifies the errors that all services share, where the protocol qualifies errors.
var commonNamespaces = map[string]string{
	CodeValidation:   "com.amazon.coral.validate",
	CodeAccessDenied: coralService, CodeSerialization: coralService, CodeUnknownOperation: coralService,
	sigv4.CodeMissing: coralService, sigv4.CodeIncomplete: coralService, sigv4.CodeInvalid: coralService,
	auth.CodeUnrecognized: coralService, auth.CodeExpired: coralService,
}

// translate returns e as the protocol has it. A status that e sets is kept.
func (p Protocol) translate(e *Error) *Error {
	to, ok := translations[p][e.Code]
	if !ok {
		return e
	}
	return &Error{Code: cmp.Or(to.Code, e.Code), Message: e.Message, Status: cmp.Or(e.Status, to.Status)}
}

// speak makes a respond in the protocol of s.
func (a *answer) speak(s *api) {
	a.protocol, a.namespace, a.checksum = s.Protocol, s.Namespace, s.Checksum
	a.errorShapes = s.ErrorShapes
	switch s.Protocol {
	case RPCv2CBOR:
		a.codec = rpcCodec
		a.w.Header()["Smithy-Protocol"] = []string{rpcV2CBOR}
	case JSON10:
		a.codec = json10Codec
	case Query:
		a.codec = xmlCodec
	case RESTXML:
		a.codec = xmlCodec
		a.w.Header()["x-amz-request-id"] = []string{a.id}
	case RESTJSON, HTTP:
		a.codec = restCodec
	}
}

// errorBody returns the body of an error response. member names the message in JSON.
func (a *answer) errorBody(e *Error, status int, member string) shape.Reply {
	further := a.details
	if further == nil {
		further = func(shape.Out) {}
	}
	detail := func(o shape.Out) {
		o.Text("Code", e.Code)
		o.Text("Message", e.Message)
		further(o)
	}
	switch a.protocol {
	case Query:
		return query.Root("ErrorResponse", a.namespace, func(o shape.Out) {
			o.Struct("Error", func(o shape.Out) {
				o.Text("Type", faultOf(status))
				detail(o)
			})
			o.Text("RequestId", a.id)
		})
	case RESTXML:
		return query.Root("Error", "", func(o shape.Out) {
			detail(o)
			o.Text("RequestId", a.id)
		})
	case JSON10, RPCv2CBOR:
		e = &Error{Code: cmp.Or(commonNamespaces[e.Code], a.namespace) + "#" + e.Code, Message: e.Message}
	}
	return func(o shape.Out) {
		e.reply(member)(o)
		further(o)
	}
}

func faultOf(status int) string {
	if status >= http.StatusInternalServerError {
		return "Receiver"
	}
	return "Sender"
}

// queryCompatible sends the code that e has in the Query protocol as a header, and returns e under
// the name of its shape.
func (a *answer) queryCompatible(e *Error) *Error {
	old := Query.translate(e)
	a.code = old.Code
	a.w.Header()["x-amzn-query-error"] = []string{old.Code + ";" + faultOf(old.Status)}
	return &Error{Code: cmp.Or(a.errorShapes[old.Code], e.Code), Message: e.Message, Status: old.Status}
}
