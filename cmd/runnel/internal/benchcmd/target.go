package benchcmd

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/bench/overaws"
	"github.com/runnel-io/runnel/bench/overgrpc"
	"github.com/runnel-io/runnel/bench/scenario"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/cmd/runnel/internal/workload"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/stream"
)

// target holds the settings that say how the service is reached.
type target struct {
	protocol    string
	http        string
	http2       bool
	http2Push   bool
	connections int

	records *workload.Workload // nil for random payloads with the keys of --keys
}

// targetSettings adds the settings that select the stream and the protocol.
func (b *bench) targetSettings() {
	s := b.settings
	s.Add(config.Setting{Name: "protocol", Usage: "`grpc|json|cbor`: use Runnel's gRPC API, or the AWS API with JSON or CBOR encoding", Default: b.defaultOf("protocol", "grpc"), Parse: config.OneOf(&b.protocol, "grpc", "json", "cbor")})
	s.Add(config.Setting{Name: "http", Usage: "`ADDRESS` or URL of the AWS API, for --protocol json and cbor, and for the buckets of bench delivery; in the other loads, a comma-separated list spreads the calls over several nodes", Default: "127.0.0.1:4567", Parse: config.Text(&b.http)})
	s.AddSwitch("http2", "use HTTP/2 for all AWS API requests", &b.http2)
	s.AddSwitch("http2-push", "use HTTP/2 for SubscribeToShard even without --http2", &b.http2Push)
	s.Add(config.Setting{Name: "connections", Usage: "`COUNT` of gRPC connections per node for puts", Default: "2", Parse: config.Int(&b.connections, 1, 64)})
	s.Add(config.Setting{Name: "stream", Usage: "`NAME` of an existing stream to use (default: a temporary stream)", Parse: cli.AnyText(&b.run.Stream)})
	s.Add(config.Setting{Name: "shards", Usage: "`COUNT` of shards in the temporary stream", Default: b.defaultOf("shards", "4"), Parse: config.Int(&b.run.Shards, 1, 10_000)})
	s.Check(func() error {
		if b.run.Stream == "" {
			return nil
		}
		return stream.CheckFullName(b.run.Stream)
	})
}

// service connects to what is loaded.
func (b *bench) service() (scenario.Service, func() error, error) {
	if b.protocol == "grpc" {
		opts, err := b.remote.Credentials()
		if err != nil {
			return nil, nil, err
		}
		s, err := overgrpc.New(b.remote.Config.Endpoint, b.connections, append(opts, b.options...)...)
		if err != nil {
			return nil, nil, cli.Usage("endpoint: %w", err)
		}
		return s, s.Close, nil
	}
	return b.overAWS()
}

func (b *bench) overAWS() (scenario.Service, func() error, error) {
	cfg, err := b.awsConfig(b.http)
	if err != nil {
		return nil, nil, err
	}
	s, err := overaws.New(cfg)
	if err != nil {
		return nil, nil, cli.Usage("--http: %w", err)
	}
	if b.given("http") && !b.given("endpoint") { // the server's gRPC address is unknown, if it is Runnel at all
		return s, s.Close, nil
	}
	return purging{s, b.remote}, s.Close, nil
}

// purging deletes the temporary stream over gRPC if it can, because the AWS API leaves it to be kept for undo.
type purging struct {
	*overaws.Service
	remote *remote.Remote
}

func (p purging) Delete(ctx context.Context, name string) error {
	if p.purge(ctx, name) == nil {
		return nil
	}
	return p.Service.Delete(ctx, name)
}

func (p purging) purge(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	c, err := p.remote.Connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	prefix, err := p.remote.NamePrefix(ctx, c)
	if err != nil {
		return err
	}
	return c.DeleteAndPurgeStream(ctx, prefix+name)
}

// awsConfig returns how to reach the AWS API at an address or URL, or at a comma-separated list of them.
func (b *bench) awsConfig(addresses string) (overaws.Config, error) {
	key, err := b.remote.AccessKey()
	if err != nil {
		return overaws.Config{}, err
	}
	scheme := "http://"
	var secure *tls.Config
	if b.remote.Config.CA != "" {
		if secure, err = b.remote.TLS(); err != nil {
			return overaws.Config{}, err
		}
		scheme = "https://"
	}
	var urls []string
	for url := range strings.SplitSeq(addresses, ",") {
		if url = strings.TrimSpace(url); !strings.Contains(url, "://") {
			if host, port, err := net.SplitHostPort(url); err == nil && (host == "" || net.ParseIP(host).IsUnspecified()) {
				url = "127.0.0.1:" + port // a node's listen address, from a shared configuration
			}
			url = scheme + url
		}
		urls = append(urls, url)
	}
	return overaws.Config{
		TLS:      secure,
		Endpoint: strings.Join(urls, ","), Encoding: b.protocol, HTTP2: b.http2, HTTP2Push: b.http2Push, Region: cmp.Or(b.remote.Region, os.Getenv("AWS_REGION")),
		AccessKeyID: key.ID, SecretAccessKey: key.Secret, SessionToken: key.SessionToken,
	}, nil
}

// given reports whether a setting was chosen in any way, even if its flag repeats the default.
func (b *bench) given(name string) bool { return b.settings.FromFlag(name) || b.isChosen(name) }

// isChosen reports whether a setting differs from its default.
func (b *bench) isChosen(name string) bool {
	return slices.ContainsFunc(b.settings.Chosen(), func(s *config.Setting) bool { return s.Name == name })
}

// useRegion applies --region to stream names. The AWS protocol has the region in its signatures.
func (b *bench) useRegion(ctx context.Context) error {
	if b.protocol != "grpc" || b.remote.Region == "" {
		return nil
	}
	c, err := b.remote.Connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if b.run.NamePrefix, err = b.remote.NamePrefix(ctx, c); err != nil {
		return err
	}
	for _, name := range []*string{&b.run.Stream, &b.run.Delivery.Name} {
		if *name != "" && !strings.Contains(*name, "/") {
			*name = b.run.NamePrefix + *name
		}
	}
	return nil
}
