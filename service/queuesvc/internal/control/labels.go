package control

import (
	"context"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/aws/tags"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/stream"
)

// Labels gives access to the tags and the resource policy of one queue.
type Labels struct {
	m   *Manager
	ref Ref
}

// Labels returns the labels of a queue, which need not exist.
func (m *Manager) Labels(ref Ref) Labels { return Labels{m, ref} }

// Tags returns the queue's tags, ordered by key.
func (l Labels) Tags(ctx context.Context) ([]broker.Tag, error) {
	q, err := l.m.Describe(ctx, l.ref)
	if err != nil {
		return nil, err
	}
	keys := slices.Sorted(maps.Keys(q.Tags))
	return lists.Map(keys, func(key string) broker.Tag { return broker.Tag{Key: key, Value: q.Tags[key]} }), nil
}

// ChangeTags removes tags and then sets others.
func (l Labels) ChangeTags(ctx context.Context, set []broker.Tag, remove []string) error {
	values := map[string]string{}
	for _, t := range set {
		values[t.Key] = t.Value
	}
	return l.modify(ctx, func(q *Queue) error { return q.changeTags(values, remove) })
}

// Policy returns the queue's resource policy, or "".
func (l Labels) Policy(ctx context.Context) (string, error) {
	q, err := l.m.Describe(ctx, l.ref)
	if err != nil {
		return "", err
	}
	return q.Policy, nil
}

// SetPolicy replaces the resource policy with one that the caller has validated; "" removes it.
func (l Labels) SetPolicy(ctx context.Context, policy string) error {
	return l.modify(ctx, func(q *Queue) error {
		q.Policy = policy
		return nil
	})
}

func (l Labels) modify(ctx context.Context, change func(*Queue) error) error {
	_, err := l.m.modify(ctx, l.ref, func(q *Queue) error {
		if q.Transition == stream.StatusDeleting {
			return q.notActive(q.Transition)
		}
		return change(q)
	})
	return err
}

// changeTags replaces q.Tags with a new map, because copies of q share the old one.
func (q *Queue) changeTags(set map[string]string, remove []string) (err error) {
	q.Tags, err = tags.Rules{
		Check: func(key, value string) error {
			if !tags.Fits(key, value) {
				return stream.Errorf(stream.CodeValidation, "a tag needs a key of 1 to %d characters and a value of at most %d", tags.MaxKeyLength, tags.MaxValueLength)
			}
			return tags.CheckKinesisAdded([]string{key, value}, "queue "+q.Name+" under account "+q.Realm.Account)
		},
		TooMany: func(int) error {
			return q.errorf(stream.CodeInvalidArgument, "cannot have more than %d tags.", tags.MaxCount)
		},
	}.Apply(q.Tags, set, remove)
	return err
}
