package consumer_test

import (
	"context"
	"fmt"
	"log"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/consumer"
)

func Example() {
	// First run: runnel stream create orders --shards 1
	ctx, stop := context.WithCancel(context.Background())
	c, err := client.New("127.0.0.1:7070")
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Put(ctx, "orders", client.Record{PartitionKey: "customer-7", Data: []byte("a book")}); err != nil {
		log.Fatal(err)
	}

	billing, err := consumer.New(c, "orders", "billing")
	if err != nil {
		log.Fatal(err)
	}
	err = billing.Run(ctx, func(_ context.Context, r consumer.Record) error {
		fmt.Printf("%s pays for %s\n", r.PartitionKey, r.Data)
		stop() // Run continues until ctx is canceled
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
	// Prints: customer-7 pays for a book
}
