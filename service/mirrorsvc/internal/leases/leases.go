// Package leases copies the lease table of a Kinesis Client Library (KCL) application from a DynamoDB
// endpoint into a local table of the same name, so that the application can resume on a mirror's copy.
package leases

import (
	"context"
	"errors"
	"net/http"
	"regexp"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/internal/awscall"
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
}

// Result counts the source's leases.
type Result struct {
	Leases   int
	HeldBack int // those whose checkpoint the copy has not reached
}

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
	if err := CheckTable(cfg.Table); err != nil {
		return Result{}, err
	}
	name, streamName, _ := strings.Cut(cfg.Table, "=")
	c := copier{
		source: awsjson.Client{API: awsjson.DynamoDB, Endpoint: cfg.Endpoint, Region: cfg.Region, HTTP: cfg.HTTP, Credentials: cfg.Credentials},
		local:  localTable{cfg.Local, name, cfg.Mirror},
		copies: indexCopies(cfg.Streams, streamName),
	}
	const maxAttempts = 5
	for attempt := 1; ; attempt++ {
		result, err := c.run(ctx)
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
	source awsjson.Client
	local  localTable
	copies copies
}

// run reads the local table before the source's and makes its writes conditional on what it read, so
// that a slow run cannot replace the leases of a later one.
func (c *copier) run(ctx context.Context) (Result, error) {
	stored, err := c.local.read(ctx)
	if err != nil {
		return Result{}, err
	}
	original, err := scan(ctx, c.source.Do, c.local.name)
	if err != nil {
		return Result{}, err
	}
	wanted, result, err := c.copies.translate(original, stored)
	if err == nil && stored == nil {
		err = c.local.create(ctx)
	}
	if err != nil {
		return Result{}, err
	}
	return result, c.local.write(ctx, stored, wanted)
}

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeInvalidArgument, format, args...)
}
