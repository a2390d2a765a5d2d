package remote

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/progress"
	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/lib/retry"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

const (
	// outageLimit is how long a read is retried. It covers an election or the restart of a node.
	outageLimit   = time.Minute
	retryInterval = 200 * time.Millisecond
)

// AWS is the state of a command whose service has only an AWS API. It uses gRPC just to find the
// account, the region and that API.
type AWS struct {
	*Remote
	Account string
	Header  http.Header // added to calls

	address string   // --http
	urls    []string // the first is in use
	aws     awsjson.Client
	keyless bool // the user gave no access key, so calls are signed with a placeholder
}

// NewAWS is like [New], and adds --http. command begins the notices about retries.
func NewAWS(std cli.Stdio, command string, about Resource, outputs ...string) *AWS {
	s := &AWS{Remote: New(std, about, outputs...)}
	s.Retries = progress.NewRetryNotice(std.Err, command)
	s.Settings.Add(config.Setting{
		Name: "http", Parse: cli.AnyText(&s.address),
		Usage: "`ADDRESS` or URL of the AWS API of the node at --endpoint, or several separated by commas (default: the addresses that the nodes advertise)",
	})
	return s
}

// Bind gives cmd the flags, and runs do once the AWS API has been found.
func (s *AWS) Bind(cmd *cobra.Command, do func(ctx context.Context, args []string) error) *cobra.Command {
	return s.Remote.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		if err := s.connect(ctx, c); err != nil {
			return err
		}
		defer s.aws.HTTP.CloseIdleConnections()
		err := do(ctx, args)
		if s.keyless && awsjson.Is(err, "UnrecognizedClient") {
			return stream.Errorf(stream.CodeAccessDenied, "this cluster requires an access key")
		}
		_, classified := errors.AsType[*cli.Failure](err)
		if !classified && awsjson.Rejected(err) && stream.CodeOf(err) == stream.CodeUnavailable { // the code of all unknown exceptions
			return errors.New(err.Error())
		}
		return err
	})
}

func (s *AWS) connect(ctx context.Context, c *client.Client) error {
	var header metadata.MD
	regions, err := runnelv1.NewRegionServiceClient(c.ReadConn()).GetRegions(ctx, &runnelv1.GetRegionsRequest{}, grpc.Header(&header))
	if err != nil {
		return err
	}
	addresses := strings.Split(s.address, ",")
	if s.address == "" {
		topology, _ := c.Topology(ctx) // a standalone node has none
		addresses = awsAddresses(s.Config.Endpoint, header.Get(awsjson.AddressHeader), topology.Nodes)
	}
	for _, address := range addresses {
		url, err := AWSURL(address, s.Config.CA != "")
		if err != nil {
			return err
		}
		s.urls = append(s.urls, url)
	}
	if s.urls == nil {
		return cli.Usage("cannot find the AWS API of the node at %s, whose ports may be mapped; give its address with --http or $RUNNEL_HTTP", s.Config.Endpoint)
	}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment}
	key, err := s.AccessKey()
	if err == nil && s.Config.CA != "" {
		transport.TLSClientConfig, err = s.TLS()
	}
	s.keyless = key.ID == ""
	s.Account, s.aws = regions.GetCallerAccount(), awsjson.Client{
		Region: cmp.Or(s.Region, regions.GetHomeRegion()), HTTP: &http.Client{Transport: transport},
		Credentials: credentials.NewStaticCredentialsProvider(cmp.Or(key.ID, "runnel"), cmp.Or(key.Secret, "runnel"), key.SessionToken),
	}
	return err
}

// awsAddresses returns the AWS addresses of the nodes in endpoints, followed by the other nodes' addresses.
// own is awsjson.AddressHeader, which older nodes do not send. If an endpoint's port is not the one that
// the node knows, ports are being mapped, and the node's AWS port could belong to an unrelated node here.
func awsAddresses(endpoints string, own []string, nodes []client.ClusterNode) (found []string) {
	advertised := map[string]string{}
	for _, node := range nodes {
		advertised[node.GRPC] = node.HTTP
	}
	var grpcHost, grpcPort, awsHost, awsPort string
	if len(own) == 2 {
		grpcHost, grpcPort, _ = net.SplitHostPort(own[0])
		awsHost, awsPort, _ = net.SplitHostPort(own[1])
	}
	for endpoint := range strings.SplitSeq(endpoints, ",") {
		switch host, port, _ := net.SplitHostPort(endpoint); {
		case advertised[endpoint] != "":
			found = append(found, advertised[endpoint])
		case port == grpcPort && awsPort != "":
			if ip := net.ParseIP(awsHost); awsHost != grpcHost && !ip.IsUnspecified() && !ip.IsLoopback() {
				host = cmp.Or(awsHost, host)
			}
			found = append(found, net.JoinHostPort(host, awsPort))
		case port == "7070":
			found = append(found, net.JoinHostPort(host, "4567"))
		}
	}
	for _, node := range nodes {
		if found != nil && node.HTTP != "" && !slices.Contains(found, node.HTTP) {
			found = append(found, node.HTTP)
		}
	}
	// Begin with the node that has just answered, because another may be frozen.
	first := max(0, slices.Index(found, net.JoinHostPort(awsHost, awsPort)))
	return slices.Concat(found[first:], found[:first])
}

// NextNode makes later calls go to the next node.
func (s *AWS) NextNode() { s.urls = slices.Concat(s.urls[1:], s.urls[:1]) }

// Client returns a client for the current node.
func (s *AWS) Client(api awsjson.API) *awsjson.Client {
	c := s.aws
	c.API, c.Endpoint, c.Header = api, s.urls[0], s.Header
	return &c
}

// Call makes an idempotent call. During an outage, it tries each node in turn.
func (s *AWS) Call(ctx context.Context, api awsjson.API, operation string, input, output any) error {
	for deadline := time.Now().Add(outageLimit); ; s.NextNode() {
		began := time.Now()
		err := s.Client(api).Do(ctx, operation, input, output)
		if err == nil || stream.CodeOf(err) != stream.CodeUnavailable || awsjson.Rejected(err) {
			s.Retries.Observe(began, nil)
			return err
		}
		if time.Now().After(deadline) || !retry.Sleep(ctx, retryInterval) {
			return err
		}
		s.Retries.Observe(began, err)
	}
}
