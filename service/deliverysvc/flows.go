package deliverysvc

import (
	"context"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/internal/aws/logsink"
)

func (s *Service) addFlows() { logsink.AddFlows(s.env.Logs, s.flows) }

// flows is the logsink.Flows of delivery streams and channels.
func (s *Service) flows(_ context.Context, from string) (to []string, _ error) {
	active, _ := s.broker.ActiveDeliveries()
	for _, d := range active {
		switch arn := s.env.Home.DeliveryARN(d.Name); from {
		case s.env.Home.ARN(d.Source):
			to = append(to, arn)
		case arn:
			def, err := definition.Decode(d.Definition)
			if err != nil {
				return nil, err
			}
			return s.outputsOf(arn, def), nil
		}
	}
	return to, nil
}

// outputsOf returns a delivery stream's error log, its functions, and its destination if that is a stream here.
func (s *Service) outputsOf(arn string, d *definition.Definition) []string {
	group, _, _ := d.Log()
	to := []string{logsink.Entry{ARN: arn, Group: group}.GroupARN()}
	for _, processor := range d.Processing.Processors {
		for _, p := range processor.Parameters {
			if d.Processing.Enabled && p.Name == "LambdaArn" {
				to = append(to, strings.TrimSpace(p.Value))
			}
		}
	}
	if d.Stream != nil && s.mayBeThisCluster(d.Stream.Endpoint) {
		owner, _, _ := awsarn.Parse(arn, "firehose", "deliverystream/")
		to = append(to, s.targetARN(owner.Region, d.Stream))
	}
	return to
}

func (s *Service) mayBeThisCluster(endpoint string) bool {
	host, _, _ := net.SplitHostPort(endpoint)
	if u, err := url.Parse(endpoint); err == nil && u.Host != "" {
		host, endpoint = u.Hostname(), u.Host
	}
	return host == "localhost" || net.ParseIP(host).IsLoopback() ||
		slices.ContainsFunc(s.broker.Topology().Nodes, func(n metadata.Node) bool { return n.GRPC == endpoint || n.HTTP == endpoint })
}
