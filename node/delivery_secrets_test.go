package node_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/delivery/secrets"
	"github.com/runnel-io/runnel/internal/testkit/freeport"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
)

// hidden is in every secret of TestSecretsAreNeverTold, and nowhere else.
const hidden = "hush"

// secretive are destinations at a server that is not there, with secrets wherever they can have
// some. Two take long to give up: no record goes there.
var secretive = map[string]string{
	"http": `"HttpEndpointDestinationConfiguration": {
		"EndpointConfiguration": {"Url": "http://SERVER/in?key=hush-query", "AccessKey": "hush-access"}`,
	"http-kept": `"HttpEndpointDestinationConfiguration": {"EndpointConfiguration": {"Url": "http://SERVER/in?hush-bare"},
		"SecretsManagerConfiguration": {"Enabled": true, "SecretARN": "arn:aws:secretsmanager:us-east-1:000000000000:secret:kept"}`,
	"splunk": `"SplunkDestinationConfiguration": {"HECEndpoint": "http://SERVER", "HECEndpointType": "Raw", "HECToken": "hush-token"`,
	"splunk-kept": `"SplunkDestinationConfiguration": {"HECEndpoint": "http://SERVER", "HECEndpointType": "Raw",
		"SecretsManagerConfiguration": {"Enabled": true, "SecretARN": "arn:aws:secretsmanager:us-east-1:000000000000:secret:kept"}`,
	"search": `"AmazonopensearchserviceDestinationConfiguration": {"RoleARN": "arn:aws:iam::000000000000:role/r", "ClusterEndpoint": "http://SERVER",
		"IndexName": "i", "Username": "hush-user", "Password": "hush-password"`,
	"postgres": `"RedshiftDestinationConfiguration": {"RoleARN": "arn:aws:iam::000000000000:role/r", "ClusterJDBCURL": "jdbc:postgresql://SERVER/db",
		"Username": "ann", "Password": "hush-password", "CopyCommand": {"DataTableName": "t", "CopyOptions": "csv"}`,
	"kafka-described":  `"KafkaDestinationConfiguration": {"BootstrapServers": "SERVER", "TopicName": "t", "SASLMechanism": "SCRAM-SHA-256", "Username": "ann", "Password": "hush-password"`,
	"stream-described": `"StreamDestinationConfiguration": {"Endpoint": "SERVER", "StreamName": "s", "TLS": true, "AccessKeyId": "ann", "SecretAccessKey": "hush-key"`,
}

// safeBuffer is a log that is read while it is written.
type safeBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *safeBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *safeBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}

// TestSecretsAreNeverTold has deliveries fail, and looks for secrets in all that is told of it.
func TestSecretsAreNeverTold(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	server, err := freeport.Addr()
	if err != nil {
		t.Fatal(err)
	}
	log, objects := &safeBuffer{}, t.TempDir()
	c, metrics := secretiveNode(t, log, objects)
	for name, to := range secretive {
		document := `{` + strings.ReplaceAll(to, "SERVER", server) + `, "RetryOptions": {"DurationInSeconds": 1},
			"S3Configuration": {"RoleARN": "arn:aws:iam::000000000000:role/r", "BucketARN": "arn:aws:s3:::b", "BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 0}}`
		if name != "postgres" { // whose bucket has them
			document += `, "BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 0}`
		}
		if err := c.CreateDeliveryTo(ctx, name, "", document+"}}"); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
	told, fail := map[string]string{}, 0
	for name := range secretive {
		puts := !strings.HasSuffix(name, "-described")
		told["description of "+name] = described(ctx, t, c, name, puts)
		if puts {
			fail++
		}
	}
	told["log"], told["metrics"] = log.String(), fetch(t, metrics)
	err = filepath.WalkDir(objects, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			b, readErr := os.ReadFile(path)
			told[path] = string(b)
			return readErr
		}
		return err
	})
	if err != nil || len(told) < 2+len(secretive)+fail || strings.Count(told["log"], "shard delivery failed") < fail || !strings.Contains(told["metrics"], "runnel_delivery_failed_records") {
		t.Errorf("there is too little to look at: %d texts, %v, and the log\n%s", len(told), err, told["log"])
	}
	if put := `aws_firehose_incoming_records_total{delivery_stream_name="http"} 1`; !strings.Contains(told["metrics"], put) {
		t.Errorf("records that are put over gRPC do not count: there is no %s", put)
	}
	for what, text := range told {
		if at := strings.Index(text, hidden); at >= 0 {
			t.Errorf("%s has a secret: …%s…", what, text[max(0, at-200):min(len(text), at+50)])
		}
	}
}

// secretiveNode is a node that delivers to anywhere, with the URL of its metrics.
func secretiveNode(t *testing.T, log io.Writer, objects string) (c *client.Client, metrics string) {
	t.Helper()
	kept := t.TempDir()
	if err := os.WriteFile(filepath.Join(kept, "kept"), []byte(`{"api_key": "hush-kept", "hec_token": "hush-kept"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	known, err := secrets.Open(kept)
	if err != nil {
		t.Fatal(err)
	}
	all, err := directory.Open(objects)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = all.Close() })
	admin, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n := testcluster.Start(t, broker.Config{}, func(cfg *node.Config) {
		cfg.Logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))
		cfg.Admin, cfg.Delivery.Local, cfg.Delivery.Secrets = admin, true, known
		cfg.Delivery.Buckets = func(bucket, _ string) (destination.Store, error) { return destination.Under(all, bucket), nil }
	})
	return n.Client(t), "http://" + admin.Addr().String() + "/metrics"
}

// described is what is told of a delivery stream, with puts once a record was put and set aside.
func described(ctx context.Context, t *testing.T, c *client.Client, name string, puts bool) string {
	t.Helper()
	var d client.DeliveryInfo
	put := !puts
	testenv.EventuallyNoError(t, name+" is described", func() error {
		if !put { // it is CREATING at first
			results, err := c.PutDelivery(ctx, name, [][]byte{[]byte(`{"a":1}`)})
			put = err == nil && results[0].Err == nil
		}
		var err error
		if d, err = c.DescribeDelivery(ctx, name); err == nil && puts && (d.Node == nil || len(d.Node.Failures) == 0) {
			return fmt.Errorf("no record is set aside: %+v", d.Node)
		}
		return err
	})
	return fmt.Sprintf("%+v %+v", d, d.Node)
}

func fetch(t *testing.T, url string) string {
	t.Helper()
	resp, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
