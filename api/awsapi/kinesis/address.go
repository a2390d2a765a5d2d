package kinesis

import (
	"fmt"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/stream"
)

// Errors of addressing a stream. The real service's words for them are not known.
const (
	noAddress          = "Either StreamName or StreamARN must be provided."
	addressesDiffer    = "StreamARN and StreamName must name the same stream."
	noConsumer         = "Either ConsumerARN or both StreamARN and ConsumerName must be provided."
	consumerAddrDiffer = "ConsumerARN, StreamARN and ConsumerName must name the same consumer."
)

// plain is the name of a stream as its owner knows it.
func (s service) plain(full string) string {
	_, name := s.home.Split(full)
	return name
}

// account is the account that a stream belongs to.
func (s service) account(full string) string {
	realm, _ := s.home.Split(full)
	return realm.Account
}

// stream is the full name of the stream that a request is about.
func (s service) stream(r *awsapi.Request) (string, error) {
	name, arn := r.Text("StreamName"), r.Text("StreamARN")
	switch {
	case arn == "" && name == "":
		return "", awsapi.InvalidArgument(noAddress)
	case arn == "":
		return s.home.Full(r.Caller.Realm, name), nil
	}
	named, err := s.streamOfARN(r, arn)
	if err != nil {
		return "", err
	}
	if name != "" && name != s.plain(named) {
		return "", awsapi.InvalidArgument(addressesDiffer)
	}
	return named, nil
}

// streamByARN is like stream for an operation that has only StreamARN.
func (s service) streamByARN(r *awsapi.Request) (string, error) {
	return s.streamOfARN(r, r.Text("StreamARN"))
}

// streamOfARN is the full name of the stream that an ARN names. The pattern of its
// shape lets the ARN of a consumer pass; that names no stream here, lest a stream be
// deleted in the place of its consumer.
func (s service) streamOfARN(r *awsapi.Request, text string) (string, error) {
	a, ok := parseARN(text)
	if !ok || a.consumer != "" {
		return "", invalidARN("StreamARN", text)
	}
	return s.home.Full(a.realm, a.stream), inRegion(r, "StreamARN", a.realm)
}

// inRegion refuses what is of another region than the caller speaks to, as the regional endpoints
// of the service do. Policies rely on it: the region that they decide by is the caller's.
func inRegion(r *awsapi.Request, member string, of stream.Realm) error {
	if of.Region == r.Caller.Region {
		return nil
	}
	return awsapi.InvalidArgument(fmt.Sprintf("%s belongs to region %s, but the request was sent to %s.", member, of.Region, r.Caller.Region))
}

func invalidARN(member, text string) error {
	return awsapi.InvalidArgument(fmt.Sprintf("%s %s is invalid.", member, text))
}

func (s service) resourceOf(a arn) broker.Resource {
	return broker.Resource{Stream: s.home.Full(a.realm, a.stream), Consumer: a.consumer, CreatedSec: a.createdSec}
}

// consumer is the consumer that a request is about: by its ARN, by the ARN of its stream
// and its name, or by all three if they agree.
func (s service) consumer(r *awsapi.Request) (broker.Resource, error) {
	streamARN, name, text := r.Text("StreamARN"), r.Text("ConsumerName"), r.Text("ConsumerARN")
	if text == "" && (streamARN == "" || name == "") {
		return broker.Resource{}, awsapi.InvalidArgument(noConsumer)
	}
	named := ""
	if streamARN != "" {
		var err error
		if named, err = s.streamOfARN(r, streamARN); err != nil {
			return broker.Resource{}, err
		}
	}
	if text == "" {
		return broker.Resource{Stream: named, Consumer: name}, nil
	}
	c, err := s.consumerOfARN(r, text)
	if err == nil && (named != "" && named != c.Stream || name != "" && name != c.Consumer) {
		err = awsapi.InvalidArgument(consumerAddrDiffer)
	}
	return c, err
}

func (s service) consumerOfARN(r *awsapi.Request, text string) (broker.Resource, error) {
	a, ok := parseARN(text)
	if !ok || a.consumer == "" {
		return broker.Resource{}, invalidARN("ConsumerARN", text)
	}
	return s.resourceOf(a), inRegion(r, "ConsumerARN", a.realm)
}
