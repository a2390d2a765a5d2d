package keysvc

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/formatgate"
	"github.com/runnel-io/runnel/service/internal/resource"
)

// managedServices have their alias/aws/NAME listed, because tools look these aliases up with ListAliases.
var managedServices = []string{"dynamodb", "kinesis", "kinesisvideo", "lambda", "s3", "ssm"}

func aliasName(r *awsapi.Request) (string, error) {
	name := r.Text("AliasName")
	if !strings.HasPrefix(name, aliasPrefix) || name == aliasPrefix || strings.HasPrefix(name, managedPrefix) || strings.Contains(name, ":") {
		return "", errorf("InvalidAliasNameException", "The alias %q must be alias/NAME without a colon, and must not begin with %s.", name, managedPrefix)
	}
	return name, nil
}

// targetOf returns the ID of the key that an alias is about to name.
func (s *Service) targetOf(ctx context.Context, r *awsapi.Request, action string) (string, error) {
	k, err := s.keyOf(ctx, r, "TargetKeyId")
	if err != nil {
		return "", err
	}
	return k.ID, cmp.Or(r.Authorize(action, k.arn()), k.checkUsable())
}

func (s *Service) createAlias(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
	target, err := s.targetOf(ctx, r, "kms:CreateAlias")
	if err != nil {
		return nil, err
	}
	if _, err := s.inRing(ctx, r.Caller.Realm, name); !isNotFound(err) {
		return nil, cmp.Or(err, exists(r.Caller.Realm, name))
	}
	if err := formatgate.Require(ctx, s.env.Broker.Cluster(), "a KMS alias"); err != nil {
		return nil, err
	}
	nowMs := s.env.Now().UnixMilli()
	_, err = s.aliases.Create(ctx, r.Caller.Realm, name, &alias{Name: name, Target: target, CreatedMs: nowMs, UpdatedMs: nowMs})
	return shapes.Empty(err)
}

func (s *Service) updateAlias(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
	target, err := s.targetOf(ctx, r, "kms:UpdateAlias")
	if err != nil {
		return nil, err
	}
	_, err = s.aliases.Update(ctx, r.Caller.Realm, name, func(a *alias) error {
		previous := arnOf(r.Caller.Realm, a.Target)
		a.Target, a.UpdatedMs = target, s.env.Now().UnixMilli()
		return r.Authorize("kms:UpdateAlias", previous)
	})
	return shapes.Empty(err)
}

func (s *Service) deleteAlias(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
	_, err := s.aliases.Change(ctx, r.Caller.Realm, name, func(a *alias, _ *kv.Txn) (*alias, error) {
		if a == nil {
			return nil, notFound(r.Caller.Realm, name)
		}
		return nil, r.Authorize("kms:DeleteAlias", arnOf(r.Caller.Realm, a.Target))
	})
	return shapes.Empty(err)
}

func (s *Service) deleteAliasesOf(ctx context.Context, txn *kv.Txn, k *key) error {
	all, err := s.aliases.All(ctx, k.Realm)
	for _, a := range all {
		if a.Target != k.ID || err != nil {
			continue
		}
		_, err = s.aliases.In(txn).Change(ctx, k.Realm, a.Name, func(a *alias, _ *kv.Txn) (*alias, error) {
			if a != nil && a.Target != k.ID { // updated since the listing
				return nil, resource.ErrUnchanged
			}
			return nil, nil
		})
	}
	return err
}

func (s *Service) listAliases(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	realm := r.Caller.Realm
	all, err := s.aliases.All(ctx, realm)
	if err != nil {
		return nil, err
	}
	for _, name := range managedServices {
		a := &alias{Name: managedPrefix + name}
		if k, err := s.inRing(ctx, realm, a.Name); err == nil { // as on AWS, an alias without a usable key has no target
			a.Target = k.ID
		}
		all = append(all, a)
	}
	if r.Has("KeyId") {
		k, err := s.keyOf(ctx, r, "KeyId")
		if err != nil {
			return nil, err
		}
		all = slices.DeleteFunc(all, func(a *alias) bool { return a.Target != k.ID })
	}
	slices.SortFunc(all, func(a, b *alias) int { return cmp.Compare(a.Name, b.Name) })
	page, more := shapes.Page(all, r.Int("Limit", 100), func(a *alias) bool { return a.Name > r.Text("Marker") })
	return func(o shape.Out) {
		shapes.WriteList(o, "Aliases", page, func(o shape.Out, a *alias) {
			o.Text("AliasName", a.Name)
			o.Text("AliasArn", arnOf(realm, a.Name))
			shapes.WriteText(o, "TargetKeyId", a.Target)
			if a.CreatedMs != 0 {
				o.Time("CreationDate", a.CreatedMs)
				o.Time("LastUpdatedDate", a.UpdatedMs)
			}
		})
		o.Bool("Truncated", more)
		if more {
			o.Text("NextMarker", page[len(page)-1].Name)
		}
	}, nil
}
