// Package connect opens the sources of mirrors with the node's credentials and its rules for outbound addresses.
package connect

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/kinesissource"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/runnelsource"
	"github.com/runnel-io/runnel/stream"
)

// ConsumerPrefix begins the names under which mirrors register for enhanced fan-out.
const ConsumerPrefix = "runnel-mirror-"

// Source is the open source of one mirror. It is safe for concurrent use.
type Source struct {
	mirror.Source
	// One of these is the embedded Source, and the other is nil.
	Runnel  *runnelsource.Source
	Kinesis *kinesissource.Source

	HTTP        *http.Client
	Credentials aws.CredentialsProvider

	spec      definition.Spec
	described sync.Map // of *description, by stream name
}

// Discover finds out what kind of source m has, and records that in m. It may return a warning.
func (n *Network) Discover(ctx context.Context, m *definition.Mirror) (warnings []string, _ error) {
	cfg, err := n.config(m)
	if err != nil {
		return nil, err
	}
	target, err := runnelsource.Discover(ctx, cfg, m.Spec.From, m.Spec.SourceRegion)
	if !errors.Is(err, runnelsource.ErrNotRunnel) {
		m.Runnel = &target
		return nil, err
	}
	m.Runnel, m.Spec.SourceRegion = nil, cmp.Or(m.Spec.SourceRegion, kinesissource.RegionOf(m.Spec.From), m.Spec.Region)
	if errors.Is(err, runnelsource.ErrNoGRPC) {
		warnings = append(warnings, "this mirror is not a standby: "+definition.Text(err))
	}
	return warnings, nil
}

// Open returns a source, which the caller must close. It makes no call.
func (n *Network) Open(m *definition.Mirror) (*Source, error) {
	cfg, err := n.config(m)
	if err != nil {
		return nil, err
	}
	s := &Source{HTTP: n.Reach.HTTP(), Credentials: cfg.Credentials, spec: m.Spec}
	transport := s.HTTP.Transport.(*http.Transport)
	transport.DialContext = func(ctx context.Context, _, address string) (net.Conn, error) { return n.dial(ctx, address) }
	transport.TLSClientConfig, transport.MaxIdleConnsPerHost = cfg.TLS.Clone(), 64
	transport.HTTP2 = &http.HTTP2Config{
		SendPingTimeout:           15 * time.Second, // or all calls would keep using a dead connection
		MaxReceiveBufferPerStream: 256 << 10,        // a response fills it while its reader waits for memory
	}
	if m.Runnel != nil {
		s.Runnel = runnelsource.New(cfg, *m.Runnel)
		s.Source = s.Runnel
		return s, nil
	}
	if cfg.Credentials == nil {
		return nil, errors.New("this node has no AWS credentials; name a secret")
	}
	kinesis := kinesissource.Config{
		Endpoint: m.Spec.From, Region: m.Spec.SourceRegion, HTTP: s.HTTP, Credentials: cfg.Credentials, Share: m.Spec.ReadShare, CreatedMs: m.CreatedMs,
	}
	if n.Copied != nil {
		kinesis.Copied = func(name string, shard uint32) (mirror.Shard, bool) { return n.Copied(m, name, shard) }
		kinesis.CopyIsForeign = func(name string) bool { return n.CopyIsForeign(m, name) }
	}
	if m.Spec.FanOut {
		kinesis.Consumer = ConsumerPrefix + m.ID
	}
	s.Kinesis, err = kinesissource.New(kinesis)
	s.Source = s.Kinesis
	return s, err
}

// Close ends all calls and connections.
func (s *Source) Close() error {
	defer s.HTTP.CloseIdleConnections()
	return s.Source.Close()
}

// Selected returns, in order, the streams that the mirror names and those that match its patterns.
// Only a pattern needs the right to list streams.
func (s *Source) Selected(ctx context.Context) ([]string, error) {
	names := slices.DeleteFunc(slices.Clone(s.spec.Streams), definition.IsPattern)
	if len(names) < len(s.spec.Streams) {
		all, err := s.Streams(ctx)
		if err != nil {
			return nil, err
		}
		names = append(names, slices.DeleteFunc(all, func(name string) bool { return stream.CheckName(name) != nil || !s.spec.Selects(name) })...)
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// Inspect describes a stream. Its role is zero unless the source is a Runnel.
func (s *Source) Inspect(ctx context.Context, name string) (found mirror.Local, err error) {
	if s.Runnel != nil {
		return s.Runnel.Inspect(ctx, name)
	}
	found.Stream, err = s.Describe(ctx, name)
	return found, err
}

// description is the last result of Recent for a stream.
type description struct {
	turn   chan struct{} // guards the rest
	at     time.Time
	stream mirror.Stream
	err    error
}

// Recent is Describe, but reuses a result that has arrived since a time, so that the copiers of a
// stream share one call. The result must not be modified.
func (s *Source) Recent(ctx context.Context, name string, since time.Time) (mirror.Stream, error) {
	stored, _ := s.described.LoadOrStore(name, &description{turn: make(chan struct{}, 1)})
	d := stored.(*description)
	select {
	case d.turn <- struct{}{}:
		defer func() { <-d.turn }()
	case <-ctx.Done():
		return mirror.Stream{}, ctx.Err()
	}
	if d.at.Before(since) {
		found, err := s.Describe(ctx, name)
		if ctx.Err() != nil {
			return found, ctx.Err()
		}
		d.at, d.stream, d.err = time.Now(), found, err
	}
	return d.stream, d.err
}
