package client_test

import (
	"context"
	"errors"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/clienttest"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/client/producer"
	"github.com/runnel-io/runnel/client/queue"
	"github.com/runnel-io/runnel/stream"
)

// TestManualCodeCompiles checks that each Go block of docs/streams/go-client.md also appears in this
// file, where the compiler checks it.
func TestManualCodeCompiles(t *testing.T) {
	page, err := os.ReadFile("../../docs/streams/go-client.md")
	if err != nil {
		t.Fatal(err)
	}
	source, err := os.ReadFile("manual_test.go")
	if err != nil {
		t.Fatal(err)
	}
	normalize := func(code []byte) string { return strings.Join(strings.Fields(string(code)), " ") }
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllSubmatch(page, -1)
	if len(blocks) == 0 {
		t.Fatal("docs/streams/go-client.md has no Go blocks")
	}
	for _, block := range blocks {
		if !strings.Contains(normalize(source), normalize(block[1])) {
			t.Errorf("this block of docs/streams/go-client.md is not in manual_test.go:\n%s", block[1])
		}
	}
}

func TestPromisesNameExistingTests(t *testing.T) {
	page, err := os.ReadFile("../../test/client/promises.md")
	must(t, err)
	declared, declaration := map[string]bool{}, regexp.MustCompile(`(?m)^func (Test\w+)\(`)
	for _, tree := range []string{"client", "api", "broker", "cmd/runnel", "node", "service", "test/client", "test/release"} {
		must(t, filepath.WalkDir(filepath.Join("../..", tree), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, "_test.go") {
				return err
			}
			source, err := os.ReadFile(path)
			for _, match := range declaration.FindAllSubmatch(source, -1) {
				declared[string(match[1])] = true
			}
			return err
		}))
	}
	names := regexp.MustCompile("`(Test\\w+)`").FindAllSubmatch(page, -1)
	if len(names) == 0 {
		t.Fatal("test/client/promises.md names no test")
	}
	for _, name := range names {
		if !declared[string(name[1])] {
			t.Errorf("test/client/promises.md names %s, which does not exist", name[1])
		}
	}
}

var _ = func(ctx context.Context) error {
	c, err := client.New("127.0.0.1:7070") // or several addresses, separated by commas
	if err != nil {
		return err
	}
	defer c.Close()

	if err := c.CreateStream(ctx, "orders", client.StreamSpec{Shards: 4}); err != nil {
		return err
	}
	if _, err := c.WaitActive(ctx, "orders"); err != nil {
		return err
	}
	_, err = c.Put(ctx, "orders", client.Record{PartitionKey: "customer-7", Data: []byte("a book")})
	return err
}

var _ = func(ctx context.Context, c *client.Client, records []client.Record) error {
	p, err := producer.New(c, "orders", producer.Config{})
	if err != nil {
		return err
	}
	for _, record := range records {
		err := p.Put(ctx, record, func(r producer.Result) {
			if r.Err != nil {
				log.Printf("order of %s failed: %v", record.PartitionKey, r.Err)
			}
		})
		if err != nil {
			return errors.Join(err, p.Close(ctx))
		}
	}
	return errors.Join(p.Close(ctx), p.Err()) // Close waits for every callback
}

var _ = func(ctx context.Context, c *client.Client, bill func(context.Context, string, []byte) error) error {
	q, err := queue.Create(ctx, c, "billing", queue.Spec{Stream: "orders"}) // queue.New refers to an existing one
	if err != nil {
		return err
	}
	return q.Work(ctx, func(ctx context.Context, r queue.Record) error {
		return bill(ctx, r.PartitionKey, r.Data)
	}, queue.WithConcurrency(32))
}

var _ = func(ctx context.Context, c *client.Client, bill func(context.Context, string, []byte) error) error {
	billing, err := consumer.New(c, "orders", "billing")
	if err != nil {
		return err
	}
	return billing.Run(ctx, func(ctx context.Context, r consumer.Record) error {
		return bill(ctx, r.PartitionKey, r.Data)
	})
}

var _ = func(c *client.Client) (*consumer.Consumer, error) {
	billing, err := consumer.New(c, "orders", "billing", consumer.OnExpired(func(e client.Expired) {
		log.Printf("%s: positions %d to %d expired unread (certain: %v)", e.Shard, e.From, e.Next, e.Certain)
	}))
	return billing, err
}

var _ = func(ctx context.Context, c *client.Client) error {
	f, err := c.Follow(ctx, "orders", client.Latest())
	if err != nil {
		return err
	}
	defer f.Close()
	for {
		batch, err := f.Next(ctx)
		if err != nil {
			return err
		}
		for r := range batch.Records() {
			log.Printf("%s: %s", r.PartitionKey, r.Data)
		}
	}
}

var _ = func(ctx context.Context, f *client.Follower, counts map[string]int) error {
	for {
		batch, err := f.Borrow(ctx)
		if err != nil {
			return err
		}
		for r := range batch.All() {
			counts[strings.Clone(r.PartitionKey)] += len(r.Data)
		}
	}
}

func TestPutSurvivesThrottling(t *testing.T) {
	node := clienttest.Start(t)
	node.Create("orders", 2)
	node.Fail("Put", 3, stream.Errorf(stream.CodeThroughputExceeded, "slow down"))

	_, err := node.Client().Put(t.Context(), "orders", client.Record{PartitionKey: "customer-7"})
	if err != nil {
		t.Fatal(err)
	}
}
