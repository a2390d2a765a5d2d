package streamcopy

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

type prefixCall struct {
	Stream stream.StreamID `json:"Stream"`
	Prefix string          `json:"Prefix"`
}

var (
	callPrefix = cluster.Call[prefixCall, cluster.Empty]{Name: "copy.prefix", Idempotent: true}

	_ mirror.Numbering = (*Service)(nil)
)

// ownStart returns the least own number of a shard, without the stream's prefix.
func ownStart(sh *metadata.Shard) string {
	return stream.StartingSequence(sh.CreatedSec, sh.ID.Index).String()
}

// requireLargeNumbers fails while a node may assume that a copy's own numbers exceed all foreign ones.
func (svc *Service) requireLargeNumbers(ctx context.Context) error {
	return svc.cluster.RequireVersion(ctx, metadata.VersionStrictAuth, "a source with such large sequence numbers")
}

// checkStarts calls requireLargeNumbers if the starting number of a planned shard needs it.
func (svc *Service) checkStarts(ctx context.Context, shards []metadata.Shard) error {
	for i := range shards {
		if sh := &shards[i]; mirror.CompareNumbers(sh.OriginStart, ownStart(sh)) >= 0 {
			return svc.requireLargeNumbers(ctx)
		}
	}
	return nil
}

// checkNumbers checks the last record of a batch against the stream's own numbers.
func (svc *Service) checkNumbers(ctx context.Context, s *metadata.Stream, sh *metadata.Shard, after, last mirror.Place) error {
	if sh.OriginStart == "" {
		return nil
	}
	switch start := ownStart(sh); {
	case mirror.CompareNumbers(last.Number, start) >= 0:
		return svc.requireLargeNumbers(ctx)
	case last.Number == "" && last.Position != 0 && mirror.CompareNumbers(greatest(sh.OriginStart, after.Number), s.Settings().NumberPrefix+start) >= 0:
		// The source is a copy that has just been promoted. Readers would see its numbers fall.
		return stream.Errorf(stream.CodeOverloaded, "the copy of %s is waiting for the prefix of the source's sequence numbers", sh.ID.Name())
	}
	return nil
}

func greatest(numbers ...string) (most string) {
	for _, n := range numbers {
		if mirror.CompareNumbers(n, most) > 0 {
			most = n
		}
	}
	return most
}

// outnumberSource gives a stream a prefix if its own numbers would not exceed the foreign ones.
func (svc *Service) outnumberSource(ctx context.Context, id stream.StreamID) error {
	prefix, err := svc.neededPrefix(ctx, id)
	if err != nil {
		return err
	}
	return svc.RaiseNumberPrefix(ctx, id, prefix)
}

// CheckPromotion implements mirror.Numbering.
func (svc *Service) CheckPromotion(ctx context.Context, id stream.StreamID) error {
	prefix, err := svc.neededPrefix(ctx, id)
	if err != nil {
		return err
	}
	return svc.checkPrefix(ctx, prefix)
}

// neededPrefix returns the prefix that a promotion must give a stream, or "".
func (svc *Service) neededPrefix(ctx context.Context, id stream.StreamID) (string, error) {
	s, err := svc.settled(ctx, id)
	if err != nil {
		return "", err
	}
	var foreign []*metadata.Shard
	shards := svc.readable(s)
	for _, sh := range shards {
		if sh.OriginStart != "" {
			foreign = append(foreign, sh)
		}
	}
	progress, err := svc.progress(ctx, foreign)
	if err != nil {
		return "", err
	}
	set, most, overtaken := s.Settings(), "", false
	// A prefix that is only a precaution must not change numbers that readers have been shown.
	unnumbered := len(foreign) == len(shards) && set.NumberPrefix == "" && set.Mirror.State == mirror.Copying
	for _, sh := range foreign {
		p := progress[sh.ID.Index]
		last := greatest(sh.OriginStart, sh.OriginEnd, p.Copied.Number)
		most = greatest(most, last)
		overtaken = overtaken || mirror.CompareNumbers(last, set.NumberPrefix+ownStart(sh)) >= 0
		unnumbered = unnumbered && (p.Last.Position == 0 || p.Last.Number != "")
	}
	if precaution := unnumbered && svc.meta.Topology().Version >= metadata.VersionStrictAuth; !overtaken && !precaution {
		return "", nil
	}
	prefix, ok := mirror.PrefixAbove(most)
	if !ok {
		return "", invalid("the copy cannot be promoted: its source has issued sequence number %s, and the limit of 129 digits leaves too few greater ones", most)
	}
	return prefix, nil
}

// RaiseNumberPrefix implements mirror.Numbering.
func (svc *Service) RaiseNumberPrefix(ctx context.Context, id stream.StreamID, prefix string) error {
	if err := svc.checkPrefix(ctx, prefix); err != nil || prefix == "" {
		return err
	}
	_, err := cluster.AtLeader(ctx, svc.cluster, raftlog.MetadataGroup, callPrefix, prefixCall{id, prefix})
	return err
}

func (svc *Service) checkPrefix(ctx context.Context, prefix string) error {
	switch {
	case !mirror.ValidPrefix(prefix):
		return invalid("the source's sequence numbers have the invalid prefix %.80q", prefix)
	case prefix != "":
		return svc.requireLargeNumbers(ctx)
	}
	return nil
}

func (svc *Service) handlePrefix(ctx context.Context, c prefixCall) (none cluster.Empty, err error) {
	if err = svc.checkPrefix(ctx, c.Prefix); err != nil {
		return none, err
	}
	old, exists := svc.meta.StreamByID(c.Stream)
	if err = svc.deps.Control.RaiseNumberPrefixLocal(ctx, (*metadata.RaiseNumberPrefix)(&c)); err != nil {
		return none, retryable(err)
	}
	// The prefix applies to all shards, also to those whose own numbers readers have been shown.
	if exists && mirror.CompareNumbers(c.Prefix, old.Settings().NumberPrefix) > 0 &&
		slices.ContainsFunc(svc.readable(old), func(sh *metadata.Shard) bool { return sh.OriginStart == "" }) {
		svc.cluster.Logger().Warn("some records of a copy now have longer sequence numbers than readers were shown; the old numbers are still accepted",
			"stream", old.Name, "prefix", c.Prefix)
	}
	return none, nil
}
