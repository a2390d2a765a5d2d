package standby

import (
	"context"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/stream"
)

// contentBytes is the part of a snapshot for definitions and positions. The rest is for the names of the
// resources that do not fit, whose standbys would otherwise be deleted.
const contentBytes = MaxSnapshotBytes * 3 / 4

var errTooLarge = mirrored.Refuse("the stream's consumers have more than %d MiB of state or %d checkpoints", contentBytes>>20, maxCheckpoints)

// Export returns a snapshot for Apply. It contains the passwords of delivery destinations.
func (s *Standby) Export(ctx context.Context, name string) ([]byte, error) {
	of, all, err := s.list(ctx, name)
	if err != nil {
		return nil, err
	}
	groups, _, err := s.groups.names(ctx, of)
	if err != nil {
		return nil, err
	}
	bytes, checkpoints, stopped := 0, 0, mirrored.StateOf(s.env.Broker, of.ID) == mirror.Stopped
	for i, r := range all {
		if err = s.kind(r.Kind).Export(ctx, of, &r); err == nil {
			r.Checkpoints, err = s.checkpoints(ctx, of, r, groups)
		}
		size := len(appendResource(nil, &r))
		if bytes+size > contentBytes || checkpoints+len(r.Checkpoints) > maxCheckpoints || len(r.Definition) > maxDefinitionBytes {
			err = errTooLarge
		}
		switch {
		case mirrored.Refused(err) || stream.CodeOf(err) == stream.CodeCorrupt:
			all[i].Problem = printable(err.Error())
			all[i].Harmless = err == mirrored.ErrOtherRealm || err == mirrored.ErrChanging && !stopped // errors.Is compares only codes
		case err != nil:
			return nil, about(r, err)
		default:
			all[i], bytes, checkpoints = r, bytes+size, checkpoints+len(r.Checkpoints)
		}
	}
	if err := s.trimPositions(ctx, of, all); err != nil {
		return nil, err
	}
	return (&snapshot{of.Realm, stopped, all}).encode(), nil
}

// trimPositions moves the checkpoints of applications that lie beyond a shard's last record to just after
// it. The target would otherwise wait for records that do not exist before it stores their notes.
func (s *Standby) trimPositions(ctx context.Context, of mirrored.Stream, all []mirrored.Resource) (err error) {
	var ends map[uint32]stream.Position
	for _, r := range all {
		for i, p := range r.Checkpoints {
			if r.Kind != groupKind || len(p.Note) == 0 {
				continue
			}
			if ends == nil {
				if ends, _, err = s.ends(ctx, of); err != nil {
					return err
				}
			}
			if end, ok := ends[p.Shard]; ok {
				r.Checkpoints[i].Next = min(p.Next, end)
			}
		}
	}
	return nil
}

// Stop returns when the queues, triggers and delivery streams of a stream have stopped, so that Export
// has their final positions. They begin to stop with mirror.Streams.StopWrites, which must come first.
func (s *Standby) Stop(ctx context.Context, name string) error {
	s.announce(ctx)
	of, all, err := s.list(ctx, name)
	if err != nil {
		return err
	}
	if mirrored.StateOf(s.env.Broker, of.ID) != mirror.Stopped {
		return stream.Errorf(stream.CodeInUse, "cannot stop the consumers of stream %s before its writes are stopped", name)
	}
	for _, r := range all {
		if err := s.kind(r.Kind).AwaitStop(ctx, of, r); err != nil {
			return about(r, err)
		}
	}
	return nil
}

// Resume spreads the news of mirror.Streams.AllowWrites, which is all that stopped resources wait for.
func (s *Standby) Resume(ctx context.Context, name string) error {
	s.announce(ctx)
	_, err := s.find(ctx, name)
	return err
}
