package queue_test

import (
	"context"
	"fmt"
	"log"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/queue"
)

func Example() {
	c, err := client.New("127.0.0.1:7070")
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	if err := c.CreateStream(ctx, "orders", client.StreamSpec{Mode: client.OnDemand}); err != nil {
		log.Fatal(err)
	}
	if _, err := c.WaitActive(ctx, "orders"); err != nil {
		log.Fatal(err)
	}
	billing, err := queue.Create(ctx, c, "billing", queue.Spec{Stream: "orders"})
	if err != nil {
		log.Fatal(err)
	}
	if _, err := c.Put(ctx, "orders", client.Record{PartitionKey: "customer-7", Data: []byte("a book")}); err != nil {
		log.Fatal(err)
	}

	err = billing.Work(ctx, func(_ context.Context, r queue.Record) error {
		fmt.Printf("%s pays for %s\n", r.PartitionKey, r.Data)
		stop()     // Work continues until ctx is canceled
		return nil // acknowledges the record
	})
	if err != nil {
		log.Fatal(err)
	}
	// Prints: customer-7 pays for a book
}
