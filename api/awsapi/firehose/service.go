// Package firehose holds the operations of the Amazon Data Firehose API: the description
// of what goes in, and how it is done with a broker. Names, limits and texts are those of
// the real service, API version 2015-08-04, as far as they are known.
//
// A request becomes a delivery/definition, which is checked there, and a description is
// written from one. What no definition can say is refused by the name of the member that
// asks for it, and never ignored.
package firehose

import (
	"cmp"
	"context"
	"net/http"
	"strconv"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/internal/rights"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/stream"
)

// Broker is what the operations stand on. Delivery streams and streams go by their full
// names, see stream.Realm. Errors are *stream.Error, with the texts of the API.
type Broker interface {
	Deliveries
	Sources
}

// Deliveries are the delivery streams.
type Deliveries interface {
	CreateDelivery(ctx context.Context, spec broker.DeliverySpec) error
	UpdateDelivery(ctx context.Context, name string, version int, definition []byte) error
	DeleteDelivery(ctx context.Context, name string) error
	TagDelivery(ctx context.Context, name string, set []broker.Tag, remove []string) error
	DescribeDelivery(ctx context.Context, name string) (broker.Delivery, error)
	ListDeliveries(ctx context.Context, realm stream.Realm, after string) ([]broker.Delivery, error)
	PutDelivery(ctx context.Context, name string, records []broker.PutRecord) ([]broker.PutResult, error)
	EncryptsDelivery(name string) bool
}

// Sources are the streams that records come from.
type Sources interface {
	Lookup(name string) (broker.StreamInfo, error)
	StartEncryption(ctx context.Context, name, keyID string) error
	StopEncryption(ctx context.Context, name, keyID string) error
}

// Codes of errors that Kinesis does not have.
const (
	codeConcurrentModification = "ConcurrentModificationException"
	codeInvalidKMSResource     = "InvalidKMSResourceException"
	codeServiceUnavailable     = "ServiceUnavailableException"
)

// slowDown is what callers are told who are too fast.
const slowDown = "Slow down."

// Config is what the operations need beside the broker.
type Config struct {
	Home stream.Realm // of plain names
	// Fits tells whether the server can deliver to where the definition of a full name says.
	Fits    func(name string, d *definition.Definition) error
	Observe Observe // may be nil
	// MayUse, if set, returns an error unless the caller may use the functions that a definition names.
	MayUse func(name string, d *definition.Definition, authorize func(action, resource string) error) error
	// Prepare, if set, completes a checked definition before it is stored, such as by binding its roles.
	Prepare func(ctx context.Context, caller *auth.Caller, name string, d *definition.Definition) error
	// Delegate, if set, returns authorize without the need for an Allow for what the prepared definition's roles do.
	Delegate func(name string, d *definition.Definition, authorize func(action, resource string) error) func(action, resource string) error
}

// Service is the Firehose API on a broker.
func Service(b Broker, cfg Config) awsapi.Service {
	s := service{broker: b, home: cfg.Home, fits: cfg.Fits, mayUse: cfg.MayUse, prepare: cfg.Prepare, delegate: cfg.Delegate, observe: cfg.Observe}
	all := awsapi.Service{
		Target:    "Firehose_20150804",
		Namespace: "com.amazonaws.firehose.v20150804",
		Operations: []awsapi.Operation{
			s.create(),
			s.delete(),
			s.describe(),
			s.list(),
			s.update(),
			s.putRecord(),
			s.putRecordBatch(),
			s.startEncryption(),
			s.stopEncryption(),
			s.tag(),
			s.untag(),
			s.listTags(),
		},
	}
	for i := range all.Operations {
		told(&all.Operations[i])
	}
	return all
}

type service struct {
	broker   Broker
	home     stream.Realm
	prepare  func(ctx context.Context, caller *auth.Caller, name string, d *definition.Definition) error
	delegate func(name string, d *definition.Definition, authorize func(action, resource string) error) func(action, resource string) error
	fits     func(name string, d *definition.Definition) error
	mayUse   func(name string, d *definition.Definition, authorize func(action, resource string) error) error
	observe  Observe
}

// told has the errors of an operation leave under the names that this service has for them.
func told(op *awsapi.Operation) {
	handle := op.Handle
	op.Handle = func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
		reply, err := handle(ctx, r)
		return reply, errorOf(err)
	}
}

func errorOf(err error) error {
	if err == nil {
		return nil
	}
	own := awsapi.ErrorOf(err)
	if caps.IsStorageError(err) {
		return &awsapi.Error{Code: codeServiceUnavailable, Message: own.Message, Status: http.StatusServiceUnavailable}
	}
	switch stream.CodeOf(err) {
	case stream.CodeFenced:
		return &awsapi.Error{Code: codeConcurrentModification, Message: own.Message}
	case stream.CodeDiskFull:
		return &awsapi.Error{Code: codeServiceUnavailable, Message: own.Message, Status: http.StatusServiceUnavailable}
	case stream.CodeUnavailable, stream.CodeOverloaded, stream.CodeShardClosed, stream.CodeThroughputExceeded:
		return &awsapi.Error{Code: codeServiceUnavailable, Message: slowDown, Status: http.StatusServiceUnavailable}
	case stream.CodeKeyAccessDenied, stream.CodeKeyDisabled, stream.CodeKeyInvalidState, stream.CodeKeyNotFound, stream.CodeKeyOptIn, stream.CodeKeyThrottled:
		return &awsapi.Error{Code: codeInvalidKMSResource, Message: own.Message}
	}
	return err
}

// name is the full name of the delivery stream that a request is about.
func (s service) name(r *awsapi.Request) string {
	return s.home.Full(r.Caller.Realm, r.Text("DeliveryStreamName"))
}

// resource is the ARN of that delivery stream, for policies.
func (s service) resource(r *awsapi.Request) (string, error) {
	return s.home.DeliveryARN(s.name(r)), nil
}

// early returns also as an Operation.Also, unless a role may supply its rights. encode checks them in any case.
func (s service) early(also func(*awsapi.Request) []awsapi.Right) func(*awsapi.Request) []awsapi.Right {
	if s.delegate != nil {
		return nil
	}
	return also
}

// encode validates, authorizes and encodes a definition. mayRead checks the rights to what it reads.
func (s service) encode(ctx context.Context, r *awsapi.Request, d *definition.Definition, mayRead func(rights.Caller) error) ([]byte, error) {
	if err := d.Check(r.Text("DeliveryStreamName")); err != nil {
		return nil, err
	}
	if s.prepare != nil {
		if err := s.prepare(ctx, &r.Caller, s.name(r), d); err != nil {
			return nil, err
		}
	}
	r.Caller = rights.AsWriter(r.Caller, d)
	caller := rights.Caller{Home: s.home, Authorize: r.Authorize}
	if s.delegate != nil {
		caller.Authorize = s.delegate(s.name(r), d, r.Authorize)
	}
	if err := cmp.Or(mayRead(caller), caller.Write(s.name(r), d), caller.UseFunctions(s.mayUse, s.name(r), d)); err != nil {
		return nil, err
	}
	if err := s.fits(s.name(r), d); err != nil {
		return nil, err
	}
	return d.Encode()
}

// versionID is how the API writes a version.
func versionID(v uint32) string { return strconv.FormatUint(uint64(v), 10) }
