// Package kinesisapi serves the queue operations of the Kinesis API. The operations on tags and
// policies, which also take other resources, are in api/awsapi/kinesis.
package kinesisapi

import (
	"fmt"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/service/queuesvc/internal/control"
	"github.com/runnel-io/runnel/stream"
)

type api struct {
	queues    *control.Manager
	broker    *broker.Broker
	home      stream.Realm
	responses *memory.Share // bytes of the large responses that are being sent
}

// Service returns the twelve operations.
func Service(queues *control.Manager, b *broker.Broker, home stream.Realm, responses *memory.Share) awsapi.Service {
	return api{queues, b, home, responses}.service()
}

func (a api) service() awsapi.Service {
	return awsapi.Service{
		Target:    "Kinesis_20131202",
		Namespace: "com.amazonaws.kinesis.v20131202",
		Operations: []awsapi.Operation{
			a.createQueue(), a.describeQueue(), a.listQueues(), a.updateQueue(), a.deleteQueue(),
			a.receive(liveRecords), a.acknowledge(liveRecords), a.updateVisibility(liveRecords),
			a.receive(deadLetters), a.acknowledge(deadLetters), a.updateVisibility(deadLetters), a.restore(),
		},
	}
}

// queueOf returns the queue that QueueARN names.
func queueOf(r *awsapi.Request) (control.Ref, error) {
	ref, err := control.ParseARN(r.Text("QueueARN"))
	if err != nil {
		return ref, err
	}
	return ref, checkRegion(r, "QueueARN", ref.Realm)
}

func queueResource(r *awsapi.Request) (string, error) {
	ref, err := queueOf(r)
	return ref.ARN(), err
}

// streamOf returns the full name of the stream that an ARN names.
func (a api) streamOf(r *awsapi.Request, arn string) (string, error) {
	realm, name, err := control.ParseStreamARN(arn)
	if err != nil {
		return "", err
	}
	return a.home.Full(realm, name), checkRegion(r, "StreamARN", realm)
}

// checkRegion rejects resources of other regions, because policies see only the caller's region.
func checkRegion(r *awsapi.Request, member string, of stream.Realm) error {
	if of.Region == r.Caller.Region {
		return nil
	}
	return awsapi.InvalidArgument(fmt.Sprintf("%s belongs to region %s, but the request was sent to %s.", member, of.Region, r.Caller.Region))
}
