package keysvc

import (
	"context"
	"encoding/base64"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/internal/aws/tags"
	"github.com/runnel-io/runnel/internal/aws/unkept"
	"github.com/runnel-io/runnel/service/internal/resource"
)

// getter returns an operation that reads a setting of a key.
func (s *Service) getter(name string, input *shape.Shape, get func(*awsapi.Request, *key) (shape.Reply, error)) awsapi.Operation {
	handle := func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
		k, err := s.keyOf(ctx, r, "KeyId")
		if err != nil {
			return nil, err
		}
		return get(r, k)
	}
	return awsapi.Operation{Name: name, Input: input, Resource: named("KeyId"), Handle: handle}
}

// setter returns an operation that changes a setting of a key, unless the key is pending deletion.
func (s *Service) setter(name string, input *shape.Shape, set func(context.Context, *awsapi.Request, *key) error) awsapi.Operation {
	handle := func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
		_, err := s.update(ctx, r, func(k *key) error {
			if err := k.checkUsable(); err != nil {
				return err
			}
			return set(ctx, r, k)
		})
		return shapes.Empty(err)
	}
	return awsapi.Operation{Name: name, Input: input, Resource: named("KeyId"), Handle: handle}
}

func setDescription(_ context.Context, r *awsapi.Request, k *key) error {
	k.Description = r.Text("Description")
	return nil
}

// enable changes nothing, because a key that is not pending deletion is always enabled.
func enable(context.Context, *awsapi.Request, *key) error { return resource.ErrUnchanged }

func disable(_ context.Context, _ *awsapi.Request, k *key) error {
	return errorf(codeUnsupported, "Key %s cannot be disabled, because it is only a name and its data would stay readable. "+
		`An operator can run "runnel keyring disable %s", which affects all data under that ring key.`, k.ID, k.RingKey)
}

func getRotation(_ *awsapi.Request, k *key) (shape.Reply, error) {
	return func(o shape.Out) {
		o.Text("KeyId", k.arn())
		o.Bool("KeyRotationEnabled", k.RotationDays != 0)
		if k.RotationDays != 0 {
			o.Int("RotationPeriodInDays", k.RotationDays)
		}
	}, nil
}

func (s *Service) enableRotation(ctx context.Context, r *awsapi.Request, k *key) error {
	k.RotationDays = r.Int("RotationPeriodInDays", 365)
	return s.env.Unkept.Accept(ctx, unkept.KeyRotation, k.arn())
}

func disableRotation(_ context.Context, _ *awsapi.Request, k *key) error {
	k.RotationDays = 0
	return nil
}

func (s *Service) listUnkept(ctx context.Context) (cases []unkept.Case, err error) {
	err = s.keys.Visit(ctx, func(k *key) error {
		if k.DeletionMs != 0 {
			return nil
		}
		if k.RotationDays != 0 {
			cases = append(cases, unkept.Case{Kind: unkept.KeyRotation, ARN: k.arn()})
		}
		restricts, err := k.policyRestricts()
		if restricts {
			cases = append(cases, unkept.Case{Kind: unkept.KeyPolicy, ARN: k.arn()})
		}
		return err
	})
	return cases, err
}

func tag(_ context.Context, r *awsapi.Request, k *key) error {
	set := map[string]string{}
	for _, t := range r.List("Tags") {
		set[t.Text("TagKey")] = t.Text("TagValue")
	}
	return k.changeTags(set, nil)
}

func untag(_ context.Context, r *awsapi.Request, k *key) error {
	return k.changeTags(nil, shapes.Texts(r.Get("TagKeys")))
}

func (k *key) changeTags(set map[string]string, remove []string) (err error) {
	rules := tags.Rules{Check: tags.NoControlCharacters}
	if k.Tags, err = rules.Apply(k.Tags, set, remove); err != nil {
		return errorf("TagException", "%s", awsapi.ErrorOf(err).Message)
	}
	return nil
}

// listTags encodes its marker, because a tag's key can have characters that a marker cannot.
func listTags(r *awsapi.Request, k *key) (shape.Reply, error) {
	after, err := base64.StdEncoding.DecodeString(r.Text("Marker"))
	if err != nil {
		return nil, errorf("InvalidMarkerException", "The Marker does not belong to this operation.")
	}
	page, more := shapes.Page(slices.Sorted(maps.Keys(k.Tags)), r.Int("Limit", 100), func(name string) bool { return name > string(after) })
	return func(o shape.Out) {
		shapes.WriteList(o, "Tags", page, func(o shape.Out, name string) {
			o.Text("TagKey", name)
			o.Text("TagValue", k.Tags[name])
		})
		o.Bool("Truncated", more)
		if more {
			o.Text("NextMarker", base64.StdEncoding.EncodeToString([]byte(page[len(page)-1])))
		}
	}, nil
}
