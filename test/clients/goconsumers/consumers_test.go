// Package goconsumers drives runnel with two libraries that read streams in Go. It is a module of
// its own: what they need is no need of the product.
package goconsumers

import (
	"context"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"
	consumer "github.com/harlow/kinesis-consumer"
	store "github.com/harlow/kinesis-consumer/store/memory"
)

const half = "170141183460469231731687303715884105728"

func connect(t *testing.T) *kinesis.Client {
	t.Helper()
	endpoint, _, _ := strings.Cut(os.Getenv("RUNNEL_ENDPOINTS"), ",")
	if endpoint == "" {
		t.Fatal("RUNNEL_ENDPOINTS must say where nodes are: test/clients/run.sh does it")
	}
	return kinesis.New(kinesis.Options{
		BaseEndpoint: aws.String(endpoint), Region: "us-east-1", Credentials: credentials.NewStaticCredentialsProvider("AKIAEXAMPLE", "any", ""),
	})
}

// create creates a stream with 100 records in one shard.
func create(ctx context.Context, t *testing.T, client *kinesis.Client, name string) {
	t.Helper()
	if _, err := client.CreateStream(ctx, &kinesis.CreateStreamInput{StreamName: &name, ShardCount: aws.Int32(1)}); err != nil {
		t.Fatal(err)
	}
	put(ctx, t, client, name, 0)
}

// split splits the stream's shard, and puts 100 more records into the children.
func split(ctx context.Context, t *testing.T, client *kinesis.Client, name string) {
	t.Helper()
	in := &kinesis.SplitShardInput{StreamName: &name, ShardToSplit: aws.String("shardId-000000000000"), NewStartingHashKey: aws.String(half)}
	if _, err := client.SplitShard(ctx, in); err != nil {
		t.Fatal(err)
	}
	put(ctx, t, client, name, 100)
}

// put puts 100 records once the stream is ACTIVE.
func put(ctx context.Context, t *testing.T, client *kinesis.Client, name string, first int) {
	t.Helper()
	if err := kinesis.NewStreamExistsWaiter(client, func(o *kinesis.StreamExistsWaiterOptions) { o.MinDelay = 50 * time.Millisecond }).
		Wait(ctx, &kinesis.DescribeStreamInput{StreamName: &name}, time.Minute); err != nil {
		t.Fatal(err)
	}
	entries := make([]types.PutRecordsRequestEntry, 100)
	for i := range entries {
		text := strconv.Itoa(first + i)
		entries[i] = types.PutRecordsRequestEntry{Data: []byte(text), PartitionKey: &text}
	}
	out, err := client.PutRecords(ctx, &kinesis.PutRecordsInput{StreamName: &name, Records: entries})
	if err != nil || *out.FailedRecordCount != 0 {
		t.Fatal(out, err)
	}
}

// seen are the records that a consumer was given.
type seen struct {
	mu    sync.Mutex
	texts []string
	all   chan struct{} // closed when there are 200
}

func newSeen() *seen { return &seen{all: make(chan struct{})} }

func (s *seen) add(data []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.texts = append(s.texts, string(data)); len(s.texts) == 200 {
		close(s.all)
	}
}

// check fails unless each record came once, and those of the shard before those of its children.
func (s *seen) check(t *testing.T) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	numbers := make([]int, len(s.texts))
	for i, text := range s.texts {
		numbers[i], _ = strconv.Atoi(text)
		if i < 100 && numbers[i] != i {
			t.Fatalf("record %d came as number %d", numbers[i], i)
		}
	}
	slices.Sort(numbers)
	for i, n := range numbers {
		if n != i {
			t.Fatalf("there is no record %d, or it came twice", i)
		}
	}
}

func TestKinesisConsumer(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	client, got := connect(t), newSeen()
	create(ctx, t, client, "kinesis-consumer")
	split(ctx, t, client, "kinesis-consumer")
	c, err := consumer.New("kinesis-consumer", consumer.WithClient(client), consumer.WithStore(store.New()),
		consumer.WithShardIteratorType("TRIM_HORIZON"), consumer.WithScanInterval(100*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	scanning, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() {
		ended <- c.Scan(scanning, func(r *consumer.Record) error {
			got.add(r.Data)
			return nil
		})
	}()
	select {
	case <-got.all:
	case err := <-ended:
		t.Fatal("it ended early:", err)
	}
	stop()
	// Of a GetRecords that stop has interrupted the library keeps the text, not the error.
	if err := <-ended; err != nil && !strings.HasSuffix(err.Error(), context.Canceled.Error()) {
		t.Fatal(err)
	}
	got.check(t)
}
