package service_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// jsonCall returns a request for an operation such as Kinesis_20131202.PutRecord, in us-east-1.
func (n *testNode) jsonCall(service, target, body string) *http.Request {
	r := n.request("POST", n.url, body)
	r.Header.Set("X-Amz-Target", target)
	r.Header.Set("Content-Type", "application/x-amz-json-1.1")
	if service == "dynamodb" {
		r.Header.Set("Content-Type", "application/x-amz-json-1.0")
	}
	return n.signed(r, aws.Credentials{AccessKeyID: "any", SecretAccessKey: "any"}, service, body)
}

func TestCapRequestsAreCheckedAndAudited(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startNode(t, auth.Strict)
		as := func(key aws.Credentials) *client.Client {
			return n.Client(t, client.WithKey(key.AccessKeyID, key.SecretAccessKey, ""))
		}
		u := newCapUser(t, n.Node)
		for _, name := range []string{"open", "secret"} {
			u.must(nil, n.Broker().CreateStream(t.Context(), broker.StreamSpec{Name: name, Shards: 1}))
		}
		withRegion := func(req *runnelv1.SetCapRequest, region string) *runnelv1.SetCapRequest {
			req.Regions = &runnelv1.SetCapRequest_Regions{Names: []string{region}}
			return req
		}
		for want, req := range map[string]*runnelv1.SetCapRequest{
			"a stream or an account": {},
			"not found":              capRequest("missing", capBytes, false),
			"not -1 bytes":           capRequest("open", -1, false),
			"needs a storage cap":    capRequest("open", 0, true),
			"12 digits":              {Subject: &runnelv1.SetCapRequest_Account{Account: "12"}},
			"not for a stream":       withRegion(capRequest("open", 0, false), "eu-west-1"),
			"invalid region":         withRegion(capRequest(homeAccount, 0, false), "EU"),
		} {
			if _, err := u.c.Caps().SetCap(t.Context(), req); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v: got %v, want %q", req, err, want)
			}
		}
		u.setCap("open", capBytes, true)
		if want := "stream/open bytes=1048576 expire=true"; !strings.Contains(n.audit.String(), want) {
			t.Errorf("the audit log lacks %q:\n%s", want, n.audit.String())
		}

		reader := n.key(client.KeySpec{Policies: []string{`{"Statement": [
			{"Effect": "Allow", "Action": "*", "Resource": "arn:aws:kinesis:*:*:stream/open"},
			{"Effect": "Allow", "Action": "kinesis:ListStreams", "Resource": "*"}]}`}})
		guest := n.key(client.KeySpec{Account: "111122223333", Policies: []string{`{"Statement": [{"Effect": "Allow", "Action": "*", "Resource": "*"}]}`}})
		n.Stop()
		n.Restart(func(cfg *node.Config) { cfg.HTTP, cfg.Admin, cfg.NoLocalOperators = nil, nil, true })
		for subject, key := range map[string]aws.Credentials{"open": reader, "111122223333": guest} {
			c := as(key).Caps()
			_, setErr := c.SetCap(t.Context(), capRequest(subject, 0, false))
			_, listErr := c.ListCaps(t.Context(), &runnelv1.ListCapsRequest{})
			_, getErr := c.GetStreamSize(t.Context(), &runnelv1.GetStreamSizeRequest{Stream: "secret"})
			for _, err := range []error{setErr, listErr, getErr} {
				if stream.CodeOf(err) != stream.CodeAccessDenied {
					t.Errorf("the owner of %s got %v, want access denied", subject, err)
				}
			}
		}
		resp, err := as(reader).Caps().ListStreamSizes(t.Context(), &runnelv1.ListStreamSizesRequest{Streams: []string{"open", "secret", "missing"}})
		if sizes := resp.GetSizes(); len(sizes) != 1 || sizes[0].GetCap().GetMaxBytes() != capBytes {
			t.Errorf("sizes = %v, %v; want only that of the open stream", sizes, err)
		}
	})
}

func TestCapExplainsItselfAndSparesUndeliveredRecords(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startNode(t, auth.Form)
		u := newCapUser(t, n.Node)
		testcluster.Create(t, u.c, "s", 1)
		u.must(nil, n.Broker().CreateDelivery(t.Context(), broker.DeliverySpec{Name: "d", Definition: []byte("{}")}))
		time.Sleep(3 * time.Second)
		d, err := n.Broker().LookupDelivery("d")
		u.must(nil, err)
		u.setCap(homeAccount, 2*capBytes, true)
		u.wantRoom(d.Source, capRecords, capRecords)
		u.put("s", 3*capRecords)
		u.wantCondition(true)
		if got := len(u.numbers("s")); got < capRecords*7/8 || got > capRecords {
			t.Errorf("the stream keeps %d records, want about %d", got, capRecords)
		}
		u.wantRoom(d.Source, 0, 0)

		u.setCap(homeAccount, capBytes, false)
		const message = "Storage cap reached: account 000000000000 has used its cap of 1 MiB."
		n.expect(n.jsonCall("kinesis", "Kinesis_20131202.PutRecord", `{"StreamName":"s","PartitionKey":"k","Data":"eA=="}`), 400, message)
		n.expect(n.jsonCall("kinesis", "Kinesis_20131202.PutRecords", `{"StreamName":"s","Records":[{"PartitionKey":"k","Data":"eA=="}]}`), 200, message)
		n.expect(n.jsonCall("firehose", "Firehose_20150804.PutRecord", `{"DeliveryStreamName":"d","Record":{"Data":"eA=="}}`), 503, message)
	})
}

func TestRegionCapRefusesOnlyNewResources(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := &testNode{t: t}
		n.Node = testcluster.Start(t, broker.Config{}, n.serveAWS)
		u := newCapUser(t, n.Node)
		allow := func(regions ...string) {
			req := capRequest(homeAccount, 0, false)
			req.Regions = &runnelv1.SetCapRequest_Regions{Names: regions}
			u.must(u.c.Caps().SetCap(t.Context(), req))
		}
		createAll := func(name string, status int, message string) {
			t.Helper()
			for _, c := range [][3]string{
				{"kinesis", "Kinesis_20131202.CreateStream", `{"StreamName":%q,"ShardCount":1}`},
				{"glue", "AWSGlue.CreateDatabase", `{"DatabaseInput":{"Name":%q}}`},
				{"glue", "AWSGlue.CreateRegistry", `{"RegistryName":%q}`},
				{"athena", "AmazonAthena.CreateWorkGroup", `{"Name":%q}`},
				{"kinesisanalytics", "KinesisAnalytics_20150814.CreateApplication", `{"ApplicationName":%q}`},
				{"dynamodb", "DynamoDB_20120810.CreateTable", `{"TableName":%q,"BillingMode":"PAY_PER_REQUEST",
					"KeySchema":[{"AttributeName":"k","KeyType":"HASH"}],"AttributeDefinitions":[{"AttributeName":"k","AttributeType":"S"}]}`},
			} {
				n.expect(n.jsonCall(c[0], c[1], fmt.Sprintf(c[2], name)), status, message)
			}
			time.Sleep(time.Second)
		}
		const denied = "may create resources only in eu-west-1"
		createAll("old", 200, "")
		allow("eu-west-1")
		createAll("new", 400, denied)
		n.expect(n.jsonCall("athena", "AmazonAthena.CreateNamedQuery", `{"Name":"q","Database":"d","QueryString":"SELECT 1"}`), 400, denied)
		for name, refused := range map[string]bool{"d": true, homeAccount + "/channel-us-east-1/d": true, homeAccount + "/channel-eu-west-1/d": false} {
			if err := n.Broker().CreateDelivery(t.Context(), broker.DeliverySpec{Name: name, Source: "old"}); caps.IsRegionError(err) != refused {
				t.Errorf("create delivery stream %s: %v", name, err)
			}
		}
		testcluster.Create(t, u.c, homeAccount+"/eu-west-1/new", 1)
		testcluster.Create(t, u.c, "111122223333/us-east-1/new", 1)

		createAll("old", 400, "already")
		n.expect(n.jsonCall("kinesis", "Kinesis_20131202.PutRecord", `{"StreamName":"old","PartitionKey":"k","Data":"eA=="}`), 200, "SequenceNumber")
		n.expect(n.jsonCall("glue", "AWSGlue.DeleteDatabase", `{"Name":"old"}`), 200, "")
		allow()
		createAll("new", 200, "")
	})
}
