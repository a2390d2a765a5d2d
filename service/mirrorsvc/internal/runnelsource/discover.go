package runnelsource

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/stream"
)

// portsPath is the route on the AWS port that leads to the gRPC port.
const portsPath = "/_mirror"

// ports is the body of that route. It names no host, because the route needs no signature.
type ports struct {
	Cluster string   `json:"runnelCluster"`
	GRPC    []string `json:"grpcPorts"`
}

var (
	// ErrNotRunnel means that an HTTP endpoint must be read through the Kinesis API.
	ErrNotRunnel = errors.New("the source is read through the Kinesis API")
	// ErrNoGRPC accompanies ErrNotRunnel if the endpoint does belong to a Runnel with mirrors.
	ErrNoGRPC = errors.New("its gRPC port cannot be reached")
)

// Discover contacts a source. from is its AWS endpoint as an http or https URL, or its gRPC addresses,
// separated by commas. Those use TLS after grpcs://, and no TLS after grpc://; without a scheme, they use
// what the source does. region is empty for the source's default.
func Discover(ctx context.Context, cfg Config, from, region string) (Target, error) {
	scheme, rest, isURL := strings.Cut(from, "://")
	if !isURL {
		scheme, rest = "", from
	}
	if scheme == "http" || scheme == "https" {
		return discoverByHTTP(ctx, cfg, from, region)
	}
	modes := map[string][]bool{"": {true, false}, "grpc": {false}, "grpcs": {true}}[scheme]
	addresses := strings.Split(strings.TrimSuffix(rest, "/"), ",")
	if modes == nil || len(addresses) > maxNodes || slices.ContainsFunc(addresses, func(a string) bool { return !validAddress(a) }) {
		return Target{}, errSourceSyntax
	}
	return identify(ctx, cfg, Target{Addresses: addresses, Region: region}, modes)
}

// errSourceSyntax does not quote the input, which could contain a password.
var errSourceSyntax = stream.Errorf(stream.CodeValidation,
	"the source must be an http:// or https:// endpoint, or up to %d gRPC addresses as [grpc://|grpcs://]HOST:PORT[,HOST:PORT]", maxNodes)

func validAddress(address string) bool {
	u, err := url.Parse("grpc://" + address)
	return err == nil && len(address) <= maxAddressBytes && u.Host == address && u.Hostname() != "" && u.Port() != ""
}

// identify completes a target. modes are the values of Target.TLS to try.
func identify(ctx context.Context, cfg Config, t Target, modes []bool) (_ Target, err error) {
	var info Info
	for _, t.TLS = range modes {
		s := New(cfg, t)
		info, err = s.Identify(ctx)
		_ = s.Close()
		// Only a server that does not speak TLS may lead to clear text. gRPC keeps just the text of that error.
		if err == nil || !strings.Contains(err.Error(), "handshake failed") || strings.Contains(err.Error(), "certificate") {
			break
		}
	}
	return info.Target, err
}

func discoverByHTTP(ctx context.Context, cfg Config, endpoint, region string) (Target, error) {
	u, err := url.Parse(endpoint)
	if err != nil || u.Hostname() == "" || u.User != nil {
		return Target{}, errSourceSyntax
	}
	for _, domain := range []string{".amazonaws.com", ".amazonaws.com.cn", ".api.aws"} {
		// Load balancers and instances, which may lead to a Runnel, are in these domains too.
		if strings.HasSuffix(u.Hostname(), domain) && (strings.HasPrefix(u.Host, "kinesis.") || strings.Contains(u.Host, ".kinesis.")) {
			return Target{}, ErrNotRunnel
		}
	}
	found, err := getPorts(ctx, cfg, u)
	if err != nil {
		return Target{}, err
	}
	modes := []bool{true, false}
	if u.Scheme == "https" {
		modes = modes[:1]
	}
	err = errors.New("it has none")
	for _, port := range found.GRPC[:min(len(found.GRPC), 2)] {
		t := Target{Addresses: []string{net.JoinHostPort(u.Hostname(), port)}, Region: region}
		switch t, err = identify(ctx, cfg, t, modes); {
		case err == nil && t.Cluster != found.Cluster:
			err = fmt.Errorf("%s belongs to another cluster", t.Addresses[0])
		case err == nil || stream.CodeOf(err) != stream.CodeUnavailable:
			return t, err
		}
	}
	return Target{}, fmt.Errorf("%w, because %w: %v", ErrNotRunnel, ErrNoGRPC, err)
}

func getPorts(ctx context.Context, cfg Config, endpoint *url.URL) (found ports, _ error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, endpoint.JoinPath(portsPath).String(), nil)
	if err != nil {
		return found, errSourceSyntax
	}
	transport := &http.Transport{
		TLSClientConfig: cfg.TLS, DisableKeepAlives: true,
		DialContext: func(_ context.Context, _, address string) (net.Conn, error) { return cfg.Dial(ctx, address) },
	}
	resp, err := transport.RoundTrip(req) // follows no redirect
	if err != nil {
		return found, stream.Errorf(stream.CodeUnavailable, "cannot reach the source %s: %v", endpoint.Host, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode >= http.StatusBadGateway && resp.StatusCode <= http.StatusGatewayTimeout {
		return found, stream.Errorf(stream.CodeUnavailable, "the source %s responds with status %d", endpoint.Host, resp.StatusCode)
	}
	if json.NewDecoder(io.LimitReader(resp.Body, 4<<10)).Decode(&found) != nil || found.Cluster == "" {
		return found, ErrNotRunnel
	}
	return found, nil
}
