package service_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func disable(names ...string) func(*node.Config) {
	return func(cfg *node.Config) { cfg.DisabledServices = names }
}

func TestDisabledServicesRejectCallsAndKeepTheirData(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n, p := &testNode{t: t}, newPipelines(t)
		n.Node = testcluster.Start(t, broker.Config{}, p.configure, n.serveAWS, func(cfg *node.Config) { cfg.Delivery.Place.Dir = t.TempDir() })
		p.create(n)
		p.put(n)
		p.await(n)
		n.Stop()
		n.Restart(n.serveAWS, disable(supervise.Optional...))
		p.put(n)

		rest := func(service, method, path string) *http.Request {
			return n.signed(n.request(method, n.url+path, ""), aws.Credentials{AccessKeyID: "a", SecretAccessKey: "b"}, service, "")
		}
		for r, name := range map[*http.Request]string{
			n.target("Kinesis_20131202.ListQueues", "1.1", "{}"):                supervise.Queues,
			n.target("Kinesis_20131202.ListChannels", "1.1", "{}"):              supervise.Delivery,
			n.target("Firehose_20150804.ListDeliveryStreams", "1.1", "{}"):      supervise.Delivery,
			n.target("AWSGlue.GetDatabases", "1.1", "{}"):                       supervise.Catalog,
			n.target("AWSGlue.GetCrawlers", "1.1", "{}"):                        supervise.Crawlers,
			n.target("AWSGlue.GetJobs", "1.1", "{}"):                            supervise.Jobs,
			n.target("DataPipeline.ListPipelines", "1.1", "{}"):                 supervise.Jobs,
			n.target("AmazonAthena.ListWorkGroups", "1.1", "{}"):                supervise.Queries,
			n.target("KinesisAnalytics_20150814.ListApplications", "1.1", "{}"): supervise.SQL,
			n.target("DynamoDB_20120810.ListTables", "1.0", "{}"):               supervise.Tables,
			rest("monitoring", "GET", cloudWatchAction+"ListMetrics"):           supervise.Metrics,
			rest("sts", "GET", "/?Version=2011-06-15&Action=GetCallerIdentity"): supervise.Identity,
			rest("lambda", "GET", "/2015-03-31/functions/"):                     supervise.Functions,
			rest("s3", "GET", "/lake/key"):                                      supervise.Buckets,
		} {
			n.expect(r, 400, name+" service is disabled on this node. Add it to --services")
		}
		n.expect(rest("s3", "HEAD", "/lake/key"), 501, "")
		for _, method := range []string{runnelv1.TrafficService_ListTraffic_FullMethodName, runnelv1.BrowseService_BrowseRecords_FullMethodName} {
			if _, err := exchange(n.call(aws.Credentials{}, method), true, ""); status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), "--services") {
				t.Errorf("%s: %v", method, err)
			}
		}
		time.Sleep(10 * time.Second)
		for _, name := range supervise.Optional {
			if loops := supervisorOf(n.Node).Service(name).Interrupt(errors.New("planted")); loops > 0 {
				t.Errorf("%s runs %d loops", name, loops)
			}
		}
		if got := failures(n.Node); got != "" {
			t.Errorf("alarms: %s", got)
		}
		n.Stop()
		n.Restart(n.serveAWS, disable())
		p.await(n)
	})
}

func TestOneNodeRunsTheServicesOfACluster(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		p := newPipelines(t)
		nodes := testcluster.StartCluster(t, 3, p.configure, disable(supervise.Optional...))
		enable := func(i int) *testNode {
			n := &testNode{t: t, Node: nodes[i]}
			n.Stop()
			n.Restart(n.serveAWS, disable())
			return n
		}
		first := enable(0)
		p.create(first)
		time.Sleep(5 * time.Second) // for the new groups to settle
		must(t, first.Broker().Cluster().StepDown(t.Context()))
		p.put(first)
		p.await(first)

		first.Stop()
		alarms := func() string { return failures(nodes[1]) + failures(nodes[2]) }
		time.Sleep(35 * time.Second)
		if got := alarms(); !strings.Contains(got, "service sql is disabled on this node, and no other takes over") {
			t.Errorf("alarms without a stand-in: %q", got)
		}
		second := enable(1)
		p.put(second)
		p.await(second)
		testenv.Eventually(t, "the alarm has cleared", func() bool { return alarms() == "" })
	})
}
