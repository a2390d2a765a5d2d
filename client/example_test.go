package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/clienttest"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/client/producer"
	"github.com/runnel-io/runnel/stream"
)

// Create a stream, put records and read them back.
func Example() {
	node := clienttest.Example() // a real program connects to `runnel dev` or a cluster
	defer node.Stop()

	ctx := context.Background()
	c, err := client.New(node.Addr())
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if err := c.CreateStream(ctx, "orders", client.StreamSpec{Shards: 1}); err != nil {
		log.Fatal(err)
	}
	if _, err := c.WaitActive(ctx, "orders"); err != nil {
		log.Fatal(err)
	}
	for _, what := range []string{"a book", "a pen"} {
		if _, err := c.Put(ctx, "orders", client.Record{PartitionKey: "customer-7", Data: []byte(what)}); err != nil {
			log.Fatal(err)
		}
	}
	for r, err := range c.ReadShard(ctx, "orders", stream.ShardName(0), client.Horizon()) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s ordered %s\n", r.PartitionKey, r.Data)
	}
	// Output:
	// customer-7 ordered a book
	// customer-7 ordered a pen
}

// Write at a high rate without duplicates.
func Example_producer() {
	node := clienttest.Example()
	defer node.Stop()
	node.Create("orders", 2)
	ctx, c := context.Background(), node.Client()
	defer c.Close()

	p, err := producer.New(c, "orders", producer.Config{})
	if err != nil {
		log.Fatal(err)
	}
	report := func(r producer.Result) {
		if r.Err != nil { // Close does not report failed records
			log.Print(r.Err)
		}
	}
	for i := range 100 {
		if err := p.Put(ctx, client.Record{PartitionKey: fmt.Sprint("customer-", i), Data: []byte("a book")}, report); err != nil {
			log.Fatal(err)
		}
	}
	if err := p.Close(ctx); err != nil {
		log.Fatal(err)
	}
	fmt.Println(p.Summary().Records, "orders are stored")
	// Output: 100 orders are stored
}

// Process a stream with checkpoints.
func Example_consumer() {
	node := clienttest.Example()
	defer node.Stop()
	node.Create("orders", 2)
	c := node.Client()
	defer c.Close()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	if _, err := c.Put(ctx, "orders", client.Record{PartitionKey: "customer-7", Data: []byte("a book")}); err != nil {
		log.Fatal(err)
	}

	billing, err := consumer.New(c, "orders", "billing")
	if err != nil {
		log.Fatal(err)
	}
	err = billing.Run(ctx, func(_ context.Context, r consumer.Record) error {
		fmt.Printf("%s pays for %s\n", r.PartitionKey, r.Data)
		stop() // Run continues until ctx ends, and then checkpoints
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output: customer-7 pays for a book
}

// Test how your code handles a failure. In a test, clienttest.Start(t) also stops the node.
func Example_testing() {
	node := clienttest.Example()
	defer node.Stop()
	node.Create("orders", 1)
	c := node.Client()
	defer c.Close()

	node.Fail("Put", 1, stream.Errorf(stream.CodeAccessDenied, "not today"))
	for range 2 {
		_, err := c.Put(context.Background(), "orders", client.Record{PartitionKey: "customer-7"})
		fmt.Println("stored:", err == nil)
	}
	// Output:
	// stored: false
	// stored: true
}

// Follow a stream.
func Example_follow() {
	node := clienttest.Example()
	defer node.Stop()
	node.Create("orders", 4)

	ctx := context.Background()
	c, err := client.New(node.Addr())
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Put(ctx, "orders", client.Record{PartitionKey: "customer-7", Data: []byte("a book")}); err != nil {
		log.Fatal(err)
	}
	f, err := c.Follow(ctx, "orders", client.Horizon())
	if err != nil {
		log.Fatal(err)
	}
	defer f.Close()
	b, err := f.Next(ctx) // blocks until any shard has records
	if err != nil {
		log.Fatal(err)
	}
	for r := range b.Records() {
		fmt.Printf("%s\n", r.Data)
	}
	// Output: a book
}

// An error carries a code and reports whether the call can be retried.
func Example_errors() {
	node := clienttest.Example()
	defer node.Stop()
	c, err := client.New(node.Addr())
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	_, err = c.Put(context.Background(), "nowhere", client.Record{PartitionKey: "k"})
	if e, ok := errors.AsType[*stream.Error](err); ok {
		fmt.Println(e.Code, e.Retryable())
	}
	// Output: NotFound false
}
