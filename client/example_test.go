package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/client/producer"
	"github.com/runnel-io/runnel/stream"
)

// Create a stream, put records and read them back.
func Example() {
	ctx := context.Background()
	c, err := client.New("127.0.0.1:7070")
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
	// Prints:
	// customer-7 ordered a book
	// customer-7 ordered a pen
}

// Write at a high rate without duplicates.
func Example_producer() {
	// First run: runnel stream create orders --shards 2
	ctx := context.Background()
	c, err := client.New("127.0.0.1:7070")
	if err != nil {
		log.Fatal(err)
	}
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
	// Prints: 100 orders are stored
}

// Process a stream with checkpoints.
func Example_consumer() {
	// First run: runnel stream create orders --shards 2
	c, err := client.New("127.0.0.1:7070")
	if err != nil {
		log.Fatal(err)
	}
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
	// Prints: customer-7 pays for a book
}

// Follow a stream.
func Example_follow() {
	// First run: runnel stream create orders --shards 4
	ctx := context.Background()
	c, err := client.New("127.0.0.1:7070")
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
	// Prints: a book
}

// An error carries a code and reports whether the call can be retried.
func Example_errors() {
	c, err := client.New("127.0.0.1:7070")
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	_, err = c.Put(context.Background(), "nowhere", client.Record{PartitionKey: "k"})
	if e, ok := errors.AsType[*stream.Error](err); ok {
		fmt.Println(e.Code, e.Retryable())
	}
	// Prints: NotFound false
}
