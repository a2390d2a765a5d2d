package control

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/stream"
)

// maxQueues limits the queues of an account and region. Concurrent creations can exceed it slightly.
const maxQueues = 1000

// Spec describes a new queue.
type Spec struct {
	Ref
	Stream      string    // full name; it must be in the queue's realm
	Start       StartType // "" is Latest
	TimestampMs int64     // for AtTimestamp
	Settings    Settings
	Tags        map[string]string
}

// Authorizer returns an error unless the caller may perform an action on a resource.
type Authorizer func(action, arn string) error

// Create creates a queue. The caller has been authorized for kinesis:CreateQueue on its ARN, and may
// checks the other permissions that spec needs.
func (m *Manager) Create(ctx context.Context, spec Spec, may Authorizer) (*Queue, error) {
	q, err := m.define(spec)
	if err != nil {
		return nil, err
	}
	// Receiving needs an Allow on the queue only, so a queue is a way to read its stream.
	if err := may("kinesis:GetRecords", m.home.ARN(q.Stream)); err != nil {
		return nil, err
	}
	if len(q.Tags) > 0 {
		if err := may("kinesis:TagResource", q.ARN()); err != nil {
			return nil, err
		}
	}
	if err := m.admit(ctx, q); err != nil {
		return nil, err
	}
	if err := m.locateStart(ctx, q); err != nil {
		return nil, err
	}
	m.begin(q, stream.StatusCreating)
	if err = m.save(ctx, q); stream.CodeOf(err) == stream.CodeFenced {
		return nil, q.exists()
	}
	return q, err
}

func (r Ref) exists() error { return r.errorf(stream.CodeInUse, "already exists.") }

// admit returns an error unless a new queue's name is free and its realm has room.
func (m *Manager) admit(ctx context.Context, q *Queue) error {
	switch others, err := m.List(ctx, q.Realm); {
	case err != nil:
		return err
	case slices.ContainsFunc(others, func(other *Queue) bool { return other.Name == q.Name }):
		return q.exists()
	case len(others) >= maxQueues:
		return stream.Errorf(stream.CodeLimitExceeded, "Account %s has reached the limit of %d queues in %s.", q.Realm.Account, maxQueues, q.Realm.Region)
	}
	return nil
}

// define validates spec, and returns the part of the definition that does not depend on the stream.
func (m *Manager) define(spec Spec) (*Queue, error) {
	q := &Queue{
		Ref: spec.Ref, Format: formatVersion, ID: rand.Uint64(), CreatedMs: m.nowMs(), Stream: spec.Stream,
		Start: cmp.Or(spec.Start, Latest), TimestampMs: spec.TimestampMs,
		VisibilitySeconds: defaultVisibilitySeconds, MaxReceiveCount: defaultMaxReceiveCount,
	}
	switch realm, _ := m.home.Split(q.Stream); {
	case stream.CheckName(q.Name) != nil:
		return nil, stream.Errorf(stream.CodeValidation, "invalid queue name %.200q: use 1 to 128 letters, digits, '_', '.' or '-'", q.Name)
	case realm != q.Realm || !q.valid():
		// A queue of another account would keep the stream's owner from deleting the stream.
		return nil, stream.Errorf(stream.CodeInvalidArgument,
			"A queue must be in the account and region of its stream. To share a queue with another account, use PutResourcePolicy.")
	case q.Start != Latest && q.Start != TrimHorizon && q.Start != AtTimestamp:
		return nil, stream.Errorf(stream.CodeValidation, "a queue must start at LATEST, TRIM_HORIZON or AT_TIMESTAMP, not %.50q", q.Start)
	case q.Start != AtTimestamp && q.TimestampMs != 0:
		return nil, stream.Errorf(stream.CodeValidation, "a timestamp is allowed only with the starting position AT_TIMESTAMP")
	case q.TimestampMs < 0 || q.TimestampMs > q.CreatedMs+maxClockSkew.Milliseconds():
		return nil, stream.Errorf(stream.CodeInvalidArgument, "The starting timestamp must not be in the future or before 1970.")
	}
	return q, cmp.Or(spec.Settings.applyTo(q), q.changeTags(spec.Tags, nil))
}

// maxClockSkew lets a client whose clock is slightly ahead start a queue at its own present.
const maxClockSkew = 5 * time.Second

// locateStart binds q to the current incarnation of its stream and fixes its starting position.
func (m *Manager) locateStart(ctx context.Context, q *Queue) (err error) {
	s, ok := m.meta.Stream(q.Stream)
	if !ok {
		return metadata.Account{ID: m.home.Account, Region: m.home.Region}.NoStream(q.Stream)
	}
	q.StreamID, q.StreamCreatedMs = s.ID, s.CreatedMs
	if q.Start != Latest {
		horizonMs := q.CreatedMs - int64(s.RetentionHours)*time.Hour.Milliseconds()
		q.EffectiveStartMs = max(q.TimestampMs, horizonMs, s.FloorMs, s.CreatedMs)
		return nil
	}
	q.EffectiveStartMs = q.CreatedMs
	q.After, err = m.Records.Latest(ctx, s.ID)
	return err
}
