package kinesis

import (
	"context"
	"fmt"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/broker"
)

// ResourceLabels gives access to the tags and the policy of one resource.
type ResourceLabels interface {
	Tags(ctx context.Context) ([]broker.Tag, error)
	ChangeTags(ctx context.Context, set []broker.Tag, remove []string) error
	Policy(ctx context.Context) (string, error)
	SetPolicy(ctx context.Context, policy string) error
}

// labeled is a stream, consumer or queue.
type labeled struct {
	ResourceLabels

	arn         string // as policies name it
	description string // as errors name it
}

// resource returns the resource that ResourceARN names.
func (s service) resource(r *awsapi.Request) (labeled, error) {
	text := r.Text("ResourceARN")
	if a, ok := parseARN(text); ok {
		of := s.resourceOf(a)
		arn, err := s.arnOf(of, inRegion(r, "ResourceARN", a.realm))
		return labeled{brokerLabels{s.broker, of}, arn, s.bearerOf(of)}, err
	}
	a, ok := parseARNOf("queue/", text)
	if !ok || a.consumer != "" || s.queueLabels == nil {
		return labeled{}, invalidARN("ResourceARN", text)
	}
	realm, name := a.realm, a.stream
	return labeled{
		ResourceLabels: s.queueLabels(realm, name),
		arn:            awsarn.New("kinesis", realm, "queue/"+name),
		description:    fmt.Sprintf("queue %s under account %s", name, realm.Account),
	}, inRegion(r, "ResourceARN", realm)
}

// brokerLabels implements ResourceLabels for a stream or consumer.
type brokerLabels struct {
	b  Labels
	of broker.Resource
}

func (l brokerLabels) Tags(ctx context.Context) ([]broker.Tag, error) { return l.b.Tags(ctx, l.of) }
func (l brokerLabels) Policy(ctx context.Context) (string, error)     { return l.b.Policy(ctx, l.of) }

func (l brokerLabels) ChangeTags(ctx context.Context, set []broker.Tag, remove []string) error {
	return l.b.ChangeTags(ctx, l.of, set, remove)
}

func (l brokerLabels) SetPolicy(ctx context.Context, policy string) error {
	return l.b.SetPolicy(ctx, l.of, policy)
}
