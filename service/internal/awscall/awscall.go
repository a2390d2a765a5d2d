// Package awscall lets a service call the node's AWS operations on behalf of a stored principal:
//
//	as := env.AWS.As("stacks", stack.Owner.Caller(realm))
//	err := as.Do(ctx, awscall.Call{API: "Kinesis_20131202", Operation: "DeleteStream", Input: input}, nil)
//
// A call passes through the handler of the AWS port without a connection or a signature. It is therefore
// validated, authorized, audited and charged to the memory plan like a request from outside, and the
// calling service needs to import no other. A call is made once: retries are left to the caller.
package awscall

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/auth"
)

// Call is a request for one operation.
type Call struct {
	// API is the target of a JSON API, such as "Firehose_20150804", or the signing name of a Query
	// or REST API, such as "sts" or "s3".
	API       string
	Operation string
	// Input is the body. A []byte is sent as it is, and any other value as JSON.
	Input any
	// Params are the form of a Query operation, or the labels and query parameters of a REST operation.
	Params url.Values
	Header http.Header
}

// Client makes calls. It is safe for concurrent use once it is connected.
type Client struct{ node *node }

type node struct {
	handler    http.Handler
	operations map[[2]string]operation // by API and name
}

type operation struct {
	api *awsapi.Service
	*awsapi.Operation
}

// Connect sends calls for services to handler. The node calls it before it runs any service.
func (c *Client) Connect(services []awsapi.Service, handler http.Handler) {
	c.node = &node{handler, map[[2]string]operation{}}
	for i := range services {
		api, name := &services[i], services[i].SigningName
		switch api.Protocol {
		case awsapi.HTTP, awsapi.RPCv2CBOR: // pages are no AWS API, and an API in CBOR is also served in JSON
			continue
		case awsapi.JSON11, awsapi.JSON10:
			name = api.Target
		}
		for j, op := range api.Operations {
			key := [2]string{name, op.Name}
			if _, taken := c.node.operations[key]; !taken && op.Stream == nil {
				c.node.operations[key] = operation{api, &api.Operations[j]}
			}
		}
	}
}

// Description says how the input of an operation is sent.
type Description struct {
	Protocol awsapi.Protocol
	Route    string       // of a REST operation
	Input    *shape.Shape // nil if the operation parses its own request
}

// Describe returns the description of an operation, and false if the node does not serve it.
func (c *Client) Describe(api, operation string) (Description, bool) {
	if c == nil || c.node == nil {
		return Description{}, false
	}
	op, ok := c.node.operations[[2]string{api, operation}]
	if !ok {
		return Description{}, false
	}
	return Description{op.api.Protocol, op.Route, op.Input}, true
}

// Session makes calls as one caller.
type Session struct {
	client *Client
	as     auth.Session
}

// As returns a session with the current rights of a caller. The audit log names service as the
// way that the calls took.
func (c *Client) As(service string, caller *auth.Caller) Session {
	return Session{c, auth.Session{Caller: *caller, Service: service}}
}

// Do makes a call and decodes its response into output, from JSON or XML as the API has it. An output of
// type *[]byte receives the body as it is, and nil discards it. The operation's own error is an
// *awsapi.Error. Responses are limited to 16 MiB, and operations that stream events cannot be called.
func (s Session) Do(ctx context.Context, call Call, output any) error {
	node := s.client.node
	if node == nil {
		return fmt.Errorf("call %s: the node does not serve requests yet", call.Operation)
	}
	op, ok := node.operations[[2]string{call.API, call.Operation}]
	if !ok {
		return &awsapi.Error{Code: awsapi.CodeUnknownOperation, Message: fmt.Sprintf("The API %.100q has no operation %.100q that a service can call.", call.API, call.Operation)}
	}
	s.as.Operation = op.Name
	request, err := op.request(auth.WithSession(ctx, s.as), call, s.as.Caller.Region)
	if err != nil {
		return err
	}
	response, err := serve(node.handler, request)
	if err != nil {
		return fmt.Errorf("call %s: %w", call.Operation, err)
	}
	return response.decode(op.api.Protocol, output)
}
