// Package runnelsource has both sides of the protocol by which a mirror reads another Runnel cluster.
// Register adds the server to a node, and Source is the client. See docs/internals/formats/mirror-protocol.md.
package runnelsource

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"net"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/memory"
	mirrorv1 "github.com/runnel-io/runnel/proto/mirror/v1"
	"github.com/runnel-io/runnel/stream"
)

const (
	callTimeout = 15 * time.Second
	// stopTimeout is for the calls that wait for work in progress at the source.
	stopTimeout = 2 * time.Minute
)

// Config says how to connect to a source.
type Config struct {
	// Dial makes every connection, so it must apply the rules for outbound addresses.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// TLS has the roots and the client certificate. It may be nil.
	TLS *tls.Config
	// Credentials sign the calls. Without any, calls are not signed.
	Credentials aws.CredentialsProvider
	// CreatedMs is when the mirror was created. Records that had expired by then are not reported as a gap.
	CreatedMs int64
	// Mirror owns the stops of StopWrites. Both it and AllowWrites return CodeFenced for the stop of another.
	Mirror string
}

// Target says where a source is. It is stored with the mirror.
type Target struct {
	Addresses []string `json:"addresses"`
	TLS       bool     `json:"tls,omitempty"`
	Region    string   `json:"region,omitempty"`
	Prefix    string   `json:"prefix,omitempty"` // turns a plain name into the source's full name
	// Nodes are the addresses that the cluster has advertised. They are used if Addresses fail, and only
	// while they lead to Cluster.
	Cluster string   `json:"cluster,omitempty"`
	Nodes   []string `json:"nodes,omitempty"`
}

// Info is what a source says about itself.
type Info struct {
	Target
	Realm stream.Realm
}

// Source implements mirror.Source. Besides the errors of that interface, it returns CodeAccessDenied, and
// CodeInvalidArgument if the source has lost records that the reader has.
type Source struct {
	createdMs      int64
	region, prefix string
	nodes          *nodes
	watchers       *watchers
}

// New returns a source. It makes no call.
func New(cfg Config, t Target) *Source {
	n := newNodes(cfg, t)
	return &Source{createdMs: cfg.CreatedMs, region: t.Region, prefix: t.Prefix, nodes: n, watchers: newWatchers(n)}
}

// Close ends all calls.
func (s *Source) Close() error {
	s.nodes.close()
	s.watchers.close()
	return nil
}

// rpc has the clients of one node of the source.
type rpc struct {
	mirrorv1.SourceServiceClient
	mirrorv1.PromotionServiceClient
}

// invoke makes a unary call. If the node fails, it tries once more with another.
func invoke[Req, Resp any](ctx context.Context, s *Source, timeout time.Duration,
	method func(rpc, context.Context, Req, ...grpc.CallOption) (Resp, error), req Req,
) (resp Resp, err error) {
	var tried *node
	for range 2 {
		n, pickErr := s.nodes.pick(ctx)
		if pickErr != nil || n == tried {
			return resp, cmp.Or(err, pickErr)
		}
		attempt, cancel := context.WithTimeout(ctx, timeout)
		resp, err = method(n.rpc, attempt, req)
		cancel()
		if err == nil {
			break
		}
		tried, err = n, s.nodes.failed(ctx, n, err)
	}
	return resp, err
}

// Identify asks the source about itself.
func (s *Source) Identify(ctx context.Context) (Info, error) {
	resp, err := invoke(ctx, s, callTimeout, rpc.Identify, &mirrorv1.IdentifyRequest{Region: s.region})
	if err != nil {
		return Info{}, err
	}
	t := s.nodes.learn(resp)
	t.Prefix = resp.GetPrefix()
	if stream.CheckFullName(t.Prefix+"s") != nil {
		return Info{}, stream.Errorf(stream.CodeUnavailable, "the source sent the invalid prefix %.64q", t.Prefix)
	}
	return Info{t, stream.Realm{Account: resp.GetAccount(), Region: resp.GetRegion()}}, nil
}

// Streams implements mirror.Source.
func (s *Source) Streams(ctx context.Context) ([]string, error) {
	resp, err := invoke(ctx, s, callTimeout, rpc.ListStreams, &mirrorv1.ListStreamsRequest{Region: s.region})
	return slices.DeleteFunc(resp.GetNames(), func(name string) bool { return stream.CheckName(name) != nil }), err
}

// Describe implements mirror.Source.
func (s *Source) Describe(ctx context.Context, name string) (mirror.Stream, error) {
	local, err := s.Inspect(ctx, name)
	return local.Stream, err
}

// Inspect is Describe with the stream's role. The result has no ID.
func (s *Source) Inspect(ctx context.Context, name string) (found mirror.Local, _ error) {
	resp, err := invoke(ctx, s, callTimeout, rpc.Describe, &mirrorv1.DescribeRequest{Stream: s.prefix + name, AcceptNumberPrefix: true})
	if err == nil {
		err = cmp.Or(unmarshal(resp.GetDescription(), &found.Stream), unmarshal(resp.GetRole(), &found.Role))
	}
	found.Name = name
	return found, err
}

func unmarshal(encoded []byte, v any) error {
	const maxObjects = 500_000 // an empty object takes forty times its size once it is decoded
	if bytes.Count(encoded, []byte("{")) > maxObjects {
		return stream.Errorf(stream.CodeUnavailable, "the source sent more than %d JSON objects", maxObjects)
	}
	if err := json.Unmarshal(encoded, v); err != nil {
		return stream.Errorf(stream.CodeUnavailable, "the source sent invalid JSON: %v", err)
	}
	return nil
}

// Progress returns the state of all shards. It includes every write that was acknowledged before the call.
func (s *Source) Progress(ctx context.Context, of mirror.Stream) (shards []mirror.Progress, _ error) {
	resp, err := invoke(ctx, s, callTimeout, rpc.GetProgress, &mirrorv1.GetProgressRequest{Stream: s.prefix + of.Name, Identity: of.Identity})
	if err == nil {
		err = unmarshal(resp.GetShards(), &shards)
	}
	return shards, err
}

// Drained reports whether a copy with the given progress has every open shard and every unexpired record
// of the source. Unlike Page.CaughtUp, the result cannot be older than the call.
func (s *Source) Drained(ctx context.Context, of mirror.Stream, copied []mirror.Progress) (bool, error) {
	described, err := s.Describe(ctx, of.Name)
	if err != nil {
		return false, err
	}
	shards, err := s.Progress(ctx, of) // also checks the identity
	if err != nil {
		return false, err
	}
	have := map[uint32]mirror.Place{}
	for _, p := range copied {
		have[p.Shard] = p.Copied
	}
	for _, p := range shards {
		last, exists := have[p.Shard]
		if !exists && !p.Closed {
			return false, nil
		}
		if last.Position == p.Last.Position {
			continue
		}
		// Only a read shows whether the remaining records have expired.
		r := s.open(described, p.Shard, last, memory.NewShare(minPageCredit))
		page, err := r.Next(ctx)
		r.Close()
		if err != nil || len(page.Records) > 0 || !page.Ended && r.next <= p.Last.Position {
			return false, err
		}
	}
	return true, nil
}

// StopWrites makes the stream reject puts and reshards. No record is stored after it has returned.
func (s *Source) StopWrites(ctx context.Context, of mirror.Stream) error {
	return s.setWrites(ctx, of, true)
}

// AllowWrites reverses StopWrites.
func (s *Source) AllowWrites(ctx context.Context, of mirror.Stream) error {
	return s.setWrites(ctx, of, false)
}

func (s *Source) setWrites(ctx context.Context, of mirror.Stream, stopped bool) error {
	current, err := s.Inspect(ctx, of.Name)
	if err != nil {
		return err
	}
	_, err = invoke(ctx, s, stopTimeout, rpc.SetWrites, &mirrorv1.SetWritesRequest{
		Stream: s.prefix + of.Name, Identity: of.Identity, Stopped: stopped, Epoch: current.Role.Epoch, Mirror: s.nodes.cfg.Mirror,
	})
	return err
}

// Snapshot returns the result of Standby.Export at the source.
func (s *Source) Snapshot(ctx context.Context, of mirror.Stream) ([]byte, error) {
	resp, err := invoke(ctx, s, callTimeout, rpc.GetStandby, &mirrorv1.GetStandbyRequest{Stream: s.prefix + of.Name, Identity: of.Identity})
	return resp.GetSnapshot(), err
}

// StopStandby calls Standby.Stop at the source. It must follow StopWrites.
func (s *Source) StopStandby(ctx context.Context, of mirror.Stream) error {
	return s.setStandby(ctx, of, true)
}

// ResumeStandby calls Standby.Resume at the source. It must follow AllowWrites.
func (s *Source) ResumeStandby(ctx context.Context, of mirror.Stream) error {
	return s.setStandby(ctx, of, false)
}

func (s *Source) setStandby(ctx context.Context, of mirror.Stream, stopped bool) error {
	_, err := invoke(ctx, s, stopTimeout, rpc.SetStandby, &mirrorv1.SetStandbyRequest{Stream: s.prefix + of.Name, Identity: of.Identity, Stopped: stopped})
	return err
}
