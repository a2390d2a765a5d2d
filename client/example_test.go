package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/clienttest"
	"github.com/runnel-io/runnel/stream"
)

func Example() {
	node := clienttest.Example() // a real program connects to `runnel dev` or a cluster
	defer node.Stop()
	node.Create("orders", 1)

	ctx := context.Background()
	c, err := client.New(node.Addr())
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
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

func ExampleClient_Follow() {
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
