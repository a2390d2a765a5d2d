// Package store keeps video streams. It knows nothing of Matroska, and checks no permissions.
//
// A video stream is a resource row, a hidden stream with the bytes of its fragments, and an index in a
// key-value partition of its own. A fragment is visible once it is in the index, and until its first
// byte expires. docs/internals/formats/video.md describes the rows and records.
package store

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/internal/core/logstore"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/formatgate"
	"github.com/runnel-io/runnel/service/internal/hiddenstream"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

const (
	// Partition holds the rows of all video streams, but not their indexes.
	Partition kv.Partition = "video"
	// MaxRetentionHours is ten years, as on AWS.
	MaxRetentionHours = 87600

	maxStreams = 1000            // of an account; every node measures each once a second
	liveBuffer = 5 * time.Minute // what a stream without retention keeps, as on AWS
)

// Callers compare these with ==, because errors.Is compares only the codes.
var (
	ErrVersion error = stream.Errorf(stream.CodeInvalidArgument, "The video stream has another version. DescribeStream returns the current one.")
	ErrDeleted error = stream.Errorf(stream.CodeNotFound, "The video stream has been deleted.")
	ErrFenced  error = stream.Errorf(stream.CodeFenced, "A newer upload has taken over the video stream.")
	ErrGone    error = stream.Errorf(stream.CodeNotFound, "The fragment does not exist, or has expired.")
)

// Stream is a video stream.
type Stream struct {
	ID             string            `json:"id"` // differs from the ID of a deleted stream with the same name
	Realm          stream.Realm      `json:"realm"`
	Name           string            `json:"name"`
	Version        string            `json:"version"`
	CreatedMs      int64             `json:"createdMs"`
	DeviceName     string            `json:"deviceName,omitempty"`
	MediaType      string            `json:"mediaType,omitempty"`
	KeyID          string            `json:"keyId,omitempty"` // without one, fragments are not encrypted
	RetentionHours int               `json:"retentionHours,omitempty"`
	Tags           map[string]string `json:"tags,omitempty"`
}

// ARN returns the stream's ARN, which ends in its creation time.
func (v *Stream) ARN() string {
	return awsarn.New("kinesisvideo", v.Realm, fmt.Sprintf("stream/%s/%d", v.Name, v.CreatedMs))
}

func (v *Stream) retention() time.Duration {
	return cmp.Or(time.Duration(v.RetentionHours)*time.Hour, liveBuffer)
}

func checkRetention(_ context.Context, _ *kv.Txn, v *Stream) error {
	if v.RetentionHours < 0 || v.RetentionHours > MaxRetentionHours {
		return stream.Errorf(stream.CodeInvalidArgument, "The retention must be 0 to %d hours, not %d.", MaxRetentionHours, v.RetentionHours)
	}
	return nil
}

// Store is safe for concurrent use.
type Store struct {
	// Streams may be read and tagged. Only the methods of Store may change them otherwise.
	Streams resource.Collection[Stream]

	env     *service.Env
	writes  *memory.Share
	commits *notifier
	// unrecorded has a lostFragment for each loss that this node has found but could not write to the index.
	unrecorded sync.Map
}

// New returns the store of a node, and writes nothing.
func New(env *service.Env) *Store {
	return &Store{
		env: env, writes: env.Memory.Share(memory.VideoWrites), commits: newNotifier(env.Broker),
		Streams: resource.New(env, resource.Definition[Stream]{
			Partition: Partition, Kind: "stream", Noun: "Video stream", Check: checkRetention, Layout: resource.Layout[Stream]{Unique: true},
			Quota: resource.Quota{Limit: maxStreams, AllRegions: true}, Tags: func(v *Stream) *map[string]string { return &v.Tags },
		}),
	}
}

func (s *Store) hidden(v *Stream) hiddenstream.Stream {
	return hiddenstream.Stream{
		Broker: s.env.Broker, Name: logstore.VideoName(v.Realm, v.Name, v.ID), RetentionHours: max(v.RetentionHours, 1),
		Noun: "video stream", Deleted: ErrDeleted,
	}
}

// Create stores a new stream with the settings of v, and returns it.
func (s *Store) Create(ctx context.Context, v Stream) (*Stream, error) {
	if err := formatgate.Require(ctx, s.env.Broker.Cluster(), "a video stream"); err != nil {
		return nil, err
	}
	v.ID, v.Version, v.CreatedMs = rand.Text(), rand.Text(), s.env.Now().UnixMilli()
	if _, err := s.Streams.Create(ctx, v.Realm, v.Name, &v); err != nil {
		return nil, err
	}
	// This also checks the key. After a transient failure, the first upload completes the stream.
	if err := s.prepare(ctx, &v); err != nil && !stream.CodeOf(err).Retryable() {
		return nil, cmp.Or(s.Delete(ctx, &v, ""), err)
	}
	return &v, nil
}

// prepare returns when the hidden stream exists and, if there is a key, accepts only encrypted records.
func (s *Store) prepare(ctx context.Context, v *Stream) error {
	hidden := s.hidden(v)
	if _, err := hidden.Open(ctx); err != nil || v.KeyID == "" {
		return err
	}
	if info, err := s.awaitActive(ctx, v); err != nil || info.KeyID != "" {
		return err
	}
	err := s.env.Broker.StartEncryption(ctx, hidden.Name, v.KeyID)
	if stream.CodeOf(err) == stream.CodeInUse {
		return stream.Wrap(stream.CodeUnavailable, err, "The video stream is not ready yet.")
	}
	return err
}

// awaitActive waits until the last change of the hidden stream is complete.
func (s *Store) awaitActive(ctx context.Context, v *Stream) (stream.StreamInfo, error) {
	name := s.hidden(v).Name
	info, err := s.env.Broker.Latest(ctx, name)
	for err == nil && info.Status != stream.StatusActive {
		if err = retry.Wait(ctx, 20*time.Millisecond); err == nil {
			info, err = s.env.Broker.Lookup(name)
		}
	}
	return info, orDeleted(err)
}

// current reads a stream again.
func (s *Store) current(ctx context.Context, v *Stream) (*Stream, error) {
	stored, err := s.Streams.Get(ctx, v.Realm, v.Name)
	if err != nil {
		return nil, orDeleted(err)
	}
	return stored, v.checkSame(stored, "")
}

func (v *Stream) checkSame(stored *Stream, version string) error {
	switch {
	case stored == nil || stored.ID != v.ID:
		return ErrDeleted
	case version != "" && stored.Version != version:
		return ErrVersion
	}
	return nil
}

// Update lets edit change the retention, device name or media type. Unless version is "", the stream must have it.
func (s *Store) Update(ctx context.Context, v *Stream, version string, edit func(*Stream) error) error {
	updated, err := s.Streams.Update(ctx, v.Realm, v.Name, func(stored *Stream) error {
		if err := v.checkSame(stored, version); err != nil {
			return err
		}
		old := stored.retention()
		stored.Version = rand.Text()
		if err := edit(stored); err != nil || stored.retention() <= old {
			return err
		}
		_, err := s.expire(ctx, stored, old) // so that the longer retention revives nothing
		return err
	})
	if err != nil {
		return err
	}
	// The update has happened, and a caller that repeated it would change the retention twice. sweep tries again.
	_ = withRetries(ctx, func(ctx context.Context) error {
		if _, err := s.awaitActive(ctx, updated); err != nil {
			return err
		}
		return s.reconcile(ctx, updated)
	})
	return nil
}

// Delete deletes a stream with its fragments. Unless version is "", the stream must have it.
func (s *Store) Delete(ctx context.Context, v *Stream, version string) error {
	_, err := s.Streams.Change(ctx, v.Realm, v.Name, func(stored *Stream, _ *kv.Txn) (*Stream, error) {
		return nil, v.checkSame(stored, version)
	})
	if err == nil {
		_ = s.remove(ctx, s.hidden(v).Name) // sweep tries again
		s.commits.announce(ctx, v.ID)
	}
	return err
}

// orDeleted keeps the name of a deleted hidden stream out of an error.
func orDeleted(err error) error {
	if stream.CodeOf(err) == stream.CodeNotFound {
		return ErrDeleted
	}
	return err
}

// withRetries repeats an idempotent step for long enough to outlast an election.
func withRetries(ctx context.Context, step func(context.Context) error) error {
	const timeout, timeoutWhenFull = 20 * time.Second, 2 * time.Second
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for attempt, began := 1, time.Now(); ; attempt++ {
		err := step(limited)
		code := stream.CodeOf(err)
		// A cap can throttle until its next measurement. Waiting longer would only hold memory.
		full := (code == stream.CodeThroughputExceeded || code == stream.CodeDiskFull) && time.Since(began) > timeoutWhenFull
		again := code.Retryable() || isConflict(err) || errors.Is(err, context.DeadlineExceeded)
		if full || !again || !retry.Sleep(limited, retry.Backoff(10*time.Millisecond, 250*time.Millisecond, attempt)) {
			return err
		}
	}
}

func isConflict(err error) bool {
	_, ok := errors.AsType[*kv.ConditionError](err)
	return ok
}
