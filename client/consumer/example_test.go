package consumer_test

import (
	"context"
	"fmt"
	"log"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/clienttest"
	"github.com/runnel-io/runnel/client/consumer"
)

func Example() {
	node := clienttest.Example() // a real program connects to `runnel dev` or a cluster
	defer node.Stop()
	node.Create("orders", 1)

	ctx, stop := context.WithCancel(context.Background())
	c, err := client.New(node.Addr())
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
	// Output: customer-7 pays for a book
}
