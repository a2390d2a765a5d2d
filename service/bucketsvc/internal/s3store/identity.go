package s3store

import (
	"context"
	"strings"
)

// A name that was served in one place must not be served in another, where it may belong to somebody else. The
// URL does not identify the place: one store can have several endpoints, and one endpoint can come to lead to
// another store. So a cluster leaves a witness object in its private area, and a bucket's claim records which
// cluster's witness was in the store. A restored cluster finds the witness of the original.

const witnessFolder = "clusters/"

// Identify returns the ID of the place of the buckets, for a new claim.
func (s *Store) Identify(ctx context.Context) (string, error) {
	cluster := s.cfg.Cluster()
	b, err := s.private(ctx)
	if err == nil {
		err = b.putBytes(ctx, witnessFolder+cluster, nil)
	}
	return s.root.String() + "#" + cluster, s.privateError(err)
}

// Names reports whether id is from Identify with the same BUCKET/PREFIX. It does not block.
func (s *Store) Names(id string) bool { return strings.HasPrefix(id, s.root.String()+"#") }

// Confirm returns an error unless this is the store that Identify gave id for. Only the first success needs a request.
func (s *Store) Confirm(ctx context.Context, id string) error {
	if _, confirmed := s.confirmed.Get(id); confirmed {
		return nil
	}
	cluster := id[strings.LastIndexByte(id, '#')+1:]
	_, err := s.privateOf(cluster).head(ctx, witnessFolder+cluster, "")
	if isMissing(err) {
		return s.unavailable(err, `it is not the store in which the bucket was created; correct --delivery-to, or run "runnel delivery assign-bucket"`)
	} else if err == nil {
		s.confirmed.Put(id, true)
	}
	return err
}
