// Package awsapi serves the AWS port over HTTP/1.1 and HTTP/2, with or without TLS. It finds the
// service and operation of a request, authenticates the caller, decodes and validates the input,
// authorizes the call, and writes the response or error in the service's Protocol.
//
// What an operation does is written in the packages of the services. This package holds no state of theirs.
package awsapi

import (
	"context"
	"io"
	"net/http"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/auth"
)

// Service is the operations of one AWS API in one protocol. An API that has several protocols is
// one Service for each.
type Service struct {
	Target string // before the dot of X-Amz-Target, e.g. Kinesis_20131202; only for JSON11, JSON10 and RPCv2CBOR
	// Namespace is the Java package that the service's errors name or, for Query, the XML namespace.
	Namespace  string
	Operations []Operation

	Protocol Protocol
	// SigningName is the service's name in the scope of signatures. Services may share it, as
	// DynamoDB and DynamoDB Streams do. It also qualifies the operations' names in metrics. If it is
	// "", it is derived from Target, and the names are not qualified.
	SigningName string
	// ActionPrefix precedes the operations' names in policies. It defaults to the signing name.
	ActionPrefix string
	Version      string // of the API; only for Query
	// Unsigned sends a Query or REST service the requests that have no signature to say whom they
	// are for. They still succeed only with --auth off, or if the operation is Unsigned.
	Unsigned bool
	// Checksum adds the header x-amz-crc32 to responses and errors, as DynamoDB does.
	Checksum bool
	// ErrorShapes marks an API that has moved on from the Query protocol. Its errors keep their Query
	// codes in x-amzn-query-error. The map gives the names that those codes have in the model.
	ErrorShapes map[string]string
}

// Operation describes one operation and does it.
type Operation struct {
	Name   string
	Doc    string       // what it does, for the documentation
	Notes  []string     // what is different here from AWS
	Input  *shape.Shape // a structure; in REST it describes a JSON body, and may be nil
	Errors []string     // codes it answers beside the ones that all do

	// Resource is the ARN of what a request is about, for policies: "*" if that is the whole
	// account. An error, as for a request that names nothing, is what the operation would
	// answer: nothing is allowed that is not known. It is the operation's access rule, and Check
	// requires it. An ARN without an account belongs to the cluster's own account.
	Resource func(r *Request) (arn string, err error)
	// Also is what the caller must be allowed beside the operation itself, for what the request
	// asks for. It may be nil, and answer nothing.
	Also func(r *Request) []Right

	// Handle does the work. An error is a *stream.Error, an *Error, or unexpected.
	// What it takes from the request must be copied, unless the request is held.
	Handle func(ctx context.Context, r *Request) (shape.Reply, error)
	// Stream, instead of Handle, answers with events. Its ctx and the request end when it
	// returns; an error of it is an ordinary answer.
	Stream func(ctx context.Context, r *Request) (Events, error)
	// Exceptions are the errors that the model has for the stream; others come as errors
	// that SDKs have no type for.
	Exceptions []string

	Action    string // in policies, if it is not ActionPrefix:Name
	Unaudited bool   // for the data plane, whose calls are too many for the audit log
	AnyCaller bool   // instead of Resource: every authenticated caller is allowed, whatever policies say
	// Unsigned, with AnyCaller, lets a Query operation take small unsigned requests in every mode. Its
	// handler must authenticate the caller, and limit the rate of requests.
	Unsigned bool
	// MaxValues lets a long body hold more values than a shape.Arena allows by default: one for every
	// bytesPerValue bytes, up to this number.
	MaxValues int

	// The remaining fields are for the protocols RESTJSON, RESTXML and HTTP.

	// Route is a method and a URI pattern as in AWS's models, such as "GET /{Bucket}/{Key+}?tagging".
	// Request.HTTP.PathValue returns the labels. The most specific route wins, and parameters that
	// no route mentions are ignored: an operation must itself reject those that would change its meaning.
	Route       string
	RouteHeader string // that a request must have to match, such as X-Amz-Copy-Source
	Status      int    // of a successful response; 0 is 200
	// BindURI fills members of Input from the route's labels and, for GET and DELETE, from the query
	// parameters of the same names.
	BindURI bool
	// Serve, instead of Handle, writes the response itself and has no time limit. Its ctx ends when
	// the client goes or loses the right to the operation. An error is sent like one from Handle or,
	// if the response has begun, breaks it off.
	Serve func(ctx context.Context, w http.ResponseWriter, r *Request) error
	// StreamBody lets Serve read a body of any length as it arrives. The body is verified only when
	// Read returns io.EOF, so Serve must not commit to it earlier. Otherwise, and in strict mode also
	// if the request has no X-Amz-Content-Sha256, the body is verified first and limited to MaxBody.
	StreamBody bool
	// Duplex, with StreamBody, lets Serve respond while it reads. Serve must set the read deadline.
	Duplex bool
	// Public, instead of Resource, lets everyone call an HTTP route, also in strict mode. It is for
	// what reveals no data, such as static files. The request's body is limited to 64 KiB.
	Public bool
	// AnyOrigin lets every web page call a Public route, whose URL must therefore be a secret.
	AnyOrigin bool
	// PerItem is for a batch whose items are allowed or denied one by one or, in any protocol, for an ARN
	// that depends on stored state. Resource is then only for the audit log, and the handler must authorize.
	PerItem bool
	// TooLarge, if set, is the error for a REST request whose body exceeds MaxBody.
	TooLarge *Error
	// Shrink, if set, reads a body whose known length exceeds MaxBody to its end, and returns a short one to
	// decode instead. It runs before the caller is verified, so it must limit what it keeps.
	Shrink func(r *Request, body io.Reader) ([]byte, error)
}

// bytesPerValue keeps the memory of decoded values in proportion to that of the body, which is budgeted.
const bytesPerValue = 6

// Right is to do an action with a resource, an ARN.
type Right struct{ Action, Resource string }

// Request is the decoded and validated input of an operation.
type Request struct {
	shape.Struct
	// HTTP is the request of a REST operation, and nil for others. Its Body, ContentLength and Trailer
	// are those of the payload, without the aws-chunked encoding.
	HTTP *http.Request

	Caller   auth.Caller
	known    bool        // the caller is who he says he is, as far as anybody asks
	resource string      // an ARN, once it is known
	guard    *auth.Guard // for Authorize
	also     []Right     // granted besides the operation itself; checked again during a long response
	held     bool
	charged  int64 // bytes of the body in the handler's budget
	failed   bool  // see RecordFailed
	sent     []func()
	id       string
	header   http.Header
	free     func() // releases the body of a REST request; may be nil
}

// ID returns the request ID in the response to a REST request.
func (r *Request) ID() string { return r.id }

// FreeBody returns the memory of a REST request's body to the node's budget. A handler that may
// wait for long calls it after copying what it needs. It must then use neither the input nor the body.
func (r *Request) FreeBody() {
	if r.free != nil {
		r.free()
		r.free, r.HTTP.Body = nil, http.NoBody
	}
}

// RecordFailed reports the error of one record in a batch whose response succeeds. If it is a server
// error, Config.Count counts the request as failed.
func (r *Request) RecordFailed(err error) { r.failed = r.failed || isServerError(ErrorOf(err)) }

// WhenSent has f called when the answer, whatever it is, has been sent or cannot be.
func (r *Request) WhenSent(f func()) { r.sent = append(r.sent, f) }

func (r *Request) finish() {
	for _, f := range r.sent {
		f()
	}
}

// Hold keeps the memory that the input lies in from being reused by another
// request, until Release. An operation that hands views of its input to others holds
// it, and does not release it unless it knows that nobody looks at them any more.
func (r *Request) Hold() { r.held = true }

// Release undoes Hold.
func (r *Request) Release() { r.held = false }
