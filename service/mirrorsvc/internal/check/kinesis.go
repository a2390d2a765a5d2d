package check

import (
	"context"
	"errors"
	"strings"

	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/kinesissource"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/lineage"
	"github.com/runnel-io/runnel/stream"
)

// maxConsumers is how many registered consumers Kinesis allows most streams.
const maxConsumers = 20

func badCredentials(err error) bool {
	return awsjson.Is(err, "ExpiredToken", "UnrecognizedClient", "InvalidClientTokenId", "InvalidSignature", "IncompleteSignature", "MissingAuthenticationToken")
}

func needsKMS(err error) bool { return awsjson.Is(err, "KMSAccessDenied") }

// checkKinesis checks a stream that is read through the Kinesis API.
func (s *streamCheck) checkKinesis(ctx context.Context) {
	if s.readable = s.tryRights(ctx) && s.describe(ctx); !s.readable {
		s.about("records", s.name).untested("no shard was sampled, because of the failure before")
		return
	}
	if n := len(s.remote.Consumers); s.Mirror.Spec.FanOut && n >= maxConsumers {
		s.about("fan-out", s.name).warning("Deregister a consumer, or leave out --fan-out.", "the stream has %d registered consumers, and Kinesis may allow no more", n)
	}
	s.sampleShards(ctx, func(shard mirror.Shard) { s.sample(ctx, shard) })
	if later, err := s.Source.Describe(ctx, s.name); err == nil {
		s.note(&sameIdentity, later.Identity == s.remote.Identity, "the stream was %s, and then %s", s.remote.Identity, later.Identity)
	}
	s.reportEvidence()
	s.cost = costByShard(s.remote.Shards, s.backlogs)
}

// tryRights reports whether the stream can be described and read.
func (s *streamCheck) tryRights(ctx context.Context) bool {
	f := s.about("rights", s.name)
	var allowed, untried []string
	rights := s.Source.Kinesis.Rights(s.name, s.Memory)
	for _, right := range rights {
		action := "kinesis:" + right.Operation
		switch err := persist(ctx, func() error { return right.Try(ctx) }); {
		case err == nil:
			allowed = append(allowed, action)
		case errors.Is(err, kinesissource.ErrUntried):
			untried = append(untried, action)
		case badCredentials(err) || definition.HasCode(err, stream.CodeNotFound) && len(allowed) == 0:
			s.about("stream", s.name).failed(remedy(err, action), "%s", definition.Text(err))
			return false
		case definition.HasCode(err, stream.CodeAccessDenied):
			f.failed(remedy(err, action), "%s", definition.Text(err))
		case right.Operation == "DescribeStreamConsumer" && awsjson.Is(err, "UnknownOperation"):
			s.about("fan-out", s.name).failed("Leave out --fan-out.", "the source does not support enhanced fan-out")
		default:
			s.about("stream", s.name).failed("", "%s", definition.Text(err))
		}
	}
	if len(untried) > 0 {
		f.untested("%s: these calls need the response of one that has failed", strings.Join(untried, ", "))
	}
	if len(allowed) < len(rights) {
		return false
	}
	f.passed("%s", strings.Join(allowed, ", "))
	return true
}

// describe reports whether the stream's shards fit together.
func (s *streamCheck) describe(ctx context.Context) bool {
	var described mirror.Local
	err := persist(ctx, func() (err error) {
		described, err = s.Source.Inspect(ctx, s.name)
		return err
	})
	if definition.HasCode(err, stream.CodeAccessDenied) {
		s.about("rights", s.name).failed(remedy(err, "the action that the error names"), "%s", definition.Text(err))
		return false
	}
	if err == nil {
		s.remote, err = described, checkLineage(described.Shards)
	}
	if err != nil {
		s.about("lineage", s.name).failed(remedy(err, ""), "%s", definition.Text(err))
		return false
	}
	s.about("lineage", s.name).passed("a copy can follow the reshards that lead to its open shards")
	return true
}

// checkLineage takes an imagined copy through all reshards.
func checkLineage(source []mirror.Shard) error {
	const maxGenerations = 200 // each costs a pass over all shards
	open, err := lineage.First(source)
	copied := map[uint32]bool{} // whether each is closed
	for range maxGenerations {
		if err != nil || len(open) == 0 {
			break
		}
		for _, shard := range open {
			copied[shard.Index] = false
		}
		var shards []mirror.Shard
		for _, shard := range source {
			if closed, ok := copied[shard.Index]; ok {
				shard.Closed = closed
				shards = append(shards, shard)
			}
		}
		var steps []lineage.Step
		steps, _, err = lineage.Next(shards, source)
		open = nil
		for _, step := range steps {
			for _, parent := range step.Parents {
				copied[parent.Index] = true
			}
			open = append(open, step.Children...)
		}
	}
	return err
}
