package check

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/leases"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/lineage"
	"github.com/runnel-io/runnel/stream"
)

// leasesTime is for the checkpoints of all tables together.
const leasesTime = 2 * time.Minute

// errUndecided is the result for a checkpoint from which the source returns only empty pages, or which it
// rejects while it has no earlier record. AWS is reported to do both once the record has expired.
var errUndecided = errors.New("the checkpoint may have expired")

func (c *checker) checkLeases(ctx context.Context, table string) {
	name, _, _ := strings.Cut(table, "=")
	c.progress("checking lease table %s", name)
	cfg, f := c.Leases(table), c.about("leases", name)
	switch _, err := leases.ReadLocal(ctx, cfg); {
	case err == nil:
		c.about("name", name).failed("Delete the local table, or copy into another region.", "this cluster has a table of that name, and a mirror never overwrites one")
	case !definition.HasCode(err, stream.CodeNotFound):
		c.about("name", name).failed("", "%s", definition.Text(err))
	}
	for _, s := range c.streams {
		cfg.Streams = append(cfg.Streams, leases.Stream{
			Name: s.name, Shards: s.remote.Shards, NumberPrefix: s.remote.NumberPrefix,
			Expired: func(shard uint32) bool { return leases.Dropped(s.remote.Shards, shard) },
		})
	}
	var found leases.Result
	err := persist(ctx, func() (err error) {
		found, err = leases.ReadSource(ctx, cfg)
		return err
	})
	switch {
	case definition.HasCode(err, stream.CodeAccessDenied):
		c.about("rights", name).failed(remedy(err, "dynamodb:Scan"), "%s", definition.Text(err))
	case err != nil:
		f.failed(remedy(err, ""), "%s", definition.Text(err))
	case found.Leases == 0:
		f.warning("Check the table's name and --lease-endpoint.", "the table has no lease")
	default:
		c.about("rights", name).passed("dynamodb:Scan")
		c.tryCheckpoints(ctx, f, found.Checkpoints)
	}
}

func (c *checker) tryCheckpoints(ctx context.Context, f topic, all []leases.Checkpoint) {
	ctx, cancel := context.WithTimeout(ctx, leasesTime/time.Duration(len(c.Mirror.Spec.LeaseTables)))
	defer cancel()
	var mu sync.Mutex
	var accepted, wrong int
	var example string
	ends := map[*streamCheck]func() ([]mirror.Progress, error){} // read after the table, so that they cover its checkpoints
	for _, s := range c.streams {
		ends[s] = sync.OnceValues(func() ([]mirror.Progress, error) { return s.sourceProgress(ctx) })
	}
	each(ctx, parallelShards, all, func(p leases.Checkpoint) {
		s := c.streams[slices.IndexFunc(c.streams, func(s *streamCheck) bool { return s.name == p.Stream })]
		if !s.readable {
			return
		}
		problem, err := s.tryCheckpoint(ctx, p, ends[s])
		mu.Lock()
		defer mu.Unlock()
		if problem != "" {
			wrong, example = wrong+1, fmt.Sprintf("checkpoint %.130s of lease %.200q %s", p.Value, p.Lease, problem)
		} else if err == nil {
			accepted++
			c.progress("tried %d of %d checkpoints of lease table %s", accepted, len(all), f.subject)
		}
	})
	switch {
	case wrong > 0:
		f.failed("Check that the table belongs to this stream. Repeat the check if the stream has just been resharded.",
			"%d of %d checkpoints are not positions in their shards: %s", wrong, len(all), example)
	case accepted < len(all):
		f.untested("the source accepts %d of %d checkpoints; the others may have expired, or could not be tried", accepted, len(all))
	default:
		f.passed("the source accepts each checkpoint (%d in all)", accepted)
	}
}

// tryCheckpoint returns what is wrong with a checkpoint, or an error if the checkpoint could not be tested.
func (s *streamCheck) tryCheckpoint(ctx context.Context, p leases.Checkpoint, ends func() ([]mirror.Progress, error)) (problem string, _ error) {
	shard, listed := lineage.Find(s.remote.Shards, p.Shard)
	switch {
	case !listed:
		return "is for a shard that the stream does not have", nil
	case p.Finished() && !shard.Closed:
		return "is for an open shard", nil
	case !p.HasNumber():
		return "", nil
	case s.Source.Runnel != nil:
		shards, err := ends()
		own, notOwn := mirror.ParseOwn(s.remote.NumberPrefix, p.Value)
		if notOwn == nil && own.CreatedSec == shard.CreatedSec &&
			slices.ContainsFunc(shards, func(end mirror.Progress) bool { return end.Shard == p.Shard && own.Position > end.Last.Position }) {
			return "is after the shard's last record", nil
		}
		return "", err
	}
	reader := &sampler{of: s, shard: shard, probe: s.Source.Kinesis.Probe(s.name, p.Shard, s.Memory), evidence: evidence{}}
	got, complete, err := reader.readFrom(ctx, stream.From{Kind: stream.AtSequence, Sequence: p.Value}, 1)
	rejection := err
	switch {
	case err != nil && !definition.HasCode(err, stream.CodeInvalidArgument):
		return "", err
	case len(got) > 0 && got[0].number == p.Value || err == nil && p.Value == shard.EndNumber:
		return "", nil
	}
	// The record may have expired, but then all earlier ones have too.
	oldest, _, err := reader.readFrom(ctx, stream.From{Kind: stream.TrimHorizon}, 1)
	expired := len(oldest) == 0 || mirror.CompareNumbers(oldest[0].number, p.Value) > 0
	switch {
	case err != nil:
		return "", err
	case rejection != nil && !expired:
		return "is rejected by the source: " + definition.Text(rejection), nil
	case !complete:
		return "", errUndecided
	case !expired:
		return "is not the number of a record", nil
	}
	return "", nil
}
