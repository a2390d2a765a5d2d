// Package kinesissource reads the streams of a mirror through the Kinesis API, by polling or with
// enhanced fan-out. It takes only a share of the source's quotas, and checks all that the source sends.
// docs/reference/mirror-assumptions.md lists what it relies on beyond the promises of the API.
package kinesissource

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// The default and the range of Config.Share.
const (
	defaultShare = 0.5
	minShare     = 0.01
	maxShare     = 1000
)

// Config defines a Source.
type Config struct {
	Endpoint, Region string
	HTTP             *http.Client // must have no Timeout, because a subscription lasts five minutes
	Credentials      aws.CredentialsProvider
	// Share is the fraction of each shard's read quota to use; 0 is half. Above 1 suits a source without quotas.
	Share float64
	// Consumer, unless it is empty, selects enhanced fan-out under this name. The first read registers it.
	Consumer string
	// CreatedMs is when the mirror was created. What had expired by then is not a gap.
	CreatedMs int64
	// Copied, unless it is nil, returns the StartNumber and CreatedSec of a shard that the mirror's copy has.
	Copied func(name string, shard uint32) (mirror.Shard, bool)
	// CopyIsForeign, unless it is nil, reports whether an open shard of the mirror's copy has foreign numbers.
	CopyIsForeign func(name string) bool
}

// Source implements mirror.Source. A node needs one for each mirror, because it paces the calls.
type Source struct {
	cfg    Config
	client awsjson.Client
	pacer  pacer

	mu      sync.Mutex
	remotes map[string]*remote // by stream name
}

// RegionOf returns the region of an endpoint of AWS, and "" for any other.
func RegionOf(endpoint string) string { return awsjson.RegionOf(endpoint) }

// New returns a Source. It makes no call.
func New(cfg Config) (*Source, error) {
	cfg.Share = cmp.Or(cfg.Share, defaultShare)
	if cfg.CopyIsForeign == nil {
		cfg.CopyIsForeign = func(string) bool { return false }
	}
	if cfg.Copied == nil {
		cfg.Copied = func(string, uint32) (mirror.Shard, bool) { return mirror.Shard{}, false }
	}
	switch u, err := url.Parse(cfg.Endpoint); {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil || u.RawQuery != "":
		return nil, invalid("the source is not a valid URL; use https://HOST, without a user name or a query")
	case cfg.Region == "":
		return nil, invalid("the region of %s is unknown; specify it", cfg.Endpoint)
	case !(cfg.Share >= minShare && cfg.Share <= maxShare):
		return nil, invalid("the read share is %v; it must be from %v to %v", cfg.Share, minShare, maxShare)
	}
	return &Source{cfg: cfg, remotes: map[string]*remote{}, client: awsjson.Client{
		API: awsjson.Kinesis, Endpoint: cfg.Endpoint, Region: cfg.Region, HTTP: cfg.HTTP, Credentials: cfg.Credentials,
	}}, nil
}

// Close implements mirror.Source. The consumer stays registered, because other nodes may use it.
func (s *Source) Close() error { return nil }

// Open implements mirror.Source.
func (s *Source) Open(of mirror.Stream, shard uint32, after mirror.Place, memory mirror.Budget) mirror.Reader {
	r := s.newReader(of, shard, after, memory)
	r.copying, r.expiry.mirrorCreatedMs = true, s.cfg.CreatedMs
	if s.cfg.Consumer != "" {
		r.feed = &subscriber{target: r.target}
	} else {
		r.feed = newPoller(r.target, s.cfg.Share)
	}
	return r
}

// ForVerify returns a view for reading shards that are also being copied. It always polls, because a second
// subscription would end the copier's. It takes turns with the copiers of this node, and it reads at half
// the share to leave room for those of other nodes.
func (s *Source) ForVerify() mirror.Source { return verifying{s} }

type verifying struct{ *Source }

func (v verifying) Open(of mirror.Stream, shard uint32, after mirror.Place, memory mirror.Budget) mirror.Reader {
	r := v.newReader(of, shard, after, memory)
	share := v.cfg.Share
	if v.cfg.Consumer == "" {
		share /= 2
	}
	r.feed = newPoller(r.target, share)
	return r
}

// input is the body of a request.
type input = map[string]any

// accountRates are the calls a second that Kinesis allows a whole account. It allows at least
// streamRate of each other operation for each stream.
var accountRates = map[string]float64{"DescribeStreamSummary": 20, "ListStreams": 5, "GetResourcePolicy": 5, "RegisterStreamConsumer": 5}

const streamRate = 5

// control makes a control-plane call about a stream.
func (s *Source) control(ctx context.Context, operation, name string, in input, output any) error {
	q, rate := quota{operation: operation}, accountRates[operation]
	if rate == 0 {
		q.stream, rate = name, streamRate
	}
	// Other nodes make these calls too, so each takes only half of the share.
	interval := seconds(2 / (rate * max(s.cfg.Share, defaultShare)))
	return s.pacer.do(ctx, q, interval, func() error { return s.client.Do(ctx, operation, in, output) })
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// invalid returns the error for a source that cannot be copied correctly.
func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeInvalidArgument, format, args...)
}

func unavailable(format string, args ...any) error {
	return stream.Errorf(stream.CodeUnavailable, format, args...)
}

func interrupted(cause error) error {
	return unavailable("reading the source was interrupted: %w", cause)
}
