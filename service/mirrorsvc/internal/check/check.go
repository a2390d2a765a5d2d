// Package check finds out whether a mirror would work, and what its first copy would cost. It only reads.
// See docs/operations/mirrors/check.md.
package check

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/connect"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/leases"
	"github.com/runnel-io/runnel/stream"
)

const (
	// samplingTime is for all streams together. Shards that have not been begun by then are left out.
	samplingTime = 3 * time.Minute
	// streamsTime is how long streams are begun, which the source's quotas can make take seconds each.
	streamsTime     = 10 * time.Minute
	parallelStreams = 8
	parallelShards  = 64
)

// Config defines a check.
type Config struct {
	Mirror *definition.Mirror // without streams
	Source *connect.Source
	// Warnings holds the warnings from opening the source.
	Warnings []string
	Memory   mirror.Budget
	Disks    Disks
	// Obstacle returns an error if this cluster cannot have a copy of a stream.
	Obstacle func(context.Context, *mirror.Local) error
	// Leases describes a lease table, apart from its Streams.
	Leases func(table string) leases.Config
	// Send is called by one goroutine at a time.
	Send func(*runnelv1.CheckMirrorResponse) error
}

type checker struct {
	Config
	*reporter
	turns   *semaphore.Weighted // of parallelShards
	link    sync.Mutex          // held while the speed of a gRPC source is measured
	streams []*streamCheck
}

// streamCheck is the check of one stream.
type streamCheck struct {
	*checker
	name     string
	remote   mirror.Local // without shards if it could not be described
	readable bool
	cost     *cost // nil if it is unknown

	mu        sync.Mutex // guards the rest while shards are sampled
	encrypted bool
	backlogs  map[uint32]backlog
	evidence  evidence
}

// Run sends its findings. It returns an error only if it cannot, or if ctx ends.
func Run(ctx context.Context, cfg Config) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	c := &checker{Config: cfg, reporter: &reporter{send: cfg.Send, ctx: ctx, cancel: cancel}, turns: semaphore.NewWeighted(parallelShards)}
	c.reportSource()
	if !c.selectStreams(ctx) {
		return context.Cause(ctx)
	}
	begun := time.Now()
	each(ctx, parallelStreams, c.streams, func(s *streamCheck) {
		if time.Since(begun) > streamsTime {
			c.about("stream", s.name).untested("the check ran out of time; check this stream alone")
			return
		}
		s.run(ctx)
	})
	for _, table := range c.Mirror.Spec.LeaseTables {
		c.checkLeases(ctx, table)
	}
	c.reportUntestable()
	c.reportTotal()
	return context.Cause(ctx)
}

func (c *checker) reportSource() {
	f := c.about("source", "")
	if c.Source.Runnel != nil {
		f.passed("a Runnel cluster, which is read over gRPC in region %s", c.Mirror.Spec.SourceRegion)
	} else {
		f.passed("it is read through the Kinesis API, in region %s", c.Mirror.Spec.SourceRegion)
	}
	for _, text := range c.Warnings {
		f.warning("", "%s", text)
	}
}

func (c *checker) selectStreams(ctx context.Context) bool {
	f := c.about("streams", "")
	var names []string
	err := persist(ctx, func() (err error) {
		names, err = c.Source.Selected(ctx)
		return err
	})
	if err == nil {
		err = c.Mirror.Add(names)
	}
	if err != nil {
		f.failed(remedy(err, "kinesis:ListStreams"), "%s", definition.Text(err))
		return false
	}
	for _, pattern := range c.Mirror.Spec.Streams {
		if !slices.ContainsFunc(names, func(name string) bool { return definition.Matches(pattern, name) }) {
			f.warning("Check --stream and --source-region.", "no stream in region %s matches %s yet", c.Mirror.Spec.SourceRegion, pattern)
		}
	}
	for _, name := range names {
		c.streams = append(c.streams, &streamCheck{checker: c, name: name, backlogs: map[uint32]backlog{}, evidence: evidence{}})
	}
	return len(names) > 0
}

func (s *streamCheck) run(ctx context.Context) {
	s.progress("checking stream %s", s.name)
	if s.Source.Runnel != nil {
		s.checkRunnel(ctx)
	} else {
		s.checkKinesis(ctx)
	}
	s.remote.Name = s.name
	if err := s.Obstacle(ctx, &s.remote); err != nil {
		s.about("name", s.name).failed("", "%s", definition.Text(err))
	} else {
		s.about("name", s.name).passed("this cluster has no stream of that name")
	}
	switch f := s.about("encryption", s.name); {
	case s.remote.Identity == "":
	case s.remote.KeyID == "" && !s.encrypted:
		f.passed("the stream is not encrypted")
	case s.Mirror.Spec.AcceptsEncrypted():
		f.passed("the stream is encrypted, and its copy would use %s", cmp.Or(s.Mirror.Spec.KeyID, "no key"))
	default:
		f.failed("Name a local key with --key-id, or give --allow-clear-text.", "the stream has encrypted records")
	}
	s.reportCost()
	if len(s.Mirror.Spec.LeaseTables) == 0 { // nothing else needs them, and there can be many
		s.remote.Shards = nil
	}
	s.backlogs = nil
}

// sampleShards calls sample for as many shards as the stream's part of the time allows, in random order.
func (s *streamCheck) sampleShards(ctx context.Context, sample func(mirror.Shard)) {
	shards := slices.Clone(s.remote.Shards)
	rand.Shuffle(len(shards), func(i, j int) { shards[i], shards[j] = shards[j], shards[i] })
	part := samplingTime / time.Duration(max(1, len(s.streams)/parallelStreams))
	begun, done := time.Now(), 0
	each(ctx, parallelShards, shards, func(shard mirror.Shard) {
		if shard.Index != shards[0].Index && time.Since(begun) > part || s.turns.Acquire(ctx, 1) != nil {
			return
		}
		defer s.turns.Release(1)
		sample(shard)
		s.mu.Lock()
		defer s.mu.Unlock()
		done++
		s.progress("sampled %d of %d shards of stream %s", done, len(shards), s.name)
	})
	if done < len(shards) {
		s.about("shards", s.name).untested("there was time to sample only %d of its %d shards; the estimate takes the others to be like them", done, len(shards))
	}
}

func each[T any](ctx context.Context, parallel int, all []T, do func(T)) {
	var group errgroup.Group
	group.SetLimit(parallel)
	for _, one := range all {
		if ctx.Err() != nil {
			break
		}
		group.Go(supervise.ErrFunc(ctx, func() error {
			do(one)
			return nil
		}))
	}
	_ = group.Wait() // the supervisor has reported a panic
}

// persist repeats a call a few times if it fails in a way that a mirror would wait out.
func persist(ctx context.Context, call func() error) error {
	const maxAttempts = 5
	for attempt := 1; ; attempt++ {
		err := call()
		if !definition.HasCode(err, stream.CodeUnavailable) || attempt == maxAttempts || !retry.Sleep(ctx, retry.Backoff(100*time.Millisecond, time.Second, attempt)) {
			return err
		}
	}
}

// remedy returns the advice for the error of a call that needs some actions, or "".
func remedy(err error, actions string) string {
	switch {
	case badCredentials(err):
		return "Check the access key in --secret, or the AWS credentials of the nodes."
	case needsKMS(err):
		return "Allow kms:Decrypt on the stream's key."
	case definition.HasCode(err, stream.CodeAccessDenied):
		return fmt.Sprintf("Allow %s at the source.", actions)
	case definition.HasCode(err, stream.CodeNotFound):
		return "Check the name, --source-region, and the account of the credentials."
	}
	return ""
}
