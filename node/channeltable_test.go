package node_test

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/delivery/destination/iceberg"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
)

// forgetful is a catalog of Iceberg whose answer to the first table is lost.
func forgetful(t *testing.T) *iceberg.Catalog {
	made, lost := map[string]json.RawMessage{}, false
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/config", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "{}") })
	mux.HandleFunc("POST /v1/namespaces/shop/tables", func(w http.ResponseWriter, r *http.Request) {
		var said struct {
			Name       string
			Properties json.RawMessage
		}
		if err := json.NewDecoder(r.Body).Decode(&said); err != nil {
			t.Error(err)
		}
		if made[said.Name] != nil {
			w.WriteHeader(http.StatusConflict)
			return
		}
		made[said.Name] = said.Properties
		if !lost {
			lost = true
			panic(http.ErrAbortHandler)
		}
		_, _ = io.WriteString(w, "{}")
	})
	mux.HandleFunc("GET /v1/namespaces/shop/tables/{name}", func(w http.ResponseWriter, r *http.Request) {
		_ = json.NewEncoder(w).Encode(map[string]any{"metadata": map[string]any{"properties": made[r.PathValue("name")]}})
	})
	mux.HandleFunc("DELETE /v1/namespaces/shop/tables/{name}", func(w http.ResponseWriter, r *http.Request) {
		delete(made, r.PathValue("name"))
		w.WriteHeader(http.StatusNoContent)
	})
	var one sync.Mutex
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		one.Lock()
		defer one.Unlock()
		mux.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	return &iceberg.Catalog{URL: s.URL, Client: s.Client()}
}

// A table that was made for a channel that is not there is in nobody's way; that of another channel is.
func TestAbandonedTable(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	all, err := directory.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer all.Close()
	testcluster.Start(t, broker.Config{}, func(cfg *node.Config) {
		cfg.Auth, cfg.HTTP, cfg.Delivery.Iceberg = auth.Off, l, forgetful(t)
		cfg.Delivery.Buckets = func(bucket, _ string) (destination.Store, error) { return destination.Under(all, bucket), nil }
	})
	at := "http://" + l.Addr().String()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, at, strings.NewReader(
		`{"SchemaName":"orders","DataFormat":"JSON","Compatibility":"NONE","SchemaDefinition":"{\"type\":\"object\",\"properties\":{\"n\":{\"type\":\"integer\"}}}"}`))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/x-amz-json-1.1")
	r.Header.Set("X-Amz-Target", "AWSGlue.CreateSchema")
	answer, err := http.DefaultClient.Do(r)
	if err != nil || answer.StatusCode != http.StatusOK || answer.Body.Close() != nil {
		t.Fatalf("make a schema: %v, %v", answer, err)
	}
	c := kinesis.New(kinesis.Options{Region: "us-east-1", BaseEndpoint: &at, Credentials: credentials.NewStaticCredentialsProvider("test", "test", "")})
	for _, name := range []string{"orders", "others"} {
		if _, err := c.CreateStream(t.Context(), &kinesis.CreateStreamInput{StreamName: &name, StreamModeDetails: &types.StreamModeDetails{StreamMode: types.StreamModeOnDemand}}); err != nil {
			t.Fatal(err)
		}
		if err := kinesis.NewStreamExistsWaiter(c, func(o *kinesis.StreamExistsWaiterOptions) { o.MinDelay = 50 * time.Millisecond }).
			Wait(t.Context(), &kinesis.DescribeStreamInput{StreamName: &name}, time.Minute); err != nil {
			t.Fatal(err)
		}
	}
	create := func(name, source string) error {
		in := newChannel(name)
		in.StreamConfigurationList[0].StreamARN = aws.String(strings.Replace(orders, "orders", source, 1))
		in.StreamConfigurationList[0].RecordConfiguration.GSRSchemaARN = aws.String("arn:aws:glue:us-east-1:000000000000:schema/default-registry/orders")
		in.S3TablesDestinationConfiguration = &types.S3TablesDestinationConfiguration{
			DeadLetterQueueS3Configuration: in.S3DestinationConfiguration.DeadLetterQueueS3Configuration,
			S3TablesConfigurationList: []types.S3TablesConfiguration{{
				TableBucketARN: aws.String("arn:aws:s3tables:us-east-1:000000000000:bucket/lake"), Namespace: aws.String("shop"), TableName: aws.String("orders"), CompressionType: types.S3TablesCompressionTypeZstd,
			}},
		}
		in.S3DestinationConfiguration = nil
		_, err := c.CreateChannel(t.Context(), in)
		return err
	}
	if err := create("first", "orders"); err == nil || !strings.Contains(err.Error(), "Cannot create table") {
		t.Fatalf("a table whose catalog does not answer: %v", err)
	}
	if err := create("second", "orders"); err != nil {
		t.Errorf("the table is there, and no channel: %v", err)
	}
	for _, name := range []string{"second", "third"} {
		if err := create(name, "others"); err == nil || !strings.Contains(err.Error(), "already exists") {
			t.Errorf("the table of a channel: %v", err)
		}
	}
}
