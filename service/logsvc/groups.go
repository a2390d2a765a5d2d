package logsvc

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/auth/deny"
	"github.com/runnel-io/runnel/internal/aws/logsink"
	"github.com/runnel-io/runnel/internal/aws/tags"
	"github.com/runnel-io/runnel/service/logsvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

const standardClass = "STANDARD"

var retentionDays = []int64{1, 3, 5, 7, 14, 30, 60, 90, 120, 150, 180, 365, 400, 545, 731, 1096, 1827, 2192, 2557, 2922, 3288, 3653}

func (s *Service) createGroup(ctx context.Context, r *awsapi.Request) (_ shape.Reply, err error) {
	g := store.Group{Realm: r.Caller.Realm, Name: r.Text("logGroupName"), Class: r.Text("logGroupClass"), Protected: r.Bool("deletionProtectionEnabled")}
	if g.Class == "DELIVERY" {
		return nil, invalid("The log group class DELIVERY is not supported. Use STANDARD with a subscription filter.")
	}
	if g.Tags, err = (tags.Rules{}).Apply(nil, shapes.TextMap(r.Get("tags")), nil); err != nil {
		return nil, err
	}
	if len(g.Tags) > 0 {
		if err := authorizeTags(r, g.Name); err != nil {
			return nil, err
		}
	}
	if g.Key, err = s.requestedKey(ctx, r); err != nil {
		return nil, err
	}
	_, err = s.store.CreateGroup(ctx, g)
	return nil, err
}

// authorizeTags accepts either action for the tags of a new group, as AWS does.
func authorizeTags(r *awsapi.Request, group string) error {
	arn := store.StreamARN(r.Caller.Realm, group, "")
	err := r.Authorize("logs:TagResource", logsink.GroupARN(r.Caller.Realm, group))
	if _, missing := errors.AsType[deny.MissingAllow](err); missing && (r.Authorize("logs:TagResource", arn) == nil || r.Authorize("logs:TagLogGroup", arn) == nil) {
		return nil
	}
	return err
}

// requestedKey returns the zero Key if the request names none.
func (s *Service) requestedKey(ctx context.Context, r *awsapi.Request) (store.Key, error) {
	arn := optionalText(r, "kmsKeyId")
	if arn == "" {
		return store.Key{}, nil
	}
	if of, _, ok := awsarn.Parse(arn, "kms", ""); !ok || of != r.Caller.Realm {
		return store.Key{}, invalid("kmsKeyId must be the ARN of a key in the caller's account and region.")
	}
	key, err := s.store.NewKey(ctx, arn)
	if err != nil && !stream.CodeOf(err).Retryable() {
		err = invalid("The key %s cannot be used: %s", arn, awsapi.ErrorOf(err).Message)
	}
	return key, err
}

func (s *Service) deleteGroup(ctx context.Context, _ *awsapi.Request, g *store.Group) (shape.Reply, error) {
	return nil, s.store.DeleteGroup(ctx, g.Realm, g.Name)
}

func (s *Service) describeGroups(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	all, err := s.selectGroups(ctx, r)
	if err != nil {
		return nil, err
	}
	page, next, err := pageOf(r, all, false, func(g *store.Group) string { return g.Name })
	return func(o shape.Out) {
		shapes.WriteList(o, "logGroups", page, func(o shape.Out, g *store.Group) {
			o.Text("logGroupName", g.Name)
			o.Text("arn", logsink.GroupARN(g.Realm, g.Name)+":*")
			o.Text("logGroupArn", logsink.GroupARN(g.Realm, g.Name))
			o.Int("creationTime", g.CreatedMs)
			o.Int("storedBytes", s.store.StoredBytes(g))
			o.Int("metricFilterCount", 0)
			o.Text("logGroupClass", cmp.Or(g.Class, standardClass))
			o.Bool("deletionProtectionEnabled", g.Protected)
			shapes.WriteText(o, "kmsKeyId", g.Key.ID)
			if g.RetentionDays > 0 {
				o.Int("retentionInDays", g.RetentionDays)
			}
		})
		shapes.WriteText(o, "nextToken", next)
	}, err
}

func (s *Service) selectGroups(ctx context.Context, r *awsapi.Request) (_ []*store.Group, err error) {
	prefix, part, class := r.Text("logGroupNamePrefix"), r.Text("logGroupNamePattern"), r.Text("logGroupClass")
	if prefix != "" && part != "" {
		return nil, invalid("Specify logGroupNamePrefix or logGroupNamePattern, but not both.")
	}
	// No account is linked to another, so includeLinkedAccounts adds no groups.
	if slices.ContainsFunc(shapes.Texts(r.Get("accountIdentifiers")), func(id string) bool { return id != r.Caller.Account }) {
		return nil, invalid("accountIdentifiers can name only the caller's account.")
	}
	names := shapes.Texts(r.Get("logGroupIdentifiers"))
	for i := range names {
		if names[i], err = parseIdentifier(r, names[i]); err != nil {
			return nil, err
		}
	}
	if len(names) == 1 && prefix == "" {
		prefix = names[0]
	}
	all, err := s.store.ListGroups(ctx, r.Caller.Realm, prefix)
	return slices.DeleteFunc(all, func(g *store.Group) bool {
		return !strings.Contains(g.Name, part) || class != "" && class != cmp.Or(g.Class, standardClass) || names != nil && !slices.Contains(names, g.Name)
	}), err
}

func (s *Service) putRetention(ctx context.Context, r *awsapi.Request, g *store.Group) (shape.Reply, error) {
	days := r.Int("retentionInDays", 0)
	if !slices.Contains(retentionDays, days) {
		return nil, invalid("retentionInDays must be one of %v, not %d.", retentionDays, days)
	}
	return nil, s.store.SetRetention(ctx, g.Realm, g.Name, days)
}

func (s *Service) deleteRetention(ctx context.Context, _ *awsapi.Request, g *store.Group) (shape.Reply, error) {
	return nil, s.store.SetRetention(ctx, g.Realm, g.Name, 0)
}

func (s *Service) update(ctx context.Context, g *store.Group, edit func(*store.Group)) error {
	_, err := s.store.Groups.Update(ctx, g.Realm, g.Name, func(g *store.Group) error {
		edit(g)
		return nil
	})
	return err
}

func (s *Service) setKey(ctx context.Context, r *awsapi.Request, g *store.Group) (shape.Reply, error) {
	key, err := s.requestedKey(ctx, r)
	if err != nil {
		return nil, err
	}
	if key.ID == "" && r.Shape == associateKmsKeyInput {
		return nil, invalid("kmsKeyId must not be empty.")
	}
	return nil, s.update(ctx, g, func(g *store.Group) { g.Key = key })
}

func (s *Service) protect(ctx context.Context, r *awsapi.Request, g *store.Group) (shape.Reply, error) {
	return nil, s.update(ctx, g, func(g *store.Group) { g.Protected = r.Bool("deletionProtectionEnabled") })
}

func (s *Service) tag(ctx context.Context, r *awsapi.Request, g *store.Group) (shape.Reply, error) {
	return nil, s.store.Groups.Tag(ctx, g.Realm, g.Name, shapes.TextMap(r.Get("tags")), nil)
}

func (s *Service) untag(member string) groupHandler {
	return func(ctx context.Context, r *awsapi.Request, g *store.Group) (shape.Reply, error) {
		return nil, s.store.Groups.Tag(ctx, g.Realm, g.Name, nil, shapes.Texts(r.Get(member)))
	}
}

func listTags(_ context.Context, _ *awsapi.Request, g *store.Group) (shape.Reply, error) {
	return func(o shape.Out) { shapes.WriteMap(o, "tags", g.Tags) }, nil
}
