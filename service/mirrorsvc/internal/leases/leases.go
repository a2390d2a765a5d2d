// Package leases copies the lease table of a Kinesis Client Library (KCL) application from a DynamoDB
// endpoint into a local table of the same name, so that the application can resume on a mirror's copy.
package leases

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/internal/awscall"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/lineage"
	"github.com/runnel-io/runnel/stream"
)

// Config defines one copy of a table.
type Config struct {
	Mirror string // its ID, which marks the local table
	// Table is TABLE or TABLE=STREAM. A single-stream table does not name its stream, so it needs
	// the second form if there are several Streams.
	Table string

	Endpoint, Region string
	HTTP             *http.Client
	Credentials      aws.CredentialsProvider

	Local   Caller
	Streams []Stream
	// Refresh returns a later state of Streams. It is nil if the copies do not advance.
	Refresh func(context.Context) ([]Stream, error)
	Now     func() time.Time
}

// Caller calls this cluster's tables. An awscall.Session implements it.
type Caller interface {
	Do(ctx context.Context, call awscall.Call, output any) error
}

// Stream is the state of a copy.
type Stream struct {
	Name     string // at the source
	Shards   []mirror.Shard
	Progress []mirror.Progress
	// NumberPrefix is as in mirror.Stream.
	NumberPrefix string
	// Expired, which may be nil, reports whether the source has dropped a shard that the copy lacks.
	Expired func(shard uint32) bool
}

// Dropped reports whether a shard has expired, given a list of the source's shards. The list may be old,
// because shards that it does not have yet come after its last.
func Dropped(listed []mirror.Shard, shard uint32) bool {
	_, found := lineage.Find(listed, shard)
	return !found && len(listed) > 0 && shard < listed[len(listed)-1].Index
}

// Result counts the source's leases.
type Result struct {
	Leases   int
	HeldBack int // those whose checkpoint the copy has not reached
	// Checkpoints leaves out the leases of expired shards.
	Checkpoints []Checkpoint
}

func (r *Result) add(c Checkpoint) {
	if r.Checkpoints = append(r.Checkpoints, c); c.HeldBack {
		r.HeldBack++
	}
}

// Checkpoint is the position in a lease.
type Checkpoint struct {
	Lease    string // its key
	Stream   string
	Shard    uint32
	Value    string // a sequence number, or a word such as SHARD_END
	HeldBack bool
}

// Finished reports whether the application has read the shard to its end.
func (c Checkpoint) Finished() bool { return c.Value == shardEnd }

// HasNumber reports whether the value must be a sequence number.
func (c Checkpoint) HasNumber() bool { return !slices.Contains(words, c.Value) }

// ErrMoved is the cause of the error for a table that an application has written to in this cluster.
var ErrMoved = errors.New("an application has used it in this cluster, so it is no longer copied")

var tablePattern = regexp.MustCompile(`^[\w.-]{3,255}(=[\w.-]{1,128})?$`)

// CheckTable checks a value for Config.Table.
func CheckTable(text string) error {
	if !tablePattern.MatchString(text) {
		return invalid("%.300q is not a valid lease table; use TABLE or TABLE=STREAM", text)
	}
	return nil
}

// EndpointFor returns the DynamoDB endpoint that belongs to a Kinesis endpoint. Outside AWS it is the same.
func EndpointFor(kinesis string) string {
	region := awsjson.RegionOf(kinesis)
	switch {
	case region == "":
		return kinesis
	case strings.HasPrefix(kinesis, "https://kinesis"):
		return strings.Replace(kinesis, "kinesis", "dynamodb", 1)
	case strings.HasPrefix(region, "cn-"):
		return "https://dynamodb." + region + ".amazonaws.com.cn"
	}
	return "https://dynamodb." + region + ".amazonaws.com"
}

// Copy brings the local table up to date. It fails with CodeInUse if the mirror did not create that table,
// or if an application has used it. Calls may overlap, also on different nodes.
func Copy(ctx context.Context, cfg Config) (Result, error) {
	return attempt(ctx, cfg, (*copier).run)
}

// ReadSource returns what Copy would, but changes nothing and ignores the local table.
func ReadSource(ctx context.Context, cfg Config) (Result, error) {
	return attempt(ctx, cfg, func(c *copier, ctx context.Context) (Result, error) {
		_, result, err := c.translate(ctx, nil)
		return result, err
	})
}

// ReadLocal returns the checkpoints that the local table has for the shards of the copies, whichever client wrote
// them. It fails with CodeNotFound if there is no such table.
func ReadLocal(ctx context.Context, cfg Config) (Result, error) {
	return attempt(ctx, cfg, (*copier).readLocal)
}

// attempt repeats run while the local table is being changed or the source throttles.
func attempt(ctx context.Context, cfg Config, run func(*copier, context.Context) (Result, error)) (Result, error) {
	if err := CheckTable(cfg.Table); err != nil {
		return Result{}, err
	}
	name, streamName, _ := strings.Cut(cfg.Table, "=")
	c := &copier{
		cfg: cfg, single: streamName,
		source: awsjson.Client{API: awsjson.DynamoDB, Endpoint: cfg.Endpoint, Region: cfg.Region, HTTP: cfg.HTTP, Credentials: cfg.Credentials},
		local:  localTable{cfg.Local, name, cfg.Mirror},
	}
	const maxAttempts = 5
	for attempt := 1; ; attempt++ {
		result, err := run(c, ctx)
		if err == nil {
			return result, nil
		}
		transient := errors.Is(err, errChanging) || awsjson.Throttled(err)
		if !transient || attempt == maxAttempts || !retry.Sleep(ctx, retry.Backoff(200*time.Millisecond, 2*time.Second, attempt)) {
			return Result{}, stream.Errorf(stream.CodeOf(err), "lease table %s: %w", name, err)
		}
	}
}

type copier struct {
	cfg    Config
	single string // the stream of a single-stream table, if Config.Table names it
	source awsjson.Client
	local  localTable
}

// run reads the local table before the source's and makes its writes conditional on what it read, so
// that a slow run cannot replace the leases of a later one.
func (c *copier) run(ctx context.Context) (Result, error) {
	stored, err := c.local.read(ctx)
	if err != nil {
		return Result{}, err
	}
	wanted, result, err := c.translate(ctx, stored)
	if err == nil && stored == nil {
		err = c.local.create(ctx)
	}
	if err != nil {
		return Result{}, err
	}
	return result, c.local.write(ctx, stored, wanted)
}

// settleTimeout covers the seconds by which a copy that has caught up trails its source. With enhanced
// fan-out, an idle shard takes up to 18 to settle.
const settleTimeout = 25 * time.Second

// translate reads the source's table. A sequence number does not show whether its
// record has expired or has yet to be copied, so it waits until the copies are complete up to that read.
func (c *copier) translate(ctx context.Context, stored table) (table, Result, error) {
	original, err := scan(ctx, c.source.Do, c.local.name)
	if err != nil {
		return nil, Result{}, err
	}
	for streams, readMs, begun := c.cfg.Streams, c.cfg.Now().UnixMilli(), time.Now(); ; {
		copies := indexCopies(streams, c.single, readMs)
		if c.cfg.Refresh == nil || !copies.undecided(original, stored) || time.Since(begun) > settleTimeout || !retry.Sleep(ctx, 500*time.Millisecond) {
			return copies.translate(original, stored)
		}
		if streams, err = c.cfg.Refresh(ctx); err != nil {
			return nil, Result{}, err
		}
	}
}

func (c *copier) readLocal(ctx context.Context) (result Result, _ error) {
	if err := c.local.call(ctx, "DescribeTable", input{"TableName": c.local.name}, nil); err != nil {
		return result, err
	}
	stored, err := scan(ctx, c.local.call, c.local.name)
	if err != nil {
		return result, err
	}
	copies := indexCopies(c.cfg.Streams, c.single, 0)
	for _, key := range slices.Sorted(maps.Keys(stored)) {
		if of, index, err := copies.locate(key); err == nil && stored[key].isLease() && of.shards[index] != nil {
			result.Leases++
			value := stored[key].text("checkpoint")
			result.add(Checkpoint{Lease: key, Stream: of.Name, Shard: index, Value: value, HeldBack: value == shardEnd && !of.shards[index].closed})
		}
	}
	return result, nil
}

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeInvalidArgument, format, args...)
}
