package source

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/broker/datakeys"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/stream"
)

// Key returns the data key for what is derived from the batches so far, or nil. It is not nil once a
// batch has contained an encrypted record.
func (f *Feed) Key() *envelope.Ref { return f.key }

// Encrypting reports whether the source encrypts new records, according to this node's metadata.
func (f *Feed) Encrypting() bool {
	s, err := f.reader.Lookup()
	return err == nil && s.Settings().KeyID != ""
}

// findKey updates the feed's key before the pending records become a batch.
func (f *Feed) findKey(ctx context.Context) error {
	// A stream keeps its last data key after encryption is stopped, and the operator may since have
	// disabled it. Only the older records need it.
	s := f.reader.Stream()
	encrypted := slices.ContainsFunc(f.pending, func(r Record) bool { return r.Encrypted })
	if encrypted || s != nil && s.Settings().KeyID != "" {
		f.adoptKey(s)
	}
	if f.key != nil || !encrypted {
		return nil
	}
	// The shard's leader has learned of the key before this node.
	cluster := f.env.Broker.Cluster()
	if err := cluster.ReadBarrier(ctx); err != nil {
		return err
	}
	s, _ = cluster.Metadata().StreamByID(f.reader.Offsets.Stream)
	if f.adoptKey(s); f.key == nil {
		f.pending = nil // a data key outlives its records, so they are gone
		return stream.Errorf(stream.CodeNotFound, "The source %s has been deleted, or its encrypted records have expired.", f.cfg.Input.Source.ARN)
	}
	return nil
}

func (f *Feed) adoptKey(s *metadata.Stream) {
	if s == nil {
		return
	}
	if keys := s.Settings().DataKeys; len(keys) > 0 {
		f.key = &envelope.Ref{Purpose: datakeys.Purpose(s.ID), Wrapped: keys[len(keys)-1].Wrapped}
	}
}
