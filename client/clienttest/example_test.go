package clienttest_test

import (
	"context"
	"fmt"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/clienttest"
	"github.com/runnel-io/runnel/stream"
)

// Test how your code handles a failure. In a test, clienttest.Start(t) also stops the node.
func ExampleNode_Fail() {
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
