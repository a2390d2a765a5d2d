package store

import (
	"cmp"
	"context"
	"slices"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

const streamKind = "stream"

// Stream is a log stream. Its events carry its ID, so deleting the row hides them until they expire.
type Stream struct {
	ID        uint64 `json:"id"` // never reused in the group
	Name      string `json:"name"`
	CreatedMs int64  `json:"createdMs"`
	Implicit  bool   `json:"implicit,omitempty"` // as in Group

	Activity `json:"-"` // set by ListStreams
}

// Stream returns a log stream, or an error with stream.CodeNotFound.
func (s *Store) Stream(ctx context.Context, g *Group, name string) (*Stream, error) {
	return s.streams.Get(ctx, g.Realm, g.ID+"/"+name)
}

// changeStreams lets change edit a group and its log streams in one transaction.
func (s *Store) changeStreams(ctx context.Context, g *Group, change func(*Group, resource.Collection[Stream]) error) error {
	_, err := s.Groups.Change(ctx, g.Realm, g.Name, func(stored *Group, txn *kv.Txn) (*Group, error) {
		if stored == nil || stored.ID != g.ID {
			return nil, errNoGroup
		}
		return stored, change(stored, s.streams.In(txn))
	})
	return err
}

// CreateStream is like CreateGroup for a log stream.
func (s *Store) CreateStream(ctx context.Context, g *Group, name string, implicit bool) (created *Stream, err error) {
	if g.Streams >= s.maxStreams && implicit {
		if err := s.dropIdleStreams(ctx, g); err != nil {
			return nil, err
		}
	}
	err = s.changeStreams(ctx, g, func(g *Group, streams resource.Collection[Stream]) (err error) {
		created, err = streams.Change(ctx, g.Realm, g.ID+"/"+name, func(old *Stream, _ *kv.Txn) (*Stream, error) {
			switch {
			case old != nil && (implicit || old.Implicit && s.isRecent(old.CreatedMs)):
				old.Implicit = old.Implicit && implicit
				return old, nil
			case old != nil:
				return nil, stream.Errorf(stream.CodeInUse, "The specified log stream already exists")
			case g.Streams >= s.maxStreams:
				return nil, stream.Errorf(stream.CodeLimitExceeded, "Log group %s has %d log streams, which is the limit. Delete one first.", g.Name, g.Streams)
			}
			g.Streams++
			g.LastStreamID++
			return &Stream{ID: g.LastStreamID, Name: name, CreatedMs: s.env.Now().UnixMilli(), Implicit: implicit}, nil
		})
		return err
	})
	return created, err
}

// dropIdleStreams deletes the implicit log streams that have been idle longest. Functions keep beginning
// new ones, and their output must not end at the limit.
func (s *Store) dropIdleStreams(ctx context.Context, g *Group) error {
	all, err := s.ListStreams(ctx, g, "")
	excess := len(all) - s.maxStreams*99/100
	all = slices.DeleteFunc(all, func(st *Stream) bool { return !st.Implicit })
	if err != nil || excess <= 0 || len(all) == 0 {
		return err
	}
	slices.SortFunc(all, func(a, b *Stream) int {
		return cmp.Compare(max(a.IngestedMs, a.CreatedMs), max(b.IngestedMs, b.CreatedMs))
	})
	return s.DeleteStreams(ctx, g, lists.Map(all[:min(excess, len(all))], func(st *Stream) string { return st.Name })...)
}

// DeleteStreams deletes all of the named log streams, or none.
func (s *Store) DeleteStreams(ctx context.Context, g *Group, names ...string) error {
	return s.changeStreams(ctx, g, func(g *Group, streams resource.Collection[Stream]) error {
		for _, name := range names {
			if err := streams.Delete(ctx, g.Realm, g.ID+"/"+name); err != nil {
				return err
			}
			g.Streams--
		}
		return nil
	})
}

// ListStreams returns the log streams whose names begin with prefix, by name.
func (s *Store) ListStreams(ctx context.Context, g *Group, prefix string) ([]*Stream, error) {
	release, err := s.Reserve(ctx)
	if err != nil {
		return nil, err
	}
	defer release()
	all, err := listAll[Stream](ctx, s.env.KV, kvdoc.Key(streamKind, g.Realm, g.ID, prefix))
	if err != nil {
		return nil, err
	}
	return all, s.withIndex(ctx, g, func(x *index) {
		for _, st := range all {
			st.Activity = x.streams[st.ID]
		}
	})
}
