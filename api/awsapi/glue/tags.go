package glue

import (
	"context"
	"regexp"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/lake/crawler"
	"github.com/runnel-io/runnel/stream"
)

var (
	resourceMember = shapes.Required("ResourceArn", glueARN, "a job, a trigger, a workflow, a crawler, a database, a registry or a schema; an empty account means the caller's")

	// Terraform builds a database's ARN itself, without an account if it has skip_requesting_account_id.
	taggablePattern = regexp.MustCompile(`^arn:[a-z-]+:glue:([a-z0-9-]+):(\d{12})?:(?:database/(.+)|registry/([^/]+)|schema/([^/]+)/([^/]+)|crawler/(.+)|(job|trigger|workflow)/(.+))$`)
)

// Taggable reads and changes the tags of a type of resource that another service stores.
type Taggable struct {
	Tags func(ctx context.Context, of stream.Realm, name string) (map[string]string, error)
	Tag  func(ctx context.Context, of stream.Realm, name string, set map[string]string, remove []string) error
}

// Taggables are the resources of the jobs service.
type Taggables struct{ Job, Trigger, Workflow Taggable }

// of returns the zero Taggable unless kind is served.
func (t *Taggables) of(kind string) Taggable {
	if t == nil {
		return Taggable{}
	}
	return map[string]Taggable{"job": t.Job, "trigger": t.Trigger, "workflow": t.Workflow}[kind]
}

// taggable is a resource of the catalog, a crawler if that has a name, or one of Taggables if it has a kind.
type taggable struct {
	catalog.Resource
	crawler    crawler.ID
	kind, name string
}

// resourceOf returns the resource that a request's ResourceArn names.
func resourceOf(r *awsapi.Request) (taggable, error) {
	arn := r.Text("ResourceArn")
	parts := taggablePattern.FindStringSubmatch(arn)
	if parts == nil {
		return taggable{}, invalidInput("ResourceArn must name a job, a trigger, a workflow, a crawler, a database, a registry or a schema: " + arn)
	}
	if region, account := parts[1], parts[2]; region != r.Caller.Region || account != "" && account != r.Caller.Account {
		return taggable{}, &awsapi.Error{Code: codeEntityNotFound, Message: "ResourceArn is in another account or region than the caller: " + arn}
	}
	return taggable{catalog.Resource{Database: parts[3], Registry: parts[4] + parts[5], Schema: parts[6]}, crawlerID(r, parts[7]), parts[8], parts[9]}, nil
}

// resourceARN returns the canonical ARN, so that no other spelling escapes a policy that denies it.
func resourceARN(r *awsapi.Request) (string, error) {
	resource, err := resourceOf(r)
	if resource.crawler.Name != "" {
		return resource.crawler.ARN(), nil
	}
	if resource.kind != "" {
		return awsarn.New("glue", r.Caller.Realm, resource.kind+"/"+resource.name), nil
	}
	return resource.ARN(r.Caller.Realm), err
}

func (s service) getTags() awsapi.Operation {
	return awsapi.Operation{
		Name: "GetTags", Doc: "Returns the tags of a resource.",
		Input:  shapes.Structure("GetTagsRequest", resourceMember),
		Errors: []string{codeEntityNotFound}, Resource: resourceARN,
		Handle: shapes.On(resourceOf, func(ctx context.Context, r *awsapi.Request, resource taggable) (shape.Reply, error) {
			tags, err := s.tagsOf(ctx, r, resource)
			if err != nil {
				return nil, err
			}
			if tags == nil {
				tags = map[string]string{}
			}
			return reply(map[string]any{"Tags": tags})
		}),
	}
}

func (s service) tagResource() awsapi.Operation {
	return awsapi.Operation{
		Name: "TagResource", Doc: "Adds tags to a resource, or replaces their values.",
		Input:  shapes.Structure("TagResourceRequest", resourceMember, shapes.Required("TagsToAdd", tagMap, "the tags")),
		Errors: []string{codeEntityNotFound}, Resource: resourceARN,
		Handle: shapes.On(taken[map[string]string]("TagsToAdd"), func(ctx context.Context, r *awsapi.Request, set map[string]string) (shape.Reply, error) {
			return s.changeTags(ctx, r, set, nil)
		}),
		Notes: []string{"A resource has up to 50 tags. Keys and values must not contain control characters."},
	}
}

func (s service) untagResource() awsapi.Operation {
	return awsapi.Operation{
		Name: "UntagResource", Doc: "Removes tags from a resource.",
		Input:  shapes.Structure("UntagResourceRequest", resourceMember, shapes.Required("TagsToRemove", shapes.List(tagMap.Key, 0, 50), "the tag keys; unknown keys are ignored")),
		Errors: []string{codeEntityNotFound}, Resource: resourceARN,
		Handle: shapes.On(taken[[]string]("TagsToRemove"), func(ctx context.Context, r *awsapi.Request, remove []string) (shape.Reply, error) {
			return s.changeTags(ctx, r, nil, remove)
		}),
	}
}

func (s service) changeTags(ctx context.Context, r *awsapi.Request, set map[string]string, remove []string) (shape.Reply, error) {
	resource, err := resourceOf(r)
	if err != nil {
		return nil, err
	}
	if tag := s.others.of(resource.kind).Tag; tag != nil {
		return shapes.Empty(tag(ctx, r.Caller.Realm, resource.name, set, remove))
	}
	if resource.crawler.Name != "" && s.crawlers != nil {
		return shapes.Empty(s.crawlers.Tag(ctx, resource.crawler, set, remove))
	}
	return shapes.Empty(s.catalog.Tag(ctx, r.Caller.Realm, resource.Resource, set, remove))
}

func (s service) tagsOf(ctx context.Context, r *awsapi.Request, resource taggable) (map[string]string, error) {
	if read := s.others.of(resource.kind).Tags; read != nil {
		return read(ctx, r.Caller.Realm, resource.name)
	}
	if resource.crawler.Name == "" || s.crawlers == nil {
		return s.catalog.Tags(ctx, r.Caller.Realm, resource.Resource)
	}
	c, err := s.crawlers.Get(ctx, resource.crawler)
	if err != nil {
		return nil, err
	}
	return c.Tags, nil
}
