// Package example is the example service in CONTRIBUTING.md. No node runs it outside its tests.
//
// It serves a little of EventBridge's API. An event bus is a stored resource with tags, and a
// background job gives each bus a stream of the same name, with the rights of the bus's creator.
package example

//go:generate go run github.com/runnel-io/runnel/api/awsapi/shapes/shapegen events CreateEventBus DeleteEventBus ListEventBuses TagResource UntagResource ListTagsForResource

import (
	"cmp"
	"context"
	"slices"

	"github.com/google/uuid"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/awscall"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

const serviceName = "example" // also names its partition

// bus is stored as JSON.
type bus struct {
	ID    string              `json:"id"` // differs from that of a deleted bus with the same name
	Realm stream.Realm        `json:"realm"`
	Name  string              `json:"name"`
	Tags  map[string]string   `json:"tags,omitempty"`
	Owner principal.Principal `json:"owner"`
	Ready bool                `json:"ready,omitempty"` // its stream has been created
}

// Service implements service.Service.
type Service struct {
	env   *service.Env
	buses resource.Collection[bus]
}

// New returns the service.
func New(env *service.Env) service.Service {
	return &Service{env, resource.New(env, resource.Definition[bus]{
		Partition: serviceName, Kind: "bus", Noun: "Event bus", Quota: resource.Quota{Limit: 100}, Watched: true,
		Tags: func(b *bus) *map[string]string { return &b.Tags },
	})}
}

// Register implements service.Service. The server validates Input and authorizes Resource before it calls Handle.
func (s *Service) Register(r *service.Registry) error {
	byName := func(r *awsapi.Request) (string, error) { return busARN(r, r.Text("Name")), nil }
	byARN := func(r *awsapi.Request) (string, error) {
		name, err := taggedBus(r)
		return busARN(r, name), err // policies see only this spelling
	}
	r.AWS(awsapi.Service{Target: "AWSEvents", SigningName: "events", Operations: []awsapi.Operation{
		{Name: "CreateEventBus", Input: createEventBusInput, Resource: byName, Handle: s.create},
		{Name: "DeleteEventBus", Input: deleteEventBusInput, Resource: byName, Handle: s.delete},
		{Name: "ListEventBuses", Input: listEventBusesInput, Resource: awsapi.WholeAccount, Handle: s.list},
		{Name: "TagResource", Input: tagResourceInput, Resource: byARN, Handle: shapes.On(taggedBus, s.tag)},
		{Name: "UntagResource", Input: untagResourceInput, Resource: byARN, Handle: shapes.On(taggedBus, s.untag)},
		{Name: "ListTagsForResource", Input: listTagsForResourceInput, Resource: byARN, Handle: shapes.On(taggedBus, s.listTags)},
	}})
	return nil
}

func busARN(r *awsapi.Request, name string) string {
	return awsarn.New("events", r.Caller.Realm, "event-bus/"+name)
}

func taggedBus(r *awsapi.Request) (string, error) {
	realm, name, ok := awsarn.Parse(r.Text("ResourceARN"), "events", "event-bus/")
	if !ok || realm != r.Caller.Realm {
		return "", awsapi.Validation("ResourceARN must name an event bus in the caller's account and region.")
	}
	return name, nil
}

// rejectOthers keeps the service from ignoring a member of AWS's model that it does not implement.
func rejectOthers(r *awsapi.Request, implemented ...string) error {
	for _, m := range r.Shape.Members {
		if r.Has(m.Name) && !slices.Contains(implemented, m.Name) {
			return awsapi.Validation(m.Name + " is not supported.")
		}
	}
	return nil
}

func (s *Service) create(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	b := &bus{ID: uuid.NewString(), Realm: r.Caller.Realm, Name: r.Text("Name"), Tags: shapes.ReadTags(r.Struct), Owner: principal.Of(&r.Caller)}
	err := cmp.Or(rejectOthers(r, "Name", "Tags"), stream.CheckName(b.Name))
	if err == nil && len(b.Tags) > 0 {
		err = r.Authorize("events:TagResource", busARN(r, b.Name))
	}
	if err == nil {
		_, err = s.buses.Create(ctx, b.Realm, b.Name, b)
	}
	return func(o shape.Out) { o.Text("EventBusArn", busARN(r, b.Name)) }, err
}

func (s *Service) delete(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	return nil, s.buses.Delete(ctx, r.Caller.Realm, r.Text("Name")) // the stream stays
}

func (s *Service) list(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	page, next, err := s.buses.List(ctx, r.Caller.Realm, resource.Page{After: r.Text("NextToken"), Limit: int(r.Int("Limit", 100))})
	return func(o shape.Out) {
		shapes.WriteList(o, "EventBuses", page, func(o shape.Out, b *bus) { o.Text("Name", b.Name) })
		shapes.WriteText(o, "NextToken", next)
	}, cmp.Or(rejectOthers(r, "Limit", "NextToken"), err)
}

func (s *Service) tag(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
	return nil, s.buses.Tag(ctx, r.Caller.Realm, name, shapes.ReadTags(r.Struct), nil)
}

func (s *Service) untag(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
	return nil, s.buses.Tag(ctx, r.Caller.Realm, name, nil, shapes.Texts(r.Get("TagKeys")))
}

func (s *Service) listTags(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
	b, err := s.buses.Get(ctx, r.Caller.Realm, name)
	return func(o shape.Out) { shapes.WriteTags(o, b.Tags) }, err
}

// Run implements service.Service. One node runs each job, and repeats it with backoff until it succeeds.
func (s *Service) Run(ctx context.Context) error {
	jobs.Run(ctx, jobs.Each(jobs.Owner{KV: s.env.KV, Service: serviceName}, s.buses.Watch, func(b *bus) *jobs.Job {
		if b.Ready {
			return nil
		}
		return &jobs.Job{
			ID: b.ID, Partition: serviceName, Run: func(ctx context.Context) error { return s.createStream(ctx, b) },
			Logger: s.env.Logger, Warning: "cannot create the stream of an event bus; will retry",
		}
	}))
	return nil
}

// createStream is idempotent, because another node repeats it after a crash or a change of leader.
func (s *Service) createStream(ctx context.Context, b *bus) error {
	err := s.env.AWS.As(serviceName, b.Owner.Caller(b.Realm)).Do(ctx, awscall.Call{
		API: "Kinesis_20131202", Operation: "CreateStream", Input: map[string]any{"StreamName": b.Name, "ShardCount": 1},
	}, nil)
	if err != nil && awsapi.ErrorOf(err).Code != awsapi.CodeResourceInUse {
		return err
	}
	_, err = s.buses.Update(ctx, b.Realm, b.Name, func(stored *bus) error {
		if stored.ID != b.ID {
			return resource.ErrUnchanged // the job is for a bus that has been deleted
		}
		stored.Ready = true
		return nil
	})
	return err
}
