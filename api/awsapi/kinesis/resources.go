package kinesis

import (
	"context"
	"strconv"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/broker"
)

// What a request is about, as policies name it: one function for each way to say it. They
// find what the operation itself finds, in the same words, and refuse what it would refuse.

// aboutStream is for StreamName and StreamARN.
func (s service) aboutStream(r *awsapi.Request) (string, error) {
	name, err := s.stream(r)
	return s.arnOf(broker.Resource{Stream: name}, err)
}

// aboutNewStream is for the StreamName of a stream that is to be.
func (s service) aboutNewStream(r *awsapi.Request) (string, error) {
	return s.broker.StreamARN(s.home.Full(r.Caller.Realm, r.Text("StreamName"))), nil
}

// aboutStreamARN is for StreamARN alone.
func (s service) aboutStreamARN(r *awsapi.Request) (string, error) {
	name, err := s.streamByARN(r)
	return s.arnOf(broker.Resource{Stream: name}, err)
}

// aboutPage is for StreamName, StreamARN, and the NextToken that stands for them.
func (s service) aboutPage(r *awsapi.Request) (string, error) {
	if !r.Has("NextToken") {
		if !r.Has("StreamName") && !r.Has("StreamARN") {
			return "", awsapi.InvalidArgument(noListing)
		}
		return s.aboutStream(r)
	}
	page, err := s.nextShards(r, r.Text("NextToken"))
	return s.arnOf(broker.Resource{Stream: page.name}, err)
}

// aboutIterator is for ShardIterator.
func (s service) aboutIterator(r *awsapi.Request) (string, error) {
	name, err := s.iteratorStream(context.Background(), r)
	return s.arnOf(broker.Resource{Stream: name}, err)
}

// aboutConsumer is for ConsumerARN, and for StreamARN with ConsumerName.
func (s service) aboutConsumer(r *awsapi.Request) (string, error) { return s.arnOf(s.consumer(r)) }

// aboutSubscriber is for ConsumerARN alone.
func (s service) aboutSubscriber(r *awsapi.Request) (string, error) {
	return s.arnOf(s.consumerOfARN(r, r.Text("ConsumerARN")))
}

// aboutResource is for ResourceARN.
func (s service) aboutResource(r *awsapi.Request) (string, error) {
	of, err := s.resource(r)
	return of.arn, err
}

// aboutNewChannel is for the ChannelName of a channel that is to be.
func (s service) aboutNewChannel(r *awsapi.Request) (string, error) {
	return channelARNOf(r.Caller.Realm, r.Text("ChannelName")), nil
}

// aboutChannel is for ChannelARN.
func (s service) aboutChannel(r *awsapi.Request) (string, error) {
	name, err := s.channel(r)
	if err != nil {
		return "", err
	}
	return channelARNOf(r.Caller.Realm, s.plain(name)), nil
}

// arnOf is the ARN of a stream or consumer. One that was given by name is who bears the name now, lest it be
// allowed what its ARN is denied.
func (s service) arnOf(of broker.Resource, err error) (string, error) {
	if err != nil {
		return "", err
	}
	arn := s.broker.StreamARN(of.Stream)
	if of.Consumer == "" {
		return arn, nil
	}
	arn += "/consumer/" + of.Consumer + ":"
	if of.CreatedSec == 0 {
		of.CreatedSec = s.broker.ConsumerCreated(of)
	}
	return arn + strconv.FormatInt(of.CreatedSec, 10), nil
}
