package state

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/stacksvc/internal/plan"
)

const maxChangeSets = 25 // of one stack

// ChangeSet is a version that waits to be applied. Any operation of its stack deletes the others.
type ChangeSet struct {
	ARN         string        `json:"arn"`
	Name        string        `json:"name"`
	Description string        `json:"description,omitempty"`
	Token       string        `json:"token,omitempty"`
	CreatedMs   int64         `json:"createdMs"`
	Role        Role          `json:"role,omitzero"`
	OnFailure   string        `json:"onFailure,omitempty"`
	Version     Version       `json:"version"`
	Changes     []plan.Change `json:"changes,omitempty"`
	Empty       bool          `json:"empty,omitempty"` // it would change nothing, and cannot be executed
}

// ChangeSets returns the change sets of a stack, oldest first.
func (s *Store) ChangeSets(ctx context.Context, stackID string) (all []*ChangeSet, err error) {
	err = s.each(ctx, rowKey(stackID, "changeset", ""), func(item kv.Item) error {
		all = append(all, new(ChangeSet))
		return s.decode(ctx, item, all[len(all)-1])
	})
	slices.SortStableFunc(all, func(a, b *ChangeSet) int { return cmp.Compare(a.CreatedMs, b.CreatedMs) })
	return all, err
}

// ChangeSet returns a stack's change set by its name or ARN, or nil.
func (s *Store) ChangeSet(ctx context.Context, stackID, nameOrARN string) (*ChangeSet, error) {
	name := nameOrARN
	if parts := strings.Split(nameOrARN, "/"); len(parts) == 3 {
		name = parts[1]
	}
	item, err := s.env.KV.Get(ctx, Partition, rowKey(stackID, "changeset", name))
	if err != nil || item.Revision == 0 {
		return nil, err
	}
	c := new(ChangeSet)
	if err := s.decode(ctx, item, c); err != nil || name != nameOrARN && c.ARN != nameOrARN {
		return nil, err
	}
	return c, nil
}

// AddChangeSet stores a change set. Tools leave an empty one behind at each deployment, so those make room.
func (t *Txn) AddChangeSet(c *ChangeSet, d *plan.Definition) error {
	all, err := t.store.ChangeSets(t.ctx, t.ID)
	if err != nil {
		return err
	}
	replaced := slices.IndexFunc(all, func(other *ChangeSet) bool { return other.Name == c.Name })
	if replaced >= 0 && !all[replaced].Empty && all[replaced].ARN != t.Operation.ChangeSet {
		return &awsapi.Error{Code: "AlreadyExistsException", Message: "ChangeSet " + c.Name + " already exists"}
	}
	if replaced < 0 && len(all) >= maxChangeSets {
		if replaced = slices.IndexFunc(all, func(other *ChangeSet) bool { return other.Empty }); replaced < 0 {
			return &awsapi.Error{Code: "LimitExceededException", Message: fmt.Sprintf("A stack has at most %d change sets. Delete one first.", maxChangeSets)}
		}
	}
	if replaced >= 0 {
		t.DeleteChangeSet(all[replaced])
	}
	return cmp.Or(t.PutDefinition(c.Version, d), t.put("changeset", c.Name, c, false))
}

// DeleteChangeSet deletes a change set, and its definition unless the stack has taken that over.
func (t *Txn) DeleteChangeSet(c *ChangeSet) {
	t.delete("changeset", c.Name)
	if !slices.Contains(t.Definitions, c.Version.Definition) {
		t.delete("definition", c.Version.Definition)
	}
}

func (t *Txn) dropChangeSets(exceptARN string) error {
	all, err := t.store.ChangeSets(t.ctx, t.ID)
	for _, c := range all {
		if c.ARN != exceptARN {
			t.DeleteChangeSet(c)
		}
	}
	return err
}
