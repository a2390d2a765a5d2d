// Package keysvc serves KMS keys and aliases, as names for keys in the operator's key ring.
//
// The service holds no key material and never changes the ring. A name is looked up only when a data key
// is generated. The wrapped data key refers to the ring's key, so reading needs nothing but the ring.
package keysvc

//go:generate go run github.com/runnel-io/runnel/api/awsapi/shapes/shapegen kms CreateKey DescribeKey ListKeys UpdateKeyDescription EnableKey DisableKey ScheduleKeyDeletion CancelKeyDeletion GetKeyPolicy PutKeyPolicy GetKeyRotationStatus EnableKeyRotation DisableKeyRotation TagResource UntagResource ListResourceTags CreateAlias UpdateAlias DeleteAlias ListAliases

import (
	"context"
	"fmt"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/internal/resource"
)

const (
	codeNotFound    = "NotFoundException"
	codeUnsupported = "UnsupportedOperationException"
)

func errorf(code, format string, args ...any) error {
	return &awsapi.Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// Service implements service.Service.
type Service struct{ directory }

// Config has no settings. It exists so that adding one does not change the signature of New.
type Config struct{}

// New returns the service.
func New(env *service.Env, _ Config) *Service { return &Service{newDirectory(env)} }

// Register implements service.Service.
func (s *Service) Register(r *service.Registry) error {
	r.AWS(awsapi.Service{Target: "TrentService", SigningName: "kms", Operations: []awsapi.Operation{
		{Name: "CreateKey", Input: createKeyInput, Resource: awsapi.WholeAccount, Handle: s.createKey},
		{Name: "ListKeys", Input: listKeysInput, Resource: awsapi.WholeAccount, Handle: s.listKeys},
		{Name: "DescribeKey", Input: describeKeyInput, Resource: named("KeyId"), Handle: s.describeKey},
		{Name: "ScheduleKeyDeletion", Input: scheduleKeyDeletionInput, Resource: named("KeyId"), Handle: s.scheduleDeletion},
		{Name: "CancelKeyDeletion", Input: cancelKeyDeletionInput, Resource: named("KeyId"), Handle: s.cancelDeletion},
		s.getter("GetKeyPolicy", getKeyPolicyInput, getPolicy),
		s.getter("GetKeyRotationStatus", getKeyRotationStatusInput, getRotation),
		s.getter("ListResourceTags", listResourceTagsInput, listTags),
		s.setter("UpdateKeyDescription", updateKeyDescriptionInput, setDescription),
		s.setter("EnableKey", enableKeyInput, enable),
		s.setter("DisableKey", disableKeyInput, disable),
		s.setter("PutKeyPolicy", putKeyPolicyInput, s.putPolicy),
		s.setter("EnableKeyRotation", enableKeyRotationInput, s.enableRotation),
		s.setter("DisableKeyRotation", disableKeyRotationInput, disableRotation),
		s.setter("TagResource", tagResourceInput, tag),
		s.setter("UntagResource", untagResourceInput, untag),
		{Name: "CreateAlias", Input: createAliasInput, Resource: named("AliasName"), Handle: shapes.On(aliasName, s.createAlias)},
		{Name: "UpdateAlias", Input: updateAliasInput, Resource: named("AliasName"), Handle: shapes.On(aliasName, s.updateAlias)},
		{Name: "DeleteAlias", Input: deleteAliasInput, Resource: named("AliasName"), Handle: shapes.On(aliasName, s.deleteAlias)},
		{Name: "ListAliases", Input: listAliasesInput, Resource: awsapi.WholeAccount, Handle: s.listAliases},
	}})
	s.env.Unkept.AddLister(s.listUnkept)
	return nil
}

// named returns the access rule of an operation whose member names a key or an alias.
func named(member string) func(*awsapi.Request) (string, error) {
	return func(r *awsapi.Request) (string, error) {
		return arnOf(split(r.Caller.Realm, r.Text(member))), nil
	}
}

// Run implements service.Service.
func (s *Service) Run(ctx context.Context) error {
	jobs.Run(ctx, jobs.Task{
		Schedule: jobs.Every(time.Hour), Run: s.deleteDue,
		Logger: s.env.Logger, Warning: "cannot delete the KMS keys whose waiting period has ended; retrying in an hour",
	}.Repeat)
	return nil
}

// deleteDue deletes the keys whose waiting period has ended, together with their aliases.
func (s *Service) deleteDue(ctx context.Context) error {
	if owner := (jobs.Owner{KV: s.env.KV, Service: supervise.Keys}); !owner.Owns(partition) {
		return nil
	}
	due := func(k *key) bool { return k != nil && k.DeletionMs != 0 && k.DeletionMs <= s.env.Now().UnixMilli() }
	return s.keys.Visit(ctx, func(k *key) error {
		if !due(k) {
			return nil
		}
		_, err := s.keys.Change(ctx, k.Realm, k.ID, func(k *key, txn *kv.Txn) (*key, error) {
			if !due(k) {
				return nil, resource.ErrUnchanged
			}
			return nil, s.deleteAliasesOf(ctx, txn, k)
		})
		return err
	})
}
